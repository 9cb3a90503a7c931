/**
 * Child processes for a world that has none, such as a simulated one. Their actors run in this
 * process, but on a bus of their own, and their messages are encoded as they are for a real child.
 * `src/build.mjs` leaves this file out of the program.
 */

import { textOf } from '../../src/base/errors/text.ts';
import {
  type Channel,
  type ChildProcesses,
  UNKNOWN_LOOK,
} from '../../src/world/child-processes.ts';
import { soon } from '../../src/world/microtask.ts';
import type { World } from '../../src/world/world.ts';
import { gatewayRunnerSpecs } from '../gateway/gateway-runner.ts';
import { sidecarRunnerSpecs } from '../mesh/sidecar-runner.ts';
import { startChildTree } from './child-tree.ts';
import type { ChildSpecs, KindName } from './kinds.ts';
import { programRunnerSpecs } from './program-runner.ts';

const SPECS: Readonly<Record<KindName, ChildSpecs>> = {
  programs: programRunnerSpecs,
  sidecars: sidecarRunnerSpecs,
  gateway: gatewayRunnerSpecs,
};

export function childrenInThisProcess(world: World): ChildProcesses {
  return {
    start: ({ kind, ended }) => {
      const [near, far] = channelPair();
      let isOver = false;
      const stop = startChildTree(kind as KindName, {
        world,
        specs: SPECS[kind as KindName],
        channel: far,
        memoryBytes: () => 0,
        failed: (error) => {
          if (!isOver) ended(`failed: ${textOf(error)}`);
          isOver = true;
        },
      });
      const kill = (): void => {
        isOver = true;
        stop();
      };
      return { pid: 0, channel: near, look: () => UNKNOWN_LOOK, kill };
    },
  };
}

/** Both ends must be listened to before the running code ends. */
function channelPair(): readonly [Channel, Channel] {
  const listeners: ((chunk: Uint8Array) => void)[] = [];
  const end = (own: 0 | 1): Channel => ({
    write: (bytes) => soon(() => listeners[1 - own]?.(bytes)),
    backlogBytes: () => 0,
    listen: (data) => {
      listeners[own] = data;
    },
  });
  return [end(0), end(1)];
}
