/**
 * Goal: the recordings of a whole federation are collected through one agent, put on one clock, and
 * show a lost link on both sides. They need the right to read them, and hold no secret.
 */

import { describe, expect, test } from 'vitest';
import { ALL_MACHINES } from '../../../machines/all.ts';
import { RECORDED } from '../../../machines/recorded.ts';
import { ROUTES } from '../../../machines/routes.ts';
import { chartOf } from '../../../src/api/inspector/chart.ts';
import { actorGroups } from '../../../src/api/inspector/drawing/actor-groups.ts';
import { stateText } from '../../../src/api/inspector/drawing/process-model.ts';
import { Replay } from '../../../src/api/inspector/recorded/replay.ts';
import { isRoutine, type Step } from '../../../src/api/inspector/recorded/steps.ts';
import { thinned } from '../../../src/api/inspector/recorded/thinned.ts';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { AgentApi } from '../../../src/cli/agent-api.ts';
import { flightOf } from '../../../src/cli/debug/flight.ts';
import { collectFromAgent } from '../../../src/cli/debug/from-agent.ts';
import { openRecorded } from '../../../src/cli/debug/opened.ts';
import { pack } from '../../../src/cli/debug/pack.ts';
import { Past } from '../../../src/cli/debug/past.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { filesOfArchive, keysIn, secretsIn } from '../../support/recording/secret-search.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const VALUE = 'a stored value in plain words';
const SKEW_MS = 20 * SECOND_MS;
const LIMIT = { timeout: 600_000 };
/** A directory whose name makes the paths too long for the usual field of a tar file. */
const OUTPUT = `/${'incident-'.repeat(7)}`;

async function federation(seed: number) {
  const simulation = createSimulation({ seed });
  const east = new InvitedHost(simulation, 'east-1', '10.1.0.11', 'gateway');
  const second = new InvitedHost(simulation, 'east-2', '10.1.0.12', 'none');
  const west = new InvitedHost(simulation, 'west-1', '10.2.0.11', 'gateway');
  const hosts = [east, second, west];
  for (const host of hosts) host.records = true;
  west.host.clockSkewMs = SKEW_MS;
  const token = await east.found('east', 90 * DAY_MS);
  await west.join(await east.invite(token, 'name=west'));
  await second.join(await east.invite(token, 'kind=server&name=east-2'));
  const untilHealthy = () =>
    east.until(token, '/v1/catalog/nodes?dc=west', (text) => text.includes('west-1'));
  await untilHealthy();

  /** Does what `mobius debug -scope=federation` does, through the API of east-1. */
  async function collect(asker = token) {
    const disk = createMemoryDisk();
    const { clock } = east.host.world;
    const ask: AgentApi['ask'] = ({ path, query = {} }) => {
      const given = Object.entries(query).filter(([, value]) => value !== undefined);
      return east.answer(
        asker,
        'GET',
        `${path}?${new URLSearchParams(given as [string, string][])}`,
      );
    };
    const past = new Past(disk, OUTPUT);
    const own = { node: 'east-1', datacenter: 'east', progress: () => {} };
    const wanted = { scope: 'federation', spanMs: DAY_MS } as const;
    const packed = async () => {
      await collectFromAgent({ api: { ask }, clock, past, ...own, ...wanted });
      await past.finish();
      await pack(disk, OUTPUT, '/archive', clock.now());
      const files = await filesOfArchive(await disk.readFile('/archive'));
      return { past, files, opened: await openRecorded(disk, '/archive') };
    };
    return simulation.settle(packed(), 10 * MINUTE_MS);
  }
  return { simulation, east, second, west, hosts, token, untilHealthy, collect };
}

