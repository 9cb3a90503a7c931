/**
 * Goal: a federation of whole agents at default settings says in time what is wrong, in status,
 * checks, metrics, errors and log; says nothing while all is well; and resumes at once after a fault.
 */

import { describe, expect, test } from 'vitest';
import type { CheckServiceNode } from '../../../src/model/catalog/catalog.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { metricEntry } from '../../../src/world/metrics/catalog.ts';
import { simulatedAuthority } from '../../../src/world/simulated/certificates.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { seeds } from '../../support/seeds.ts';
import { WholeFederation } from '../../support/whole/federation.ts';
import { type Dc, serverPlan } from '../../support/whole/plan.ts';
import type { WholeServer } from '../../support/whole/server.ts';
import { logLengths, Operator, violations } from '../../support/whole/status.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const DOWN = 'the link to a datacenter is down';
const ENTRY = JSON.stringify({ Kind: 'service-defaults', Name: 'web', Protocol: 'http' });

async function stand(seed: number, servers: number, gateways: number, count = 2) {
  const datacenters = Array.from({ length: count }, (_, at) => `dc${at + 1}` as Dc);
  const federation = new WholeFederation({ seed, servers, gateways, datacenters, pace: 'default' });
  const { simulation } = federation;
  const operator = new Operator(federation);
  federation.startAll();
  await operator.untilHealthy(60_000);
  // Faults begin anywhere between two pings.
  await simulation.run(simulation.random.between(3_000, 10_000));
  const [east, west] = datacenters.map((dc) => federation.leaderOf(dc)) as [
    WholeServer,
    WholeServer,
  ];
  const cut = (): void =>
    simulation.network.partition(federation.hostsOf('dc1'), federation.hostsOf('dc2'));
  return { federation, simulation, operator, east, west, cut };
}

