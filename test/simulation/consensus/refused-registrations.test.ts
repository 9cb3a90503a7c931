/**
 * Registrations at an agent whose catalog is full, refuses their token, or does not answer: each one
 * reaches the catalog, is refused without an effect, or is named by the status.
 */

import { expect, it } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT, startAclAgent } from '../../support/acl/acl-agent.ts';
import { LONE_SERVER, startReloadingAgent } from '../../support/agents/reloading-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const SLOW = { timeout: 600_000 };
const LIMIT_BYTES = 400_000;
const VALUE = 'x'.repeat(8_000);
const MIB = 2 ** 20;

type Ask = (line: string, body?: unknown) => Promise<{ status: number; text: string }>;

/** A server and a client agent. */
async function datacenter() {
  const simulation = createSimulation({ seed: 1 });
  const node = (name: string, address: string, more: string) => {
    const host = simulation.host({ name, addresses: [address] });
    const log = createMemoryLog();
    const config = `node_name = "${name}"\ndata_dir = "/data"\nbind_addr = "${address}"\nports { http = -1, dns = -1 }\n${more}`;
    let running: RunningAgent;
    const ask: Ask = (line, body) => {
      const [method = '', target = ''] = line.split(' ');
      return simulation.settle(answerOf(running, method, target, { body }));
    };
    const file = async (settings: object) => {
      const { disk } = host.world;
      await simulation.settle(disk.makeDirectory('/conf'));
      const content = Buffer.from(JSON.stringify(settings));
      await simulation.settle(disk.writeFileAtomic('/conf/a.json', content));
    };
    return {
      log,
      ask,
      /** Replaces the configuration file, which the next reload or start reads. */
      file,
      /** Sends all at once, and returns their statuses. */
      register: async (...bodies: object[]) => {
        const path = '/v1/agent/service/register?replace-existing-checks';
        const asked = bodies.map((body) => answerOf(running, 'PUT', path, { body }));
        return (await simulation.settle(Promise.all(asked))).map(({ status }) => status);
      },
      names: async (path: string) => Object.keys(JSON.parse((await ask(`GET ${path}`)).text)),
      async start({ settings = '', heapBytes = 4096 * MIB } = {}) {
        const limits = { heapBytes, totalBytes: 16_384 * MIB };
        const memory = async () => ({ limits, isNearlyExhausted: () => false });
        const world = { ...host.world, memory };
        await simulation.settle(world.disk.makeDirectory('/conf'));
        const starting = startSimulatedAgent(world, log, [config, settings], {
          directory: '/conf',
        });
        running = await simulation.settle(starting);
        await simulation.run(15_000);
      },
      leave: () => simulation.settle(running.context.agent.leave().then(() => running.ended)),
      kill: () => host.kill(),
    };
  };
  const limit = `limits { store_max_bytes = ${LIMIT_BYTES} }`;
  const server = node('one', '10.0.0.1', `server = true\nbootstrap = true\n${limit}`);
  const client = node('app', '10.0.0.2', 'retry_join = ["10.0.0.1"]');
  await server.start();
  return { simulation, server, client };
}

async function fill(ask: Ask, write: (at: number) => Parameters<Ask>): Promise<string> {
  for (let at = 0; at < 1_000; at++) {
    const { status, text } = await ask(...write(at));
    if (status === 507) return text;
    expect(status, text).toBe(200);
  }
  throw new Error('no write was refused');
}

const keys = (at: number): Parameters<Ask> => [`PUT /v1/kv/job/${at}`, VALUE];
const instances = (at: number): Parameters<Ask> => [
  'PUT /v1/catalog/register',
  { Node: 'far', Address: '10.9.9.9', Service: { Service: `job-${at}`, Tags: tags(4) } },
];

function tags(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `${at}`.padEnd(200, 'x'));
}

async function unregistered(ask: Ask): Promise<readonly string[]> {
  const { Problems }: Overview = JSON.parse((await ask('GET /v1/overview')).text);
  return Problems.filter(({ Kind }) => Kind === 'service.unregistered').map(({ Cause }) => Cause);
}

