/**
 * Goal: with crashes and partitions at every phase, a planned move loses no acknowledged write and no
 * service refuses another; a forced one takes nothing from a datacenter without a question; a removed
 * datacenter stays out. Whole agents with ACLs; even seeds use the default settings.
 */

import { expect, test } from 'vitest';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';
import { objectsOf, Services, Writers } from './clients.ts';
import { faultAtSomePhase } from './faults.ts';
import { MoveScene, NAMES, type Name } from './scene.ts';

useRepeatableSignatures();

const PAUSE_MAX_MS = 5000;
const without = (...names: readonly Name[]) => NAMES.filter((name) => !names.includes(name));

/** Clients are busy just after each phase has begun, and nearly idle during long faults. */
function pace(scene: MoveScene, busyMs: number): () => number {
  let [steps, untilMs] = [-1, 0];
  return () => {
    const { nowMs, random } = scene.simulation;
    if (scene.steps !== steps) [steps, untilMs] = [scene.steps, nowMs + 200];
    return random.between(0, nowMs < untilMs ? busyMs : 60 * busyMs);
  };
}

/** Resolves with the objects when all have the same. */
async function agreed(scene: MoveScene, names: readonly Name[], primary: Name) {
  await scene.untilWhole(names, primary);
  const objects = await objectsOf(scene, primary);
  for (const name of names) {
    const isSame = async () => String(await objectsOf(scene, name)) === String(objects);
    await scene.sites[name].until(`the objects of ${primary}`, isSame);
  }
  return objects;
}

/**
 * Writes at the old primary as soon as it has made its offer. The target may be the primary from
 * then on, so this write must not be acknowledged before the old primary has stepped down.
 */
function writeAtHandover(scene: MoveScene, writers: Writers, from: Name, to: Name) {
  const { log } = scene.sites[from];
  const first = log.lines.length;
  const hasLogged = (text: string, field: string, value: string): boolean =>
    log.lines.slice(first).some((line) => line.text === text && line.fields[field] === value);
  let isSent = false;
  return scene.beside(
    () => (isSent ? 1000 : 5),
    async () => {
      if (isSent || !hasLogged('promotion of a datacenter', 'phase', 'released')) return;
      isSent = true;
      if (!(await writers.write(from, 'create', 'entry'))) return;
      const hasSteppedDown = hasLogged('the primary datacenter has moved', 'primary', to);
      expect(hasSteppedDown, `${from} takes a write after its offer to ${to}`).toBe(true);
    },
  );
}

async function plannedMove(scene: MoveScene, writers: Writers, from: Name, faults: number) {
  const to = scene.pick(without(from));
  const services = new Services(scene);
  // These roots are never fetched again, as by a proxy that is slow or cut off.
  for (const name of NAMES) await scene.simulation.settle(services.fetchRoots(name));
  const stops = [
    writeAtHandover(scene, writers, from, to),
    ...NAMES.map((name) => scene.beside(pace(scene, 120), () => writers.write(name))),
    scene.beside(pace(scene, 100), () => services.call(scene.pick(NAMES), [scene.pick(NAMES)])),
  ];
  const failures = writers.failures.length;
  writers.longestMs = 0;
  for (let left = faults; ; left = 0) {
    await scene.begin(scene.pick(NAMES), `promote?name=${to}`);
    for (; left > 0; left--)
      await faultAtSomePhase(scene, [from, from, to, to, ...without(from, to)]);
    const { Phase, Error: error } = await scene.ended(from);
    if (Phase === 'done') break;
    expect(faults, error).toBeGreaterThan(0);
    expect(error).toContain(`${from} is still the primary`);
  }
  for (const stop of stops) await stop();
  if (faults === 0) {
    expect([...writers.failures.slice(failures), ...services.failures]).toEqual([]);
    expect(writers.longestMs).toBeLessThan(PAUSE_MAX_MS);
  }
  const objects = await agreed(scene, NAMES, to);
  expect(
    [...writers.kept.keys()].filter((name) => !objects.includes(name)),
    'lost',
  ).toEqual([]);
  expect(
    objects.filter((name) => writers.deleted.has(name)),
    'alive again',
  ).toEqual([]);
  for (const name of NAMES) await scene.simulation.settle(services.call(name, NAMES));
  expect(services.refused).toEqual([]);
  return to;
}

