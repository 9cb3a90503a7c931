/**
 * Lets the leader of a primary notice a second primary among the datacenters of Consul and of earlier
 * versions. They announce nothing, but a secondary has the roots of its primary's CA.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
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
  /** Found by the last run. A conflict is reported only when two runs in a row find it. */
  readonly suspected: readonly PrimaryConflict[];
  readonly reported: readonly PrimaryConflict[];
}

export function foreignAuthoritiesDuty(deps: ForeignAuthoritiesDeps): ChildSpec {
  return periodicDuty<Conflicts>('foreign-authorities', {
    intervalMs: INTERVAL_MS,
    memory: { suspected: [], reported: [] },
    async run({ suspected, reported }, signal) {
      const asked = await Promise.all(
        deps.silent().map((name) => conflictWith(deps, name, signal)),
      );
      const found = asked.filter((conflict) => conflict !== null);
      const lasting = found.filter((one) =>
        suspected.some((before) => identityOf(before) === identityOf(one)),
      );
      logConflictChanges(deps.log, reported, lasting);
      deps.publish(lasting);
      return { suspected: found, reported: lasting };
    },
    failed: (error) => deps.log.error('failed to look for a second primary, will retry', { error }),
  });
}

async function conflictWith(
  { rpc, store, datacenter: own }: ForeignAuthoritiesDeps,
  datacenter: string,
  signal: AbortSignal,
): Promise<PrimaryConflict | null> {
  const request = DCSpecificRequest.of({ Datacenter: datacenter, AllowStale: true });
  // A datacenter that does not answer, or has no CA, shows no conflict.
  const theirs = await rpc.call(CONNECT_CA_ROOTS, request, signal).catch(() => null);
  const ours = caRoots(store.view()).result;
  if (!theirs?.ActiveRootID || ours.length === 0) return null;
  if (ours.some(({ ID }) => ID === theirs.ActiveRootID)) return null;
  const ends = { datacenter: own, source: datacenter };
  return fault('primary.two-primaries', { ...ends, seen: 'root', trustDomain: theirs.TrustDomain });
}
