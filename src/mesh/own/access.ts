/**
 * The token and the intentions of a sidecar that the agent runs. Three kinds of callers may start
 * one:
 *
 * | Caller | Token of the sidecar | Intentions |
 * | --- | --- | --- |
 * | `acl:write` | that of a permit, which is made | are written |
 * | the agent's own token | that of a permit that exists | must exist |
 * | `agent:write` and `service:write` | the caller's | need the right to write them |
 *
 * A permit is the right of one host to run the sidecar of one service, as `mobius permit` grants
 * it.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { isRefusal } from '../../acl/errors.ts';
import { sidecarId } from '../../agent/local/sidecar.ts';
import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import {
  allowCallers,
  allowingOf,
  entriesAt,
  exportToPeerCallers,
} from '../../federation/sites/peer-callers.ts';
import {
  type ExposeKind,
  HostToken,
  type HostUse,
  NO_PERMIT,
  PermitRequest,
} from '../../model/acl/host-access.ts';
import { ACLTokenGetRequest } from '../../model/acl/rpc.ts';
import { type Caller, callerOf, isSameCaller, parseCaller } from '../../model/intention/caller.ts';
import { type Intention, IntentionQueryRequest } from '../../model/intention/intention.ts';
import { isUnknownMethod, NO_PATH_TO_DATACENTER } from '../../rpc/errors.ts';
import { type RpcCaller, RpcError } from '../../rpc/method.ts';
import { ACL_TOKEN_READ } from '../../rpc/methods/acl.ts';
import { INTENTION_MATCH } from '../../rpc/methods/intention.ts';
import { HOST_EXPOSE, HOST_PERMIT, HOST_TOKEN } from '../../rpc/methods/permits.ts';
import { type PeerAnswer, SITE_LOOKUP } from '../../rpc/methods/sites.ts';
import { isLinkDown } from '../../rpc/router-view.ts';
import { pause } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';

/**
 * How long the start of a sidecar waits for the primary datacenter to become reachable, and for a
 * token that was written there to be replicated.
 */
const PATIENCE_MS = 10_000;
const INTENTION_PATIENCE_MS = 2_000;
const LOOK_MS = 50;
const ASK_AGAIN_MS = 500;

export interface Host {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly agent: { readonly own: { readonly node: string; readonly datacenter: string } };
}

export interface SidecarCaller {
  readonly token: string;
  /** The rights of the caller; absent if ACLs are off. */
  readonly may?: Authorizer;
  /** Whether the caller uses the agent's own token. */
  readonly isAgent?: boolean;
}

/** The callers of `expose`. Those of a block replace what that block has allowed before. */
interface AllowList {
  readonly callers: readonly string[];
  readonly kind: ExposeKind;
}

export function useOf({ agent: { own } }: Host, Service: string): HostUse {
  return { Datacenter: own.datacenter, Node: own.node, Service };
}

/**
 * Calls `holds` repeatedly until it is true, for at most `limitMs`. Resolves with its last result.
 */
export async function holdsWithin(
  clock: Clock,
  limitMs: number,
  holds: () => boolean | Promise<boolean>,
): Promise<boolean> {
  const untilMs = clock.monotonic() + limitMs;
  while (!(await holds())) {
    if (clock.monotonic() >= untilMs) return false;
    await pause(clock, LOOK_MS);
  }
  return true;
}

/**
 * Asks the servers for this host's token for `service`, or for DNS if that is empty. `Token` is the
 * agent's own token.
 */
export async function fetchHostToken(host: Host, service: string, Token: string) {
  const request = { Use: useOf(host, service), Token, AllowStale: true };
  const ask = () => host.rpc.call(HOST_TOKEN, request);
  return untilReplicated(host, await ask(), ask);
}

/** Whether the servers say that this host has no permit for `service`. `Token` is the agent's own token. */
export function lacksPermit(host: Host, service: string, Token: string): Promise<boolean> {
  return host.rpc.call(HOST_TOKEN, { Use: useOf(host, service), Token, AllowStale: true }).then(
    () => false,
    (error: unknown) => textOf(error).includes(NO_PERMIT),
  );
}

