/** The chart of the raft node: every state and arrow, with realistic inputs. */

import { afterEach, describe, expect, it, vi } from 'vitest';
import { withFastPath } from '../../../machines/fast-path.ts';
import { raftFastPath } from '../../../machines/raft/fast-path.ts';
import { hangsAtMs } from '../../../machines/raft/hung-disk.ts';
import * as leader from '../../../machines/raft/leader.ts';
import { type RaftContext, raftMachine } from '../../../machines/raft/raft.ts';
import { becomeLeader } from '../../../machines/raft/roles.ts';
import * as standing from '../../../machines/raft/standing.ts';
import { reportRole, type Step } from '../../../machines/raft/step-base.ts';
import { type ModelTestOptions, modelTest, type WalkedStep } from '../../support/model-test.ts';
import { eventsOf, MODEL_INPUT } from '../../support/raft/chart-events.ts';
import { createStepper } from '../../support/step.ts';

const WALK = {
  inputs: [MODEL_INPUT, { ...MODEL_INPUT, settings: { ...MODEL_INPUT.settings, preVote: false } }],
  events: ({ context }) => eventsOf(context as RaftContext) as never,
  key: ({ node, settings }: RaftContext) =>
    node === undefined
      ? settings.preVote
      : [
          settings.preVote,
          Math.min(node.term, 3),
          node.commitIndex > 0,
          node.configurations.length > 1,
          node.leaderGone,
          node.supersededBy,
          node.leader !== undefined,
          node.catchingUp,
          node.hang?.hasOffered,
          node.nowMs >= hangsAtMs(node),
          node.persistDone === node.persistIssued,
          node.election?.willing.size,
          node.election?.votes?.size,
        ],
  situationsMax: 12_000,
} satisfies ModelTestOptions;

function checkStep({ before, snapshot }: WalkedStep): void {
  const { node: was } = before.context as RaftContext;
  const { node, roleChanges } = snapshot.context as RaftContext;
  if (was === undefined || node === undefined) return;
  const phase = standing.leaderPhase(node);
  const role = phase === undefined ? standing.roleOf(node) : { leader: phase };
  const serving = { role, disk: standing.diskState(node), log: standing.logState(node) };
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
    'a superseded server is shown as one':
      snapshot.matches({ serving: { membership: 'superseded' } }) ===
      (node.supersededBy !== undefined),
    'the chart has followed every change of role': roleChanges.length === 0,
    'the chart shows the node as it is': snapshot.matches({ serving }),
    'only a listed server is shown as a member':
      snapshot.matches({ serving: { membership: 'member' } }) ===
      (standing.membershipState(node) === 'member' && node.supersededBy === undefined),
  };
  for (const [rule, isKept] of Object.entries(holds)) if (!isKept) throw new Error(rule);
}

it('the raft node reaches every state and takes every arrow of its chart', () => {
  expect(modelTest(raftMachine, { ...WALK, invariant: checkStep }).missing).toEqual([]);
});

/** Bugs of a follower whose timer fires, each with the role in which it leaves the node. */
const PLANTED: readonly (readonly [string, string, (step: Step) => void])[] = [
  ['leads without an election', 'leader', becomeLeader],
  [
    'stands for a cause that allows only a pre-vote',
    'candidate',
    (step) => {
      step.node.role = 'candidate';
      reportRole(step, 'candidate', 'election timeout');
    },
  ],
  [
    'changes its role without reporting it',
    'candidate',
    (step) => {
      step.node.role = 'candidate';
    },
  ],
];

describe.each(PLANTED)('a follower that %s', (_, role, bug) => {
  const plant = () =>
    vi.spyOn(leader, 'checkLease').mockImplementation((step) => {
      if (step.node.role !== 'follower' || step.node.term === 0) return;
      bug(step);
      step.node.electionAtMs = step.node.nowMs + 1;
    });
  afterEach(() => void vi.restoreAllMocks());

  it('fails the model test', () => {
    plant();
    expect(() => modelTest(raftMachine, WALK)).toThrow('raft.serving.role lacks an arrow');
  });

  it('is reported by a running server, which goes on and shows the true role', () => {
    plant();
    const server = createStepper(withFastPath(raftMachine, raftFastPath));
    let step = server.start(MODEL_INPUT);
    for (const type of ['storage.opened', 'cluster.bootstrap', 'clock.reached']) {
      const event = eventsOf(step.snapshot.context).find((one) => one.type === type);
      step = server.next(step.snapshot, event ?? { type: 'missing' });
    }
    expect(step.effects.map(({ type }) => type)).toEqual(['carryOut', 'report.unspecified']);
    expect(step.snapshot.status).toBe('active');
    expect(step.snapshot.matches({ serving: { role } })).toBe(true);
  });
});
