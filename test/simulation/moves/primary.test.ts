/**
 * Goal: no secondary deletes or rolls back an object without an operator's yes, when its primary
 * loses its disk, returns with an old copy of it, or exists twice; and ordinary faults never stop
 * copying. Whole agents with ACLs; even seeds use the default settings.
 */

import { expect, test } from 'vitest';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { type Disks, WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const FAULTS = [
  'lost disk',
  'old copy',
  'old copy of a running server',
  'twin',
  'restore',
] as const;
const REMEDIES = ['disks are back', 'from the secondary', 'own snapshot', 'join-primary'] as const;
const STOPPED = 'replicates nothing';
const SAMPLE_MS = 2000;

/** The version of each object, by its name. */
type Objects = Readonly<Record<string, number>>;

interface Listed {
  readonly Name?: string;
  readonly Description?: string;
  readonly Meta?: { readonly version: string };
}

/** Config entries, policies and tokens that the scenario has written. */
async function objectsOf(site: WanDatacenter): Promise<Objects> {
  const paths = ['config/service-defaults', 'acl/policies', 'acl/tokens'];
  const texts: string[] = [];
  for (const path of paths) {
    const rows = await site.json<readonly Listed[]>('GET', `/v1/${path}?stale`);
    texts.push(...rows.map((row) => row.Meta?.version ?? row.Description ?? ''));
  }
  const pairs = texts.map((text) => text.split('@')).filter((pair) => pair.length === 2);
  return Object.fromEntries(pairs.map(([name, version]) => [name, Number(version)]));
}

class Scenario {
  readonly simulation: Simulation;
  readonly east: WanDatacenter;
  readonly west: WanDatacenter;
  readonly pace: 'default' | 'quick';
  /** Names that the true primary was asked to delete. */
  readonly #deleted = new Set<string>();
  /** By name: the path of a policy or token. */
  readonly #paths = new Map<string, string>();
  #version = 0;
  #seen: Objects = {};
  #trustDomain = '';

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
    this.pace = seed % 2 === 0 ? 'default' : 'quick';
    const { simulation, pace } = this;
    const servers = seed % 3 === 0 ? 3 : 1;
    this.east = new WanDatacenter(simulation, {
      datacenter: 'east',
      number: 1,
      joins: [2],
      servers,
      pace,
    });
    this.west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1], pace });
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.simulation.random.float() * items.length)] as Item;
  }

  /** Creates, changes or deletes one object. A write may fail. */
  async write(at: WanDatacenter, origin: 'true' | 'false'): Promise<void> {
    this.#version += 1;
    const known = Object.keys(this.#seen).filter((name) => !this.#deleted.has(name));
    const fresh = `${origin}-${this.pick(['entry', 'policy', 'token'])}-${this.#version}`;
    const name = origin === 'true' ? this.pick([fresh, fresh, ...known.slice(-2)]) : fresh;
    const [, kind] = name.split('-');
    const text = `${name}@${this.#version}`;
    const path = this.#paths.get(name);
    if (name !== fresh && this.pick([true, false, false])) {
      this.#deleted.add(name);
      await at.ask('DELETE', path ?? `/v1/config/service-defaults/${name}`);
    } else if (kind === 'entry') {
      const body = { Kind: 'service-defaults', Name: name, Meta: { version: text } };
      await at.ask('PUT', '/v1/config', { body });
    } else if (name === fresh || path !== undefined) {
      const body = { ...(kind === 'policy' && { Name: name }), Description: text };
      const answer = await at.ask('PUT', path ?? `/v1/acl/${kind}`, { body });
      if (answer.status !== 200) return;
      const { ID, AccessorID } = JSON.parse(answer.text) as { ID?: string; AccessorID?: string };
      this.#paths.set(name, `/v1/acl/${kind}/${AccessorID ?? ID}`);
    }
  }

  async writes(count: number, at = this.east, origin: 'true' | 'false' = 'true'): Promise<void> {
    for (let left = count; left > 0; left--) await this.write(at, origin);
  }

  /** The secondary has only moved forward, and only along the true primary. */
  async check(): Promise<void> {
    const now = await objectsOf(this.west);
    const lost = Object.entries(this.#seen).filter(([name, version]) =>
      name in now ? (now[name] ?? 0) < version : !this.#deleted.has(name),
    );
    expect(lost, 'deleted or rolled back').toEqual([]);
    expect(Object.keys(now).filter((name) => name.startsWith('false'))).toEqual([]);
    const revived = Object.keys(now).filter((name) => this.#gone.has(name));
    expect(revived, 'alive again').toEqual([]);
    for (const name of Object.keys(this.#seen)) if (!(name in now)) this.#gone.add(name);
    const { TrustDomain } = await this.west.roots();
    this.#trustDomain ||= TrustDomain;
    expect(TrustDomain).toBe(this.#trustDomain);
    this.#seen = now;
  }

  readonly #gone = new Set<string>();

  async watch(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= SAMPLE_MS) {
      await this.simulation.run(SAMPLE_MS);
      await this.check();
    }
  }

  /** Resolves with the objects when both datacenters have the same. */
  async agree(): Promise<Objects> {
    const sorted = (objects: Objects): string => JSON.stringify(Object.entries(objects).sort());
    let objects: Objects = {};
    await this.east.led();
    await this.west.until('the objects of east', async () => {
      objects = await objectsOf(this.east);
      const copy = await objectsOf(this.west).catch(() => ({ unreadable: 0 }));
      return sorted(objects) === sorted(copy);
    });
    return objects;
  }

  /** Writes until the secondary has something new. */
  async progress(): Promise<void> {
    const before = JSON.stringify(this.#seen);
    await this.east.led();
    do {
      await this.writes(4);
      await this.simulation.run(500);
      await this.agree();
      await this.check();
    } while (JSON.stringify(this.#seen) === before);
  }

  cut(): void {
    this.simulation.network.partition(this.east.names, this.west.names);
    this.simulation.network.reset(this.east.names, this.west.names);
  }

  /** Faults that lose nothing. */
  async ordinaryFault(): Promise<void> {
    const { east, west, simulation } = this;
    const one = this.pick(east.hosts.map((_, at) => at));
    await this.pick<() => unknown>([
      () => east.restart(),
      () => west.restart(),
      () => this.cut(),
      () => east.hosts.length > 1 && east.kill(one),
      // A follower that lags still answers the secondary.
      () => simulation.network.partition(east.names.slice(0, 1), east.names.slice(1)),
    ])();
    await this.writes(2);
    await this.watch(4000);
    simulation.network.heal();
    await east.start();
  }

  stopped(): Promise<void> {
    return this.west.until('the conflict', async () => {
      await this.check();
      return this.west.logged('error').some((text) => text.includes(STOPPED));
    });
  }
}

/** The primary starts on other disks, and its indexes may have grown before the secondary sees it. */
async function replacePrimary(scenario: Scenario, disks: Disks): Promise<void> {
  const { east, west, simulation } = scenario;
  await east.replaceDisks(disks);
  const isUnseen = disks.length > 0 || scenario.pick([true, false]);
  if (isUnseen) scenario.cut();
  await east.restart();
  await scenario.writes(isUnseen ? 60 : 3, east, 'false');
  if (scenario.pick([true, false])) await east.restart();
  simulation.network.heal();
  await scenario.stopped();
  if (scenario.pick([true, false])) await west.restart();
  await scenario.watch(20_000);
  expect(await west.json('GET', '/v1/acl/replication')).toMatchObject({ Running: false });
}

async function mend(scenario: Scenario, remedy: (typeof REMEDIES)[number], saved: Saved) {
  const { east, west } = scenario;
  const wanted = remedy === 'join-primary' ? await objectsOf(east) : await objectsOf(west);
  if (remedy === 'disks are back') {
    await east.replaceDisks(saved.disks);
    await east.restart();
  } else if (remedy === 'join-primary')
    await west.json('PUT', '/v1/operator/primary-join?primary=east');
  else
    await east.restoreSnapshot(
      remedy === 'own snapshot' ? saved.snapshot : await west.saveSnapshot(),
    );
  expect(await scenario.agree()).toEqual(wanted);
}

interface Saved {
  readonly disks: Disks;
  readonly snapshot: Buffer;
}

/** A second cluster with the primary's name joins, and is at times the only one that answers. */
async function playTwin(scenario: Scenario): Promise<void> {
  const { simulation, east, pace } = scenario;
  const twin = new WanDatacenter(simulation, { datacenter: 'east', number: 3, joins: [2], pace });
  await twin.restart();
  await scenario.writes(40, twin, 'false');
  await scenario.writes(3);
  await scenario.watch(6000);
  east.kill();
  await scenario.stopped();
  await east.restart();
  await scenario.writes(3);
  await scenario.watch(20_000);
  twin.kill();
}

/** The operator goes back to a snapshot, and the primary's indexes grow before the secondary sees it. */
async function playRestore(scenario: Scenario, snapshot: Buffer): Promise<void> {
  const { east, west, simulation } = scenario;
  // Only a poll that has not failed keeps its index.
  if (scenario.pick([true, false])) west.hosts[0]?.freeze(3000);
  else scenario.cut();
  await east.restoreSnapshot(snapshot);
  await scenario.writes(10, east, 'false');
  simulation.network.heal();
  await scenario.agree();
  expect(west.logged('error').filter((text) => text.includes(STOPPED))).toEqual([]);
}

test.each(seeds([1, 2, 3, 4, 5, 7, 13, 25]))(
  'seed %i: the secondary loses nothing without a yes',
  { timeout: 600_000 },
  async (seed) => {
    const scenario = new Scenario(seed);
    const { east, west, simulation } = scenario;
    const fault = FAULTS[seed % FAULTS.length];
    await east.start();
    await west.restart();
    await scenario.progress();
    for (let left = 2; left > 0; left--) await scenario.ordinaryFault();
    await scenario.progress();

    await simulation.run(6000);
    if (fault === 'old copy') east.kill();
    const oldDisks = await east.copyDisks();
    await east.start();
    await east.led();
    const oldSnapshot = fault === 'restore' ? await east.saveSnapshot() : Buffer.of();
    await scenario.progress();
    await scenario.progress();
    expect(west.logged('error').filter((text) => text.includes(STOPPED))).toEqual([]);

    if (fault === 'twin') await playTwin(scenario);
    else if (fault === 'restore') await playRestore(scenario, oldSnapshot);
    else {
      const snapshot = await east.saveSnapshot();
      east.kill();
      const saved = { snapshot, disks: await east.copyDisks() };
      await replacePrimary(scenario, fault === 'lost disk' ? [] : oldDisks);
      await mend(scenario, scenario.pick(REMEDIES), saved);
    }

    await east.led();
    await scenario.writes(3, east, 'false');
    await scenario.agree();
    await west.until('the root of east', async () => {
      const [ours, theirs] = [await west.roots(), await east.roots()];
      return ours.ActiveRootID === theirs.ActiveRootID && ours.TrustDomain === theirs.TrustDomain;
    });
    await simulation.run(6000);
    expect([await east.signsFor(west), await west.signsFor(east)]).toEqual([true, true]);
    expect(await west.json('GET', '/v1/acl/replication')).toMatchObject({ Running: true });
  },
);

test('the yes to an old copy needs the right to write ACLs', { timeout: 600_000 }, async () => {
  const scenario = new Scenario(1);
  const { east, west } = scenario;
  await east.start();
  await west.restart();
  await east.json('PUT', '/v1/acl/policy', { Name: 'ops', Rules: 'operator = "write"' });
  const { SecretID: token } = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
    Policies: [{ Name: 'ops' }],
  });
  const join = () => west.ask('PUT', '/v1/operator/primary-join?primary=east', { token });
  await scenario.progress();
  expect(await join()).toMatchObject({ status: 200 });
  east.kill();
  const old = await east.copyDisks();
  await east.restart();
  await scenario.progress();
  await scenario.simulation.run(20_000);
  await east.replaceDisks(old);
  await east.restart();
  await scenario.stopped();
  expect(await join()).toMatchObject({ status: 403, text: expect.stringContaining('acl:write') });
  expect(await west.json('GET', '/v1/acl/replication')).toMatchObject({ Running: false });
});
