/** Goal: a session with a TTL and no checks ends by that TTL, not when its server is away for a while. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { QuietDatacenter } from '../../support/agents/quiet-datacenter.ts';

test('autopilot removes a failed server when its session has ended', {
  timeout: 300_000,
}, async () => {
  const datacenter = await QuietDatacenter.start(1, 3);
  const { simulation, servers } = datacenter;
  const leader = datacenter.leader();
  const away = servers.find((server) => server !== leader) ?? expect.unreachable();
  const ask = async (method: string, path: string, body?: unknown) => {
    const agent = leader?.agent ?? expect.unreachable();
    const { text } = await simulation.settle(answerOf(agent, method, `/v1/${path}`, { body }));
    return JSON.parse(text);
  };
  while ((await ask('GET', 'catalog/nodes')).length < servers.length) await simulation.run(100);
  const session = { Node: away.host.name, NodeChecks: [], Checks: [], TTL: '45s' };
  const { ID } = await ask('PUT', 'session/create', session);
  expect(await ask('PUT', `kv/leader?acquire=${ID}`)).toBe(true);
  const seen = async () => [
    (await ask('GET', 'kv/leader'))[0].Session === ID,
    (await ask('GET', 'status/peers')).length,
  ];

  await datacenter.stop(away, 'kill -9');
  await simulation.run(MINUTE_MS);
  // A session lasts for twice its TTL.
  expect(await seen()).toEqual([true, 3]);
  await simulation.run(MINUTE_MS);
  expect(await seen()).toEqual([false, 2]);
});
