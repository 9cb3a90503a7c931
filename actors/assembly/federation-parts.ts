/** Duties of the leader, and on federated servers the connections to other datacenters. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { createViews } from '../../src/base/views.ts';
import type { PrimaryEpoch } from '../../src/federation/charter/role.ts';
import { aclReplicationStatus } from '../../src/federation/replication/acl-status.ts';
import type { CopyStatus } from '../../src/federation/replication/copies.ts';
import { configInFile } from '../../src/model/ca/provider-config.ts';
import { listKnownOffsets } from '../../src/server/autopilot/clock-check.ts';
import { type CaOwnerDeps, caChanges } from '../../src/server/ca/owner.ts';
import { vaultWarnings } from '../../src/server/ca/vault/token.ts';
import type { ReplicatedAcls, ReplicationAccess } from '../../src/server/endpoints/deps.ts';
import { NOT_COMPARED } from '../../src/state/fsm/primary-join.ts';
import { createFederationSupportActor } from '../federation/federation-support.ts';
import { createFloodJoinerActor } from '../federation/flood-joiner.ts';
import { configBootstrapDuty } from '../leader/config-bootstrap.ts';
import { type ConnectCaDeps, connectCaDuty } from '../leader/connect-ca.ts';
import { federationDuties } from '../leader/leader-duties.ts';
import { vaultTokenDuty } from '../leader/vault-token.ts';
import { copyReporter, createCopiesActor } from '../server/copies.ts';
import { changeRequester, recordOwnerSpec } from '../server/record-owner.ts';
import { caWorld } from './ca-world.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { PrimaryParts } from './primary-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';
import { readClockOffsets } from './status-parts.ts';

export interface FederationParts {
  /** `undefined` in the primary datacenter. */
  readonly replication: () => ReplicationAccess | undefined;
  readonly children: readonly ChildSpec[];
  /** Children of `leader-duties` in the present role, there only while this server leads. */
  readonly duties: () => readonly ChildSpec[];
}

/** What lasts when the primary moves. */
interface Lasting {
  readonly base: Foundation;
  readonly raft: ConsensusParts;
  readonly rpc: ServerRpcParts;
  readonly primary: PrimaryParts;
  readonly copies: () => readonly CopyStatus[];
}

export function federationParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  primary: PrimaryParts,
  copies: () => readonly CopyStatus[],
): FederationParts {
  const { plan, bus, log } = base;
  const { datacenter, primaryDatacenter } = plan;
  const lasting = { base, raft, rpc, primary, copies };
  const current = base.role.perEpoch((epoch) => partsOfEpoch(lasting, epoch));
  const support = createFederationSupportActor({
    log: log.child('federation-support'),
    store: raft.store,
    post: bus.postFor('federation-support'),
    publish: base.own('federationStatesSupported'),
  });
  const flood = createFloodJoinerActor({
    post: bus.postFor('flood-joiner'),
    log: log.child('flood-joiner'),
  });
  const copyStates = createCopiesActor({
    post: bus.postFor('copies'),
    published: () => base.views.copies,
    publish: base.own('copies'),
  });
  const wan = plan.ports.serfWan !== null;
  return {
    replication: () => current().replication,
    duties: () => current().duties(),
    children: [
      child('copies', copyStates),
      caOwnerSpec(lasting, current),
      child('federation-support', support, { input: { datacenter, primaryDatacenter } }),
      ...(wan
        ? [child('flood-joiner', flood, { input: { datacenter } }), ...primary.children]
        : []),
    ],
  };
}

