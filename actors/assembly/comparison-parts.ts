/** The comparison of the servers' data: its actor, its methods, and what status and metrics show. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { warning } from '../../src/federation/status/warnings.ts';
import { COMPARISON_LIMIT_MS } from '../../src/model/cluster/comparison.ts';
import { serverMembers } from '../../src/model/cluster/member.ts';
import { listGroup } from '../../src/server/comparison/servers.ts';
import type { ComparisonDeps } from '../../src/server/comparison/states.ts';
import { judgeOutcomes } from '../../src/server/comparison/verdict.ts';
import { comparisonEndpoints } from '../../src/server/endpoints/comparison.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { requireRoomForSecondState } from '../../src/server/quota/fit.ts';
import type { Fsm } from '../../src/state/fsm/fsm.ts';
import { sumOf } from '../../src/state/store/size.ts';
import { handleOf } from '../handles.ts';
import { createDataComparisonActor } from '../server/data-comparison.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { PortDeps } from './endpoint-deps.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import { ownServerTest } from './history-parts.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

const LIMIT = { timeoutMs: COMPARISON_LIMIT_MS };

export function comparisonSpec(
  base: Foundation,
  { consensus, spool, fsm }: ConsensusParts & { readonly fsm: Fsm },
  { pool, dialer, server }: ServerRpcParts,
  endpoints: PortDeps,
): ChildSpec {
  const { plan, world, views, bus } = base;
  const deps: ComparisonDeps = {
    nodeId: base.nodeId,
    node: plan.node.name,
    clock: world.clock,
    fsm,
    consensus,
    pool,
    dialer,
    spool,
    acls: endpoints.acls,
    ownTokens: () => [base.tokens.own(), replicationToken(base), plan.acls.initialManagement],
    group: () => listGroup(consensus.view(), serverMembers(views.lan)),
    requireRoom: (size) =>
      requireRoomForSecondState(sumOf(size, fsm.store.view().size), {
        node: plan.node.name,
        memory: base.memory,
      }),
  };
  const post = bus.postFor('rpc-endpoints');
  const methods = comparisonEndpoints({
    ...deps,
    isOwnServer: ownServerTest(base, consensus),
    compare: async (order) => {
      const question = { type: 'data.compare', order: new Concealed(order) } as const;
      return (await post.ask('data-comparison', question, LIMIT)).value;
    },
    repair: async (order) => {
      const question = { type: 'data.repair', order: new Concealed(order) } as const;
      return (await post.ask('data-comparison', question, LIMIT)).value;
    },
  });
  for (const method of guardedAll(endpoints, methods)) server.registry.add(method);
  addReports(base);
  const logic = createDataComparisonActor({
    ...deps,
    disk: world.disk,
    dataDir: plan.dataDir,
    log: base.log.child('data-comparison'),
    adopt: (replacement) => {
      const question = { type: 'state.adopt', replacement: handleOf(replacement) } as const;
      return bus.postFor('data-comparison').ask('fsm', question, LIMIT);
    },
    publish: base.own('comparedServers'),
    published: () => views.comparedServers,
  });
  return child('data-comparison', logic);
}

function addReports({ plan: { datacenter }, views, warnings, metrics }: Foundation): void {
  warnings.derive('data-comparison', () => {
    const { Servers } = judgeOutcomes(views.comparedServers);
    const reference = Servers.find(({ State }) => State === 'reference')?.Node ?? '';
    return Servers.filter(({ State }) => State === 'different').map(({ Node, Tables }) =>
      warning('server.data-differs', { datacenter, node: Node, reference, tables: Tables }),
    );
  });
  metrics.gauges(() =>
    judgeOutcomes(views.comparedServers).Servers.flatMap(({ Node: server, State, Tables }) => [
      { name: 'store.compared', labels: { server }, value: Number(State !== 'not compared') },
      ...Tables.map((table) => ({ name: 'store.differs', labels: { server, table }, value: 1 })),
    ]),
  );
}
