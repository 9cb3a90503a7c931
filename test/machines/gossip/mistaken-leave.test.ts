// A member that was reported as leaving, but still runs, is soon alive again for all others.

import { expect, test } from 'vitest';
import { CONSUL_LAN_TIMING } from '../../../machines/gossip/config.ts';
import { encodeUser } from '../../../src/wire/gossip/messages.ts';
import { encodeSerf, readSerf } from '../../../src/wire/gossip/serf.ts';
import { LoneMember } from '../../support/gossip/lone-member.ts';
import { PoolPump, type PumpedNode } from '../../support/gossip/pool-pump.ts';

/** No automatic push/pulls. */
const timing = { ...CONSUL_LAN_TIMING, pushPullIntervalMs: 3_600_000 };

function three(): { pump: PoolPump; nodes: readonly PumpedNode[] } & Record<
  'victim' | 'third',
  PumpedNode
> {
  const pump = new PoolPump();
  const nodes: readonly PumpedNode[] = ['a', 'b', 'c'].map((id) =>
    pump.start(id, { timing, tags: { role: 'node', id } }),
  );
  for (const node of nodes.slice(1)) pump.join(node, nodes[0] as PumpedNode);
  pump.run(5_000);
  const [, victim, third] = nodes as readonly [PumpedNode, PumpedNode, PumpedNode];
  return { pump, nodes, victim, third };
}

const statusesOf = (nodes: readonly PumpedNode[], name: string): readonly string[] =>
  nodes.map((node) => node.status(name));

test('a refutation also overrides a leave that was received by a push/pull', () => {
  const member = new LoneMember();
  member.meet('x', 2);
  const body = { LTime: 6n, Node: 'self', Prune: false };
  member.hear(encodeUser(encodeSerf({ kind: 'leave', body })));
  member.wait(1_000);
  const times = member.sent().flatMap(({ message }) => {
    const read = message.kind === 'user' ? readSerf(message.data) : undefined;
    return read?.ok && read.value.kind === 'join' ? [read.value.body.LTime] : [];
  });
  // Members that received the leave by a push/pull have stored it with time 7.
  expect(Math.min(...times.map(Number))).toBe(8);
});

/** Only `third` has received that the victim leaves, so that no refutation was sent. */
function rumour(pump: PoolPump, third: PumpedNode, victim: PumpedNode, Prune = false): void {
  pump.datagrams = () => false;
  const body = { LTime: third.state.clock, Node: victim.name, Prune };
  const bytes = encodeUser(encodeSerf({ kind: 'leave', body }));
  const from = { address: '10.0.9.9', port: 8_301 };
  pump.feed(third, { type: 'packets.received', packets: [{ from, bytes }] });
  pump.run(5_000);
  pump.datagrams = () => true;
}

test('a member that still answers after its leave should be over is alive again', () => {
  const { pump, nodes, victim, third } = three();
  rumour(pump, third, victim);
  pump.run(5_000);
  expect(statusesOf(nodes, victim.name)).toEqual(['alive', 'alive', 'leaving']);
  pump.run(7_000);
  expect(statusesOf(nodes, victim.name)).toEqual(['alive', 'alive', 'alive']);
});

test('a member that receives its own leave by a push/pull refutes it', () => {
  const { pump, nodes, victim, third } = three();
  rumour(pump, third, victim);
  expect(third.status(victim.name)).toBe('leaving');
  pump.join(third, victim);
  pump.run(1_000);
  expect(statusesOf(nodes, victim.name)).toEqual(['alive', 'alive', 'alive']);
});

/** Runs until `third` has erased the victim, which has not heard of that. */
function prunedUnheard() {
  const { pump, nodes, victim, third } = three();
  rumour(pump, third, victim, true);
  for (let ms = 0; ms < 10_000 && third.state.members.has(victim.name); ms += 10) pump.run(10);
  expect(third.state.members.has(victim.name)).toBe(false);
  return { pump, nodes, victim, third };
}

test('a member that was pruned while it ran is listed again when it answers a probe', () => {
  const { pump, nodes, victim } = prunedUnheard();
  pump.run(5_000);
  expect(statusesOf(nodes, victim.name)).toEqual(['alive', 'alive', 'alive']);
});

test.each([
  ['its ID is barred', { ids: ['b'], admitted: null }],
  ['its name is not admitted', { ids: [], admitted: { datacenter: 'dc1', names: ['a', 'c'] } }],
])('a pruned member stays out if %s before its next probe', (_, barred) => {
  const { pump, victim, third } = prunedUnheard();
  pump.feed(third, { type: 'members.bar', ...barred });
  pump.run(10_000);
  expect(third.state.members.has(victim.name)).toBe(false);
});

test.each([
  ['stranger', false],
  ['invited', true],
])('the join intent of the unknown node %s is passed on: %s', (Node, isPassedOn) => {
  const { pump, nodes, victim, third } = three();
  const admitted = { datacenter: 'dc1', names: ['a', 'b', 'c', 'invited'] };
  pump.feed(third, { type: 'members.bar', ids: [], admitted });
  const bytes = encodeUser(encodeSerf({ kind: 'join', body: { LTime: third.state.clock, Node } }));
  const from = { address: '10.0.9.9', port: 8_301 };
  pump.feed(third, { type: 'packets.received', packets: [{ from, bytes }] });
  pump.run(1_000);
  expect(victim.state.intents.has(Node)).toBe(isPassedOn);
  expect(statusesOf(nodes, victim.name)).toEqual(['alive', 'alive', 'alive']);
});