/** `isAhead`: whether `lost` takes writes that no other datacenter copies. */
async function forcedMove(
  scene: MoveScene,
  writers: Writers,
  lost: Name,
  isAhead: boolean,
): Promise<Name> {
  const { simulation, sites } = scene;
  const left = without(lost);
  const to = scene.pick(left);
  const write = async (at: Name): Promise<void> => {
    await simulation.settle(writers.write(at, 'delete', 'token'));
    for (const _ of scene.pick([[], [1], [1, 2]])) await simulation.settle(writers.write(at));
    await simulation.run(simulation.random.between(0, 1500));
  };
  for (const _ of NAMES) await simulation.settle(writers.write(lost, 'create', 'token'));
  await agreed(scene, NAMES, lost);
  const cut = (names: readonly Name[]): void => {
    for (const name of names) simulation.network.partition(sites[lost].names, sites[name].names);
  };
  cut(scene.pick([[], [to], without(lost, to)]));
  if (scene.pick([true, true, false])) await write(lost);
  cut(left);
  // A secondary may never have had a token that is deleted from here on.
  const deletedEarly = new Set(writers.deleted);
  if (isAhead) await write(lost);
  await simulation.run(1000);
  const before = new Map<Name, readonly string[]>();
  for (const name of NAMES) before.set(name, await objectsOf(scene, name));
  if (scene.pick([true, false])) sites[lost].crash();

  const services = new Services(scene);
  const { Warnings } = await scene.begin(scene.pick(left), `promote?force&name=${to}`);
  expect(Warnings.join()).toContain('stay withdrawn if any secondary has heard of that');
  await faultAtSomePhase(scene, [to, to, ...left], { name: lost, keep: () => cut(left) });
  const { Phase, Unanswered } = await scene.ended(to);
  expect(Phase).toBe('done');
  for (const name of left) await simulation.settle(services.fetchRoots(name));
  if (Unanswered.length === 0) {
    for (const name of left) await simulation.settle(services.call(name, left));
  }
  expect(services.refused).toEqual([]);
  // It has all that it had, less the deleted tokens of which another secondary has told it.
  const taken = await objectsOf(scene, to);
  const isThere = (one: string) => taken.includes(one) || !writers.deleted.has(one);
  expect(taken).toEqual(before.get(to)?.filter(isThere));

  simulation.network.heal();
  await sites[lost].start();
  for (const name of without(to)) {
    const deleted = name === lost ? writers.deleted : deletedEarly;
    await followsOrAsks(scene, { kept: writers.kept, deleted }, name, to, before);
  }
  await simulation.settle(writers.write(lost, 'create'));
  const objects = await agreed(scene, NAMES, to);
  for (const name of writers.kept.keys()) if (!objects.includes(name)) writers.kept.delete(name);
  for (const name of objects) writers.deleted.delete(name);
  return to;
}

async function followsOrAsks(
  scene: MoveScene,
  writers: Pick<Writers, 'kept' | 'deleted'>,
  name: Name,
  to: Name,
  before: ReadonlyMap<Name, readonly string[]>,
): Promise<void> {
  const [own = [], theirs = []] = [before.get(name), before.get(to)];
  let status = { Primary: '', Joined: false, Losses: [] };
  await scene.sites[name].until(`${name} to follow ${to}`, async () => {
    const answer = await scene.ask(name, 'GET', '/v1/operator/primary-join');
    if (answer.status === 200) status = JSON.parse(answer.text);
    return status.Primary === to && (status.Joined || status.Losses.length > 0);
  });
  const lacks = own.some((one) => !theirs.includes(one) && writers.kept.has(one));
  const deleted = theirs.filter(
    (one) => one.startsWith('token') && !own.includes(one) && writers.deleted.has(one),
  );
  const revives =
    status.Joined && (await objectsOf(scene, to)).some((one) => deleted.includes(one));
  if (lacks || revives) expect(status.Joined, `${name} has more than ${to}`).toBe(false);
  if (String(own) === String(theirs)) expect(status.Joined, `${name} has the same`).toBe(true);
  if (status.Joined) return;
  expect(await objectsOf(scene, name)).toEqual(own);
  await scene.sites[name].json('PUT', `/v1/operator/primary-join?primary=${to}`);
}

async function removal(scene: MoveScene, primary: Name): Promise<void> {
  const { simulation, sites } = scene;
  const name = scene.pick(without(primary));
  const left = without(name);
  if (scene.pick([true, false])) sites[name].crash();
  await scene.begin(scene.pick(left), `remove?name=${name}`);
  await faultAtSomePhase(scene, [primary, ...left]);
  expect((await scene.ended(primary)).Phase).toBe('done');
  const isGone = async (at: Name): Promise<boolean> => {
    for (const path of [
      'agent/members?wan=1',
      'catalog/datacenters',
      'internal/federation-states',
    ]) {
      const { status, text } = await scene.ask(at, 'GET', `/v1/${path}`);
      if (status !== 200 || new RegExp(`("dc":|"Datacenter":|[[,])"${name}"`).test(text))
        return false;
    }
    return true;
  };
  for (const at of left) await sites[at].until(`the removal of ${name}`, () => isGone(at));
  await sites[name].restart();
  await simulation.run(10_000);
  for (const at of left) expect(await isGone(at), `${name} is back in ${at}`).toBe(true);
  await scene.begin(scene.pick(left), `admit?name=${name}`);
  await agreed(scene, NAMES, primary);
}

test.each(seeds([3, 4]))('seed %i', { timeout: 600_000 }, async (seed) => {
  const larger = [...NAMES.slice(0, 2), ...Array<undefined>(3)][seed % 5];
  const scene = new MoveScene(seed, seed % 2 === 0 ? 'default' : 'quick', larger);
  const writers = new Writers(scene);
  await scene.start();
  const faults = () => scene.pick([0, 1, 1, 1, 2]);
  const force = (lost: Name) => forcedMove(scene, writers, lost, seed % 4 >= 2);
  if (seed % 3 === 0) {
    await plannedMove(scene, writers, await force('east'), faults());
    return;
  }
  const primary = await plannedMove(scene, writers, 'east', faults());
  if (seed % 3 === 1) await removal(scene, primary);
  else if (scene.pick([true, false])) await force(primary);
  else await plannedMove(scene, writers, primary, faults());
});
