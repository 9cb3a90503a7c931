/**
 * Goal: of several changes at once, none is lost. A whole server goes from one random set of
 * definitions to another in one step. What it shows and runs afterwards must equal what an agent
 * shows and runs that has started with the second set.
 */

import { expect, test } from 'vitest';
import { createSeededRandom, type SeededRandom } from '../../../src/world/simulated/random.ts';
import {
  LONE_SERVER,
  type ReloadingAgent,
  startReloadingAgent,
  WEB,
} from '../../support/agents/reloading-agent.ts';
import { pick, some } from '../../support/choices.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const STEPS = 6;
/** Longer than an election, and than the interval of any check. */
const SETTLE_MS = 4_000;

/** Few values of each kind, so that two sets have much in common. */
function randomCheck(random: SeededRandom, id: string) {
  const probe = () => ({
    http: `http://${WEB}/${id}`,
    interval: '1s',
    header: { 'X-Kind': [pick(random, ['a', 'b'])] },
  });
  const run = pick(random, [probe, probe, probe, () => ({ ttl: '1h' })])();
  return { id, name: id, notes: pick(random, ['', '', 'note']), ...run };
}

function randomService(random: SeededRandom, id: string, checks: readonly object[]) {
  const port = 21_000 + id.charCodeAt(0);
  return {
    ...{ id, name: pick(random, ['web', 'web', 'db']), port: pick(random, [80, 80, 81]) },
    tags: some(random, ['x']),
    checks,
    ...(random.chance(0.3) && { connect: { sidecar_service: { port } } }),
  };
}

function randomSettings(random: SeededRandom) {
  const ids = some(random, ['a', 'b', 'c']);
  // A check moves between services, between a service's block and the top, and to the node.
  const placed = some(random, ['k1', 'k2', 'k3', 'k4', 'k5']).map((id) => ({
    check: randomCheck(random, id),
    owner: pick(random, [...ids.slice(0, 1), ...ids, '']),
    inside: random.chance(0.6),
  }));
  const inside = (id: string) => placed.filter((one) => one.inside && one.owner === id);
  const watch = (key: string) => ({
    ...{ type: 'key', key, handler_type: 'http' },
    http_handler_config: { path: `http://${WEB}/watch/${key}/${pick(random, ['p', 'q'])}` },
  });
  return {
    ...LONE_SERVER,
    services: ids.map((id) =>
      randomService(
        random,
        id,
        inside(id).map(({ check }) => check),
      ),
    ),
    checks: placed
      .filter((one) => !one.inside || one.owner === '')
      .map(({ check, owner }) => ({ ...check, service_id: owner })),
    watches: some(random, ['w1', 'w2']).map(watch),
    node_meta: Object.fromEntries(some(random, ['m', 'n']).map((key) => [key, `${ids.length}`])),
    dns_config: { node_ttl: pick(random, ['0s', '5s', '9s']) },
    acl: { tokens: { default: pick(random, ['', 'one', 'two']) } },
    telemetry: { prefix_filter: some(random, ['-consul.raft']) },
  };
}

let writes = 0;

/** Without what tells of the past: indexes, outputs and the order of lists. */
function timeless(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((one) => JSON.stringify(timeless(one))).sort();
  if (typeof value !== 'object' || value === null) return value;
  const kept = Object.entries(value).filter(([name]) => !/Index$|^Output$/.test(name));
  return Object.fromEntries(kept.sort().map(([name, one]) => [name, timeless(one)]));
}

/** What the agent shows, and which requests its checks and watches send. */
async function observed(agent: ReloadingAgent) {
  await agent.simulation.run(SETTLE_MS);
  const requests: string[] = [];
  agent.serve = (request) => {
    requests.push(`${request.split(' ')[1]} ${/X-Kind: (.)/.exec(request)?.[1]}`);
    return 200;
  };
  for (const key of ['w1', 'w2']) await agent.ask('PUT', `/v1/kv/${key}`, `${writes++}`);
  await agent.simulation.run(1_500);
  const { Meta } = await agent.json<{ Meta: unknown }>('/v1/agent/self');
  // The API shows the last whole interval, which may have had the filter before.
  const metrics = JSON.stringify(agent.running.context.metrics.totals());
  return {
    probes: [...new Set(requests.filter((one) => !one.startsWith('/watch')))].sort(),
    watches: requests.filter((one) => one.startsWith('/watch')).sort(),
    services: timeless(await agent.json('/v1/agent/services')),
    checks: timeless(await agent.json('/v1/agent/checks')),
    catalog: timeless(await agent.json('/v1/catalog/node/one')),
    health: timeless(await agent.json('/v1/health/node/one')),
    dns: await agent.dig({ name: 'one.node.consul.', type: 'A' }),
    token: agent.running.context.agent.defaultToken(),
    raftMetrics: metrics.includes('consul.raft.'),
    Meta,
  };
}