async function listed(ask: Ask, service: string) {
  const rows: { Service: { ID: string; Port: number }; Checks: { CheckID: string }[] }[] =
    JSON.parse((await ask(`GET /v1/health/service/${service}`)).text);
  return rows.map(({ Service, Checks }) =>
    [Service.ID, Service.Port, ...Checks.map(({ CheckID }) => CheckID).sort()].join(' '),
  );
}

it('a store full of keys takes a deployment, and a client agent that restarts', SLOW, async () => {
  const { server, client } = await datacenter();
  const names = Array.from({ length: 12 }, (_, at) => `filed-${at}`);
  const settings = names.map((name) => `services { name = "${name}" }`).join('\n');
  await client.start({ settings });
  expect(await client.register({ Name: 'shop', ID: 'v1', Port: 1 })).toEqual([200]);
  await fill(server.ask, keys);
  expect(await client.register({ Name: 'shop', ID: 'v2', Port: 2 })).toEqual([200]);
  expect(await listed(server.ask, 'shop')).toEqual(['v1 1 serfHealth', 'v2 2 serfHealth']);

  await client.leave();
  client.kill();
  expect(await server.names('/v1/catalog/services')).toEqual(['consul']);
  await client.start({ settings });
  expect(await server.names('/v1/catalog/services')).toEqual(['consul', ...names.sort(), 'shop']);

  // The reserve of registrations ends before that of sessions.
  await fill(server.ask, instances);
  expect((await server.ask('PUT /v1/session/create', {})).status).toBe(200);
});

it('a registration that the catalog refuses fails, and changes nothing', SLOW, async () => {
  const { simulation, server, client } = await datacenter();
  await client.start();
  const shop = { Name: 'shop', Port: 1, Check: { CheckID: 'old', TTL: '1h', Status: 'passing' } };
  expect(await client.register(shop)).toEqual([200]);
  await fill(server.ask, instances);

  const larger = { ...shop, Port: 2, Tags: tags(5), Check: { CheckID: 'new', TTL: '1h' } };
  const late = { Name: 'late', Check: { TTL: '1h' }, Connect: { SidecarService: {} } };
  const refused = await client.ask('PUT /v1/agent/service/register', late);
  expect(refused.text).toMatch(/^The catalog has refused the registration: .*no room/);
  expect(await client.register(larger, late, { ...larger, Port: 3 }, larger, late)).toEqual(
    Array(5).fill(507),
  );
  expect((await client.ask('PUT /v1/agent/expose/db', { Port: 6379 })).status).toBe(507);
  const check = { Name: 'more', ServiceID: 'shop', TTL: '1h' };
  expect((await client.ask('PUT /v1/agent/check/register', check)).status).toBe(507);
  expect(await client.register(shop)).toEqual([200]);

  for (const isRestarted of [false, true]) {
    if (isRestarted) {
      client.kill();
      await client.start();
    }
    await simulation.run(2_000);
    expect(await client.names('/v1/agent/services')).toEqual(['shop']);
    expect(await client.names('/v1/agent/checks')).toEqual(['old']);
    expect(await listed(server.ask, 'shop')).toEqual(['shop 1 old serfHealth']);
    expect(await unregistered(client.ask)).toEqual([]);
  }
  // Each refusal was answered, so none is logged.
  expect(JSON.stringify(client.log.lines)).not.toContain('no room');
});

it('a full store loses no check whose ID a registration respells', SLOW, async () => {
  const { simulation, server, client } = await datacenter();
  await client.start();
  const shop = (CheckID: string) => ({ Name: 'shop', Port: 1, Check: { CheckID, TTL: '1h' } });
  expect(await client.register(shop('up'))).toEqual([200]);
  await fill(server.ask, instances);

  expect(await client.register({ ...shop('UP'), Tags: tags(5) })).toEqual([507]);
  await simulation.run(2_000);
  expect(await client.names('/v1/agent/checks')).toEqual(['up']);
  expect(await listed(server.ask, 'shop')).toEqual(['shop 1 serfHealth up']);

  expect(await client.register(shop('UP'))).toEqual([200]);
  await simulation.run(150_000);
  expect(await listed(server.ask, 'shop')).toEqual(['shop 1 UP serfHealth']);
});

