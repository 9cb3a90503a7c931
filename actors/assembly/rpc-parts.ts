/** The RPC parts of an agent: dialer, connection pool, router, and on servers the methods. */

import { diagnosisToken } from '../../src/acl/diagnosis.ts';
import { tokenStripper } from '../../src/acl/local-token.ts';
import { withCurrentPrimary } from '../../src/federation/charter/role.ts';
import type { FailoverPicker } from '../../src/federation/gateway-picker.ts';
import { unknownFieldLog } from '../../src/model/unknown-fields.ts';
import { RpcPool } from '../../src/rpc/client/pool.ts';
import { createDialer, type Dialer } from '../../src/rpc/dialer.ts';
import { FollowerReads } from '../../src/rpc/follower-reads.ts';
import type { ForwarderOptions } from '../../src/rpc/forwarder.ts';
import { RpcError, type ServedMethod } from '../../src/rpc/method.ts';
import type { RpcServerEntry } from '../../src/rpc/router-view.ts';
import { RequestLimit } from '../../src/rpc/server/request-limit.ts';
import { RpcServer } from '../../src/rpc/server/server.ts';
import { createSnapshots, type SnapshotCaller } from '../../src/rpc/snapshots.ts';
import { siteRouting } from '../../src/server/sites/calls.ts';
import type { TlsHandshake } from '../../src/world/world.ts';
import type { StoredAcls } from '../agent/acls.ts';
import { createRpcRouterActor, type RpcRouter } from '../rpc/rpc-router.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import { isServerAt } from './known-servers.ts';

export interface RpcParts {
  readonly dialer: Dialer;
  readonly pool: RpcPool;
  readonly router: RpcRouter;
  readonly snapshots: SnapshotCaller;
}

/** Without `snapshots`: a restore needs the parts of the primary, which are built on these. */
export interface ServerRpcParts extends Omit<RpcParts, 'snapshots'> {
  readonly server: RpcServer;
  readonly limit: RequestLimit;
  readonly leaving: ForwarderOptions['leaving'];
}

interface ServerRpcSources {
  readonly dialer: Dialer;
  readonly raft: ConsensusParts;
  readonly acls: StoredAcls | null;
  readonly wrap: (served: ServedMethod) => ServedMethod;
}

export function clientRpcParts(base: Foundation): RpcParts {
  const dialer = dialerOf(base, undefined);
  const pool = poolOf(base, dialer);
  const router = createRpcRouterActor(routerDeps(base, pool));
  const { clock } = base.world;
  return {
    dialer,
    pool,
    router,
    snapshots: createSnapshots({ dialer, clock, router: () => router.view() }),
  };
}

/** The registry is empty at first: the methods depend on parts that are built later. */
export function serverRpcParts(
  base: Foundation,
  { dialer, raft, acls, wrap }: ServerRpcSources,
  refusalOf: (peer: TlsHandshake | undefined) => string | undefined,
): ServerRpcParts {
  const pool = poolOf(base, dialer);
  const diagnosisElsewhere = (secret: string): string | undefined =>
    acls?.diagnosis.resolve(secret) && diagnosisToken(replicationToken(base));
  const leaving = acls === null ? undefined : tokenStripper(raft.store, diagnosisElsewhere);
  const limit = requestLimit(base, () => router.view().leading);
  const isPrimary = (peer?: TlsHandshake): boolean =>
    peer !== undefined && base.tls.isServerOf(peer, base.role.primaryDatacenter);
  const outsideRefusal = ({ method }: ServedMethod, request: unknown, peer?: TlsHandshake) =>
    method.notFromOutside && base.managed && !base.tls.isOfOwnAgent(peer)
      ? method.notFromOutside(request, isPrimary(peer))
      : undefined;
  const server: RpcServer = new RpcServer({
    clock: base.world.clock,
    methods: [],
    metering: base.load && { meter: base.load, datacenter: base.plan.datacenter },
    wrap,
    unknownField: unknownFieldLog(base.log.child('rpc')),
    admit: (method, remote) => limit.admit(method, remote),
    isServerAt: (address) =>
      isServerAt(base.views, raft.consensus.view().configuration.servers, address),
    dispatch: (served, request, origin) => {
      base.metrics.count('rpc.request');
      const refusal = refusalOf(origin.tls) ?? outsideRefusal(served, request, origin.tls);
      if (refusal === undefined) return router.forwarder.dispatch(served, request, origin);
      // Wrapped like the method itself, so that the refusal has its line in the audit stream.
      const refused = wrap({ ...served, handle: () => Promise.reject(new RpcError(refusal)) });
      return Promise.resolve(refused.handle(request, origin));
    },
  });
  const post = base.bus.postFor('rpc-router');
  const router: RpcRouter = createRpcRouterActor(
    withCurrentPrimary(base.role, {
      ...routerDeps(base, pool),
      registry: server.registry,
      leaving,
      beyond: siteRouting({
        ...{ store: raft.store, registry: server.registry, pool },
        links: () => base.views.siteLinks,
        rpc: () => router.forwarder,
        router: () => router.view(),
        isOwnServer: (peer) => base.tls.isServerOf(peer, base.plan.datacenter),
      }),
      followerReads: new FollowerReads({ ...raft, clock: base.world.clock, pool, acls }),
      leaves: (datacenter) => base.metrics.count('rpc.cross-dc', { datacenter }),
      doubted: (datacenter) => post.send('links', { type: 'link.doubted', datacenter }),
    }),
  );
  return { dialer, pool, router, server, limit, leaving };
}

function requestLimit(base: Foundation, leading: () => boolean): RequestLimit {
  const { plan, world, metrics, log } = base;
  const deps = { clock: world.clock, log: log.child('rpc-rate-limit'), metrics, leading };
  return new RequestLimit(plan.limits.requests, deps);
}

function poolOf({ plan: { datacenter }, world, views }: Foundation, dialer: Dialer): RpcPool {
  const tagsOf = ({ node, datacenter: dc }: RpcServerEntry) =>
    (dc === datacenter ? views.lan?.members.get(node) : views.wan?.members.get(`${node}.${dc}`))
      ?.tags;
  const lacks = (server: RpcServerEntry, feature: string): boolean => {
    const tags = tagsOf(server);
    return tags !== undefined && tags[`ft_${feature}`] !== '1';
  };
  const predatesPeers = (server: RpcServerEntry): boolean =>
    /^(0|1\.(\d|1[0-2]))\./.test(tagsOf(server)?.['build'] ?? '');
  const { clock, network } = world;
  return new RpcPool({ dialer, clock, network, datacenter, lacks, predatesPeers });
}

export function dialerOf(base: Foundation, picker: FailoverPicker | undefined): Dialer {
  const { plan, clusterWorld, tls } = base;
  return createDialer({
    network: clusterWorld.network,
    datacenter: plan.datacenter,
    role: plan.role,
    tls,
    ...(picker !== undefined && plan.connect.meshGatewayWanFederation ? { gateways: picker } : {}),
  });
}

function routerDeps(base: Foundation, pool: RpcPool) {
  const { plan, world, log } = base;
  const post = base.bus.postFor('rpc-router');
  return {
    world,
    log: log.child('rpc-router'),
    role: plan.role,
    node: plan.node.name,
    datacenter: plan.datacenter,
    primaryDatacenter: plan.primaryDatacenter,
    pool,
    holdTimeoutMs: plan.limits.rpcHoldTimeoutMs,
    contactChanged: (isCutOff: boolean) =>
      post.send('own-expulsion', { type: 'contact.changed', isCutOff }),
  };
}
