/** How a node follows the membership record: whom it asks, what it does then, and how long it waits. */

import { describe, expect, test } from 'vitest';
import { type Finding, membershipMachine } from '../../../machines/agent/membership.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import { expulsion, inGossip, type Role } from '../../server/members/builders.ts';
import { Walk } from '../../support/walk.ts';

const LOST = new Error('no server has answered');
const node = (role: Role) => new Walk(membershipMachine, { role });

function found(index: number, fields: Partial<Finding> = {}): Finding {
  return { index, isListed: true, added: [], hasLeader: true, ...fields };
}

/** A client agent that has acted on index 5, and waits again. */
const following = () => node('client').finish('wait', found(5)).finish('poll', found(5)).wait(20);

describe('a server', () => {
  test('believes its own store, rests briefly, and then waits a minute for a later index', () => {
    const walk = node('server');
    expect([walk.started('wait'), walk.isRoutine]).toEqual([[{ index: 0, waitMs: 60_000 }], true]);
    walk.finish('wait', found(5, { hasLeader: false }));
    expect([walk.state.record, walk.isRoutine]).toEqual(['resting', true]);
    expect(walk.wait(20).started('wait')).toEqual([{ index: 5, waitMs: 60_000 }]);
  });

  test('stores new expulsions first, then enrols, and looks again after two seconds', () => {
    const added = [expulsion('db')];
    const walk = node('server').finish('wait', found(5, { added, isListed: false }));
    expect(walk.started('save')).toEqual([added]);
    expect(walk.finish('save').started('nextExclusion')).toHaveLength(1);
    expect(walk.finish('enrol').wait(20).started('wait')).toEqual([{ index: 5, waitMs: 2_000 }]);
  });
});

describe('a client agent', () => {
  test.each([
    ['a later index', found(6), []],
    ['the same index', found(5), ['one']],
    ['an earlier index', found(4), ['one']],
    ['no leader', found(6, { hasLeader: false }), ['all']],
  ])('whose server answers with %s polls others: %j %j', (_, first, polls) => {
    const walk = following().finish('wait', first);
    expect(walk.started('poll')).toEqual(polls.map((servers) => ({ servers, first })));
    expect(walk.isRoutine).toBe(true);
  });

  test('acts on the result of the poll, and waits a minute also after it has enrolled', () => {
    const walk = node('client')
      .finish('wait', found(5))
      .finish('poll', found(7, { isListed: false }));
    expect(walk.finish('enrol').wait(20).started('wait')).toEqual([{ index: 7, waitMs: 60_000 }]);
  });

  const [a, b] = [inGossip('a', 'server'), inGossip('b', 'server')];
  const gossip = (...servers: readonly Member[]) => ({
    type: 'lan-members.changed',
    view: { digest: { servers } },
  });

  test.each([
    ['joins', [a, b, inGossip('c', 'server')], false],
    ['fails', [a, { ...b, status: 'failed' }], true],
    ['is gone', [a], true],
    ['has another ID', [a, { ...b, tags: { id: 'other' } }], true],
  ] as const)('asks all servers at once, or not, if one %s', (_, servers, asks) => {
    const polls = asks ? [{ servers: 'all', first: null }] : [];
    expect(
      following()
        .send(gossip(a, b))
        .send(gossip(...servers))
        .started('poll'),
    ).toEqual(polls);
    const server = node('server')
      .send(gossip(a, b))
      .send(gossip(...servers));
    expect(server.state.record).toBe('waiting');
  });

  test('remembers a change of the servers during a poll, and answers it once', () => {
    const walk = node('client')
      .finish('wait', found(5))
      .send(gossip(a, b))
      .send(gossip(a))
      .send(gossip(a));
    expect(walk.finish('poll', found(5)).wait(20).started('poll')).toEqual([
      { servers: 'all', first: null },
    ]);
    expect(walk.finish('poll', found(5)).wait(20).state.record).toBe('waiting');
  });
});

describe('after a failure', () => {
  test.each<[string, (walk: Walk) => Walk]>([
    ['wait', (walk) => walk],
    ['poll', (walk) => walk.finish('wait', found(5))],
    ['save', (walk) => walk.finish('wait', found(6, { added: [expulsion('db')] }))],
    ['enrol', (walk) => walk.finish('wait', found(6, { isListed: false }))],
  ])('of the step %s, the node reports it and reads from index 0', (actor, reach) => {
    const walk = reach(following()).finish(actor, LOST);
    expect(walk.did('announceFailure')).toEqual([{ error: LOST, failures: 1 }]);
    expect(walk.wait(100).started('wait')).toMatchObject([{ index: 0 }]);
  });

  test('the pause doubles up to five seconds, until a success', () => {
    const walk = node('server');
    for (const ms of [100, 200, 400, 800, 1_600, 3_200, 5_000]) walk.finish('wait', LOST).wait(ms);
    expect(walk.finish('wait', found(1)).wait(20).finish('wait', LOST).delays).toEqual([100]);
  });
});

describe('the gossip pools', () => {
  const told = { barred: { ids: ['a'], admitted: null }, awaitsStore: false };

  test('are told each change, and the next is awaited after a rest, or after an expulsion', () => {
    expect(node('server').started('nextExclusion')).toEqual([null]);
    const walk = node('server').finish('nextExclusion', told);
    expect(walk.did('bar')).toEqual([told.barred]);
    expect(walk.wait(20).started('nextExclusion')).toEqual([told]);
    walk.finish('nextExclusion', told).send({ type: 'expulsions.saved' });
    expect(walk.started('nextExclusion')).toEqual([told]);
  });

  test.each(['expulsions.saved', 'lan-keys.changed', 'raft.changed'])(
    'are checked again at %s',
    (type) => {
      expect(node('server').send({ type }).started('nextExclusion')).toHaveLength(1);
    },
  );

  test('are checked every two seconds only while the store is behind', () => {
    const checksAfter = (awaitsStore: boolean) =>
      node('server')
        .finish('nextExclusion', { ...told, awaitsStore })
        .wait(20)
        .wait(2_000)
        .started('nextExclusion').length;
    expect([true, false].map(checksAfter)).toEqual([1, 0]);
    expect(node('server').wait(2_000).started('nextExclusion')).toEqual([]);
  });
});
