/** The hosts of an earlier release get the present one and are restarted, one at a time, in any order. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { BUNDLE } from '../../../interop/program.ts';
import type { Operation } from '../operation.ts';
import { restartNode } from '../operations/restart.ts';
import type { RealStage } from './stage.ts';

const MIXED_MS_MAX = 15 * SECOND_MS;

export function upgradeOn(stage: RealStage): Operation {
  return (scene) => ({
    text: 'upgrades all hosts, one at a time',
    async run() {
      stage.program = BUNDLE;
      const ranked = scene.nodes.map((node) => ({ node, rank: scene.random.float() }));
      for (const { node } of ranked.sort((one, other) => one.rank - other.rank)) {
        for (const host of stage.hosts) if (host === node.host) host.program = BUNDLE;
        scene.commandBegins();
        await restartNode(scene, node);
        // Meanwhile writers, callers and faults meet a federation of both releases.
        await stage.pause(scene.random.between(0, MIXED_MS_MAX));
      }
    },
  });
}
