/** The warnings of whole simulated agents that were set up by hand, and what ends them. */

import { expect, it } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { ShownStatus } from '../../../src/cli/federation-status-text.ts';
import { lowDisk } from '../../../src/federation/status/disk.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const ID = '00000000-0000-4000-8000-000000000001';

async function datacenter() {
  const simulation = createSimulation({ seed: 1 });
  let hosts = 0;
  const start = async (node_name: string, settings: object) => {
    const address = `10.0.0.${++hosts}`;
    const host = simulation.host({ name: `host${hosts}`, addresses: [address] });
    const config = JSON.stringify({
      ...{ node_name, datacenter: 'east', primary_datacenter: 'east', data_dir: '/data' },
      ...{ bind_addr: address, ports: { http: -1, dns: -1 }, retry_join: ['10.0.0.1'] },
      acl: { enabled: true, default_policy: 'deny', tokens: { agent: ROOT } },
    });
    const configs = [config, JSON.stringify(settings)];
    return {
      host,
      agent: await simulation.settle(startSimulatedAgent(host.world, createMemoryLog(), configs)),
    };
  };
  const acl = { tokens: { initial_management: ROOT } };
  const server = await start('e1', { server: true, bootstrap: true, node_id: ID, acl });
  const ask = async (
    method: string,
    path: string,
    body?: object,
    token = ROOT,
    at?: RunningAgent,
  ) => (await simulation.settle(answerOf(at ?? server.agent, method, path, { token, body }))).text;
  const warnings = async (afterMs: number) => {
    await simulation.run(afterMs);
    const status = JSON.parse(await ask('GET', '/v1/federation/status')) as ShownStatus;
    expect(status.Healthy).toBe(true);
    return (status.Warnings ?? []).flatMap(({ Fault }) => Fault ?? []);
  };
  const token = async (content: object) => JSON.parse(await ask('PUT', '/v1/acl/token', content));
  expect(await warnings(3_000)).toEqual([]);
  return { simulation, server, start, ask, warnings, token };
}

it('names an agent whose token is deleted, in status, checks and metrics, until it has a new one', async () => {
  const { server, start, ask, warnings, token } = await datacenter();
  const identity = { NodeIdentities: [{ NodeName: 'app', Datacenter: 'east' }] };
  const { AccessorID, SecretID } = await token(identity);
  const app = await start('app', { acl: { tokens: { agent: SecretID } } });
  await ask('DELETE', `/v1/acl/token/${AccessorID}`);
  expect(await warnings(35_000)).toMatchObject([
    { ID: 'token.agent', Remedy: expect.stringContaining('create -node-identity app:east"') },
  ]);
  expect(await ask('GET', '/v1/health/state/warning')).toContain('federation:warning:token.agent');
  expect(server.agent.context.metrics.totals().gauges).toContainEqual(
    expect.objectContaining({ name: 'consul.federation.warnings', value: 1 }),
  );
  const Token = (await token(identity)).SecretID;
  await ask('PUT', '/v1/agent/token/agent', { Token }, ROOT, app.agent);
  expect(await warnings(35_000)).toEqual([]);
  expect(await ask('GET', '/v1/health/state/warning')).not.toContain('federation:warning');
});

it('names the token of a gateway, also when that no longer listens', async () => {
  const { ask, warnings, token } = await datacenter();
  const identity = { ServiceIdentities: [{ ServiceName: 'gateway' }] };
  const gateway = { Kind: 'mesh-gateway', Name: 'gateway', Port: 8443 };
  const { AccessorID, SecretID } = await token(identity);
  await ask('PUT', '/v1/agent/service/register', gateway, SecretID);
  expect(await warnings(2_000)).toEqual([]);
  await ask('DELETE', `/v1/acl/token/${AccessorID}`);
  expect(await warnings(0)).toMatchObject([
    { ID: 'token.gateway', Remedy: expect.stringMatching(/^Restart it with -token/) },
  ]);
  await ask('PUT', '/v1/agent/service/register', gateway, (await token(identity)).SecretID);
  expect(await warnings(0)).toEqual([]);
});

it.each(['e1', 'e2'])(
  'names a copy of the server that calls itself %s, while it runs',
  async (name) => {
    const { start, warnings } = await datacenter();
    const copy = await start(name, { server: true, node_id: ID });
    expect(await warnings(11_000)).toMatchObject([
      {
        ID: 'server.cloned',
        Cause: expect.stringMatching(/e1 of east.*10\.0\.0\.1:8300 and 10\.0\.0\.2/),
      },
    ]);
    copy.host.kill();
    expect(await warnings(13_000)).toEqual([]);
  },
);

it('a server that is alone wakes less than four times a second', async () => {
  const { simulation, server } = await datacenter();
  const { clock } = server.host.world;
  const arm = clock.setTimeout.bind(clock);
  const wakes = new Set<number>();
  clock.setTimeout = (run, ms) =>
    arm(() => {
      wakes.add(Math.round(simulation.nowMs));
      run();
    }, ms);
  await simulation.run(30_000);
  expect(wakes.size).toBeGreaterThan(20);
  expect(wakes.size).toBeLessThan(120);
});

const GIB = 2 ** 30;

it.each([
  ['a tenth of a large disk', { totalBytes: 500 * GIB, freeBytes: 5 * GIB }, []],
  ['half of a small one', { totalBytes: GIB / 2, freeBytes: GIB / 4 }, []],
  ['little of either', { totalBytes: 20 * GIB, freeBytes: GIB / 2 }, [/is nearly full/]],
  ['no inodes', { files: 100_000, filesFree: 12 }, [/no inodes/]],
])('judges a disk with %s left', (_, given, causes) => {
  const space = { path: '/', totalBytes: GIB, freeBytes: GIB, files: 0, filesFree: 0, ...given };
  const found = lowDisk({ datacenter: 'east', node: 'e1', path: '/data' }, space);
  expect(found.map(({ cause }) => cause)).toEqual(
    causes.map((cause) => expect.stringMatching(cause)),
  );
});
