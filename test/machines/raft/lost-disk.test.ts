/**
 * X2 of raft.md: a server loses its disk and returns under its old ID. It may have acknowledged
 * entries that it does not have any more, so that its vote must not count until it has them again.
 */

import { describe, expect, it } from 'vitest';
import { stepNode } from '../../../machines/raft/step.ts';
import { viewOf } from '../../../machines/raft/view.ts';
import { TimeoutNowRequest } from '../../../src/wire/raft/messages.ts';
import { ModelCluster } from '../../support/raft/model-cluster.ts';
import {
  allDurable,
  append,
  ask,
  electionDue,
  entries,
  leaderOf,
  node,
  othersOf,
} from '../../support/raft/scenes.ts';

const SEEDS = 200;
const SETTINGS = { snapshotThreshold: 60, trailingLogs: 20, snapshotIntervalMs: 1500 };

/** All servers have more than the first configuration: one with only that looks like a new one. */
function founded(made: ModelCluster): ModelCluster {
  for (const server of made.servers) made.start(server);
  for (const server of made.servers) made.bootstrap(server, made.servers);
  const begun = () => made.servers.every(({ disk }) => disk.entries.length > 1);
  expect(made.run(20_000, begun)).toBe(true);
  return made;
}

/** A leader and a follower have an acknowledged write that the other follower lacks. */
function divided() {
  const made = founded(new ModelCluster({ seed: 42, servers: 3 }));
  const leader = leaderOf(made);
  const [forgetful, behind] = othersOf(made);
  if (forgetful === undefined || behind === undefined) throw new Error('three servers');
  made.crash(behind);
  made.propose(leader, 'acknowledged');
  expect(made.run(1000, () => made.acknowledged.length === 1)).toBe(true);
  return { made, leader, forgetful, behind };
}

function states(made: ModelCluster): readonly (readonly string[])[] {
  return made.servers.map(({ state }) => state);
}

