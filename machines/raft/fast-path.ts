/**
 * The fast path for inputs that leave raft's chart in its state, which is nearly all inputs.
 */

import type { SnapshotFrom } from 'xstate';
import type { FastStep } from '../fast-path.ts';
import type { Input } from './node.ts';
import type { RaftContext, RaftEvent, raftMachine } from './raft.ts';
import { standsAlike } from './standing.ts';
import { stepNode } from './step.ts';

/** Events that the chart handles itself. `isInput` excludes XState's own events too. */
const NOT_A_STEP: ReadonlySet<string> = new Set<Exclude<RaftEvent, Input>['type']>([
  'raft.accepted',
  'shutdown',
  'storage.closed',
  'storage.opened',
  'storage.unreadable',
]);

/** The result of an input that leaves the chart in its state; `undefined` for all other events. */
export function raftFastPath(
  { status, context }: SnapshotFrom<typeof raftMachine>,
  event: RaftEvent,
): FastStep<RaftContext> | undefined {
  const { self, settings, seed, roleCause, node: before } = context;
  if (status !== 'active' || before === undefined || !isInput(event)) return undefined;
  const { node, effects, roleChanges } = stepNode(before, event);
  if (roleChanges.length > 0 || !standsAlike(before, node)) return undefined;
  return {
    context: { self, settings, seed, node, effects, roleChanges, roleCause },
    orders: [{ type: 'carryOut', params: { effects } }],
  };
}

function isInput(event: RaftEvent): event is Input {
  return !NOT_A_STEP.has(event.type) && !event.type.startsWith('xstate.');
}
