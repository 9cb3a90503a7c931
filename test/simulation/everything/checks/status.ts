/** Reads `mobius status` as an operator does, and accepts the warnings that are as intended. */

import type { Problem } from '../../../../src/model/federation/overview.ts';
import type { SeededRandom } from '../../../../src/world/simulated/random.ts';
import { findSuspendedRoute } from '../fleets.ts';
import type { Node } from '../node.ts';
import { nodeAt, run } from '../operator.ts';
import { isAbout, type Scene } from '../scene.ts';

/** A datacenter may have one server, one gateway, one host of a service and no keeper on purpose. */
const INTENDED = /^(spare\.(server|gateway|service)|backup\.no-copy)$/;

/** A problem, and the node whose status has shown it. */
export type Shown = Pick<Problem, 'Key' | 'Kind' | 'Site' | 'Cause' | 'Remedy' | 'RemedyParts'> & {
  readonly at: Node;
};

/** Asks any node of the federation, and each peer. The status is green if there is no problem. */
export async function problemsNow(scene: Scene, random: SeededRandom): Promise<readonly Shown[]> {
  const members = scene.members.flatMap(({ nodes }) => nodes).filter(({ isReady }) => isReady);
  const peers = scene.datacenters.filter(({ kind }) => kind === 'peer');
  const places = [scene.pick(members, random) ?? scene.primary, ...peers];
  const all = places.map((place) => problemsAt(scene, nodeAt(scene, place, random)));
  return (await Promise.all(all)).flat();
}

export async function problemsAt(scene: Scene, at: Node): Promise<readonly Shown[]> {
  const { exit, stdout, stderr } = await run(scene, at, ['status', '-format=json']);
  if (exit === 0) return [];
  const problems: readonly Problem[] = stdout === '' ? [] : JSON.parse(stdout).Problems;
  const unknown = { Key: '', Kind: '', Site: '', Cause: stderr, Remedy: '', RemedyParts: [] };
  const intended = problems.filter((one) => one.Acceptable && isIntended(scene, one));
  if (intended.length > 0) {
    await run(scene, at, ['status accept', ...intended.map(({ Key }) => Key)]);
  }
  return (problems.length > 0 ? problems : [unknown]).map((problem) => ({ ...problem, at }));
}

/** A suspension is declared in a file, so the status must know it without being told again. */
function isIntended(scene: Scene, { Kind, Key }: Problem): boolean {
  const isOfDenied =
    findSuspendedRoute(scene, Key) === undefined &&
    [...scene.routes, ...scene.endedRoutes].some(
      (route) => (route.state === 'closing' || route.state === 'denied') && isAbout(Key, route),
    );
  return INTENDED.test(Kind) || (Kind.startsWith('calls.') && isOfDenied);
}

export function textOfProblems(problems: readonly Shown[]): string {
  return problems
    .map(({ at, Key, Cause, Remedy }) => `${at.name} shows ${Key}: ${Cause} ${Remedy}`)
    .join('\n');
}