type Datacenter = Awaited<ReturnType<typeof datacenter>>;

/** The service `shop` with one check. With the tags, a full store has no room for it. */
function shopWith(id: string, { tagCount = 0, status = 'critical' } = {}) {
  return { name: 'shop', port: 1, tags: tags(tagCount), check: { id, ttl: '1h', status } };
}

type Shop = ReturnType<typeof shopWith>;

function registerShop({ client }: Datacenter, { check: { id, ...check }, ...shop }: Shop) {
  return client.register({ ...shop, check: { CheckID: id, ...check } });
}

async function reloadShop({ client }: Datacenter, shop: Shop) {
  await client.file({ services: [shop] });
  await client.ask('PUT /v1/agent/reload');
}

/** The ways to replace a service, each with the way in which it is registered at first. */
const REPLACEMENTS = {
  'the API': [registerShop, registerShop],
  'a reload': [reloadShop, reloadShop],
  'a restart': [
    reloadShop,
    async ({ client }: Datacenter, shop: Shop) => {
      await client.file({ services: [shop] });
      client.kill();
      await client.start();
    },
  ],
  'the API in an outage': [
    registerShop,
    async (dc: Datacenter, shop: Shop) => {
      dc.server.kill();
      await registerShop(dc, shop);
      await dc.server.start();
    },
  ],
} as const;

const WAYS = Object.keys(REPLACEMENTS) as (keyof typeof REPLACEMENTS)[];
/** The IDs of the check: at first, in a change that is accepted, and in one that is refused. */
const CHECK_IDS = [
  ['up', 'up', 'UP'],
  ['up', 'UP', 'up'],
  ['up', 'up', 'other'],
  ['up', 'UP', 'other'],
] as const;

async function countPassing({ server }: Datacenter): Promise<number> {
  return JSON.parse((await server.ask('GET /v1/health/service/shop?passing')).text).length;
}

it.each(WAYS.flatMap((way) => CHECK_IDS.map((ids) => [way, ids] as const)))(
  'a failing instance does not pass if the catalog refuses what %s makes of its check: %j',
  SLOW,
  async (way, [first, accepted, refused]) => {
    const dc = await datacenter();
    const { simulation, server, client } = dc;
    const [register, replace] = REPLACEMENTS[way];
    await client.start();
    await register(dc, shopWith(first));
    await fill(server.ask, instances);
    await replace(dc, shopWith(accepted));
    await replace(dc, shopWith(refused, { tagCount: 5 }));
    for (const waitMs of [1_000, 30_000, 150_000]) {
      // An unrelated removal makes the agent write again, without what was refused.
      await client.ask('PUT /v1/agent/maintenance?enable=true');
      await client.ask('PUT /v1/agent/maintenance?enable=false');
      await simulation.run(waitMs);
      expect(await listed(server.ask, 'shop')).toEqual([
        expect.stringMatching(/^shop 1 (UP serfHealth|serfHealth up)$/),
      ]);
      expect(await countPassing(dc)).toBe(0);
    }

    await server.ask('PUT /v1/catalog/deregister', { Node: 'far' });
    await simulation.run(150_000);
    const checks = [...(await client.names('/v1/agent/checks')), 'serfHealth'];
    expect(await listed(server.ask, 'shop')).toEqual([`shop 1 ${checks.sort().join(' ')}`]);
  },
);

it('a replaced check leaves a full store as soon as its successor passes', SLOW, async () => {
  const dc = await datacenter();
  await dc.client.start();
  await reloadShop(dc, shopWith('old'));
  await fill(dc.server.ask, instances);
  await reloadShop(dc, shopWith('new', { tagCount: 5 }));
  expect(await countPassing(dc)).toBe(0);
  await dc.client.ask('PUT /v1/agent/check/pass/new');
  await dc.simulation.run(1_000);
  expect(await countPassing(dc)).toBe(1);
});

