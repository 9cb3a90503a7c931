// The chart of a member: its model, and that a pool changes its members along those arrows alone.

import { expect, test } from 'vitest';
import { CONSUL_VERSIONS } from '../../../machines/gossip/config.ts';
import {
  countMembers,
  type MemberNews,
  memberMachine,
  memberStateAfter,
} from '../../../machines/gossip/member.ts';
import type { NodeState } from '../../../machines/gossip/state.ts';
import { encodeAlive, encodeDead, encodeSuspect } from '../../../src/wire/gossip/messages.ts';
import { LoneMember } from '../../support/gossip/lone-member.ts';
import { modelTest } from '../../support/model-test.ts';

test('a member reaches every state, and only its own word makes it alive again', () => {
  modelTest(memberMachine, {
    events: memberMachine.events.map((type) => ({ type })),
    invariant: ({ before, event, snapshot }) => {
      const [was, news] = [before.value as NodeState, event.type as MemberNews];
      expect(memberStateAfter(was, news) ?? was).toBe(snapshot.value);
      if (was !== 'alive' && snapshot.value === 'alive') {
        expect(news).toBe('alive in a newer incarnation');
      }
      if (was === 'left') expect(['left', 'alive']).toContain(snapshot.value);
    },
  });
});

const X = {
  Node: 'x',
  Addr: Buffer.of(10, 0, 0, 2),
  Port: 8_301,
  Meta: null,
  Vsn: CONSUL_VERSIONS,
};
const PACKETS = {
  'alive in a newer incarnation': encodeAlive({ ...X, Incarnation: 2 }),
  'a probe failed, here or at a peer': encodeSuspect({ Incarnation: 1, Node: 'x', From: 'y' }),
  'a peer declared it dead': encodeDead({ Incarnation: 1, Node: 'x', From: 'y' }),
  'it said goodbye': encodeDead({ Incarnation: 1, Node: 'x', From: 'x' }),
} satisfies Partial<Record<MemberNews, Uint8Array>>;
const NEWS = Object.keys(PACKETS) as (keyof typeof PACKETS)[];

test.each(NEWS.flatMap((first) => NEWS.map((second) => [first, second] as const)))(
  'a pool follows the chart when it hears "%s" and then "%s"',
  (first, second) => {
    const pool = new LoneMember();
    pool.meet('x', 2);
    let expected: NodeState = 'alive';
    let incarnation = 1;
    for (const news of [first, second]) {
      pool.hear(PACKETS[news]);
      // After a newer incarnation, the other packets are outdated.
      if (incarnation === 1) expected = memberStateAfter(expected, news) ?? expected;
      if (news === 'alive in a newer incarnation') incarnation = 2;
      expect(pool.state.nodes.get('x')?.state).toBe(expected);
    }
  },
);

test('a silent member is counted as suspect, then as dead, also when the table has dropped it', () => {
  const pool = new LoneMember();
  pool.meet('x', 2);
  const seen = new Set<string>();
  while (pool.state.nodes.has('x') && pool.now < 600_000) {
    seen.add(JSON.stringify(countMembers(pool.state)));
    pool.wait(500);
  }
  const dead = { alive: 1, suspect: 0, dead: 1, left: 0 };
  expect([...seen].map((counts) => JSON.parse(counts))).toEqual([
    { alive: 2, suspect: 0, dead: 0, left: 0 },
    { alive: 1, suspect: 1, dead: 0, left: 0 },
    dead,
  ]);
  expect([pool.state.nodes.has('x'), countMembers(pool.state)]).toEqual([false, dead]);
});
