/** Duties of the leader, and on federated servers the connections to other datacenters. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { AclReplicationState } from '../../src/federation/replication/acl-status.ts';
import { Copies } from '../../src/federation/replication/copies.ts';
import { SupportLatch } from '../../src/federation/support.ts';
import { configInFile } from '../../src/model/ca/provider-config.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import type { ReplicatedAcls, ReplicationFacts } from '../../src/server/endpoints/deps.ts';
import type { JoinBoard } from '../../src/state/fsm/primary-join.ts';
import { createFederationSupportActor } from '../federation/federation-support.ts';
import { createFloodJoinerActor } from '../federation/flood-joiner.ts';
import { configBootstrapDuty } from '../leader/config-bootstrap.ts';
import { connectCaDuty } from '../leader/connect-ca.ts';
import { federationDuties } from '../leader/leader-duties.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { Foundation } from './foundation.ts';
import type { PrimaryParts } from './primary-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export interface FederationParts {
  readonly supported: () => boolean;
  /** `undefined` in the primary datacenter. */
  readonly replication: ReplicationFacts | undefined;
  readonly children: readonly ChildSpec[];
  /** Children of `leader-duties`, there only while this server leads. */
  readonly duties: readonly ChildSpec[];
}

export function federationParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  primary: PrimaryParts,
): FederationParts {
  const { plan, world, bus, log } = base;
  const { datacenter, primaryDatacenter } = plan;
  const latch = new SupportLatch();
  const dutyLog = log.child('leader-duties');
  const join: JoinBoard = { losses: [] };
  const token = (): string => base.tokens.secret('replication');
  const acls = replicatedAcls(base);
  const copies = publishedCopies(base);
  const { checked } = primary;
  const federation = federationDuties({
    copies,
    post: bus.postFor('federation-replicator'),
    log: dutyLog.child('federation'),
    clock: world.clock,
    random: world.random,
    rpc: checked,
    unchecked: rpc.router.forwarder,
    raftApply: raft.raftApply,
    store: raft.store,
    support: latch,
    datacenter,
    node: plan.node.name,
    primaryDatacenter,
    verifyLeader: () => raft.consensus.verifyLeader(),
    knownDatacenters: () => rpc.router.view().datacenters.map(({ name }) => name),
    token,
    acls: acls && { state: acls.state, tokens: plan.acls.tokenReplication },
    board: join,
    lanMembers: () => base.views.lan?.members.values() ?? [],
  });
  const authority = plan.connect.enabled ? [authorityDuty(base, raft, checked, copies)] : [];
  const entries = plan.definitions.configEntries;
  const configured =
    entries.length > 0 && datacenter === primaryDatacenter
      ? [configBootstrapDuty({ ...raft, log: dutyLog, entries, datacenter })]
      : [];
  const duties = [...authority, ...configured, ...federation, ...primary.duties];
  const support = createFederationSupportActor({
    log: log.child('federation-support'),
    store: raft.store,
    latch,
  });
  const flood = createFloodJoinerActor({
    post: bus.postFor('flood-joiner'),
    log: log.child('flood-joiner'),
  });
  const wan = plan.ports.serfWan !== null;
  return {
    supported: () => latch.latched,
    replication:
      datacenter === primaryDatacenter
        ? undefined
        : { primary: primaryDatacenter, join, acls, checked },
    duties,
    children: [
      child('federation-support', support, { input: { datacenter, primaryDatacenter } }),
      ...(wan ? [child('flood-joiner', flood, { input: { datacenter } }), primary.announcer] : []),
    ],
  };
}

/** The pauses of copying end when the primary answers again, and when a setting has changed. */
function publishedCopies({ plan, world, bus, views, tokens }: Foundation): Copies {
  const copies = new Copies(world.clock);
  views.copies = () => copies.view();
  bus.receive<'datacenter.recovered' | 'configuration.reloaded'>('replicators', (message) => {
    if (message.type === 'configuration.reloaded') message.reply.answer(null);
    else if (message.datacenter !== plan.primaryDatacenter) return;
    copies.wake();
  });
  tokens.onChange(() => copies.wake());
  return copies;
}

function authorityDuty(
  { plan, world, log, tokens }: Foundation,
  raft: ConsensusParts,
  rpc: RpcCaller,
  copies: Copies,
): ChildSpec {
  return connectCaDuty({
    copies,
    log: log.child('leader-duties').child('connect-ca'),
    clock: world.clock,
    random: world.random,
    rpc,
    raftApply: raft.raftApply,
    store: raft.store,
    datacenter: plan.datacenter,
    primaryDatacenter: plan.primaryDatacenter,
    settings: { provider: plan.connect.caProvider, config: configInFile(plan.connect.caConfig) },
    token: () => tokens.secret('replication'),
  });
}

/** State of the ACL replication in a secondary datacenter; `undefined` where there is none. */
function replicatedAcls({ plan, world, tokens }: Foundation): ReplicatedAcls | undefined {
  const { datacenter, primaryDatacenter, acls } = plan;
  if (!acls.enabled || datacenter === primaryDatacenter) return undefined;
  const state = new AclReplicationState(world.clock);
  state.started(primaryDatacenter, acls.tokenReplication ? 'tokens' : 'policies');
  const localTokens = (): boolean => acls.tokenReplication && tokens.secret('replication') !== '';
  return { state, localTokens };
}