/**
 * Waits until the local servers have a new token. If it were used earlier, a client agent would
 * remember for a while that it is unknown. Rejects if they still lack it, because the "ACL not found"
 * of its first use would seem to be about the operator's own token. A rotation may have deleted the
 * token meanwhile, so `askAgain` gets the present one, with which this then resolves.
 */
async function untilReplicated(
  { rpc, clock, agent }: Host,
  first: HostToken,
  askAgain?: () => Promise<HostToken>,
): Promise<HostToken> {
  let [made, askedAtMs, isMissing] = [first, clock.monotonic(), false];
  await holdsWithin(clock, PATIENCE_MS, async () => {
    if (askAgain && isMissing && clock.monotonic() - askedAtMs >= ASK_AGAIN_MS) {
      made = await askAgain().catch(() => made);
      askedAtMs = clock.monotonic();
    }
    const which = { TokenID: made.SecretID, TokenIDType: 'secret', Token: made.SecretID };
    const request = ACLTokenGetRequest.of({ ...which, Datacenter: agent.own.datacenter });
    // An error only ends this attempt. If the cause lasts, the sidecar logs it.
    const answer = await rpc.call(ACL_TOKEN_READ, request).catch(() => undefined);
    isMissing = answer?.Token === null;
    return answer !== undefined && !isMissing;
  });
  if (!isMissing) return made;
  const status = inSentence(mobius('federation status'));
  throw new RpcError(
    `The token for this host was made in the primary datacenter, but has not reached ${agent.own.datacenter}. Run ${status} to see why replication is behind, and then try again.`,
  );
}

/**
 * Gets the token and the intentions for a sidecar. Rejects with a refusal that names the command
 * which grants the missing right.
 */
export async function sidecarAccess(
  host: Host,
  { token, may, isAgent }: SidecarCaller,
  service: string,
  list: AllowList = { callers: [], kind: { IsBlock: false, DeviceOrigin: '' } },
): Promise<HostToken> {
  const { callers, kind } = list;
  const Use = useOf(host, service);
  if (may?.allows('acl:write')) {
    const request = PermitRequest.of({ Use, Allow: callers, Token: token });
    const made = await onceLinked(host.clock, () => askForPermit(host, request, kind));
    await untilReplicated(host, made);
    await holdsWithin(host.clock, INTENTION_PATIENCE_MS, () =>
      allAllowed(host, made, service, callers),
    );
    return made;
  }
  const lacked = [service, sidecarId(service)].find((name) => !may?.allows('service:write', name));
  const isOwner = may === undefined || lacked === undefined;
  if (!isOwner && !isAgent)
    throw new RpcError(`Permission denied: this needs service:write on ${lacked}`);
  const needsPermit = (lack: string, cause: unknown): RpcError => {
    const permit = mobius(
      'permit',
      { datacenter: Use.Datacenter, allow: callers },
      Use.Node,
      service,
    );
    const remedy = `Run ${inSentence(permit)} on a server, and then this command again.`;
    return new RpcError(`Permission denied: ${Use.Node} may not ${lack}. ${remedy}`, { cause });
  };
  const made = isOwner
    ? HostToken.of({ SecretID: token })
    : await onceLinked(host.clock, () => fetchHostToken(host, service, token)).catch((error) => {
        throw textOf(error).includes(NO_PERMIT)
          ? needsPermit(`use the name ${service}`, error)
          : error;
      });
  await allow(host, token, service, list).catch(async (error: unknown) => {
    if (!isRefusal(textOf(error))) throw error;
    // The intentions may have been written a moment ago, and not be replicated yet.
    const exist = () => allAllowed(host, made, service, callers);
    if (await holdsWithin(host.clock, INTENTION_PATIENCE_MS, exist)) return;
    throw isOwner ? error : needsPermit(`decide who calls ${service}`, error);
  });
  return made;
}