describe.each(seeds([1]))('seed %i', { timeout: 600_000 }, (seed) => {
  test('three servers and two gateways: quiet, then each fault shows in time', async () => {
    const { federation, simulation, operator, east, west, cut } = await stand(seed, 3, 2);
    expect((await operator.status(west)).Summary).toBe('2 datacenters, all reach each other.');
    expect(violations(federation.servers)).toEqual([]);
    const gatewayLines = federation.gateways.flatMap(({ log }) => log.lines);
    expect(gatewayLines.filter(({ level }) => level === 'warn')).toEqual([]);

    const [one, other] = federation.gatewaysOf('dc2');
    one?.kill();
    await simulation.run(1_900);
    expect((await operator.check(west, 'federation:gateway:server1:gateway1'))?.Status).toBe(
      'warning',
    );
    expect(operator.gauge(west, 'federation.gateway.up')).toEqual([0, 1]);
    const status = await operator.status(east);
    expect(status.Findings.map(({ Fault }) => Fault?.ID)).toEqual(['gateway.down']);
    expect(status.Summary).toContain('gateway1 on server1, is down');

    other?.kill();
    await simulation.run(1_900);
    expect((await operator.check(east, 'federation:link:dc2'))?.Status).toBe('critical');
    const all = federation.serversOf('dc1');
    expect(all.flatMap((server) => operator.gauge(server, 'federation.link.up'))).toEqual([
      0, 0, 0,
    ]);
    expect((await operator.status(east)).Datacenters[1]?.Report).toBe('old');
    const passing = await operator.json<CheckServiceNode[]>(
      east,
      '/v1/health/service/consul?passing',
    );
    expect(passing).toHaveLength(3);

    federation.startAll();
    await operator.untilHealthy(30_000);
    // The worst moment is right after an answer.
    const silence = () => operator.gauge(west, 'federation.link.last_success_seconds')[0] ?? 0;
    for (let last = 0; silence() >= last; await simulation.run(50)) last = silence();
    cut();
    await simulation.run(9_950);
    expect(federation.servers.flatMap((one) => operator.gauge(one, 'federation.link.up'))).toEqual([
      0, 0, 0, 0, 0, 0,
    ]);
    expect((await operator.check(west, 'federation:link:dc1'))?.Status).toBe('critical');
    expect((await operator.status(west)).Healthy).toBe(false);

    // Half of the pool is cut off, and takes half of the broadcasts with it.
    for (let list = 0; list < 12; list++) {
      const askedAtMs = simulation.nowMs;
      expect((await operator.ask(east, '/v1/operator/keyring')).status).toBe(200);
      expect(simulation.nowMs - askedAtMs).toBeLessThan(1_000);
    }

    const { gauges, counters, samples } = west.atWork?.context.metrics.totals() ?? {};
    const names = [gauges, counters, samples].flatMap(
      (list) => list?.map(({ name }) => name) ?? [],
    );
    expect(names.filter((name) => metricEntry(name) === undefined)).toEqual([]);
  });

  test('2 % of loss, and the loss of one remote server, break no link', async () => {
    const { federation, simulation, operator, east } = await stand(seed, 3, 2);
    federation.wanLoss(0.02);
    for (let look = 0; look < 5; look++) {
      await simulation.run(12_000);
      expect((await operator.status(east)).Findings).toEqual([]);
    }
    expect(violations(federation.servers)).toEqual([]);
    const used = (await operator.status(east)).Datacenters[0]?.Links[0]?.Server;
    federation
      .serversOf('dc2')
      .find(({ node }) => node === used)
      ?.crash();
    await simulation.run(15_000);
    expect(violations(federation.servers).filter((line) => line.includes(DOWN))).toEqual([]);
  });

  test('a primary that is cut off for five minutes: one line, quick errors, quick copies', async () => {
    const { federation, simulation, operator, east, west, cut } = await stand(seed, 1, 1);
    const logged = logLengths(federation.servers);
    const { index } = await operator.ask(west, '/v1/federation/status');
    const idle = await operator.ask(west, `/v1/federation/status?index=${index}&wait=20s`);
    expect(idle.index).toBe(index);
    const cutAtMs = simulation.nowMs;
    const waiting = operator.send(west, `/v1/federation/status?index=${index}`);
    await simulation.run(100);
    cut();
    expect((await simulation.settle(waiting)).index).toBeGreaterThan(index);
    expect(simulation.nowMs - cutAtMs).toBeLessThan(10_100);

    await simulation.run(3_000);
    const askedAtMs = simulation.nowMs;
    const refused = await operator.ask(west, '/v1/catalog/nodes?dc=dc1');
    expect(refused.text).toMatch(
      /^Remote DC has no server currently reachable: .*dc1.* Down since /,
    );
    const keys = await operator.json<object[]>(east, '/v1/operator/keyring');
    expect(keys).toMatchObject([
      { WAN: true, NumNodes: 1, Messages: { 'server1.dc2': expect.stringMatching(/^not listed/) } },
      { Datacenter: 'dc1', NumNodes: 1 },
      { Datacenter: 'dc2', Messages: { dc2: expect.stringMatching(/^not listed: Remote DC/) } },
    ]);
    expect(simulation.nowMs - askedAtMs).toBeLessThan(100);

    await operator.ask(east, '/v1/config', 'PUT', ENTRY);
    await simulation.run(simulation.random.between(290_000, 300_000));
    const lags = operator.gauge(west, 'federation.copy.lag_seconds');
    expect(Math.min(...lags)).toBeGreaterThan(290);
    expect(Math.max(...lags)).toBeLessThan(320);
    expect((await operator.check(west, 'federation:copy:config-entries'))?.Status).toBe('critical');
    simulation.network.heal();
    await simulation.run(3_000);
    expect((await operator.ask(west, '/v1/config/service-defaults/web')).status).toBe(200);
    await operator.untilHealthy(5_000);
    expect(violations(federation.servers, logged)).toEqual([
      `server1.dc1: ${DOWN}`,
      `server1.dc2: ${DOWN}`,
    ]);

    const before = logLengths(federation.servers);
    const leaving = west.logs.at(-1);
    await operator.ask(west, '/v1/agent/leave', 'PUT');
    await simulation.run(20_000);
    expect(west.logs.at(-1)).toBe(leaving);
    expect(violations(federation.servers, before)).toEqual([]);
    expect((await operator.status(east)).Summary).toMatch(/^1 datacenter/);
  });

  test('a primary that was off for five minutes is copied within 3 s of its first write', async () => {
    const { federation, simulation, operator, east, west } = await stand(seed, 1, 1);
    for (const one of [east, ...federation.gatewaysOf('dc1')]) one.crash();
    await simulation.run(simulation.random.between(300_000, 310_000));
    const lines = federation.gatewaysOf('dc2')[0]?.log.lines ?? [];
    const warnings = lines.filter(({ level }) => level === 'warn');
    expect(warnings.map(({ text }) => text)).toEqual(['cannot reach server.dc1.consul']);
    federation.startAll();
    await simulation.runUntil(() => east.up, 5_000);
    expect((await operator.ask(east, '/v1/config', 'PUT', ENTRY)).status).toBe(200);
    await simulation.run(3_000);
    expect((await operator.ask(west, '/v1/config/service-defaults/web')).status).toBe(200);
    await operator.untilHealthy(30_000);
    // The server may have dialed the primary's gateway directly. The local one then gets its next
    // connection from a push/pull, which comes every minute.
    await simulation.run(65_000);
    expect(lines.filter(({ text }) => text === 'reaches server.dc1.consul again')).toHaveLength(1);
  });

  test('connections that fall silent are replaced, and no link is down', async () => {
    const { federation, simulation, operator, east, west } = await stand(seed, 1, 2);
    const used = (await operator.status(west)).Datacenters[1]?.Links[0]?.Via;
    const gateway = federation.gateways.find(({ addresses: { lan, wan } }, at) =>
      at < 2 ? used === `${wan}:443` : used === `${lan}:443`,
    );
    simulation.network.isolate(gateway?.hosts[0]?.name ?? '');
    await operator.ask(east, '/v1/config', 'PUT', ENTRY);
    await simulation.run(9_500);
    const askedAtMs = simulation.nowMs;
    expect((await operator.ask(west, '/v1/catalog/nodes?dc=dc1')).status).toBe(200);
    expect(simulation.nowMs - askedAtMs).toBeLessThan(100);
    await simulation.run(4_000);
    expect((await operator.ask(west, '/v1/config/service-defaults/web')).status).toBe(200);
    expect(violations([west]).filter((line) => line.includes(DOWN))).toEqual([]);
  });

  test('a second group under the name of a datacenter is refused and named', async () => {
    const { federation, simulation, operator, east, west } = await stand(seed, 1, 1);
    const { world } = simulation.host({
      name: 'second dc2',
      addresses: [
        { address: '10.0.0.1', segment: 'lan of the second dc2' },
        { address: '203.0.200.1', segment: 'wan' },
      ],
    });
    const authority = simulatedAuthority('federation');
    const names = ['server1.server.dc2.consul', 'server.dc2.consul'];
    const identity = authority.issue({ commonName: 'server.dc2.consul', names });
    const log = createMemoryLog();
    const plan = serverPlan({ dc: 'dc2', number: 1, servers: 1, pace: 'default' });
    const material = { caPem: [authority.pem], identity };
    const { context } = await simulation.settle(
      startSimulatedAgent(world, log, { plan, material }),
    );
    const second = { atWork: { context, gone: new AbortController().signal } };
    const state = () => operator.ask(east, '/v1/internal/federation-state/dc2');
    const before = await state();
    await simulation.run(30_000);
    const cause = 'Two groups of servers call themselves dc2: server1 and server1.';
    expect((await operator.status(second)).Summary).toBe(cause);
    expect(log.lines.find(({ level }) => level === 'error')?.fields['cause']).toBe(cause);
    expect(await state()).toEqual(before);
    expect((await operator.status(east)).Healthy).toBe(true);

    for (const one of [west, ...federation.gatewaysOf('dc2')]) one.kill();
    await simulation.run(45_000);
    expect((await operator.ask(second, '/v1/catalog/nodes?dc=dc1')).status).toBe(200);
  });
});