async function observedFresh(
  seed: number,
  prepare: (agent: ReloadingAgent) => Promise<void>,
  settings: object,
) {
  const fresh = await startReloadingAgent(seed, settings);
  await prepare(fresh);
  const seen = await observed(fresh);
  await fresh.stop();
  return seen;
}

const LONG = { timeout: 600_000 };

test.each(seeds([2]))('seed %i: a reload gives what a start gives', LONG, async (seed) => {
  const random = createSeededRandom(seed);
  const agent = await startReloadingAgent(seed, randomSettings(random));
  await agent.simulation.run(SETTLE_MS);
  for (let step = 0; step < STEPS; step++) {
    const settings = randomSettings(random);
    // Half of the steps begin while the catalog does not have the set before them yet.
    if (random.chance(0.5)) await agent.reload(randomSettings(random));
    expect(await agent.reload(settings)).toMatchObject({ status: 200 });
    const fresh = await observedFresh(seed, async () => {}, settings);
    expect(await observed(agent), `step ${step}`).toEqual(fresh);
  }
  await agent.stop();
});

/** The same settings with some IDs in capitals. For the catalog those are the same IDs. */
function respelled(random: SeededRandom, settings: object): object {
  const capitals = new Set(some(random, ['a', 'b', 'c', 'k1', 'k2', 'k3', 'k4', 'k5']));
  return JSON.parse(JSON.stringify(settings), (key, value) =>
    (key === 'id' || key === 'service_id') && capitals.has(value) ? value.toUpperCase() : value,
  );
}

test.each(seeds([2]))('seed %i: a reload respells IDs, and loses none', LONG, async (seed) => {
  const random = createSeededRandom(seed);
  const first = randomSettings(random);
  const agent = await startReloadingAgent(seed, first);
  await agent.simulation.run(SETTLE_MS);
  for (let step = 0; step < STEPS; step++) {
    const settings = respelled(random, random.chance(0.5) ? first : randomSettings(random));
    expect(await agent.reload(settings)).toMatchObject({ status: 200 });
    const fresh = await observedFresh(seed, async () => {}, settings);
    expect(await observed(agent), `step ${step}`).toEqual(fresh);
  }
  await agent.stop();
});

test.each(seeds([1]))('seed %i: a registration replaces the one before', LONG, async (seed) => {
  const random = createSeededRandom(seed);
  const agent = await startReloadingAgent(seed, LONE_SERVER);
  for (let step = 0; step < STEPS; step++) {
    const checks = some(random, ['k1', 'k2', 'k3'])
      .map((id) => randomCheck(random, id))
      .map(({ id, ...check }) => ({ CheckID: id, ...check }));
    // A sidecar is a service of its own, which stays until it is deregistered.
    const service = { ...randomService(random, 'a', checks), connect: undefined };
    const register = async ({ ask }: ReloadingAgent): Promise<void> => {
      const target = '/v1/agent/service/register?replace-existing-checks=true';
      expect(await ask('PUT', target, service)).toMatchObject({ status: 200 });
    };
    await register(agent);
    const fresh = await observedFresh(seed, register, LONE_SERVER);
    expect(await observed(agent), `step ${step}`).toEqual(fresh);
  }
  await agent.stop();
});

test.each(seeds([1]))('seed %i: a refused reload changes nothing', LONG, async (seed) => {
  const random = createSeededRandom(seed);
  const agent = await startReloadingAgent(seed, randomSettings(random));
  const before = await observed(agent);
  for (let step = 0; step < STEPS; step++) {
    const orphan = { name: 'orphan', service_id: 'none', ttl: '1h' };
    const refused = await agent.reload({ ...randomSettings(random), checks: [orphan] });
    expect(refused.text).toContain('ServiceID "none" does not exist');
    expect(await observed(agent), `step ${step}`).toEqual(before);
  }
  await agent.stop();
});
