/** The actors with which a server announces its latest withdrawal, and notices one that it lacks. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { warning } from '../../src/federation/status/warnings.ts';
import type { ACLToken } from '../../src/model/acl/acl.ts';
import { type MembersView, serverMembers } from '../../src/model/cluster/member.ts';
import { OWN_GROUP, PRIMARY } from '../../src/server/withdrawals/catch-up.ts';
import type { StoredAcls } from '../agent/acls.ts';
import { createPositionAnnouncerActor } from '../server/position-announcer.ts';
import { createPositionWatchActor } from '../server/position-watch.ts';
import { createStuckStoreActor } from '../server/stuck-store.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

/** Client agents read their tokens again after each announcement. */
const ANNOUNCE = { input: { pauseMs: 3 * SECOND_MS } };
/** All secondaries repeat each withdrawal of the primary, and only their own servers need that. */
const ANNOUNCE_OF_SECONDARY = { input: { pauseMs: 20 * SECOND_MS } };
const SET_LIMIT = { timeoutMs: 10 * SECOND_MS };

export function positionSpecs(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  acls: StoredAcls | null,
): readonly ChildSpec[] {
  const { plan, role, views, rights } = base;
  if (rights === undefined) return [];
  base.warnings.derive('positions', () => {
    const lack = rights.all.lack();
    const server = { datacenter: plan.datacenter, node: plan.node.name };
    return lack ? [warning('server.behind', { ...server, ...lack })] : [];
  });
  const deps = {
    role,
    views,
    log: base.log.child('position-watch'),
    clock: base.world.clock,
    pool: rpc.pool,
    raft: () => raft.consensus.view(),
    router: () => rpc.router.view(),
    token: () => replicationToken(base) || base.tokens.own(),
    rightsOf: acls ? (token: ACLToken) => acls.own.rightsOf(token) : undefined,
  };
  const ofGroup = createPositionWatchActor({ ...deps, rights: rights.ofGroup }, OWN_GROUP);
  const ofPrimary = createPositionWatchActor({ ...deps, rights: rights.all }, PRIMARY);
  const ofPeers = createStuckStoreActor({
    ...{ ...deps, datacenter: plan.datacenter, log: base.log.child('stuck-store') },
    ...{ rights: rights.ofPeers, peerings: () => views.peerings, rpc: rpc.router.forwarder },
  });
  return [
    child('position-watch.group', ofGroup),
    child('stuck-store', ofPeers),
    lanAnnouncerSpec(base, raft),
    ...(plan.ports.serfWan === null
      ? []
      : [child('position-watch.primary', ofPrimary), wanAnnouncerSpec(base, raft)]),
  ];
}

function announcerDeps({ world }: Foundation, { store, consensus }: ConsensusParts) {
  return { store, clock: world.clock, isLeading: () => consensus.view().role === 'leader' };
}

function lanAnnouncerSpec(base: Foundation, raft: ConsensusParts): ChildSpec {
  const post = base.bus.postFor('position-announcer.lan');
  const logic = createPositionAnnouncerActor({
    ...announcerDeps(base, raft),
    scope: 'any',
    members: () => base.views.lan,
    hasAudience: ({ members }) => members.size > 1,
    namesEpoch: () => false,
    setTags: (tags) => post.ask('gossip.lan', { type: 'tags.set', tags }, SET_LIMIT),
  });
  return child('position-announcer.lan', logic, ANNOUNCE);
}

/** A server that is cut off from its neighbours may still hear of them through another datacenter. */
function wanAnnouncerSpec(base: Foundation, raft: ConsensusParts): ChildSpec {
  const { role, managed } = base;
  const post = base.bus.postFor('position-announcer.wan');
  const hasAudience = (view: MembersView): boolean => {
    const servers = serverMembers(view);
    const own = servers.filter(({ tags }) => tags['dc'] === role.datacenter).length;
    return own < servers.length && (role.isPrimary || (own > 1 && !managed?.record.dialsOut));
  };
  const logic = createPositionAnnouncerActor({
    ...announcerDeps(base, raft),
    scope: 'shared',
    members: () => base.views.wan,
    hasAudience,
    namesEpoch: () => role.isPrimary,
    setTags: (tags) => post.ask('gossip.wan', { type: 'tags.set', tags }, SET_LIMIT),
  });
  return child('position-announcer.wan', logic, role.isPrimary ? ANNOUNCE : ANNOUNCE_OF_SECONDARY);
}
