/** The parts with which any agent makes calls: dialer, connection pool and router. */

import type { FailoverPicker } from '../../src/federation/gateway-picker.ts';
import { protocolOfServer } from '../../src/model/cluster/protocol.ts';
import { AnswerRoom } from '../../src/rpc/client/answer-room.ts';
import { RpcPool } from '../../src/rpc/client/pool.ts';
import { createDialer, type Dialer } from '../../src/rpc/dialer.ts';
import type { RpcServerEntry } from '../../src/rpc/router-view.ts';
import { createSnapshots, type SnapshotCaller } from '../../src/rpc/snapshots.ts';
import { createRpcRouterActor, type RpcRouter } from '../rpc/rpc-router.ts';
import type { Foundation } from './foundation.ts';

export interface RpcParts {
  readonly dialer: Dialer;
  readonly pool: RpcPool;
  readonly router: RpcRouter;
  readonly snapshots: SnapshotCaller;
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

export function poolOf(
  { plan: { datacenter }, world, views, memory }: Foundation,
  dialer: Dialer,
): RpcPool {
  const tagsOf = ({ node, datacenter: dc }: RpcServerEntry) =>
    (dc === datacenter ? views.lan?.members.get(node) : views.wan?.members.get(`${node}.${dc}`))
      ?.tags;
  const lacks = (server: RpcServerEntry, protocol: number): boolean => {
    const tags = tagsOf(server);
    return tags !== undefined && protocolOfServer(tags) < protocol;
  };
  const predatesPeers = (server: RpcServerEntry): boolean =>
    /^(0|1\.(\d|1[0-2]))\./.test(tagsOf(server)?.['build'] ?? '');
  const { clock, network } = world;
  const answerRoom = memory && new AnswerRoom(memory.limits.totalBytes);
  return new RpcPool({ dialer, clock, network, datacenter, lacks, predatesPeers, answerRoom });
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

export function routerDeps(base: Foundation, pool: RpcPool) {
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
