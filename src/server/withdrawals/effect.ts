/**
 * Finds out what a withdrawal has done, for the command that has made it. The primary asks all datacenters
 * twice. Each first waits until it has the primary's rules and has reviewed its holders, and names the
 * certificates that it has withdrawn. Each then waits until it has those of all others, asks its sites
 * the same, counts the calls that its sidecars have ended, and names its hosts that do not answer.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { CopyKind, CopyStatus } from '../../federation/replication/copies.ts';
import { LINK_LIMITS } from '../../federation/sites/limits.ts';
import { sitesOf } from '../../federation/sites/places.ts';
import { hubIn } from '../../federation/sites/records.ts';
import type { SiteLinksView } from '../../federation/sites/view.ts';
import { readLedger } from '../../federation/withdrawals/ledger.ts';
import { SiteRequest } from '../../model/federation/site.ts';
import {
  type Awaited,
  type EffectQuestion,
  PlaceEffect,
  type WithdrawalEffect,
} from '../../model/withdrawals/effect.ts';
import { WITHDRAWAL_AWAIT } from '../../rpc/methods/withdrawals.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { trustBundles } from '../../state/store/read/peering.ts';
import * as tables from '../../state/store/tables.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import { pause } from '../../world/pause.ts';
import { sharedWait } from '../../world/shared-wait.ts';
import { within } from '../../world/within.ts';
import type { Needs } from '../endpoints/deps.ts';
import { callSite } from '../sites/calls.ts';
import { hasLosses, type ReviewDeps } from './review.ts';
import { findSilentHosts, type HostsDeps } from './silent-hosts.ts';

/** So many reports of sidecars are kept. */
const REPORTS_MAX = 4_096;
const MARKS_MAX = 256;
/** How long a place waits for a withdrawal, and how often it looks. */
const WAIT_MS = 3 * SECOND_MS;
const LOOK_MS = 100;
/** Sidecars hear of a change, ask about their callers, and report within this time. */
const SIDECARS_MS = 400;
/** The line takes up to this much on top of the wait. */
const LINE_MS = 1_500;
const UNDER_WAY_MS = 500;
const SITE_ANSWER_BYTES_MAX = 16 * 1024;

const REPLICAS: readonly (readonly [CopyKind, string])[] = [
  ['config entries', tables.configEntriesTable.name],
  ['policies', tables.aclPoliciesTable.name],
  ['roles', tables.aclRolesTable.name],
  ['tokens', tables.aclTokensTable.name],
];

export interface EffectDeps extends Omit<ReviewDeps, 'rightsOf'>, HostsDeps, Needs<'acls'> {
  /** Absent without ACLs. */
  readonly rightsOf: ReviewDeps['rightsOf'] | undefined;
  readonly others: () => readonly string[];
  /** This server's own token for other datacenters; `''` if it has none. */
  readonly token: () => string;
  readonly copies: () => readonly CopyStatus[];
  readonly siteLinks: () => SiteLinksView;
  readonly ended: EndedCallsCount;
}

/** The calls that sidecars have lately ended, in the leader's memory. */
export class EndedCallsCount {
  readonly #reports: { readonly count: number; readonly atMs: number }[] = [];

