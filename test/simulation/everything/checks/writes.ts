/** Writers that run throughout, and the check that no acknowledged write is lost. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { answerOf, ask } from '../operator.ts';
import { type Datacenter, type Scene, serversOf, Violation, type Write } from '../scene.ts';
import type { Answer } from '../stage.ts';

const PAUSE_MS = SECOND_MS;
const PREFIX = 'written/';
const KEYS_PATH = `/v1/kv/${PREFIX}?keys&consistent`;

/** Writes new keys through any node, to its own datacenter or to another one. */
export async function keepWriting(scene: Scene): Promise<never> {
  const { stage } = scene;
  const random = scene.random.fork('writer');
  for (let number = 1; ; number += 1) {
    await stage.pause(PAUSE_MS * random.between(0.2, 1.8));
    const ready = scene.nodes.filter(({ isReady }) => isReady);
    const node = scene.pick(ready, random);
    if (node === undefined) continue;
    const own = node.datacenter;
    const others = scene.datacenters.filter(({ kind }) => kind !== 'peer');
    const isFar = own.partner === undefined && random.chance(0.4);
    const datacenter = (isFar && scene.pick(others, random)) || own;
    const [key, beganMs] = [`${PREFIX}${number}-through-${node.name}`, stage.nowMs()];
    void ask(node, 'PUT', `/v1/kv/${key}?dc=${datacenter.name}`, key).then(({ status, text }) => {
      if (status !== 200 || text.trim() !== 'true') return;
      scene.writes.push({ datacenter, key, beganMs, acknowledgedMs: stage.nowMs() });
    });
  }
}

export async function checkWrites(scene: Scene, datacenter: Datacenter): Promise<void> {
  const owed = listOwed(scene, datacenter);
  requireAll(datacenter, owed, await answerOf(scene, datacenter, { path: KEYS_PATH }));
}

/** The same with a single try, which proves nothing if it fails. */
export async function checkWritesIfReadable(scene: Scene, datacenter: Datacenter): Promise<void> {
  const owed = listOwed(scene, datacenter);
  const node = serversOf(datacenter).find(({ isReady }) => isReady);
  const answer = node && (await ask(node, 'GET', KEYS_PATH));
  if (answer && [200, 404].includes(answer.status)) requireAll(datacenter, owed, answer);
}

function listOwed(scene: Scene, datacenter: Datacenter): readonly Write[] {
  const isExcused = ({ beganMs, acknowledgedMs }: Write): boolean =>
    scene.losses.some(
      (loss) =>
        loss.datacenter === datacenter && acknowledgedMs >= loss.fromMs && beganMs <= loss.untilMs,
    );
  return scene.writes.filter((write) => write.datacenter === datacenter && !isExcused(write));
}

function requireAll(
  datacenter: Datacenter,
  owed: readonly Write[],
  { status, text }: Answer,
): void {
  const present = new Set<string>(status === 200 ? JSON.parse(text) : []);
  const lost = owed
    .filter(({ key }) => !present.has(key))
    .map(({ key, acknowledgedMs }) => `${key} (${(acknowledgedMs / SECOND_MS).toFixed(1)} s)`);
  if (lost.length === 0) return;
  throw new Violation(
    `${datacenter.name} has lost ${lost.length} acknowledged writes: ${lost.slice(0, 5).join(', ')}`,
  );
}
