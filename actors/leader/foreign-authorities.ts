/**
 * Lets the leader of a primary notice a second primary among the datacenters of Consul.
 * They announce nothing, but a secondary has the roots of its primary's CA.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { toError } from '../../src/base/errors/text.ts';
import type { Look } from '../../src/base/look.ts';
import { fault, identityOf } from '../../src/federation/problems/found.ts';
import {
  logConflictChanges,
  type PrimaryConflict,
} from '../../src/federation/replication/conflict.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../src/rpc/methods/connect-ca.ts';
import { caRoots } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { periodicDuty } from './periodic-duty.ts';

/** A datacenter that has just joined adopts the roots within this time. */
const INTERVAL_MS = 30_000;

export interface ForeignAuthoritiesDeps {
  readonly log: Log;
  readonly rpc: RpcCaller;
  readonly store: StoreSource;
  readonly datacenter: string;
  /** The datacenters that announce no primary. */
  readonly silent: () => readonly string[];
  readonly publish: (conflicts: readonly PrimaryConflict[]) => void;
}

interface Conflicts {
  /** What each datacenter has shown last. A conflict is reported only when two answers in a row show it. */
  readonly suspected: ReadonlyMap<string, PrimaryConflict>;
  readonly reported: readonly PrimaryConflict[];
}

export function foreignAuthoritiesDuty(deps: ForeignAuthoritiesDeps): ChildSpec {
  return periodicDuty<Conflicts>('foreign-authorities', {
    intervalMs: INTERVAL_MS,
    memory: { suspected: new Map(), reported: [] },
    async run(before, signal) {
      const ask = async (name: string) => [name, await conflictWith(deps, name, signal)] as const;
      const after = updateConflicts(before, await Promise.all(deps.silent().map(ask)));
      logConflictChanges(deps.log, before.reported, after.reported);
      deps.publish(after.reported);
      return after;
    },
    failed: (error) => deps.log.error('failed to look for a second primary, will retry', { error }),
  });
}

/** A datacenter that has not answered keeps its verdict: silence neither confirms a conflict nor ends it. */
export function updateConflicts(
  before: Conflicts,
  looks: readonly (readonly [datacenter: string, look: Look<PrimaryConflict>])[],
): Conflicts {
  const suspected = new Map<string, PrimaryConflict>();
  const reported: PrimaryConflict[] = [];
  for (const [datacenter, look] of looks) {
    const conflict = 'found' in look ? look.found : before.suspected.get(datacenter);
    if (conflict === undefined) continue;
    suspected.set(datacenter, conflict);
    const earlier = 'found' in look ? [...before.suspected.values()] : before.reported;
    if (earlier.some((one) => identityOf(one) === identityOf(conflict))) reported.push(conflict);
  }
  return { suspected, reported };
}

async function conflictWith(
  { rpc, store, datacenter: own }: ForeignAuthoritiesDeps,
  datacenter: string,
  signal: AbortSignal,
): Promise<Look<PrimaryConflict>> {
  const request = DCSpecificRequest.of({ Datacenter: datacenter, AllowStale: true });
  const theirs = await rpc.call(CONNECT_CA_ROOTS, request, signal).catch(toError);
  if (theirs instanceof Error) return { unknown: theirs.message };
  const ours = caRoots(store.view()).result;
  // A datacenter without a CA shows no conflict.
  if (!theirs.ActiveRootID || ours.length === 0) return { found: undefined };
  if (ours.some(({ ID }) => ID === theirs.ActiveRootID)) return { found: undefined };
  const fields = { datacenter: own, source: datacenter, trustDomain: theirs.TrustDomain };
  return { found: fault('primary.two-primaries', { ...fields, seen: 'root' }) };
}