  add(count: number, atMs: number): void {
    if (this.#reports.push({ count, atMs }) > REPORTS_MAX) this.#reports.shift();
  }

  since(sinceMs: number): number {
    return this.#reports.reduce((sum, { count, atMs }) => sum + (atMs >= sinceMs ? count : 0), 0);
  }
}

/** On the leader of the primary. */
export async function findEffect(
  deps: EffectDeps,
  { AgoMs, Token }: EffectQuestion,
): Promise<WithdrawalEffect> {
  const { store, clock, rpc } = deps;
  const beganMs = clock.monotonic() - AgoMs;
  const isLocal = tokenBySecret(store.view(), Token).result?.Local === true;
  const Copies = REPLICAS.map(([Kind, table]) => ({ Kind, Index: maxIndex(store.view(), table) }));
  const askAll = (names: readonly string[], Marks: readonly string[], Counts: boolean) => {
    const awaited = { AgoMs: Math.ceil(clock.monotonic() - beganMs), Marks, Counts, Token };
    return Promise.all([
      awaitWithdrawal(deps, { ...awaited, Datacenter: '', Copies: [] }),
      ...names.map((Datacenter) =>
        ask(deps, Datacenter, (Counts ? 2 : 1) * (WAIT_MS + LINE_MS), (signal) =>
          isLocal
            ? askWithOwnToken(deps, { ...awaited, Datacenter, Copies }, signal)
            : rpc.call(WITHDRAWAL_AWAIT, { ...awaited, Datacenter, Copies }, signal),
        ),
      ),
    ]).then(sumOf);
  };
  const first = await askAll(deps.others(), [], false);
  const heard = deps.others().filter((name) => !first.Unheard.includes(name));
  const { EndedCalls, Unheard } = sumOf([first, await askAll(heard, first.Marks, true)]);
  const Uncounted = isLocal ? heard.filter((name) => !Unheard.includes(name)) : [];
  return { EndedCalls, Unheard, Uncounted };
}

/**
 * Other datacenters do not know a local token, so the server asks with its own. The caller has no rights
 * there, and learns only whether the datacenter has confirmed.
 */
async function askWithOwnToken(
  { rpc, token }: EffectDeps,
  awaited: Awaited,
  signal: AbortSignal,
): Promise<PlaceEffect> {
  const { Marks, Unheard } = await rpc.call(
    WITHDRAWAL_AWAIT,
    { ...awaited, Token: token() },
    signal,
  );
  return { EndedCalls: 0, Marks, Unheard: Unheard.length > 0 ? [awaited.Datacenter] : [] };
}

/** On the leader of any place. */
export async function awaitWithdrawal(deps: EffectDeps, awaited: Awaited): Promise<PlaceEffect> {
  const { store, clock, datacenter, ended } = deps;
  // The question has been on the line for a while.
  const agoMs = awaited.AgoMs + (awaited.Datacenter === '' ? 0 : UNDER_WAY_MS);
  const began = { wallMs: clock.now() - agoMs, monotonicMs: clock.monotonic() - agoMs };
  const holds = (): boolean => hasAll(deps, awaited);
  const [hasHeard, ofSites] = await Promise.all([
    holds() || sharedWait(clock, holds, WAIT_MS, LOOK_MS)(),
    awaited.Counts && awaited.Marks.length > 0 ? askSites(deps, awaited) : [],
  ]);
  const view = store.view();
  const hasSidecars = view.lookup(tables.servicesTable.by.kind, 'connect-proxy').length > 0;
  const [silent] = await Promise.all([
    awaited.Counts && hasHeard ? nameSilentHosts(deps, awaited.Token) : [],
    awaited.Counts && (hasSidecars || awaited.Marks.length > 0) && pause(clock, SIDECARS_MS),
  ]);
  const Marks = readLedger(view, 'certificates')
    .result.filter(({ Origin, AtMs }) => Origin === datacenter && AtMs >= Math.floor(began.wallMs))
    .map(({ Name }) => Name);
  const EndedCalls = awaited.Counts ? ended.since(began.monotonicMs) : 0;
  // A site hands its marks to its hub, and cannot ask what has become of them.
  const hub = Marks.length > 0 ? hubIn(view)?.name : undefined;
  const offline = hub === undefined || deps.siteLinks().get(hub)?.isOnline ? [] : [hub];
  return sumOf([
    { EndedCalls, Marks, Unheard: hasHeard ? [...offline, ...silent] : [datacenter] },
    ...ofSites,
  ]);
}

/** The datacenter stands for a host that the token may not see. */
async function nameSilentHosts(deps: EffectDeps, token: string): Promise<readonly string[]> {
  const { acls, datacenter } = deps;
  const nodes = await findSilentHosts(deps, token);
  const may = nodes.length > 0 ? await acls?.resolve(token) : undefined;
  return nodes.map((node) =>
    may?.allows('node:read', node) === false ? datacenter : `${node} in ${datacenter}`,
  );
}

function hasAll(deps: EffectDeps, { Copies, Marks }: Awaited): boolean {
  const { store, rightsOf } = deps;
  const view = store.view();
  const lags = ({ kind, index }: CopyStatus): boolean =>
    Copies.some(({ Kind, Index }) => Kind === kind && index < Index);
  if (deps.copies().some(lags)) return false;
  const own = new Set(readLedger(view, 'certificates').result.map(({ Name }) => Name));
  const bundles = trustBundles(view).result;
  const has = (mark: string): boolean =>
    own.has(mark) || bundles.some(({ WithdrawnMarks }) => WithdrawnMarks.includes(mark));
  return Marks.every(has) && !(rightsOf && hasLosses({ ...deps, rightsOf }, view));
}

/** A site knows its hub's intentions from no copy, so it is concerned only by withdrawn certificates. */
function askSites(deps: EffectDeps, awaited: Awaited): Promise<readonly PlaceEffect[]> {
  const { name: Method, request } = WITHDRAWAL_AWAIT;
  const bodyFor = (Datacenter: string) =>
    encode(request, { ...awaited, Datacenter, Copies: [], Token: '' });
  return Promise.all(
    sitesOf(deps.store.view(), deps.datacenter).map(({ name: Site }) =>
      ask(deps, Site, WAIT_MS + LINE_MS, async (signal) => {
        const answer = await callSite(
          deps.siteLinks(),
          SiteRequest.of({ Site, Method, Body: bodyFor(Site) }),
          signal,
        );
        if (answer.Body.length > SITE_ANSWER_BYTES_MAX) throw new Error('the answer is too long');
        // A site speaks only for itself, and of no more calls than a gateway carries for it.
        const { EndedCalls: claimed, Unheard } = decode(PlaceEffect, answer.Body);
        const isOwn = (name: string): boolean => name === Site || name.endsWith(` in ${Site}`);
        const EndedCalls = Math.min(claimed, LINK_LIMITS.streams);
        return { EndedCalls, Marks: [], Unheard: Unheard.some(isOwn) ? [Site] : [] };
      }),
    ),
  );
}

/** A place that does not answer has not confirmed anything. The status says why it does not answer. */
function ask(
  { clock }: EffectDeps,
  name: string,
  limitMs: number,
  call: (signal: AbortSignal) => Promise<PlaceEffect>,
): Promise<PlaceEffect> {
  return within(clock, limitMs, call).catch(() => ({ EndedCalls: 0, Marks: [], Unheard: [name] }));
}

function sumOf(effects: readonly PlaceEffect[]): PlaceEffect {
  return {
    EndedCalls: effects.reduce((sum, { EndedCalls }) => sum + EndedCalls, 0),
    Unheard: [...new Set(effects.flatMap(({ Unheard }) => Unheard))].sort(),
    Marks: [...new Set(effects.flatMap(({ Marks }) => Marks))].slice(-MARKS_MAX),
  };
}
