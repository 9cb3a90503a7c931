/**
 * Goal: the gateway of `start` fails by itself. It never takes its server along, and what the agent
 * cannot read admits nobody.
 */

import { expect, onTestFinished, test, vi } from 'vitest';
import { DAY_MS, SECOND_MS } from '../../../src/base/time.ts';
import { openOwnGateway } from '../../../src/cli/federated/gateway.ts';
import { reportedTrust } from '../../../src/federation/paths/trust-report.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

test('a gateway whose port is taken says why, and listens once it is free', async () => {
  const warn = vi.spyOn(console, 'warn');
  onTestFinished(() => warn.mockRestore());
  const simulation = createSimulation({ seed: 1 });
  const hub = new InvitedHost(simulation, 'hub-1', '10.1.0.11', 'gateway');
  const token = await hub.found('hub', DAY_MS);
  await hub.stop();
  expect(hub.log.lines.filter(({ text }) => /dead letter|cannot read/.test(text))).toEqual([]);

  await simulation.settle(hub.beginAgent());
  const { agent, address, host } = hub;
  if (agent === undefined) throw new Error('the hub is off');
  const lan = { host: address, port: 8443 };
  const listening = host.world.network.listenTcp({ address, port: 8443 }, (one) => one.destroy());
  const other = await simulation.settle(listening);
  const place = { listenAt: [lan], lan, local: lan, proxySenders: [], failures: [], former: [] };
  openOwnGateway(host.world, agent, { ...place, wanAddress: `${address}:8443` });
  await simulation.run(30 * SECOND_MS);
  expect(agent.gateway()).toEqual({ kind: 'failed', reason: expect.stringContaining('in use') });
  expect((await hub.ask(token, 'PUT', '/v1/kv/key')).status).toBe(200);

  await simulation.settle(other.close());
  await simulation.run(10 * SECOND_MS);
  expect(agent.gateway()).toEqual({ kind: 'listening' });
  await hub.stop();
  expect(hub.log.lines.filter(({ text }) => text === 'dead letter')).toEqual([]);
  expect(warn.mock.calls).toEqual([]);
});

test('while a record is damaged, no tunnel is opened or kept, and a copy stays one', async () => {
  const problem = 'the stored record members-expelled-1 cannot be read';
  const trust = reportedTrust({
    clock: new ManualClock(),
    latest: () => ({ problem, isCopy: true }),
    beganMs: 0,
    noteCopy: async () => {},
  });
  await expect(trust.material()).rejects.toThrow(problem);
  expect(trust.refusal({ alpn: null, servername: null }, 'west')).toBe(problem);
  expect(trust.host?.isCopy()).toBe(true);
});
