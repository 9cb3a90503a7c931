/** Ends the intentions that an exposed service has owned, after its host has stopped exposing it or has lost its permit. */

import { isRefusal, PERMISSION_DENIED } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { disownCallers, entriesAt, readSources } from '../../federation/sites/peer-callers.ts';
import { type HostUse, hostUseDescription } from '../../model/acl/host-access.ts';
import { ACLAuthorizationRequest, RemoteACLAuthorizationRequest } from '../../model/acl/rpc.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { ServiceSpecificRequest } from '../../model/catalog/catalog.ts';
import { callerText } from '../../model/intention/caller.ts';
import { blockOwner, COMMAND_OWNER, listOwners } from '../../model/intention/owners.ts';
import { FEDERATION_STATES_DISABLED, isUnknownMethod } from '../../rpc/errors.ts';
import { RpcError } from '../../rpc/method.ts';
import { ACL_AUTHORIZE } from '../../rpc/methods/acl.ts';
import { CATALOG_LIST_DATACENTERS, CATALOG_SERVICE_NODES } from '../../rpc/methods/catalog.ts';
import { FEDERATION_STATE_LIST_MESH_GATEWAYS } from '../../rpc/methods/federation-state.ts';
import { HOST_DISOWN, HOST_KEEPERS } from '../../rpc/methods/permits.ts';
import { findSilentParty } from '../../rpc/outcome.ts';
import { within } from '../../world/within.ts';
import { fetchHostToken, type Host, type SidecarCaller } from './access.ts';

/** A datacenter that takes longer counts as one that may have an instance. */
const LOOK_MS = 3 * SECOND_MS;

const BLIND = 'only a global token that reads all nodes can see whether';

export interface EndedCallers {
  /** The callers whose intentions were deleted. */
  readonly Ended: readonly string[];
  /** Why callers of an `allow` stay allowed, as a clause; empty if none does. */
  readonly Stay: string;
  /** Whether a failure or a silent datacenter is the reason, so that a repetition may end them. */
  readonly IsUnfinished: boolean;
}

/** With the callers that `Stay` names, if the intentions could be read. */
type Outcome = EndedCallers & { readonly staying?: readonly string[] };

export const NO_CALLERS: EndedCallers = { Ended: [], Stay: '', IsUnfinished: false };

/** Why this may not have been the last instance. */
interface Keeper {
  readonly why: string;
  readonly isUnsure?: true;
}

/** The tokens that can read for a removal, beside the caller's. Each is empty if there is none. */
export interface Readers {
  /** That of the removed sidecar, if it is still valid. */
  readonly sidecar: string;
  /** The agent's own. With it, a host of `start` gets its token for DNS, which reads the whole catalog. */
  readonly agent: string;
}

export function mayEndCallers({ may }: SidecarCaller, service: string): boolean {
  return !may || may.allows('acl:write') || may.allows('intention:write', service);
}

/**
 * The host's block gives up its callers, and those of `expose -allow` go with the last instance and permit.
 * Never rejects, since the port is closed already, and can be repeated. `Use` may name another host.
 * Without `readers`, only the callers of the block end.
 */
export async function endOwnedCallers(
  host: Host,
  caller: SidecarCaller,
  Use: HostUse,
  readers?: Readers,
): Promise<Outcome> {
  const { Datacenter: datacenter, Node: node, Service: service } = Use;
  const { token: Token, may } = caller;
  const mayEnd = mayEndCallers(caller, service);
  let isWriting = false;
  try {
    // A match would lack the intentions that a server has withdrawn only in memory, and they would stay stored.
    const all = await readSources(
      entriesAt(host.rpc, host.agent.own.datacenter, readers?.sidecar || Token),
      service,
    );
    const findOwned = (owner: string) => all.filter((one) => listOwners(one).includes(owner));
    const ofCommands = readers ? findOwned(COMMAND_OWNER).map(callerText) : [];
    const keeper =
      readers && ofCommands.length > 0 ? await findKeeper(host, caller, Use, readers) : undefined;
    const Owners = [
      ...[blockOwner(datacenter, node)].filter((owner) => findOwned(owner).length > 0),
      ...(ofCommands.length > 0 && !keeper ? [COMMAND_OWNER] : []),
    ];
    const rest = {
      staying: keeper ? ofCommands : [],
      Stay: keeper ? `${keeper.why}: ${ofCommands.join(', ')}` : '',
      IsUnfinished: mayEnd && keeper?.isUnsure === true,
    };
    if (Owners.length === 0) return { Ended: [], ...rest };
    if (caller.isAgent && !mayEnd)
      return { ...NO_CALLERS, Stay: 'this host may not change intentions' };
    isWriting = true;
    const disown = () => disownCallers(entriesAt(host.rpc, datacenter, Token), service, Owners);
    const Ended = may?.allows('acl:write')
      ? await host.rpc
          .call(HOST_DISOWN, { Datacenter: '', Use, Owners, Token })
          .catch((error: unknown) => {
            // Older servers and those of Consul know no owners.
            if (isUnknownMethod(textOf(error))) return disown();
            throw error;
          })
      : await disown();
    return { Ended, ...rest };
  } catch (error) {
    const party = isWriting ? findSilentParty(error) : undefined;
    const Stay = party
      ? `${party} has not confirmed the change of its intentions, which may have been made`
      : `its intentions could not be changed (${textOf(error)})`;
    return { Ended: [], Stay, IsUnfinished: mayEnd && !Stay.includes(PERMISSION_DENIED) };
  }
}

