/** After a stall, a process does not treat the silence of others during it as a timeout. */

import { describe, expect, it } from 'vitest';
import type { RaftNode } from '../../../machines/raft/node.ts';
import { contactHasTimedOut } from '../../../machines/raft/stall.ts';
import { type Stepped, stepNode } from '../../../machines/raft/step.ts';
import {
  allDurable,
  answered,
  append,
  ask,
  elected,
  electionDue,
  node,
} from '../../support/raft/scenes.ts';

const HEADER = { ProtocolVersion: 3, ID: 'b', Addr: 'b:8300' };

/** The process runs again after `missedMs`; the first event is the timer that was due. */
function stalled(on: RaftNode, missedMs: number): Stepped {
  return stepNode(on, { type: 'time.missed', nowMs: on.nowMs + missedMs, missedMs });
}

function clock(on: RaftNode, nowMs: number): RaftNode {
  return stepNode(on, { type: 'clock.reached', nowMs, wallMs: 0 }).node;
}

describe('a leader that was stalled for longer than its lease', () => {
  const response = { ...HEADER, Term: 4, LastLog: 0, Success: true, NoRetryBackoff: false };
  const begun = elected([1, 2, 2], 3);
  const led = answered(begun, 'b', {
    kind: 'heartbeat',
    round: 0,
    sentAtMs: begun.nowMs,
    response,
  });
  const { leaderLeaseTimeoutMs } = led.settings;
  const { node: awake, effects } = stalled(led, 3 * leaderLeaseTimeoutMs);

  it('sends due heartbeats before it checks its lease', () => {
    const sent = effects.flatMap((effect) => (effect.type === 'send' ? [effect] : []));
    expect(sent.map(({ to, message }) => [to.id, message.kind])).toEqual([['b', 'heartbeat']]);
  });

  it('gives followers the rest of the lease to answer, and steps down when none does', () => {
    expect(contactHasTimedOut(awake, awake.nowMs)).toBe(false);
    expect(clock(awake, awake.nowMs).role).toBe('leader');
    const endMs = awake.nowMs + leaderLeaseTimeoutMs;
    expect(contactHasTimedOut(awake, endMs)).toBe(true);
    expect(clock(awake, endMs).role).toBe('follower');
  });

  it('has time to reach them also if the timer that was due was the end of its lease', () => {
    const nowMs = led.nowMs + 3 * leaderLeaseTimeoutMs;
    const missedMs = 2 * leaderLeaseTimeoutMs;
    const { node: late } = stepNode(led, { type: 'time.missed', nowMs, missedMs });
    expect(clock(late, nowMs + leaderLeaseTimeoutMs / 2).role).toBe('leader');
  });

  it('steps down at once when it received nothing without a stall', () => {
    const nowMs = led.nowMs + leaderLeaseTimeoutMs;
    expect(clock(led, nowMs).role).toBe('follower');
  });
});

describe('a follower that was stalled beyond its heartbeat timeout', () => {
  const { node: following } = ask(node([1, 4, 4], 4), append({ PrevLogEntry: 3, PrevLogTerm: 4 }));

  it('does not start an election before the leader had time to send a heartbeat', () => {
    const missedMs = 3 * following.settings.heartbeatTimeoutMs;
    const { node: awake } = stalled(following, missedMs);
    expect(clock(following, awake.nowMs).role).toBe('candidate');
    expect(clock(awake, awake.nowMs).role).toBe('follower');
  });

  it('starts one after one more timeout at most, however long it was stalled', () => {
    const { node: awake } = stalled(following, 3_600_000);
    const latestMs = awake.nowMs + following.settings.heartbeatTimeoutMs;
    expect(awake.electionAtMs).toBeLessThanOrEqual(latestMs);
    expect(clock(awake, latestMs).role).toBe('candidate');
  });
});

describe('votes that arrive after the election timeout', () => {
  const pre = { ...HEADER, Term: 5, Granted: true };
  const standing = allDurable(
    answered(electionDue(node([1, 4, 4], 4)), 'b', { kind: 'pre-vote', term: 5, response: pre }),
  );
  const again = electionDue(standing);
  const vote = { kind: 'vote', response: { ...HEADER, Term: 5, Peers: null, Granted: true } };

  it('elect the candidate in the term of the votes', () => {
    expect([standing.term, again.term, again.election?.stage]).toEqual([5, 5, 'canvass']);
    const { role, term } = answered(again, 'b', vote);
    expect([role, term]).toEqual(['leader', 5]);
  });

  it('do not count when that term has another leader, or the next term has begun', () => {
    const { node: following } = ask(again, append({ Term: 5 }));
    expect(answered(following, 'b', vote).role).toBe('follower');
    const next = { ...HEADER, Term: 6, Granted: true };
    const on = answered(again, 'b', { kind: 'pre-vote', term: 6, response: next });
    expect(on.term).toBe(6);
    expect(answered(on, 'b', { ...vote, term: 5 }).role).toBe('candidate');
  });

  it('do not count for a server that has only sent pre-vote requests', () => {
    const asking = electionDue(node([1, 4, 4], 4));
    expect(answered(asking, 'b', { ...vote, response: { ...vote.response, Term: 4 } }).role).toBe(
      'candidate',
    );
  });
});
