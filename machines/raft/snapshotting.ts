/** Takes snapshots of a node's own state, and shortens its log once they are durable. (Raft paper 7) */

import type { StoredSnapshot } from '../../src/state/consensus.ts';
import type { Reply } from '../messages.ts';
import { trailingBytes } from './limits.ts';
import type { LogPoint } from './log-view.ts';
import { oldestAwaited } from './progress.ts';
import { committedPlaced, type Step } from './step-base.ts';

/** Takes a snapshot of what was handed to the state machine, with the configuration there. */
export function takeSnapshot(step: Step, reply: Reply<StoredSnapshot> | undefined): void {
  const { node } = step;
  const replies = reply === undefined ? [] : [reply];
  const index = node.applyingIndex;
  const term = node.log.termAt(index);
  if (index === 0 || term === undefined || node.installing !== undefined) {
    step.effects.push({ type: 'refuse', replies, error: 'nothing-to-snapshot' });
    return;
  }
  const configuration = committedPlaced(node);
  if (configuration.index > index) {
    const text =
      'cannot take snapshot now, wait until the configuration entry at ' +
      `${configuration.index} has been applied (have applied ${index})`;
    step.effects.push({ type: 'refuse', replies, error: 'configuration', text });
    return;
  }
  if (reply === undefined && index === node.log.snapshot.index) return;
  node.snapshotsTaking += 1;
  step.effects.push({ type: 'snapshot.take', at: { index, term }, configuration, reply });
}

export function snapshotTaken(step: Step, at: LogPoint | undefined): void {
  const { node } = step;
  node.snapshotsTaking -= 1;
  if (at === undefined || at.index <= node.log.snapshot.index) return;
  // The snapshot belongs to a log that has been replaced since.
  if (node.log.termAt(at.index) !== at.term) return;
  const awaited = node.log.lastIndex + 1 - oldestAwaited(node);
  const trailing = Math.max(node.settings.trailingLogs, awaited);
  node.log = node.log.compact(at, trailing, trailingBytes(node.settings));
  step.effects.push({ type: 'compact', through: node.log.firstIndex - 1 });
}