/** Whether the primary remembers that this permit was removed. A mistyped name has never had one. */
export async function hasLostPermit({ rpc }: Host, Token: string, use: HostUse): Promise<boolean> {
  // The reply leaves out the host that asks, so nobody asks.
  const request = { Datacenter: '', Use: { ...use, Node: '' }, Instances: [use], Token };
  const keepers = await rpc.call(HOST_KEEPERS, request).catch((error: unknown) => {
    if (isUnknownMethod(textOf(error))) return [use];
    throw error;
  });
  return !keepers.some((one) => isSameUse(one, use));
}

async function findKeeper(
  host: Host,
  { token, may }: SidecarCaller,
  own: HostUse,
  { sidecar, agent }: Readers,
): Promise<Keeper | undefined> {
  const { rpc, clock } = host;
  let Token = sidecar || token;
  // The catalog does not say that it has left out what a token may not read.
  if (Token === token && may?.allows('node:read-all') === false) {
    const blind = { why: `${BLIND} it has other instances`, isUnsure: true } as const;
    // The request may make that token, which is of no use to a caller that can end nothing.
    if (!mayEndCallers({ token, may }, own.Service)) return blind;
    try {
      Token = (await fetchHostToken(host, '', agent)).SecretID;
    } catch (error) {
      if (!isRefusal(textOf(error)) && !isUnknownMethod(textOf(error))) throw error;
      return blind;
    }
  }
  const datacenters = await listDatacenters(rpc, Token);
  const look = async (Datacenter: string): Promise<readonly HostUse[]> => {
    if (may !== undefined) await requireSight(rpc, Datacenter, Token, own.Service);
    const request = ServiceSpecificRequest.of({ Datacenter, ServiceName: own.Service, Token });
    const { ServiceNodes } = await rpc.call(CATALOG_SERVICE_NODES, request);
    return [...(ServiceNodes ?? [])].map(({ Node }) => ({ ...own, Datacenter, Node }));
  };
  const found = await Promise.allSettled(
    datacenters.map((name) => within(clock, LOOK_MS, () => look(name))),
  );
  const Instances = found
    .flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
    .filter((use) => !isSameUse(use, own));
  const [keeper] = may?.allows('acl:read')
    ? await rpc
        .call(HOST_KEEPERS, { Datacenter: '', Use: own, Instances, Token: token })
        .catch((error: unknown) => {
          // Older servers and those of Consul list no permits.
          if (isUnknownMethod(textOf(error))) return Instances;
          throw error;
        })
    : Instances;
  if (keeper !== undefined) {
    const isRunning = Instances.some((use) => isSameUse(use, keeper));
    return { why: `${keeper.Node} has ${isRunning ? 'another instance' : 'a permit for it'}` };
  }
  const at = found.findIndex(({ status }) => status === 'rejected');
  const failed = found[at];
  if (failed?.status !== 'rejected') return undefined;
  const why = isRefusal(textOf(failed.reason))
    ? `${BLIND} ${datacenters[at]} has an instance`
    : `${datacenters[at]} does not say whether it has an instance`;
  return { why, isUnsure: true };
}

/** After a restart, a server knows a silent datacenter only by its stored gateways. */
async function listDatacenters(rpc: Host['rpc'], Token: string): Promise<readonly string[]> {
  const [heard, stored] = await Promise.all([
    rpc.call(CATALOG_LIST_DATACENTERS, CATALOG_LIST_DATACENTERS.request.zero()),
    rpc
      .call(FEDERATION_STATE_LIST_MESH_GATEWAYS, DCSpecificRequest.of({ Token, AllowStale: true }))
      .catch((error: unknown) => {
        const text = textOf(error);
        if (!isUnknownMethod(text) && !text.includes(FEDERATION_STATES_DISABLED)) throw error;
      }),
  ]);
  return [...new Set([...heard, ...Object.keys(stored?.DatacenterNodes ?? {})])];
}

/** A token may be local, or have its policies only in some datacenters. */
async function requireSight(rpc: Host['rpc'], Datacenter: string, Token: string, service: string) {
  const Requests = [
    ACLAuthorizationRequest.of({ Resource: 'node', Segment: '', Access: 'read' }),
    ACLAuthorizationRequest.of({ Resource: 'service', Segment: service, Access: 'read' }),
  ];
  const request = RemoteACLAuthorizationRequest.of({ Datacenter, Requests, Token });
  const answers = await rpc.call(ACL_AUTHORIZE, request);
  if (!answers.every(({ Allow }) => Allow)) throw new RpcError(PERMISSION_DENIED);
}

function isSameUse(one: HostUse, other: HostUse): boolean {
  return hostUseDescription(one) === hostUseDescription(other);
}
