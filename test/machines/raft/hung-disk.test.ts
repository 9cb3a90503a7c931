/** Seeded groups at default settings, with a steady writer, in which disks hang or are slow. */

import { describe, expect, it } from 'vitest';
import { consulSettings } from '../../../machines/raft/limits.ts';
import { diskState, leaderPhase, roleOf } from '../../../machines/raft/standing.ts';
import { stepNode } from '../../../machines/raft/step.ts';
import { viewOf } from '../../../machines/raft/view.ts';
import { ModelCluster } from '../../support/raft/model-cluster.ts';
import { leaderOf, othersOf } from '../../support/raft/scenes.ts';

type Server = ModelCluster['servers'][number];

const HANGS_MS = 40_000;
const WRITE_EVERY_MS = 250;

function group(seed: number, size: number): ModelCluster {
  const made = new ModelCluster({ seed, servers: size, settings: consulSettings(5) });
  for (const server of made.servers) made.start(server);
  for (const server of made.servers) made.bootstrap(server, made.servers);
  made.run(30_000, () => (made.leader()?.node?.appliedIndex ?? 0) > 1);
  made.run(200);
  return made;
}

function busy(seed: number, size: number): ModelCluster {
  const made = group(seed, size);
  const write = (): void => {
    const leader = made.leader();
    if (leader !== undefined) made.propose(leader, `at ${made.nowMs}`);
    made.at(WRITE_EVERY_MS, write);
  };
  write();
  made.run(100);
  return made;
}

function hang(made: ModelCluster, server: Server): void {
  server.disk.hangsUntilMs = made.nowMs + HANGS_MS;
}

function writesWithin(made: ModelCluster, limitMs: number): boolean {
  const before = made.acknowledged.length;
  return made.run(limitMs, () => made.acknowledged.length > before);
}

const phase = ({ node }: Pick<Server, 'node'>) =>
  node && `${leaderPhase(node) ?? roleOf(node)}, disk ${diskState(node)}`;
const terms = (made: ModelCluster) => made.servers.map(({ node }) => node?.term);

describe.each([1, 2, 3, 4])('seed %i', (seed) => {
  it.each([3, 5])('of %i servers, a hung leader hands over, and follows later', (size) => {
    const made = busy(seed, size);
    const old = leaderOf(made);
    hang(made, old);
    expect(writesWithin(made, 6_000)).toBe(true);
    const heir = leaderOf(made);
    expect(heir).not.toBe(old);
    const after = terms(made);
    expect(made.run(HANGS_MS - 7_000, () => phase(old) !== 'follower, disk hung')).toBe(false);
    expect(old.node && viewOf(old.node, made.nowMs).obstacle).toBe('disk-stalled');
    const written = made.acknowledged.length;
    expect(made.run(20_000, () => old.state.length >= written)).toBe(true);
    expect([phase(old), made.leader(), terms(made)]).toEqual(['follower, disk ready', heir, after]);
  });

  it('a hung leader passes over a follower that hangs too', () => {
    const made = busy(seed, 5);
    for (const server of [leaderOf(made), made.pick(othersOf(made))]) hang(made, server);
    expect(writesWithin(made, 6_000)).toBe(true);
  });

  it('a hung leader steps down if its heir does not take over', () => {
    const made = busy(seed, 5);
    const old = leaderOf(made);
    hang(made, old);
    made.run(6_000, () => phase(old) === 'transferring, disk hung');
    made.crash(made.server(old.node?.leadership?.transfer?.to ?? ''));
    expect(writesWithin(made, 25_000)).toBe(true);
  });

  it('a hung leader stays while the others are no majority, and hands over when they are', () => {
    const made = busy(seed, 3);
    const [old, down] = [leaderOf(made), made.pick(othersOf(made))];
    made.crash(down);
    hang(made, old);
    made.run(20_000);
    expect(phase(old)).toBe('leading, disk hung');
    made.start(down);
    expect(writesWithin(made, 5_000)).toBe(true);
  });

  it('a hung follower never stands, and another one replaces a leader that dies', () => {
    const made = busy(seed, 5);
    const ill = made.pick(othersOf(made));
    hang(made, ill);
    made.run(6_000);
    made.transfer(leaderOf(made), ill);
    made.crash(leaderOf(made));
    for (const { id } of made.servers) made.faults.cut.add(`${id}>${ill.id}`);
    const before = made.acknowledged.length;
    expect(made.run(25_000, () => ill.node?.role !== 'follower')).toBe(false);
    expect(made.acknowledged.length).toBeGreaterThan(before);
  });

  it('a leader whose every write takes four seconds causes no election', () => {
    const made = busy(seed, 3);
    const before = terms(made);
    const leader = leaderOf(made);
    const slowly = () => {
      leader.disk.hangsUntilMs = made.nowMs + 4_000;
      made.at(50, slowly);
    };
    slowly();
    expect(made.run(30_000, () => phase(leader) !== 'leading, disk ready')).toBe(false);
    expect(terms(made)).toEqual(before);
    expect(writesWithin(made, 4_100)).toBe(true);
  });

  it('a pause of all disks causes no election', () => {
    const made = busy(seed, 3);
    const before = terms(made);
    for (const server of made.servers) server.disk.hangsUntilMs = made.nowMs + 12_000;
    // The leader's disk is the first to go on.
    leaderOf(made).disk.hangsUntilMs -= 10;
    expect(writesWithin(made, 13_000)).toBe(true);
    expect(terms(made)).toEqual(before);
  });
});

it('a lone server that was idle reports its hung disk, leads on, and finishes the write', () => {
  const made = group(1, 1);
  const lone = leaderOf(made);
  made.run(3_000);
  hang(made, lone);
  made.propose(lone, 'one');
  expect(made.run(6_000, () => phase(lone) === 'leading, disk hung')).toBe(true);
  expect(writesWithin(made, HANGS_MS)).toBe(true);
  expect(phase(lone)).toBe('leading, disk ready');
});

it('time in which the process did not run does not count against its disk', () => {
  const made = busy(1, 1);
  const lone = leaderOf(made);
  hang(made, lone);
  made.run(1_000);
  if (lone.node === undefined) throw new Error('it has ended');
  const nowMs = made.nowMs + 60_000;
  const { node } = stepNode(lone.node, { type: 'time.missed', nowMs, missedMs: 59_000 });
  expect(phase(stepNode(node, { type: 'clock.reached', nowMs, wallMs: 0 }))).toBe(
    'leading, disk ready',
  );
});
