/** Goal: a whole client agent, and not only its parts, limits the answers that it passes on. */

import { expect, it } from 'vitest';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const MIB = 2 ** 20;

it('a client agent refuses an answer that is too large for its memory', async () => {
  const simulation = createSimulation({ seed: 1 });
  const start = async (name: string, address: string, totalBytes: number, more: string) => {
    const { world } = simulation.host({ name, addresses: [address] });
    const limits = { heapBytes: 256 * MIB, totalBytes };
    const memory = async () => ({ limits, isNearlyExhausted: () => false });
    const config = `node_name = "${name}"\ndata_dir = "/data"\nbind_addr = "${address}"\nports { http = -1, dns = -1 }`;
    const starting = startSimulatedAgent({ ...world, memory }, createMemoryLog(), [config, more]);
    const agent = await simulation.settle(starting);
    await simulation.run(15_000);
    return agent;
  };
  await start('one', '10.0.0.1', 4096 * MIB, 'server = true\nbootstrap = true');
  const client = await start('app', '10.0.0.2', MIB, 'retry_join = ["10.0.0.1"]');
  for (const key of ['a', 'b']) {
    await simulation.settle(answerOf(client, 'PUT', `/v1/kv/${key}`, { body: 'x'.repeat(40_000) }));
  }
  const read = (path: string) => simulation.settle(answerOf(client, 'GET', path, {}));
  expect((await read('/v1/kv/a')).status).toBe(200);
  expect((await read('/v1/kv/?recurse')).text).toContain('the most that this agent passes on');
}, 60_000);
