/** Shared keys on a server: their methods, the owner of their records, the leader's duty and the metrics. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { findNeighbourKind, placesIn } from '../../src/federation/sites/places.ts';
import { serverOfMember } from '../../src/model/cluster/consul-tags.ts';
import { namesOfAble, PLACE_KINDS } from '../../src/model/federation/place-kinds.ts';
import { NO_LEADER, RpcError } from '../../src/rpc/errors.ts';
import {
  KEY_SHARE_ANNOUNCE,
  KEY_SHARE_PULL,
  KEY_SHARE_SITE_PULL,
} from '../../src/rpc/methods/key-share.ts';
import { StickyServers } from '../../src/rpc/sticky-servers.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { keyShareEndpoints } from '../../src/server/endpoints/key-shares.ts';
import { leadingCurrent } from '../../src/server/endpoints/read.ts';
import { shareChanges } from '../../src/server/shares/owner.ts';
import { sharesIn } from '../../src/server/shares/records.ts';
import type { PullFrom } from '../../src/server/shares/replica.ts';
import { ShareSource } from '../../src/server/shares/source.ts';
import { type SharingSources, silenceCause } from '../../src/server/shares/view.ts';
import { writingAs } from '../../src/state/fsm/trailer.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { GaugeValue } from '../../src/world/metrics/metrics.ts';
import { createKeySharingActor } from '../leader/key-sharing.ts';
import { changeRequester, recordOwnerSpec } from '../server/record-owner.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { PortDeps } from './endpoint-deps.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { LineageParts } from './lineage-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export interface ShareParts {
  readonly owner: ChildSpec;
  readonly duty: ChildSpec;
}

/** Also adds the methods to those that the server answers. */
export function shareParts(
  base: Foundation,
  raft: ConsensusParts,
  rpc: ServerRpcParts,
  endpoints: PortDeps,
  lineage: LineageParts,
): ShareParts {
  const { plan, world, bus, tls } = base;
  const { router, pool } = rpc;
  const common = commonDeps(base, raft, rpc, endpoints);
  const { datacenter, store } = common;
  const change = changeRequester(bus, 'rpc-endpoints', 'share-record');
  const source = new ShareSource({ ...common, change, stampFor: lineage.stampFor });
  const methods = keyShareEndpoints({
    ...{ ...common, change, source, acls: endpoints.acls },
    isServerOf: (peer, name) => tls.isServerOf(peer, name),
    pullAtLeader: async (request, { signal }) => {
      const { leader } = router.view();
      if (leader === null) throw new RpcError(NO_LEADER);
      return pool.call(leader, KEY_SHARE_PULL, request, { signal, hops: 1 });
    },
  });
  for (const method of guardedAll(endpoints, methods)) rpc.server.registry.add(method);
  const logic = createKeySharingActor({
    ...{ ...common, random: world.random, log: base.log.child('shared-keys') },
    raftApply: raft.quota.admission.limited(writingAs('replication', raft.raftApply), 'caller'),
    pull: lineage.checkPulls(common.pull),
    room: raft.quota.room,
    requireRoom: (growth) => raft.quota.admission.requireRoom(growth),
    barrier: () => raft.consensus.barrier(),
    isDiskFailing: () => raft.consensus.view().obstacle === 'disk-failing',
    isRestoring: () => raft.consensus.view().snapshotIndex > store.view().appliedIndex,
    change: changeRequester(bus, 'key-sharing', 'share-record'),
    publish: base.own('sharedKeys'),
    silent: () => source.silent().filter((name) => !isBehindLink(store, name)),
    announce: (Datacenter, signal) =>
      router.forwarder.call(KEY_SHARE_ANNOUNCE, { Datacenter, Source: plan.datacenter }, signal),
  });
  base.metrics.gauges(() => {
    if (!common.leading()) return [];
    const replicas = sharesIn(store.view()).flatMap((share) => source.replicasOf(share));
    return replicas.flatMap(({ Prefix: prefix, Replica: replica, State, LagMs }): GaugeValue[] => [
      { name: 'kv.share.current', labels: { prefix, replica }, value: Number(State === 'current') },
      ...(LagMs === null
        ? []
        : [
            { name: 'kv.share.lag_seconds', labels: { prefix, replica }, value: LagMs / SECOND_MS },
          ]),
    ]);
  });
  return {
    owner: recordOwnerSpec('share-record', shareChanges({ ...common, raftApply: raft.raftApply })),
    duty: child('key-sharing', logic, { input: { datacenter } }),
  };
}

function commonDeps(
  base: Foundation,
  { store }: ConsensusParts,
  rpc: ServerRpcParts,
  endpoints: PortDeps,
) {
  const sharing = sharingSources(base);
  const { datacenter } = sharing;
  return {
    ...{ store, random: base.world.random },
    leading: () => rpc.router.view().leading,
    confirmLeader: () => leadingCurrent(endpoints),
    ...sharing,
    silenceCause: (replica: string) => silenceCause(sharing, replica),
    pull: pullFrom(base, store, rpc),
    others: () =>
      namesOfAble(placesIn(store.view(), datacenter, rpc.router.view().datacenters), 'getsShares'),
    olderServers: () =>
      [...(endpoints.lanMembers?.('servers') ?? [])].flatMap((member) => {
        const server = serverOfMember(member);
        return server && server.status !== 'left' && !server.isMobius ? server.name : [];
      }),
  };
}

/** What the lag of replicas is read from. */
export function sharingSources({ plan, world, views }: Foundation): SharingSources {
  return {
    datacenter: plan.datacenter,
    clock: world.clock,
    sharing: () => views.sharedKeys,
    downSinceMs: (name) => {
      const [link, site] = [views.links.get(name), views.siteLinks.get(name)];
      if (site !== undefined) return site.isOnline ? undefined : site.sinceMs;
      return link?.state === 'down' ? link.sinceMs : undefined;
    },
  };
}

/**
 * A site calls through its link. Any other replica calls a server of the source itself, so that this
 * server sees its certificate.
 */
function pullFrom(
  base: Foundation,
  store: StoreSource,
  { router, pool }: ServerRpcParts,
): PullFrom {
  const servers = new StickyServers();
  return async (source, request, signal) => {
    if (isBehindLink(store, source)) {
      return router.forwarder.call(KEY_SHARE_SITE_PULL, { Datacenter: source, ...request }, signal);
    }
    const Token = replicationToken(base);
    return servers.callOne(router.view(), source, (server) =>
      pool.call(server, KEY_SHARE_PULL, { ...request, Token }, { signal }),
    );
  };
}

function isBehindLink(store: StoreSource, name: string): boolean {
  return PLACE_KINDS[findNeighbourKind(store.view(), name)].way === 'link';
}
