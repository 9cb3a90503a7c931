/** Crashes and partitions that begin at a phase of a change. */

import { type MoveScene, NAMES, type Name } from './scene.ts';

const KINDS = ['crash', 'crash of the leader', 'cut off', 'one path', 'one way', 'reset'] as const;
const LOOK_EVERY_MS = 5;

/**
 * Waits until servers have logged a random number of phases, lets a fault last for up to 25 s, and
 * ends it. `lasting` is a datacenter that stays cut off or down. Resolves with a description.
 */
export async function faultAtSomePhase(
  scene: MoveScene,
  involved: readonly Name[],
  lasting?: { readonly name: Name; readonly keep: () => void },
): Promise<string> {
  const { simulation, sites } = scene;
  const { network, random } = simulation;
  const wanted = scene.steps + scene.pick([0, 1, 1, 2, 2, 3, 4, 5]);
  const untilMs = simulation.nowMs + 3000;
  while (scene.steps < wanted && simulation.nowMs < untilMs) await simulation.run(LOOK_EVERY_MS);
  await simulation.run(scene.pick([0, 0, random.between(0, 10), random.between(0, 200)]));
  const [kind, name] = [scene.pick(KINDS), scene.pick(involved)];
  const site = sites[name];
  const others = NAMES.filter((one) => one !== name);
  const other = sites[scene.pick(others)].names;
  if (kind === 'crash') site.crash();
  else if (kind === 'crash of the leader') site.crash(site.leader);
  else if (kind === 'reset') network.reset(site.names, other);
  else if (kind === 'cut off')
    for (const one of others) network.partition(site.names, sites[one].names);
  else network.partition(site.names, other, kind === 'one way' ? 'there' : 'both');
  await simulation.run(random.between(0, scene.pick([1000, 4000, 25_000])));
  network.heal();
  lasting?.keep();
  if (name !== lasting?.name) await site.start();
  return `${kind} of ${name}`;
}
