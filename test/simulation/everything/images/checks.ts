/** What the plays of old images demand of keys and of the status. */

import { problemsAt } from '../checks/status.ts';
import type { Node } from '../node.ts';
import { answerOf } from '../operator.ts';
import { type Datacenter, type Scene, Violation } from '../scene.ts';

export const WENT_BACK = 'lineage.went-back';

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

/** Resolves with the cause of the problem in the status of `at` that fits `pattern`. */
export async function demandProblem(scene: Scene, at: Node, pattern: RegExp): Promise<string> {
  const causes = (await problemsAt(scene, at)).map(({ Cause }) => Cause);
  const cause = causes.find((one) => pattern.test(one));
  if (cause === undefined) {
    throw new Violation(`The status of ${at.host.name} lacks ${pattern}:\n${causes.join('\n')}`);
  }
  scene.say(`${at.host.name} shows: ${cause}`);
  return cause;
}