describe('X2 a server that lost its disk', () => {
  it('does not help to elect a candidate that lacks entries it had acknowledged', () => {
    const { made, leader, forgetful, behind } = divided();
    made.crash(leader);
    made.loseDisk(forgetful);
    made.start(behind);
    made.start(forgetful);
    expect(made.run(30_000, () => made.leader() !== undefined)).toBe(false);
    made.start(leader);
    expect(made.run(10_000, () => states(made).every((one) => one.length === 1))).toBe(true);
    expect(states(made)).toEqual([['acknowledged'], ['acknowledged'], ['acknowledged']]);
  });

  it('votes again once it has all that is committed', () => {
    const { made, leader, forgetful, behind } = divided();
    made.start(behind);
    made.loseDisk(forgetful);
    made.start(forgetful);
    expect(forgetful.node?.catchingUp).toBe(true);
    made.run(10_000, () => forgetful.node?.catchingUp === false);
    made.run(1000);
    made.crash(leader);
    made.crash(behind);
    made.start(behind);
    expect(made.run(10_000, () => made.leader() !== undefined)).toBe(true);
  });

  it('has caught up at the first commit index of the leader, though later ones are ahead', () => {
    const log = entries([1, 5, 5, 5]);
    const first = ask(node([], 0), append({ Entries: log.slice(0, 3), LeaderCommitIndex: 2 })).node;
    const more = { PrevLogEntry: 3, PrevLogTerm: 5, Entries: log.slice(3), LeaderCommitIndex: 4 };
    const second = ask(first, append(more)).node;
    const { nowMs } = second;
    expect(viewOf(second, nowMs).obstacle).toBe('catching-up');
    const sequence = first.persistIssued;
    const written = stepNode(second, { type: 'storage.persisted', nowMs, sequence }).node;
    expect(written).toMatchObject({ persistIndex: 3, commitIndex: 4, catchingUp: false });
    expect(viewOf(written, nowMs).obstacle).toBeUndefined();
    expect(viewOf({ ...written, installing: 1 }, nowMs).obstacle).toBe('installing-snapshot');
  });

  it('has not caught up at a commit index from before the term of the leader', () => {
    const early = append({ Entries: entries([1, 4, 4, 5]), LeaderCommitIndex: 2 });
    const waiting = allDurable(ask(node([], 0), early).node);
    expect(waiting.catchingUp).toBe(true);
    const committed = append({ PrevLogEntry: 4, PrevLogTerm: 5, LeaderCommitIndex: 4 });
    expect(ask(waiting, committed).node.catchingUp).toBe(false);
  });

  it('still has no vote when it restarts before it has caught up', () => {
    const { made, leader, forgetful, behind } = divided();
    for (let at = 0; at < 300; at++) made.propose(leader, `p${at}`);
    made.run(1000);
    made.loseDisk(forgetful);
    made.start(behind);
    made.start(forgetful);
    const some = () => forgetful.disk.entries.length > 100;
    expect(made.run(5000, some)).toBe(true);
    expect(forgetful.disk.entries.length).toBeLessThan(leader.node?.log.lastIndex ?? 0);
    made.crash(forgetful);
    made.start(forgetful);
    expect(forgetful.node).toMatchObject({ catchingUp: true });
  });

  it('does not start an election with half of a log, even after a TimeoutNow', () => {
    const half = { ...node([1, 4], 4), catchingUp: true };
    expect(electionDue(half)).toMatchObject({ role: 'follower', term: 4 });
    const request = {
      rpc: 'timeout-now',
      body: TimeoutNowRequest.of({ ProtocolVersion: 3, ID: 'b', Addr: 'b:8300' }),
    } as const;
    expect(ask(half, request).node).toMatchObject({ role: 'follower', term: 4 });
  });

  it('votes for the first leader of a cluster, and for others from then on', () => {
    const made = new ModelCluster({ seed: 3, servers: 3 });
    for (const server of made.servers) made.start(server);
    const [founder, other, third] = made.servers;
    if (founder === undefined || other === undefined || third === undefined) throw new Error('3');
    made.crash(third);
    made.bootstrap(founder, made.servers);
    expect(made.run(10_000, () => made.leader() === founder)).toBe(true);
    expect(other.node).toMatchObject({ catchingUp: false });
    made.crash(founder);
    made.crash(other);
    made.start(founder);
    made.start(other);
    expect(made.run(10_000, () => made.leader() !== undefined)).toBe(true);
  });

  it(`loses no acknowledged write, one disk at a time, among other crashes, ${SEEDS} seeds`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      try {
        storm(seed);
      } catch (error) {
        throw new Error(`seed ${seed}`, { cause: error });
      }
    }
  }, 600_000);
});

/** The checker of the cluster verifies safety at every step. */
function storm(seed: number): void {
  const made = founded(new ModelCluster({ seed, servers: 3, settings: SETTINGS }));
  let forgetful = made.pick(made.servers);
  for (let turn = 0; turn < 600; turn++) {
    const roll = made.float();
    const victim = made.pick(made.servers);
    const whole = forgetful.node !== undefined && !forgetful.node.catchingUp;
    if (roll < 0.6) made.propose(made.leader() ?? victim, `p${turn}`);
    else if (roll < 0.75) made.crash(victim);
    else if (roll < 0.9 && victim.node === undefined) made.start(victim);
    else if (roll > 0.97 && whole) {
      forgetful = victim;
      made.loseDisk(forgetful);
    }
    made.run(made.float() * 150);
  }
  for (const server of made.servers) if (server.node === undefined) made.start(server);
  made.run(10_000, () => made.leader() !== undefined);
  made.propose(leaderOf(made), 'last');
  expect(made.run(10_000, () => states(made).every((one) => one.at(-1) === 'last'))).toBe(true);
  const held = new Set(leaderOf(made).state);
  expect(made.acknowledged.filter(({ data }) => !held.has(data))).toEqual([]);
}
