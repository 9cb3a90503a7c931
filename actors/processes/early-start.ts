/**
 * Starts a child process before the supervisor tree exists, so that it loads its code on another
 * core while the agent reads its files and builds its actors. The node of the tree then takes it over.
 */

import type {
  ChildProcesses,
  ChildRequest,
  RunningChild,
} from '../../src/world/child-processes.ts';
import type { World } from '../../src/world/world.ts';
import { type KindName, limitsOf } from './kinds.ts';

export interface EarlyStart {
  /** A world whose first child of that kind is the one that was started early. */
  readonly world: World;
  /** Kills the process, unless the tree has taken it over. */
  discard(): void;
}

export async function startEarly(world: World, kind: KindName): Promise<EarlyStart> {
  const children = await world.children?.();
  if (children === undefined) return { world, discard: () => {} };
  let spare: RunningChild | undefined;
  // If it ends before it is taken over, the tree starts another, and reports why that one fails.
  let ended: ChildRequest['ended'] = () => {
    spare = undefined;
  };
  const { heapBytesMax } = limitsOf(kind, (await world.memory?.())?.limits);
  spare = children.start({ kind, heapBytesMax, ended: (reason) => ended(reason) });
  const start: ChildProcesses['start'] = (request) => {
    const taken = spare;
    if (request.kind !== kind || taken === undefined) return children.start(request);
    [spare, ended] = [undefined, request.ended];
    return taken;
  };
  return { world: { ...world, children: async () => ({ start }) }, discard: () => spare?.kill() };
}
