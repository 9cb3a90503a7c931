/** Keeps the health check of ACL replication up to date while this server replicates. */

import { fromPromise } from 'xstate';
import { periodicDutyMachine } from '../../machines/leader/periodic-duty.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import {
  replicationCheckChanges,
  replicationHealth,
} from '../../src/federation/replication/check.ts';
import type { CopyStatus } from '../../src/federation/replication/copies.ts';
import {
  CONSUL_SERVICE,
  DeregisterRequest,
  RegisterRequest,
} from '../../src/model/catalog/catalog.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { RaftApply } from '../../src/state/fsm/raft-apply.ts';
import { writingAs } from '../../src/state/fsm/trailer.ts';
import { checkServiceNodes } from '../../src/state/store/read/health.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Clock } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';

const LOOK_INTERVAL_MS = 5_000;

export interface ReplicationCheckDeps {
  readonly log: Log;
  readonly store: StoreSource;
  readonly raftApply: RaftApply;
  readonly datacenter: string;
  readonly node: string;
  readonly primaryDatacenter: string;
  readonly clock: Clock;
  readonly copies: () => readonly CopyStatus[];
}

export function replicationCheckDuty(deps: ReplicationCheckDeps): ChildSpec {
  const logic = periodicDutyMachine.provide({
    actors: { run: fromPromise(() => update(deps)) },
    actions: {
      announceFailure: (_, { error }) =>
        deps.log.error('failed to update the check of ACL replication, will retry', { error }),
    },
  });
  return child('replication-check', logic, { input: { intervalMs: LOOK_INTERVAL_MS } });
}

async function update(deps: ReplicationCheckDeps): Promise<void> {
  const { store, copies, clock } = deps;
  // The check is no copy, and the history of all datacenters leaves copies out.
  const raftApply = writingAs('server', deps.raftApply);
  const health = replicationHealth(copies(), deps.primaryDatacenter, clock.now());
  const servers = checkServiceNodes(store.view(), { service: CONSUL_SERVICE }).result;
  for (const { kind, request } of replicationCheckChanges(health, servers, deps)) {
    if (kind === 'register') await raftApply(COMMAND_TYPES.Register, RegisterRequest, request);
    else await raftApply(COMMAND_TYPES.Deregister, DeregisterRequest, request);
  }
}
