/** Binds the leader's duties to consensus, the session timers and the LAN pool. */

import { fromPromise } from 'xstate';
import { leaderDutiesMachine } from '../../machines/leader/leader-duties.ts';
import type { CopyReporter } from '../../machines/routes/replication.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec, SupervisorInput } from '../../machines/supervisor.types.ts';
import type { Session } from '../../src/model/kv/session.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import type { SessionTimers } from '../../src/state/store/session-timers.ts';
import { NEW_LEADER_EVENT } from '../../src/wire/gossip/consul-event.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import type { Bus } from '../bus.ts';
import { copyReporter } from '../server/copies.ts';
import { withInput } from '../supervised.ts';
import { createSupervisorActor } from '../supervisor.ts';
import { aclReplicators } from './acl-replicators.ts';
import { type ConfigReplicatorDeps, createConfigReplicatorActor } from './config-replicator.ts';
import {
  createFederationAntiEntropyActor,
  type FederationAntiEntropyDeps,
} from './federation-anti-entropy.ts';
import { createFederationPrunerActor, type FederationPrunerDeps } from './federation-pruner.ts';
import {
  createFederationReplicatorActor,
  type FederationReplicatorDeps,
} from './federation-replicator.ts';
import { createPrimaryJoinActor, type PrimaryJoinDeps } from './primary-join.ts';
import { type ReplicationCheckDeps, replicationCheckDuty } from './replication-check.ts';
import { REPLICATION_PAUSES } from './replicator.ts';

const FIRE_TIMEOUT_MS = 5000;

export interface LeaderDutiesDeps {
  readonly post: Post<'leader-duties'>;
  /** When a duty starts, sends it the latest state reports, such as the members of the LAN pool. */
  readonly bus: Pick<Bus, 'starting' | 'ended'>;
  readonly log: Log;
  readonly node: string;
  readonly consensus: Pick<Consensus, 'barrier'>;
  readonly readinessChanged: (ready: boolean) => void;
  /** Absent on a server without a gateway of its own. */
  readonly gatewayOpened?: ((signal: AbortSignal) => Promise<void>) | undefined;
  readonly sessionTimers: Pick<SessionTimers, 'startAll' | 'stopAll'>;
  readonly sessions: () => readonly Session[];
  /** The duties of the datacenter's present role, in order of start; stopped in reverse. */
  readonly duties: () => readonly ChildSpec[];
}

/** Repeated failures of the duties must be visible, but must not stop anything else. */
export function dutiesPlan(duties: readonly ChildSpec[]): SupervisorInput {
  return {
    children: duties,
    strategy: 'one-for-one',
    intensity: 10,
    periodMs: 60_000,
    backoffMs: [1000, 30_000],
  };
}

export function createLeaderDutiesActor(deps: LeaderDutiesDeps) {
  const { post, bus, log, node, consensus, sessionTimers } = deps;
  return leaderDutiesMachine.provide({
    actors: {
      barrier: fromPromise(() => consensus.barrier()),
      gatewayOpened: fromPromise(async ({ signal }) => deps.gatewayOpened?.(signal)),
      supervisor: withInput(createSupervisorActor({ log, bus }), () => dutiesPlan(deps.duties())),
    },
    actions: {
      startServing: () => {
        deps.readinessChanged(true);
        sessionTimers.startAll(deps.sessions());
      },
      stopServing: () => {
        deps.readinessChanged(false);
        sessionTimers.stopAll();
      },
      announceLeader: () => {
        log.info('cluster leadership established');
        const question = {
          type: 'user-event.fire',
          name: NEW_LEADER_EVENT,
          payload: Buffer.from(node),
          coalesce: false,
        } as const;
        post
          .ask('gossip.lan', question, { timeoutMs: FIRE_TIMEOUT_MS })
          .catch((error) => log.error('failed to broadcast new leader event', { error }));
      },
      announceLoss: () => log.info('cluster leadership lost'),
      announceBarrierFailure: (_, { error }) =>
        log.warn('failed to wait for barrier, will retry while leading', { error }),
      announceGivenUp: (_, { error }) =>
        log.error('leader duties failed too often, will be started again', { error }),
    },
  });
}

/** The duties of the federation, in order of start. */
export function federationDuties(
  bus: Pick<Bus, 'postFor'>,
  deps: Omit<
    FederationReplicatorDeps & ConfigReplicatorDeps & PrimaryJoinDeps,
    'post' | 'reportCopy'
  > &
    FederationAntiEntropyDeps &
    FederationPrunerDeps &
    ReplicationCheckDeps,
): readonly ChildSpec[] {
  const { acls } = deps;
  const primary = deps.datacenter === deps.primaryDatacenter;
  const duty = (id: string, logic: ChildSpec['logic'], input?: unknown): ChildSpec =>
    child(id, logic, { input });
  const antiEntropy = duty('federation-anti-entropy', createFederationAntiEntropyActor(deps));
  if (primary) return [antiEntropy, duty('federation-pruner', createFederationPrunerActor(deps))];
  const post = bus.postFor('federation-replicator');
  const as = (name: CopyReporter) => ({ ...deps, reportCopy: copyReporter(bus, deps.clock, name) });
  return [
    duty(
      'federation-replicator',
      createFederationReplicatorActor({ ...as('federation-replicator'), post }),
      REPLICATION_PAUSES,
    ),
    duty('primary-join', createPrimaryJoinActor(as('primary-join'))),
    duty(
      'config-replicator',
      createConfigReplicatorActor(as('config-replicator')),
      REPLICATION_PAUSES,
    ),
    ...(acls === undefined
      ? []
      : [...aclReplicators(bus, { ...deps, acls }), replicationCheckDuty(deps)]),
    antiEntropy,
  ];
}