/** Without links, this federation sent 159.5 bytes a second from each datacenter. */
const IDLE_BYTES_MAX = 1.2 * 159.5;

// Takes as long as all other tests of this file together, so it runs before a release.
describe.each(seeds([], [1]))('twelve datacenters, seed %i', { timeout: 600_000 }, (seed) => {
  test('send little while idle, and report within a second', async () => {
    const { simulation, operator, east } = await stand(seed, 1, 1, 12);
    await simulation.run(200_000 - simulation.nowMs);
    let bytes = 0;
    const { trace } = simulation;
    const note = trace.note.bind(trace);
    trace.note = (atMs, what, from, to, content) => {
      if (!from.startsWith('10.') && !to.startsWith('10.')) bytes += content?.length ?? 0;
      note(atMs, what, from, to, content);
    };
    await simulation.run(600_000);
    const perSecond = bytes / 12 / 600;
    const askedAtMs = simulation.nowMs;
    expect((await operator.status(east)).Summary).toBe('12 datacenters, all reach each other.');
    console.log(
      `${perSecond.toFixed(1)} bytes a second; status in ${simulation.nowMs - askedAtMs} ms`,
    );
    expect(simulation.nowMs - askedAtMs).toBeLessThan(1_000);
    expect(perSecond).toBeLessThan(IDLE_BYTES_MAX);
  });
});
