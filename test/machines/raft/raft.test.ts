/** The chart of the raft node: every state and transition, with realistic inputs. */

import { describe, expect, it } from 'vitest';
import { hangsAtMs } from '../../../machines/raft/hung-disk.ts';
import { type RaftContext, raftMachine } from '../../../machines/raft/raft.ts';
import { modelTest } from '../../support/model-test.ts';
import { eventsOf, MODEL_INPUT } from '../../support/raft/chart-events.ts';

describe('the raft node', () => {
  it('reaches every state and transition of its chart', () => {
    const coverage = modelTest(raftMachine, {
      inputs: [MODEL_INPUT],
      events: ({ context }) => eventsOf(context as RaftContext) as never,
      key: ({ node }: RaftContext) =>
        node && [
          node.role,
          Math.min(node.term, 4),
          Math.min(node.log.lastIndex, 3),
          node.configurations.length > 2,
          node.installing,
          node.storage,
          node.supersededBy,
          node.hang !== undefined,
          node.nowMs >= hangsAtMs(node),
          node.persistDone === node.persistIssued,
          node.election?.stage,
          node.election?.willing.size,
          node.election?.votes?.size,
        ],
      situationsMax: 12_000,
      invariant: ({ before, snapshot }) => {
        const { node: was } = before.context as RaftContext;
        const { node } = snapshot.context as RaftContext;
        if (was === undefined || node === undefined) return;
        const holds = {
          'the term never falls': node.term >= was.term,
          'a vote stands for its whole term':
            node.term > was.term || was.votedFor === '' || node.votedFor === was.votedFor,
          'only what is committed is applied': node.applyingIndex <= node.commitIndex,
          'a server whose disk hangs does not stand, and is not elected':
            was.hang === undefined ||
            node.hang === undefined ||
            node.role === 'follower' ||
            (node.role === was.role && node.term === was.term),
          'a superseded server keeps its term, and never stands':
            was.supersededBy === undefined ||
            (node.role === 'follower' && node.term === was.term && node.supersededBy !== undefined),
          'only a leader is shown as one':
            !snapshot.matches({ serving: 'leader' }) || node.role === 'leader',
        };
        for (const [rule, isKept] of Object.entries(holds)) if (!isKept) throw new Error(rule);
      },
    });
    expect(coverage.missing).toEqual([]);
  });
});
