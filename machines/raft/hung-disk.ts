/**
 * What a node does when its disk neither finishes a write nor fails. A leader would keep its lease,
 * because heartbeats need no disk, and yet could answer no write. So the node declares the disk hung
 * after a limit, and until a write finishes:
 *
 * - it does not stand for election;
 * - as the leader, it hands over once the other voters have shown that they can commit without it.
 *   If they cannot, as beside a lone server, no other leader would do better, and it stays.
 */

import { OBSTACLES } from '../../src/state/obstacles.ts';
import { beginTransfer, bestFollower } from './membership.ts';
import type { Input, RaftNode } from './node.ts';
import { becomeFollower } from './roles.ts';
import { note, type Step } from './step-base.ts';

/**
 * A disk that finishes a write within this time is slow, not hung, however short the timeouts of
 * elections are. At the default settings this is two leases.
 */
const HUNG_AFTER_MS_MIN = 5_000;
const HUNG_AFTER_LEASES = 2;
/** A proposal carries no monotonic time, and a lone leader may get no other input. This timer brings one. */
const FIRST_LOOK_MS = 500;

/** The time of a write counts from an input that has a time: that of the node may be old. */
export function timeWrites(before: RaftNode, node: RaftNode, input: Input): void {
  if (node.persistDone > before.persistDone) node.writingSinceMs = Number.POSITIVE_INFINITY;
  if (node.persistDone < node.persistIssued && 'nowMs' in input) {
    node.writingSinceMs = Math.min(node.writingSinceMs, node.nowMs);
  }
}

/** When the disk counts as hung unless it finishes a write. A disk that reports errors never does. */
export function hangsAtMs({ hang, storage, writingSinceMs, settings }: RaftNode): number {
  if (hang !== undefined || storage === 'failed') return Number.POSITIVE_INFINITY;
  const leasesMs = HUNG_AFTER_LEASES * settings.leaderLeaseTimeoutMs;
  return writingSinceMs + Math.max(HUNG_AFTER_MS_MIN, leasesMs);
}

/** When the node needs a timer for its disk. */
export function looksAtDiskAtMs(node: RaftNode): number {
  const isUntimed =
    node.persistDone < node.persistIssued && node.writingSinceMs === Number.POSITIVE_INFINITY;
  return isUntimed ? node.nowMs + FIRST_LOOK_MS : hangsAtMs(node);
}

export function checkDisk(step: Step): void {
  const { node } = step;
  if (node.nowMs < hangsAtMs(node)) return;
  node.hang = { lastIndex: node.log.lastIndex, hasOffered: false };
  note(step, 'error', 'the disk does not finish a write', {
    waitedMs: Math.round(node.nowMs - node.writingSinceMs),
    remedy: OBSTACLES['disk-stalled'].remedy,
  });
}

/** Called when the disk has finished a write. */
export function endHang(step: Step): void {
  if (step.node.hang === undefined) return;
  step.node.hang = undefined;
  note(step, 'info', 'the disk finishes writes again');
}

/**
 * Transfers the leadership, so that no server waits for an election timeout. If that fails, steps
 * down all the same.
 */
export function handOverIfHung(step: Step): void {
  const { node } = step;
  const { hang, leadership } = node;
  if (hang === undefined || leadership === undefined || leadership.transfer !== undefined) return;
  // Where all disks are equally slow, this one finishes its write before the others get this far.
  if (node.commitIndex < hang.lastIndex || node.commitIndex <= node.persistIndex) return;
  if (hang.hasOffered) {
    note(step, 'warn', 'the disk hangs and no server has taken over, stepping down');
    becomeFollower(step, node.term, 'disk hangs');
    return;
  }
  const heir = bestFollower(node, leadership)?.server.id;
  if (heir === undefined) return;
  node.hang = { lastIndex: hang.lastIndex, hasOffered: true };
  note(step, 'warn', 'the disk hangs, so another server must lead', { term: node.term });
  beginTransfer(step, leadership, heir, undefined);
}
