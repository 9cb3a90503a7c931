/**
 * Client agents of both programs on the servers of each (CONSUL_BIN_TODAY): they answer every read
 * with the same status, and the commands that need newer calls work through both.
 */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Agent, MixedDatacenter } from '../mixed-datacenter.ts';
import { pathOr, todaysConsulPeer } from '../peers/find.ts';
import { until } from '../program.ts';

const CONSUL = pathOr("the routes of today's client agents", todaysConsulPeer());
const READY_LIMIT_MS = 90_000;
/** Streams, and routes that only one of the programs has. */
const LEFT_OUT = /monitor|stream|pprof|\/acl\/|rpc\/methods|metrics-proxy/;

const READS = readFileSync(
  new URL('../../api/http/fixtures/consul-routes.txt', import.meta.url),
  'utf8',
)
  .split('\n')
  .filter((line) => line.includes(' GET') && !LEFT_OUT.test(line))
  .map((line) => line.split(' ')[0] ?? '')
  .map((path) =>
    path.endsWith('/') ? `${path}${/node(-services)?\/$/.test(path) ? 'server1' : 'web'}` : path,
  );

describe.skipIf(CONSUL === null).each([
  ['mobius', 173],
  ['consul', 174],
] as const)('on servers of %s', (maker, subnet) => {
  let datacenter: MixedDatacenter;
  let theirs: Agent;
  let ours: Agent;

  beforeAll(async () => {
    datacenter = await MixedDatacenter.start({
      consul: CONSUL ?? '',
      subnet,
      servers: [maker, maker, maker],
      clients: ['consul', 'mobius'],
      security: 'open',
    });
    [theirs, ours] = datacenter.clients as [Agent, Agent];
    for (const client of datacenter.clients) {
      await client.put('/v1/agent/service/register', { Name: 'web', Port: 80 });
    }
    await ours.put('/v1/kv/web', '1');
    const instances = () => ours.json<unknown[]>('/v1/catalog/service/web');
    await until('both instances', READY_LIMIT_MS, async () => (await instances()).length === 2);
  }, 2 * READY_LIMIT_MS);

  afterAll(() => datacenter?.stop());

  test('both lack no method, and have success with the same reads', async () => {
    const differences: string[] = [];
    for (const path of READS) {
      const answers = [await theirs.ask(path), await ours.ask(path)];
      // 429: autopilot has not seen all servers healthy yet.
      const [a, b] = answers.map(({ status }) => status === 200 || status === 429);
      const lacks = answers.some(({ text }) =>
        /can't find|Unimplemented|does not support the field/.test(text),
      );
      if (a !== b || lacks)
        differences.push(
          `${path}: ${answers.map(({ status, text }) => `${status} ${text.slice(0, 100)}`)}`,
        );
    }
    expect(differences).toEqual([]);
  });

  test('both count the same', async () => {
    const usage = await theirs.succeed('operator', 'usage', 'instances', '-all-datacenters');
    expect(usage).toContain('Billable Service Instances Total: 2');
    expect(await ours.succeed('operator', 'usage', 'instances', '-all-datacenters')).toBe(usage);
    expect(await theirs.succeed('services', 'exported-services')).toContain('No exported services');
  });

  test.runIf(maker === 'mobius')('both have the same overview', async () => {
    const path = '/v1/internal/ui/catalog-overview';
    expect(await theirs.json(path)).toEqual(await ours.json(path));
  });

  test("Consul's agent moves the leadership; ours names the way on Consul's servers", async () => {
    const path = '/v1/operator/raft/transfer-leader';
    if (maker === 'consul') {
      expect((await ours.ask(path, { method: 'POST' })).text).toContain(
        'send the request to that server',
      );
      return;
    }
    const before = await datacenter.leader();
    // A new server is no voter at first.
    const transfer = async () => (await theirs.ask(path, { method: 'POST' })).text;
    await expect
      .poll(transfer, { timeout: READY_LIMIT_MS, interval: 1_000 })
      .toContain('"Success":true');
    const leader = async () => (await datacenter.leader()).name;
    await expect.poll(leader, { timeout: READY_LIMIT_MS }).not.toBe(before.name);
  });
});
