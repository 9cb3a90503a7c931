/** Follows the remedies that the status prints, as an operator would. */

import { findSuspendedRoute } from '../fleets.ts';
import { exposedPortOf } from '../operations/expose.ts';
import { attempt, nodeAt } from '../operator.ts';
import type { Route, Scene } from '../scene.ts';
import { problemsAt, type Shown, textOfProblems } from './status.ts';

/**
 * The commands of remedies that the operator runs without further thought, and the flags that they
 * then need. Others give something up, such as `federation remove`, or only explain.
 */
const HARMLESS: Readonly<Record<string, readonly string[]>> = {
  'federation rotate': ['-yes'],
  'federation set-address': [],
  'federation retire-address': [],
  'backup now': [],
  'operator join-primary': [],
};

/** Resolves with whether the remedy has a command to run. */
export async function followRemedy(scene: Scene, problem: Shown): Promise<boolean> {
  if (problem.Kind === 'copy.keys.own-keys') return shareAgain(scene, problem);
  const site = scene.datacenters.find(({ name, kind }) => name === problem.Site && kind === 'site');
  // What a site has reported has its remedy in the status of that site.
  if (site !== undefined && problem.at.datacenter !== site) {
    for (const own of await problemsAt(scene, nodeAt(scene, site))) {
      const isMeant = own.Kind === problem.Kind || problem.Kind === 'site.unhealthy';
      if (isMeant && (await followRemedy(scene, own))) return true;
    }
  }
  const suspended = findSuspendedRoute(scene, problem.Key);
  if (suspended !== undefined) return mendCall(scene, problem, suspended);
  let hasCommand = false;
  for (const { Args, Blanks, Datacenter } of problem.RemedyParts ?? []) {
    const command = Args?.slice(0, 2).join(' ') ?? '';
    // The last server of a lost majority may lack writes. Any other report of a revert is a false alarm.
    const isLoss = command === 'federation accept-revert' && scene.played.includes('loseMajority');
    const flags = isLoss ? ['-yes'] : HARMLESS[command];
    if (flags === undefined || Blanks?.length) continue;
    const place = scene.datacenters.find(({ name }) => name === (Datacenter || problem.Site));
    if (!hasCommand) scene.say(textOfProblems([problem]));
    await attempt(scene, place ?? problem.at, [command, ...flags, ...(Args?.slice(2) ?? [])]);
    hasCommand = true;
  }
  return hasCommand;
}

/** A colleague who does not know of the suspension runs the command that is said to mend the call. */
async function mendCall(scene: Scene, problem: Shown, route: Route): Promise<boolean> {
  const part = problem.RemedyParts?.find(({ Args }) =>
    /^(expose|intention)$/.test(Args?.[0] ?? ''),
  );
  if (part === undefined) return false;
  const port = `${exposedPortOf(route)}`;
  const words = (part.Args ?? []).map((word, at) => (part.Blanks?.includes(at) ? port : word));
  const length = words[0] === 'expose' ? 1 : 2;
  scene.say(textOfProblems([problem]));
  await attempt(scene, route.to, [words.slice(0, length).join(' '), ...words.slice(length)]);
  return true;
}

/** This remedy overwrites keys, so the operator follows it only where a removal explains them. */
async function shareAgain(scene: Scene, problem: Shown): Promise<boolean> {
  const [, words, name] = /run "mobius kv share ([^"]+)" in (\w+)/.exec(problem.Cause) ?? [];
  const source = scene.datacenters.find((one) => one.name === name);
  if (words === undefined || !source?.wasReadmitted) return false;
  scene.say(textOfProblems([problem]));
  await attempt(scene, source, ['kv share', ...words.split(' ')]);
  return true;
}
