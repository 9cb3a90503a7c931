/** What the leader writes about members in each pass; each case runs until nothing is left. */

import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { createMemberReconcilerActor } from '../../../actors/leader/member-reconciler.ts';
import { FULL_PASS_MS, GATHERING_MS } from '../../../machines/leader/member-reconciler.ts';
import { Node } from '../../../src/model/catalog.ts';
import { HealthCheck } from '../../../src/model/health-check.ts';
import type { Member, MemberStatus } from '../../../src/model/member.ts';
import type { CatalogFacts } from '../../../src/server/reconcile/catalog-difference.ts';
import type { RaftServer } from '../../../src/wire/raft/servers.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { MEMBER_VERSIONS } from '../../support/member-versions.ts';
import { WorkingClock } from '../../support/working-clock.ts';

function server(name: string, id: string, status: MemberStatus = 'alive'): Member {
  const tags = { role: 'consul', dc: 'dc1', id, port: '8300', build: '1.9.1:', vsn: '2' };
  return { name, address: `10.0.0.${id}`, port: 8301, status, tags, versions: MEMBER_VERSIONS };
}

function client(name: string, status: MemberStatus): Member {
  const tags = { role: 'node', dc: 'dc1', id: name };
  return { name, address: '10.0.1.1', port: 8301, status, tags, versions: MEMBER_VERSIONS };
}

function known(node: string, checked: 'by gossip' | 'by others'): CatalogFacts {
  const serfCheck = HealthCheck.of({ Node: node, CheckID: 'serfHealth', Status: 'passing' });
  return {
    node: Node.of({ Node: node, Address: '10.0.1.1' }),
    serfCheck: checked === 'by gossip' ? serfCheck : undefined,
    consulService: undefined,
  };
}

/** A leader with two voters, `1` and `2`, and the content of its catalog. */
function lead(
  members: readonly Member[],
  catalog = new Map<string, CatalogFacts>(),
  clock = new ManualClock(),
) {
  const raft: string[] = [];
  const written: string[] = [];
  const servers = ['1', '2'].map(
    (id): RaftServer => ({ id, address: `10.0.0.${id}:8300`, suffrage: 'voter' }),
  );
  const logic = createMemberReconcilerActor({
    log: silentLog,
    clock,
    datacenter: 'dc1',
    node: 's1',
    consensus: {
      view: () => ({ configuration: { servers } }) as never,
      addVoter: async (id) => void raft.push(`voter ${id}`),
      addNonvoter: async (id) => void raft.push(`nonvoter ${id}`),
      removeServer: async (id) => void raft.push(`remove ${id}`),
    },
    catalogNodes: () => [...catalog.keys()],
    lookup: (node) =>
      catalog.get(node) ?? { node: undefined, serfCheck: undefined, consulService: undefined },
    register: async ({ Node }) => void written.push(`register ${Node}`),
    deregister: async ({ Node }) => {
      written.push(`deregister ${Node}`);
      catalog.delete(Node);
    },
  });
  const actor = createActor(logic, { clock }).start();
  const hear = (version: number, present: readonly Member[]): void => {
    const known = new Map(present.map((member) => [member.name, member]));
    const view = { pool: 'lan', self: 's1', version, members: known, changes: [] } as const;
    actor.send({ type: 'lan-members.changed', view });
  };
  hear(1, members);
  return { clock, raft, written, hear };
}

test('a server that returns with another name keeps its place in raft', async () => {
  const { clock, raft } = lead([server('s1', '1'), server('old', '2', 'left'), server('s2', '2')]);
  await clock.advance(3 * FULL_PASS_MS);
  expect(raft).toEqual([]);
});

test('a node that an operator removed while its agent was down is not added again', async () => {
  const { clock, written } = lead([client('n1', 'failed')]);
  await clock.advance(FULL_PASS_MS);
  expect(written).toEqual([]);
});

test('a node that gossip no longer has is removed once the pool had time to fill', async () => {
  const catalog = new Map([['n1', known('n1', 'by gossip')]]);
  const { clock, written } = lead([], catalog);
  await clock.advance(GATHERING_MS - 1);
  expect(written).toEqual([]);
  await clock.advance(1);
  expect(written).toEqual(['deregister n1']);
});

test('after a restart the pool must fill first', async () => {
  const catalog = new Map([['n1', known('n1', 'by gossip')]]);
  const n1 = client('n1', 'alive');
  const { clock, written, hear } = lead([n1], catalog);
  await clock.advance(GATHERING_MS);
  hear(2, [n1]);
  hear(1, []);
  await clock.advance(GATHERING_MS - 1);
  expect(written).toEqual([]);
  await clock.advance(1);
  expect(written).toEqual(['deregister n1']);
});

test('a pass over many members lets other tasks run in between', async () => {
  const clock = new WorkingClock();
  const members = Array.from({ length: 100 }, (_, at) => client(`n${at}`, 'alive'));
  const { written } = lead(members, new Map(), clock);
  await clock.advance(FULL_PASS_MS);
  await expect.poll(() => new Set(written).size).toBe(members.length);
  expect(clock.turns).toBeGreaterThan(members.length / 4);
});

test('a node that was never in gossip is left alone', async () => {
  const { clock, written } = lead([], new Map([['printer', known('printer', 'by others')]]));
  await clock.advance(GATHERING_MS + FULL_PASS_MS);
  expect(written).toEqual([]);
});