/**
 * The token for a single call as `service`: the caller's if that may, or else that of a permit which the
 * host has already. Unlike `sidecarAccess`, this grants nothing.
 */
export async function findCallToken(
  host: Host,
  { token, may, isAgent }: SidecarCaller,
  service: string,
  agentToken: string,
): Promise<string> {
  if (may === undefined || may.allows('service:write', service)) return token;
  if (!isAgent && !may.allows('acl:write')) {
    throw new RpcError(`Permission denied: this needs service:write on ${service}`);
  }
  try {
    return (await fetchHostToken(host, service, agentToken)).SecretID;
  } catch (cause) {
    if (!textOf(cause).includes(NO_PERMIT)) throw cause;
    const { Datacenter: datacenter, Node } = useOf(host, service);
    const permit = inSentence(mobius('permit', { datacenter }, Node, service));
    throw new RpcError(
      `Permission denied: ${Node} may not use the name ${service}. Run ${permit} on a server, and then this command again.`,
      { cause },
    );
  }
}

async function onceLinked<T>(clock: Clock, call: () => Promise<T>): Promise<T> {
  const untilMs = clock.monotonic() + PATIENCE_MS;
  for (;;) {
    try {
      return await call();
    } catch (cause) {
      const text = textOf(cause);
      if (!isLinkDown(text) && !text.includes(NO_PATH_TO_DATACENTER)) throw cause;
      if (clock.monotonic() >= untilMs) {
        const why =
          'Tokens and intentions are written in the primary datacenter, which does not answer';
        throw new RpcError(`${why}: ${text}`, { cause });
      }
    }
    await pause(clock, 10 * LOOK_MS);
  }
}

/** The intentions of a service, the one with the highest precedence first. */
export async function intentionsTo(
  { rpc, agent }: Host,
  Token: string,
  Name: string,
): Promise<readonly Intention[]> {
  const Match = { Type: 'destination', Entries: [{ Namespace: 'default', Name }] };
  const request = IntentionQueryRequest.of({ Datacenter: agent.own.datacenter, Token, Match });
  return (await rpc.call(INTENTION_MATCH, request)).Matches?.[0] ?? [];
}

function exact(all: readonly Intention[], caller: Caller, destination: string) {
  return all.find(
    (one) => isSameCaller(callerOf(one), caller) && one.DestinationName === destination,
  );
}

async function allAllowed(host: Host, by: HostToken, service: string, callers: readonly string[]) {
  const all = callers.length === 0 ? [] : await intentionsTo(host, by.SecretID, service);
  return callers.every((source) => exact(all, parseCaller(source), service)?.Action === 'allow');
}

/** Whether `Name` is a site, a hub or a peer. Servers of Consul know none for these commands. */
export function lookUpPeer({ rpc, agent }: Host, Token: string, Name: string): Promise<PeerAnswer> {
  return rpc
    .call(SITE_LOOKUP, { Name, Node: agent.own.node, Token, AllowStale: false })
    .catch((error) => {
      if (!isUnknownMethod(textOf(error))) throw error;
      return SITE_LOOKUP.reply.zero();
    });
}

/** Writes the intentions and exports with the caller's own rights. */
async function allow(host: Host, Token: string, service: string, { callers, kind }: AllowList) {
  const entries = entriesAt(host.rpc, host.agent.own.datacenter, Token);
  await allowCallers(entries, service, callers, allowingOf(useOf(host, service), kind));
  await exportToPeerCallers(entries, service, callers);
}

/** A primary of protocol 1 knows no owners, and writes intentions that last. */
async function askForPermit({ rpc }: Host, request: PermitRequest, kind: ExposeKind) {
  if (!kind.IsBlock && request.Allow.length === 0) return rpc.call(HOST_PERMIT, request);
  try {
    return await rpc.call(HOST_EXPOSE, { ...kind, ...request });
  } catch (error) {
    if (!isUnknownMethod(textOf(error))) throw error;
    return rpc.call(HOST_PERMIT, request);
  }
}
