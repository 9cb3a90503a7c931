/** What a gossip pool does with the members that it is told to keep out. */

import { expect, test } from 'vitest';
import { CONSUL_VERSIONS } from '../../../machines/gossip/config.ts';
import { encodeAlive } from '../../../src/wire/gossip/messages.ts';
import { encodeSerf, encodeTags } from '../../../src/wire/gossip/serf.ts';
import { LoneMember } from '../../support/gossip/lone-member.ts';

const OUT = { role: 'node', dc: 'west', id: 'out' };

function meet(
  member: LoneMember,
  Node: string,
  number: number,
  tags: Record<string, string>,
): void {
  const meta = encodeTags(tags);
  const place = { Addr: Buffer.of(10, 0, 0, number), Port: 8_301 };
  member.hear(
    encodeAlive({
      Incarnation: 1,
      Node,
      ...place,
      Meta: meta.ok ? meta.value : null,
      Vsn: CONSUL_VERSIONS,
    }),
  );
}

test.each([
  { type: 'members.exclude', datacenters: ['west'] },
  { type: 'members.bar', ids: ['out'], admitted: null },
] as const)(
  '$type drops the named members for good, and tells the others to prune them',
  (event) => {
    const member = new LoneMember({ tags: { role: 'node', dc: 'west', id: 'self' } });
    meet(member, 'stays', 2, { role: 'node', dc: 'east', id: 'stays' });
    meet(member, 'out', 3, OUT);
    member.meet('untagged', 4);
    const LTime = member.state.clock;
    member.feed(event);
    meet(member, 'renamed', 5, OUT);
    expect([...member.state.members.keys()].sort()).toEqual(['self', 'stays', 'untagged']);
    member.wait(200);
    const leave = encodeSerf({ kind: 'leave', body: { LTime, Node: 'out', Prune: true } });
    const sent = member.sent().map(({ message }) => message);
    expect(sent).toContainEqual({ kind: 'user', data: leave });
  },
);
