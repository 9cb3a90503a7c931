/** What the plays of old images demand of keys and of the status. */

import { problemsAt, textOfProblems } from '../checks/status.ts';
import type { Node } from '../node.ts';
import { answerOf } from '../operator.ts';
import { type Datacenter, type Scene, Violation } from '../scene.ts';

export const WENT_BACK = 'lineage.went-back';
const OTHER_KINDS = ['server.cloned', 'primary.rolled-back', 'copy.stopped.identity'];

export async function hasKey(scene: Scene, place: Datacenter, key: string): Promise<boolean> {
  return (await answerOf(scene, place, { path: `/v1/kv/${key}?consistent` })).status === 200;
}

export async function untilKey(
  scene: Scene,
  places: readonly Datacenter[],
  key: string,
  wanted: 'there' | 'gone',
): Promise<void> {
  for (const place of places) {
    await scene.until(`The replication of ${key}`, async () =>
      (await hasKey(scene, place, key)) === (wanted === 'there')
        ? undefined
        : `it is not ${wanted} in ${place.name}`,
    );
  }
}

/** The status of `at` must show a revert whose cause fits `pattern`, and not under another kind too. */
export async function demandRevert(scene: Scene, at: Node, pattern: RegExp): Promise<void> {
  const problems = await problemsAt(scene, at);
  const isShown = problems.some(({ Kind, Cause }) => Kind === WENT_BACK && pattern.test(Cause));
  if (!isShown || problems.some(({ Kind }) => OTHER_KINDS.includes(Kind))) {
    throw new Violation(
      `${at.host.name} must show ${pattern} as ${WENT_BACK} alone:\n${textOfProblems(problems)}`,
    );
  }
  scene.say(textOfProblems(problems));
}

export async function demandRemedy(scene: Scene, at: Node, pattern: RegExp): Promise<void> {
  const problems = await problemsAt(scene, at);
  if (!problems.some(({ Kind, Remedy }) => Kind === WENT_BACK && pattern.test(Remedy))) {
    throw new Violation(`${at.host.name} must advise ${pattern}:\n${textOfProblems(problems)}`);
  }
}
