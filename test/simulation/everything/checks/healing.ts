/**
 * When the faults have ended, all must heal: by itself, or by the remedies that are printed. Then
 * the status is green, all calls work, and all that commands have reported is true.
 */

import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { type Scene, Violation } from '../scene.ts';
import { NOTICE_MS, wrongCall } from './calls.ts';
import { checkAfterRemedy, checkHealed } from './declarations.ts';
import { followRemedy } from './remedies.ts';
import { problemsNow, type Shown, textOfProblems } from './status.ts';

const HEALING_MS = 4 * MINUTE_MS;
const LOOK_MS = 7 * SECOND_MS;
/** The operator follows the remedy of a problem that has been shown for so long. */
const REMEDY_AFTER_MS = 35 * SECOND_MS;

export async function untilHealed(scene: Scene): Promise<void> {
  const { stage } = scene;
  const endMs = stage.nowMs() + HEALING_MS;
  const shownSinceMs = new Map<string, number>();
  let greenSinceMs: number | undefined;
  for (;;) {
    const problems = await problemsNow(scene, scene.random);
    const doubts = problems.length > 0 ? [] : await doubtsOf(scene);
    if (problems.length + doubts.length === 0) break;
    greenSinceMs = problems.length > 0 ? undefined : (greenSinceMs ?? stage.nowMs());
    if (greenSinceMs !== undefined && stage.nowMs() - greenSinceMs > NOTICE_MS) {
      throw new Violation(`The status has been green for a minute, but ${doubts.join('; and ')}.`);
    }
    if (stage.nowMs() > endMs) {
      const left = textOfProblems(problems) + doubts.join('\n');
      throw new Violation(`Nothing has healed this in four minutes:\n${left}`);
    }
    await followOldest(scene, problems, shownSinceMs);
    await stage.pause(LOOK_MS);
  }
  for (const route of scene.routes) if (route.state === 'closing') route.state = 'denied';
  await checkHealed(scene);
  scene.isAsHealed = true;
  scene.say('All is well.');
}

async function doubtsOf(scene: Scene): Promise<readonly string[]> {
  const all = await Promise.all([
    ...scene.nodes.map(({ name, isReady }) => (isReady ? undefined : `${name} is not ready`)),
    ...scene.routes.map((route) => wrongCall(scene, route, 2)),
    ...[...scene.claims.values()].map(async ({ text, doubt }) => {
      const found = await doubt();
      return found && `it is not true that ${text}: ${found}`;
    }),
  ]);
  return all.filter((text) => text !== undefined);
}

async function followOldest(scene: Scene, problems: readonly Shown[], since: Map<string, number>) {
  const nowMs = scene.stage.nowMs();
  for (const problem of problems) {
    const sinceMs = since.get(problem.Key) ?? nowMs;
    const isDue = nowMs - sinceMs >= REMEDY_AFTER_MS;
    since.set(problem.Key, isDue ? nowMs : sinceMs);
    if (isDue && (await followRemedy(scene, problem))) return checkAfterRemedy(scene);
  }
}
