/**
 * Lets the leader of a primary notice a second primary among the datacenters of Consul and of earlier
 * versions. They announce nothing, but a secondary has the roots of its primary's CA.
 */

import { fromPromise } from 'xstate';
import { periodicDutyMachine } from '../../machines/leader/periodic-duty.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { advice } from '../../src/base/shell/remedy.ts';
import { ConflictLog, type PrimaryConflict } from '../../src/federation/replication/conflict.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../src/rpc/methods/connect-ca.ts';
import { caRoots } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';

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

export function foreignAuthoritiesDuty(deps: ForeignAuthoritiesDeps): ChildSpec {
  const conflicts = new ConflictLog(deps.log);
  let suspects: readonly PrimaryConflict[] = [];
  const run = async (signal: AbortSignal): Promise<void> => {
    const asked = await Promise.all(deps.silent().map((name) => conflictWith(deps, name, signal)));
    const found = asked.filter((conflict) => conflict !== null);
    const lasting = found.filter(({ cause }) => suspects.some((before) => before.cause === cause));
    suspects = found;
    conflicts.report(lasting);
    deps.publish(lasting);
  };
  const logic = periodicDutyMachine.provide({
    actors: { run: fromPromise(({ signal }) => run(signal)) },
  });
  return child('foreign-authorities', logic, { input: { intervalMs: INTERVAL_MS } });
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
  return {
    kind: 'two-primaries',
    datacenter,
    cause:
      `${datacenter} has a CA root for ${theirs.TrustDomain} that ${own} does not have: ` +
      'it is a primary too, or replicates from another one',
    remedy: advice`Set primary_datacenter = "${own}" on its servers, or make ${own} its secondary`,
  };
}