function partsOfEpoch({ base, rpc, primary, copies, ...lasting }: Lasting, epoch: PrimaryEpoch) {
  const { plan, role, world, bus } = base;
  const { datacenter, primaryDatacenter } = epoch;
  const isPrimary = datacenter === primaryDatacenter;
  const { checked, raftApply: unlimited } = primary.copying(epoch);
  const raftApply = lasting.raft.quota.admission.limited(unlimited, 'replication');
  const raft = { ...lasting.raft, raftApply };
  const log = base.log.child('leader-duties');
  const join = createViews({ losses: NOT_COMPARED });
  const publishLosses = join.own('losses');
  const acls = isPrimary ? undefined : replicatedAcls(base, epoch);
  const entries = plan.definitions.configEntries;
  // Client agents too: an older one would misread some intentions.
  const lanMembers = () => base.views.lan?.members.values() ?? [];
  const hasEntries = entries.length > 0 && isPrimary && role.configured === datacenter;
  const duties = (): readonly ChildSpec[] => [
    ...(plan.connect.enabled ? authorityDuties(base, raft, { rpc: checked, epoch }) : []),
    ...(hasEntries ? [configBootstrapDuty({ ...raft, log, entries, datacenter, lanMembers })] : []),
    ...federationDuties(bus, {
      copies,
      log: log.child('federation'),
      clock: world.clock,
      random: world.random,
      rpc: checked,
      unchecked: rpc.router.forwarder,
      raftApply,
      store: raft.store,
      isDiskFailing: () => raft.consensus.view().obstacle === 'disk-failing',
      supported: () => base.views.federationStatesSupported,
      datacenter,
      node: plan.node.name,
      primaryDatacenter,
      verifyLeader: () => raft.consensus.verifyLeader(),
      knownDatacenters: () => rpc.router.view().datacenters.map(({ name }) => name),
      token: () => replicationToken(base),
      acls: acls && { tokens: role.replicatesTokens },
      publishLosses,
      lanMembers,
    }),
    ...primary.duties(),
  ];
  const losses = () => join.views.losses;
  const replication = isPrimary ? undefined : { primary: primaryDatacenter, losses, acls, checked };
  return { duties, replication, checked, raftApply };
}

function caOwnerSpec({ base, raft, rpc }: Lasting, copying: CaOwnerDeps['copying']): ChildSpec {
  const { plan, role, world } = base;
  const { caProvider: provider, caConfig } = plan.connect;
  const changes = caChanges({
    role,
    copying,
    store: raft.store,
    raftApply: raft.raftApply,
    rpc: rpc.router.forwarder,
    clock: world.clock,
    random: world.random,
    world: caWorld(base),
    readClockOffsets: async () => listKnownOffsets(await readClockOffsets(base, raft, rpc)),
    settings: { provider, config: configInFile(caConfig, provider) },
    token: () => replicationToken(base),
  });
  return recordOwnerSpec('ca-record', changes);
}

function authorityDuties(
  { plan, world, log, bus, warnings }: Foundation,
  raft: ConsensusParts,
  given: Pick<ConnectCaDeps, 'rpc' | 'epoch'>,
): readonly ChildSpec[] {
  const deps = {
    ...given,
    ...given.epoch,
    reportCopy: copyReporter(bus, world.clock, 'connect-ca'),
    changeCa: changeRequester(bus, 'connect-ca', 'ca-record'),
    log: log.child('leader-duties').child('connect-ca'),
    clock: world.clock,
    random: world.random,
    world: caWorld({ plan, world }),
    raftApply: raft.raftApply,
    store: raft.store,
    required: plan.connect.required,
  };
  warnings.derive('vault', () => vaultWarnings(raft.store, given.epoch.datacenter), 'leader');
  return [connectCaDuty(deps), vaultTokenDuty(deps)];
}

/** State of the ACL replication in a secondary datacenter; `undefined` where there is none. */
function replicatedAcls(
  base: Foundation,
  { primaryDatacenter }: PrimaryEpoch,
): ReplicatedAcls | undefined {
  const { plan, role, views } = base;
  if (!plan.acls.enabled) return undefined;
  const status = () =>
    aclReplicationStatus(views.copies, {
      SourceDatacenter: primaryDatacenter,
      ReplicationType: role.replicatesTokens ? 'tokens' : 'policies',
    });
  const localTokens = (): boolean => role.replicatesTokens && replicationToken(base) !== '';
  return { status, localTokens };
}
