/**
 * The steps of an upgrade: each node of a datacenter is stopped and started, one at a time. The
 * simulator has only one release.
 */

import { MINUTE_MS } from '../../../../src/base/time.ts';
import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { type Scene, Violation } from '../scene.ts';

export const restart: Operation = (scene, places) => {
  const datacenter = scene.pick(places.all);
  if (datacenter === undefined) return undefined;
  return {
    text: `restarts the nodes of ${datacenter.name}, one at a time`,
    async run() {
      for (const node of datacenter.nodes) await restartNode(scene, node);
    },
  };
};

export async function restartNode(scene: Scene, node: Node): Promise<void> {
  scene.say(`${node.name} gets SIGTERM.`);
  const hangs = scene.stage.pause(5 * MINUTE_MS).then(() => 'hangs' as const);
  if ((await Promise.race([node.stop(), hangs])) === 'hangs') {
    throw new Violation(`${node.name} still runs five minutes after SIGTERM.`);
  }
  await scene.until(`The restart of ${node.name}`, async () =>
    node.isReady ? undefined : (node.refusal?.stderr ?? 'it is not ready'),
  );
}
