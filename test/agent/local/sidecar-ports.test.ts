/** Goal: a sidecar keeps the port that the agent chose, because its proxy goes on listening there. */

import { expect, it } from 'vitest';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const AGENT = `
  node_name = "one"
  data_dir = "/data"
  bind_addr = "10.0.0.1"
  ports { http = -1, dns = -1 }
`;

const service = (name: string, sidecar = '') =>
  `services { name = "${name}", port = 80, connect { sidecar_service { ${sidecar} } } }`;

it('sidecars from files keep their ports over restarts, unless a setting takes them', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  const portsWith = async (...pieces: readonly string[]) => {
    const running = await simulation.settle(
      startSimulatedAgent(world, createMemoryLog(), [AGENT, ...pieces]),
    );
    const { text } = await simulation.settle(answerOf(running, 'GET', '/v1/agent/services', {}));
    await simulation.settle(running.root.shutdown());
    const all: Readonly<Record<string, { readonly Port: number }>> = JSON.parse(text);
    return ['api', 'web', 'db'].map((name) => all[`${name}-sidecar-proxy`]?.Port);
  };
  const [api, web, db] = [service('api'), service('web'), service('db')];
  expect(await portsWith(web)).toEqual([undefined, 21_000, undefined]);
  expect(await portsWith(api, web)).toEqual([21_001, 21_000, undefined]);
  expect(await portsWith(db, api)).toEqual([21_001, undefined, 21_000]);
  expect(await portsWith(db, api, service('web', 'port = 21000'))).toEqual([
    21_001, 21_000, 21_002,
  ]);
  const range = 'ports { sidecar_min_port = 21002, sidecar_max_port = 21009 }';
  expect(await portsWith(api, db, range)).toEqual([21_003, undefined, 21_002]);
});
