/** The common step of the operations in which hosts that were given up return with their disks. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import type { Node } from '../node.ts';
import type { Scene } from '../scene.ts';

/** The time that they get to do harm before the operator goes on. They may never become ready. */
const RETURN_MS = 10 * SECOND_MS;

/** The hosts lose power until the result is called. */
export function switchOff(scene: Scene, nodes: readonly Node[]): () => Promise<void> {
  const releases = nodes.map((node) => node.hold());
  for (const { host } of nodes) host.cutPower();
  return () => {
    scene.say(`Back with their disks: ${nodes.map(({ host }) => host.name).join(', ')}.`);
    for (const release of releases) release();
    return scene.stage.pause(RETURN_MS);
  };
}
