/** The RPC parts of a server: those with which it makes calls, and those that answer them. */

import { diagnosisToken } from '../../src/acl/diagnosis.ts';
import { tokenStripper } from '../../src/acl/local-token.ts';
import { withCurrentPrimary } from '../../src/federation/charter/role.ts';
import { unknownFieldLog } from '../../src/model/unknown-fields.ts';
import type { Dialer } from '../../src/rpc/dialer.ts';
import { FollowerReads } from '../../src/rpc/follower-reads.ts';
import type { ForwarderOptions } from '../../src/rpc/forwarder.ts';
import { RpcError, type ServedMethod } from '../../src/rpc/method.ts';
import { RequestLimit } from '../../src/rpc/server/request-limit.ts';
import { RpcServer } from '../../src/rpc/server/server.ts';
import { siteRouting } from '../../src/server/sites/calls.ts';
import type { TlsHandshake } from '../../src/world/world.ts';
import type { StoredAcls } from '../agent/acls.ts';
import { createRpcRouterActor, type RpcRouter } from '../rpc/rpc-router.ts';
import { poolOf, type RpcParts, routerDeps } from './caller-parts.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import { isServerAt } from './known-servers.ts';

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

/** The registry is empty at first: the methods depend on parts that are built later. */
export function serverRpcParts(
  base: Foundation,
  { dialer, raft, acls, wrap }: ServerRpcSources,
  findBan: (peer: TlsHandshake | undefined) => string | undefined,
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
    hasOwnTurns: acls?.hasOwnTurns,
    isServerAt: (address) =>
      isServerAt(base.views, raft.consensus.view().configuration.servers, address),
    dispatch: (served, request, origin) => {
      base.metrics.count('rpc.request');
      const refusal = findBan(origin.tls) ?? outsideRefusal(served, request, origin.tls);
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
        clock: base.world.clock,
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