it.each([false, true])(
  'a check is deregistered beside a refused one; outage: %s',
  SLOW,
  async (isOutage) => {
    const dc = await datacenter();
    await dc.client.start();
    await reloadShop(dc, shopWith('old'));
    await dc.client.ask('PUT /v1/agent/check/register', {
      Name: 'drain',
      ServiceID: 'shop',
      TTL: '1h',
    });
    await fill(dc.server.ask, instances);
    await reloadShop(dc, shopWith('new', { tagCount: 5 }));
    expect(await listed(dc.server.ask, 'shop')).toEqual(['shop 1 drain old serfHealth']);
    if (isOutage) dc.server.kill();
    expect((await dc.client.ask('PUT /v1/agent/check/deregister/drain')).status).toBe(200);
    await dc.simulation.run(isOutage ? 60_000 : 1_000);
    if (isOutage) await dc.server.start().then(() => dc.simulation.run(60_000));
    expect(await listed(dc.server.ask, 'shop')).toEqual(['shop 1 old serfHealth']);
  },
);

it('a maintenance ends although the catalog refuses a failing check', SLOW, async () => {
  const dc = await datacenter();
  await dc.client.start();
  await reloadShop(dc, shopWith('old'));
  await dc.client.ask('PUT /v1/agent/service/maintenance/shop?enable=true');
  await fill(dc.server.ask, instances);
  await reloadShop(dc, shopWith('new', { tagCount: 5 }));
  expect(await listed(dc.server.ask, 'shop')).toEqual([expect.stringContaining('maintenance')]);
  await dc.client.ask('PUT /v1/agent/service/maintenance/shop?enable=false');
  await dc.simulation.run(1_000);
  expect(await listed(dc.server.ask, 'shop')).toEqual(['shop 1 old serfHealth']);
});

it('a full store takes the status of a check whose respelling it has refused', SLOW, async () => {
  const dc = await datacenter();
  await dc.client.start();
  await reloadShop(dc, shopWith('up', { status: 'passing' }));
  await fill(dc.server.ask, instances);
  await reloadShop(dc, shopWith('UP', { status: 'passing', tagCount: 5 }));
  expect(await countPassing(dc)).toBe(1);
  await dc.client.ask('PUT /v1/agent/check/fail/UP');
  await dc.simulation.run(1_000);
  expect(await countPassing(dc)).toBe(0);
});

it('what is acknowledged in an outage is named until the catalog has it', SLOW, async () => {
  const { simulation, server, client } = await datacenter();
  await client.start();
  await fill(server.ask, instances);
  server.kill();
  const beganMs = simulation.nowMs;
  expect(await client.register({ Name: 'shop', ID: 'v2' })).toEqual([200]);
  expect(simulation.nowMs - beganMs).toBeLessThan(3_500);
  const missing =
    'The instance v2 of the service shop on app is not in the catalog of dc1, because';
  expect(await unregistered(client.ask)).toEqual([
    expect.stringContaining(`${missing} the agent could not write it yet: `),
  ]);

  await server.start();
  await simulation.run(150_000);
  for (const { ask } of [client, server]) {
    expect(await unregistered(ask)).toEqual([`${missing} the store has no room for it.`]);
  }
  await server.ask('PUT /v1/catalog/deregister', { Node: 'far' });
  await simulation.run(125_000);
  expect(await listed(server.ask, 'shop')).toEqual(['v2 0 serfHealth']);
  for (const { ask } of [client, server]) expect(await unregistered(ask)).toEqual([]);
});

it('a reload names what the catalog refuses, and applies the rest', SLOW, async () => {
  const settings = (bytes: number, ...services: object[]) => ({
    ...LONE_SERVER,
    limits: { store_max_bytes: bytes },
    services,
  });
  const agent = await startReloadingAgent(1, settings(LIMIT_BYTES));
  const ask: Ask = (line, body) => agent.ask(...(line.split(' ') as [string, string]), body);
  await agent.simulation.run(10_000);
  await fill(ask, instances);
  for (const _ of ['first', 'again']) {
    expect(await agent.reload(settings(LIMIT_BYTES, { name: 'shop' }))).toMatchObject({
      status: 507,
      text: expect.stringContaining('in force, but the catalog has refused the service "shop"'),
    });
  }
  expect(await unregistered(ask)).toEqual([expect.stringContaining('The service shop on one')]);
  expect((await agent.reload(settings(4 * LIMIT_BYTES, { name: 'shop' }))).status).toBe(200);
  expect(await listed(ask, 'shop')).toEqual(['shop 0 serfHealth']);
});

