/** One seed: builds a federation, and plays acts of operations and faults while the checks run. */

import { SECOND_MS } from '../../../src/base/time.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { build } from './build.ts';
import { Callers } from './checks/calls.ts';
import { checkElections } from './checks/elections.ts';
import { untilHealed } from './checks/healing.ts';
import { breakQuietRoutes } from './checks/quiet.ts';
import { checkSameData } from './checks/same-data.ts';
import { keepWriting } from './checks/writes.ts';
import { FAULTS } from './faults/all.ts';
import { applies, checkRefusals, KINDS } from './kinds.ts';
import type { Fault, Operation, Places } from './operation.ts';
import { OPERATIONS } from './operations/all.ts';
import type { Scene } from './scene.ts';

/** As the manual says, the earlier release finds out no copy, and has no spares of its files. */
const AFTER_UPGRADE = ['clone', 'damagedFile', 'damagedRegistration'];

const ACTS = 2;
const OPERATIONS_OF_AN_ACT = 3;
const FAULT_MS_MAX = 60 * SECOND_MS;

type Named<T, Name extends string = string> = readonly (readonly [name: Name, T])[];

/** How a play with real processes may differ. */
export interface Variant {
  /** The names of the faults that the stage cannot have. */
  readonly without?: readonly string[];
  /** The hosts begin with an earlier release. This operation moves them on, in an act of its own. */
  readonly upgrade?: Operation;
}

/** Rejects with a `Violation`, or with an error of the test itself. */
export function play(scene: Scene, variant: Variant = {}): Promise<void> {
  return Promise.race([playActs(scene, variant), scene.violated]);
}

async function playActs(scene: Scene, { without = [], upgrade }: Variant): Promise<void> {
  const possible = FAULTS.filter(([name]) => !without.includes(name));
  const callers = new Callers(scene);
  await build(scene, upgrade ? 'earlier' : 'present');
  scene.beside(keepWriting(scene));
  scene.beside(callers.keepCalling());
  // The earlier release has no `mobius status`.
  if (!upgrade) await untilHealed(scene).then(() => checkRefusals(scene));
  for (let act = upgrade ? 0 : 1; act <= ACTS; act += 1) {
    await playAct(scene, callers, {
      number: act,
      faults: possible.filter(([name]) => act > 0 || !AFTER_UPGRADE.includes(name)),
      work: () =>
        act === 0 && upgrade
          ? carryOut(scene, [['upgrade', upgrade, 'hub']])
          : operate(scene, act, OPERATIONS),
    });
  }
  await checkElections(scene);
  await breakQuietRoutes(scene);
}

interface Act {
  readonly number: number;
  /** The faults from which the act draws. */
  readonly faults: Named<Fault>;
  /** What the operator does while they strike. */
  work(): Promise<void>;
}

/** Lets one to three faults come and go while the operator works, and then demands that all heals. */
export async function playAct(scene: Scene, callers: Callers, act: Act): Promise<void> {
  const count = scene.pick([1, 2, 2, 3]) ?? 1;
  const operated = act.work();
  const faults = Array.from({ length: count }, async (_, turn) => {
    await untilOnset(scene, operated);
    await suffer(scene, callers, drawn(act.faults, scene.seed, act.number, turn));
  });
  await Promise.all([...faults, operated]);
  await untilHealed(scene);
  await checkSameData(scene);
}

/**
 * The order in which one turn of an act tries the operations or faults, until one applies. It
 * depends only on the seed and their names, so neither a change of the product nor a further
 * operation reorders it.
 */
function drawn<T, Name extends string>(
  all: Named<T, Name>,
  seed: number,
  act: number,
  turn: number,
): Named<T, Name> {
  const rank = (name: string) => createSeededRandom(`${seed} ${act} ${turn} ${name}`).float();
  return all.toSorted(([one], [other]) => rank(one) - rank(other));
}

/** The names of the operation and of the fault that a seed tries first. */
export function openingOf(seed: number): readonly (string | undefined)[] {
  return [drawn(OPERATIONS, seed, 1, 0)[0]?.[0], drawn(FAULTS, seed, 1, 0)[0]?.[0]];
}

/** Carries out the operations of one act, which the seed draws from `operations`. */
export async function operate(
  scene: Scene,
  act: number,
  operations: typeof OPERATIONS,
): Promise<void> {
  for (let turn = 0; turn < OPERATIONS_OF_AN_ACT; turn += 1) {
    await scene.stage.pause(anyScale(scene, 15 * SECOND_MS));
    const kinds = drawn(
      KINDS.map((kind) => [kind, kind] as const),
      scene.seed,
      act,
      turn,
    );
    const pairs = drawn(operations, scene.seed, act, turn).flatMap(([name, operation]) =>
      kinds
        .filter(([kind]) => applies(name, kind))
        .map(([kind]) => [name, operation, kind] as const),
    );
    await carryOut(scene, pairs);
  }
}

export function placesOf({ datacenters }: Scene, kind: Places['kind']): Places {
  return { kind, all: datacenters.filter((one) => one.kind === kind) };
}

/** Carries out the first of the operations that applies. */
export async function carryOut(
  scene: Scene,
  operations: readonly (readonly [string, Operation, Places['kind']])[],
): Promise<void> {
  for (const [name, operation, kind] of operations) {
    const planned = operation(scene, placesOf(scene, kind));
    if (planned === undefined) continue;
    scene.say(`The operator ${planned.text}.`);
    scene.played.push(name);
    scene.isAsHealed = false;
    return planned.run();
  }
}

/** A time from 1 ms on. Milliseconds are as likely as seconds. */
function anyScale({ random }: Scene, maxMs: number): number {
  return maxMs ** random.float();
}

/** Most commands take less than a second, so a fault waits for one, and begins while it runs. */
async function untilOnset(scene: Scene, operated: Promise<void>): Promise<void> {
  for (let commands = scene.pick([0, 1, 1, 2, 3, 4, 5]) ?? 0; commands > 0; commands -= 1) {
    await Promise.race([scene.nextCommand(), operated]);
  }
  await scene.stage.pause(anyScale(scene, SECOND_MS));
}

async function suffer(scene: Scene, callers: Callers, faults: Named<Fault>): Promise<void> {
  const { stage, random } = scene;
  for (const [name, fault] of faults) {
    const begun = await fault(scene);
    if (begun === undefined) continue;
    scene.faults.open += 1;
    scene.say(`Fault: ${begun.text}.`);
    scene.played.push(name);
    await begun.inEffect;
    await stage.pause(SECOND_MS + FAULT_MS_MAX * random.float() ** 2);
    while (callers.suspectStatus) await stage.pause(SECOND_MS);
    begun.end();
    scene.say(`Over: ${begun.text}.`);
    scene.faults = { open: scene.faults.open - 1, endedMs: stage.nowMs() };
    return;
  }
}