describe.each(seeds([1]))('seed %i', (seed) => {
  test('an archive shows a lost link on both sides, and has no secret', LIMIT, async () => {
    const { simulation, east, second, west, hosts, token, untilHealthy, collect } =
      await federation(seed);
    const write = async (path: string, body: object | string) => {
      const { status, text } = await east.ask(token, 'PUT', path, JSON.stringify(body));
      expect(status, text).toBe(200);
      return JSON.parse(text || 'null');
    };
    await write('/v1/kv/password', VALUE);
    await write('/v1/event/fire/deploy', VALUE);
    await write('/v1/config', { Kind: 'service-defaults', Name: 'web', Meta: { a: VALUE } });
    await write('/v1/agent/check/register', {
      Name: 'disk',
      TTL: '1h',
      Status: 'passing',
      Notes: VALUE,
    });
    await write('/v1/agent/check/update/disk', { Status: 'passing', Output: VALUE });
    await write('/v1/agent/service/register', { Name: 'web', Check: { TTL: '1h' } });
    await write('/v1/agent/check/update/service:web', { Status: 'critical', Output: VALUE });
    await write('/v1/acl/policy', { Name: 'log', Rules: 'agent "east-1" { policy = "read" }' });
    const reader = (await write('/v1/acl/token', { Policies: [{ Name: 'log' }] })).SecretID;
    const secrets = new Set([VALUE, token, reader, (await write('/v1/session/create', {})).ID]);
    for (const { host } of hosts) {
      for (const path of host.disk.files.filter((name) => !name.includes('/recorder/'))) {
        const content = await simulation.settle(host.world.disk.readFile(path));
        for (const key of keysIn(Buffer.from(content).toString())) secrets.add(key);
      }
    }
    await simulation.run(MINUTE_MS);

    const cutAtMs = east.host.world.clock.now();
    simulation.network.isolate(west.name);
    await simulation.run(MINUTE_MS);
    const during = await collect();
    expect(during.past.nodes.map(({ Node }) => Node)).toEqual(['east-1', 'east-2']);
    expect(during.past.missing.join()).toContain('The recordings of west');
    simulation.network.heal();
    await untilHealthy();
    await simulation.run(MINUTE_MS);
    second.crash();
    await second.start();
    await untilHealthy();
    await simulation.run(MINUTE_MS);

    const { past, files, opened } = await collect();
    expect(past.missing).toEqual([]);
    expect(past.history.map(({ Text }) => Text).join()).toContain('password');
    expect(String(files.get('status/overview.json'))).toContain('service.failing');
    expect(secrets.size).toBeGreaterThan(8);
    expect(secretsIn(new Map([...during.files, ...files]), secrets)).toEqual([]);
    expect(String(files.get('status/explain.west.east.json'))).toContain('"healthy": true');

    const flight = flightOf([opened], undefined);
    const clock = flight.nodes.find(({ name }) => name === 'west-1.west')?.clock;
    expect(Math.abs((clock?.aheadMs ?? 0) - SKEW_MS)).toBeLessThanOrEqual(clock?.errorMs ?? 0);
    const replay = new Replay({ ...flight, charts: ALL_MACHINES.map(chartOf), routes: ROUTES });
    const linkIn = (name: string): string => {
      const { actors } = replay.nodes.find((node) => node.name === name)?.model ?? {};
      const link = [...(actors?.values() ?? [])].find(({ machine }) => machine === 'link');
      return stateText(link?.snapshot.value);
    };
    for (const [afterMs, state] of [
      [58_000, /down/],
      [-1, /up/],
      [115_000, /up/],
    ] as const) {
      replay.goToTime(cutAtMs + afterMs);
      for (const name of ['east-1.east', 'west-1.west'])
        expect(linkIn(name), `${name} ${afterMs}`).toMatch(state);
    }

    // The outage is one incident of the link on each side, with its cause, and red while it lasts.
    for (const node of ['east-1.east', 'west-1.west']) {
      const [link, ...more] = replay.incidents.filter(
        (one) => one.node === node && one.actor.includes('link.') && one.from >= cutAtMs,
      );
      expect([link?.cause, link?.end, more]).toEqual([
        expect.stringMatching(/\w/),
        'recovered',
        [],
      ]);
      replay.goToTime(link?.from ?? 0);
      const { model } = replay.nodes.find(({ name }) => name === node) ?? {};
      const rows = model ? actorGroups(model).flatMap(({ actors }) => actors) : [];
      expect(rows.find(({ key }) => key === link?.actor)).toMatchObject({
        tone: 'failed',
        notices: expect.arrayContaining([expect.objectContaining({ text: link?.cause })]),
      });
    }

    // Walking back to a step shows what walking forward to it has shown.
    replay.goToTime(cutAtMs);
    const steps = replay.near('after', () => true, 150);
    const statesAt = (step: Step): string => {
      replay.goToStep(step);
      return JSON.stringify(replay.nodes.map(({ model }) => [...model.actors.values()]));
    };
    expect(steps.map(statesAt)).toEqual(steps.toReversed().map(statesAt).reverse());

    // Without the brief rounds, nearly all actors stand as they do with them.
    const nodes = flight.nodes.map((node) => ({ ...node, entries: thinned(node.entries) }));
    const thin = new Replay({ ...replay.flight, nodes });
    expect(thin.steps.length).toBeLessThan(replay.steps.length * 0.7);
    const news = ({ steps: all }: Replay) => all.filter((step) => !isRoutine(step)).length;
    expect(news(thin)).toBe(news(replay));
    const [whole, less] = [replay, thin].map((one) => {
      one.goToTime(cutAtMs + 58_000);
      return one.nodes.flatMap(({ model }) =>
        [...model.actors.values()].map(({ snapshot }) => JSON.stringify(snapshot)),
      );
    });
    expect(less?.filter((state, at) => state !== whole?.[at]).length).toBeLessThan(20);

    const few = await collect(reader);
    expect(few.past.nodes.map(({ Node }) => Node)).toEqual(['east-1']);
    for (const [asker, query] of [
      [reader, '?node=east-2'],
      ['', ''],
      ['', '/1'],
    ] as const) {
      expect((await east.ask(asker, 'GET', `/v1/agent/recording${query}`)).status).toBe(403);
    }
    expect((await east.ask(token, 'GET', '/v1/agent/recording/..')).status).not.toBe(200);
    expect((await east.ask(token, 'GET', '/v1/agent/recording/77?node=east-2')).status).toBe(404);
  });
});

test('a day of an idle server takes a small part of the ring', LIMIT, async () => {
  const { simulation, west, token } = await federation(1);
  const bytes = async (): Promise<number> => {
    await west.ask(token, 'GET', '/v1/agent/recording');
    const answer = await simulation.settle(west.answer(token, 'GET', '/v1/agent/recording/1'));
    return answer.body.length;
  };
  await simulation.run(MINUTE_MS);
  const before = await bytes();
  await simulation.run(5 * MINUTE_MS);
  const dayBytes = ((await bytes()) - before) * (DAY_MS / (5 * MINUTE_MS));
  expect(dayBytes).toBeGreaterThan(0);
  expect(dayBytes).toBeLessThan(2 * 1024 * 1024);
});

test('contexts are declared only for machines that exist', () => {
  const ids = ALL_MACHINES.map(({ id }) => id);
  expect(Object.keys(RECORDED.contexts).filter((id) => !ids.includes(id))).toEqual([]);
});