it('a service of a file without a token is named only to those who may read it', SLOW, async () => {
  const agent = await startAclAgent('service { name = "vault" }');
  const made = async (path: string, body: object) =>
    JSON.parse((await agent.ask('PUT', path, { token: ROOT, body })).text);
  await made('/v1/acl/policy', { Name: 'watch', Rules: 'operator = "read"' });
  const { SecretID } = await made('/v1/acl/token', { Policies: [{ Name: 'watch' }] });
  const seenBy = (token: string) => unregistered(() => agent.ask('GET', '/v1/overview', { token }));
  expect(await seenBy(ROOT)).toEqual([
    'The service vault on one is not in the catalog of dc1, because its token may not write it.',
  ]);
  expect(await seenBy(SecretID)).toEqual([expect.not.stringContaining('vault')]);
  await agent.stop();
});

it('an agent keeps its services within a share of its heap, also at a start', SLOW, async () => {
  const { server, client } = await datacenter();
  server.kill();
  await client.start({ heapBytes: 2 * MIB });
  const small = { Name: 'shop', Check: { TTL: '1h' } };
  expect(await client.register(small)).toEqual([200]);
  const refusal = await fill(client.ask, (at) => [
    'PUT /v1/agent/service/register',
    { Name: 'job', ID: `job-${at}`, Tags: tags(100), Check: { TTL: '1h' } },
  ]);
  expect(refusal).toMatch(/^This agent has no room .* 256 KiB .*max-old-space-size/);
  const all = await client.names('/v1/agent/services');
  expect(all).toHaveLength(5);
  expect(await client.register(small)).toEqual([200]);
  expect((await client.ask('PUT /v1/agent/maintenance?enable=true')).status).toBe(200);

  client.kill();
  await client.start({ heapBytes: MIB / 4 });
  expect(await client.names('/v1/agent/services')).toEqual([expect.stringMatching(/^job/), 'shop']);
  const left = client.log.lines.filter(({ text }) => text.includes('does not fit into the heap'));
  expect(left.map(({ fields }) => fields['files'])).toEqual(
    Array(3).fill(
      expect.stringMatching(/^\/data\/services\/\w+\.json, \/data\/checks\/\w+\.json$/),
    ),
  );
  expect(await unregistered(client.ask)).toEqual([
    expect.stringContaining('because it did not fit into the heap'),
  ]);

  // Later writes have left those files alone.
  await client.register(small);
  client.kill();
  await client.start({ heapBytes: 2 * MIB });
  expect(await client.names('/v1/agent/services')).toEqual(all);
  expect(await client.names('/v1/agent/checks')).toHaveLength(all.length + 1);
});

it('each check counts with the tags of its service, whichever comes first', SLOW, async () => {
  const { client } = await datacenter();
  await client.start({ heapBytes: 2 * MIB });
  const Checks = Array.from({ length: 20 }, (_, at) => ({ CheckID: `check-${at}`, TTL: '1h' }));
  const tagged = { Name: 'job', Tags: tags(50) };
  const register = (body: object) => client.ask('PUT /v1/agent/service/register', body);
  const refused = { status: 507, text: expect.stringMatching(/^This agent has no room/) };
  expect(await register({ ...tagged, Checks })).toMatchObject(refused);
  expect((await register({ Name: 'job', Checks })).status).toBe(200);
  expect(await register(tagged)).toMatchObject(refused);
  expect(await client.register(tagged)).toEqual([200]);
});

it('the tags that the checks of one service repeat have a limit with any heap', SLOW, async () => {
  const { client } = await datacenter();
  await client.start();
  const Checks = Array.from({ length: 100 }, () => ({ TTL: '1h' }));
  const job = { Name: 'job', Tags: tags(500), Checks };
  expect(await client.ask('PUT /v1/agent/service/register', job)).toMatchObject({
    status: 507,
    text: expect.stringMatching(/repeats the tags .* at most 8 MiB/),
  });
  expect(await client.names('/v1/agent/services')).toEqual([]);
});
