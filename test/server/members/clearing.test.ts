/** What the leader removes of expelled and replaced nodes, and what it must leave alone. */

import { describe, expect, test } from 'vitest';
import { retiredIn } from '../../../src/federation/withdrawals/secrets.ts';
import type { ACLToken } from '../../../src/model/acl/acl.ts';
import type { Expulsion } from '../../../src/model/federation/membership.ts';
import * as clearing from '../../../src/server/members/clearing.ts';
import {
  digest,
  expulsion,
  inGossip,
  invitation,
  maker,
  NOW_MS,
  policy,
  token,
} from './builders.ts';
import { Leader } from './leader.ts';

const AGENT = 'Datacenter east: agent web';
const PERMIT = 'Datacenter east: dns on web';
const WEB = expulsion('web', { Tokens: ['a'], Policies: ['id-p'] });
const SECONDARY = { role: { isPrimary: false } };

describe('a token is that of a node', () => {
  const identity = (NodeName: string, Datacenter = 'east') => ({ NodeName, Datacenter });
  const NodeIdentities = [identity('Web')];
  const links = [{ ID: 'a', Name: '' }];

  test.each<[string, Partial<ACLToken>, boolean]>([
    ['it was made for it, whatever it grants', { Description: AGENT, Policies: links }, true],
    ['it was made for another node', { Description: 'Datacenter east: agent db' }, false],
    ['it was made for a namesake', { Description: 'Datacenter west: agent web' }, false],
    ['it has only its identity', { NodeIdentities, Policies: [] }, true],
    ['it has no rights', {}, false],
    ['it also has another identity', { NodeIdentities: [identity('web'), identity('db')] }, false],
    ['it has the identity of a namesake', { NodeIdentities: [identity('web', 'west')] }, false],
    ['it also has a policy', { NodeIdentities, Policies: links }, false],
    ['it also has a role', { NodeIdentities, Roles: links }, false],
    ['it also has rules', { NodeIdentities, Rules: 'acl = "read"' }, false],
  ])('or not, if %s', (_, fields, expected) => {
    expect(clearing.isTokenOfNode(WEB, token('a', '', fields))).toBe(expected);
  });
});

describe('invitations', () => {
  const used = { node: 'web', keyHash: '' };
  const all = [
    invitation('by-its-token', { maker: maker('a', 'west') }),
    invitation('by-its-datacenter', { maker: maker('b', 'east') }),
    invitation('by-others', { maker: maker('b', 'west') }),
    invitation('by-unknown'),
    invitation('for-it', { name: 'web', used, maker: maker('b', 'east') }),
    invitation('for-it-by-unknown', { name: 'web', used }),
    invitation('for-a-namesake', { name: 'web', maker: maker('b', 'west') }),
    invitation('for-a-datacenter', { name: 'web', kind: 'datacenter', used }),
    invitation('used', { used, maker: maker('a', 'east') }),
    invitation('revoked', { name: 'web', revoked: 'before' }),
    invitation('expired', { name: 'web', expiresAtMs: NOW_MS }),
  ];

  test.each([
    ['client', ['by-its-token', 'for-it', 'for-it-by-unknown']],
    ['server', ['by-its-datacenter', 'by-unknown', 'for-it', 'for-it-by-unknown']],
  ])('for an expelled %s end, with the unused ones that it may have made', async (Role, ended) => {
    const east = new Leader().invited(...all);
    await clearing.revokeInvitationsOf(east.members(), { ...WEB, Role });
    const revoked = Object.values(east.invitations).filter(
      (one) => one.revoked === 'with the expulsion of web',
    );
    expect(revoked.map(({ id }) => id)).toEqual(ended);
  });
});

describe('the leader', () => {
  type Leftover = (east: Leader) => Leader;
  const member: Leftover = (east) => east.member('web');
  const vote: Leftover = (east) => east.voters('east-1', 'web');
  const entry: Leftover = (east) => east.catalog('web');
  const global: Leftover = (east) => east.tokens(token('a', AGENT));
  const permit: Leftover = (east) => east.policies(policy('p', PERMIT));

  test.each<[string, Leftover, number]>([
    ['membership', member, 1],
    ['vote', vote, 0],
    ['catalog entry', entry, 1],
    ['token', global, 2],
    ['policy', permit, 1],
  ])('finds and removes the %s of an expelled node', async (_, leave, writes) => {
    const east = leave(new Leader().expelled(expulsion('db'), WEB));
    const before = east.index;
    expect(clearing.hasRemains(east.members())).toBe(true);
    await clearing.clearExpelled(east.members());
    expect([
      east.records('members-node-'),
      east.nodeNames,
      east.accessors,
      east.policyNames,
    ]).toEqual([{}, [], [], []]);
    expect(east.asked).toEqual(leave === vote ? [['remove', 'id-web', { prevIndex: 0 }]] : []);
    expect(east.index - before).toBe(writes);
    expect(clearing.hasRemains(east.members())).toBe(false);
  });

  test.each<[string, Leftover, Partial<Expulsion>, object?]>([
    ['the membership of a successor', member, { Key: 'former' }],
    ['the vote and entry of a successor', (east) => vote(entry(east)), { NodeID: 'former' }],
    [
      'a namesake of a node of another datacenter',
      (east) => member(vote(entry(east))),
      { Datacenter: 'west' },
    ],
    ['an entry without an ID', (east) => east.catalog('web', ''), { NodeID: '' }],
    ['its own vote and entry', (east) => vote(entry(east)), {}, { nodeId: 'id-web' }],
    [
      'a named token of another node',
      (east) => east.tokens(token('a', 'Datacenter east: agent db')),
      {},
    ],
    ['a named policy of an operator', (east) => east.policies(policy('p')), {}],
    [
      'tokens and policies that are not named',
      (east) => global(permit(east)),
      { Tokens: [], Policies: [] },
    ],
    ['global tokens and policies in a secondary', (east) => global(permit(east)), {}, SECONDARY],
  ])('leaves %s', async (_, leave, fields, differences = {}) => {
    const east = leave(new Leader().expelled({ ...WEB, ...fields }));
    const before = east.index;
    expect(clearing.hasRemains(east.members(differences))).toBe(false);
    await clearing.clearExpelled(east.members(differences));
    expect([east.index, east.asked]).toEqual([before, []]);
  });

  test('of a secondary deletes a local token, and retires its secret', async () => {
    const east = new Leader().expelled(WEB).tokens(token('a', AGENT, { Local: true }));
    await clearing.clearExpelled(east.members(SECONDARY));
    expect([east.accessors, retiredIn(east.view)]).toEqual([[], [digest('secret-a')]]);
  });

  test('removes only the catalog entries that block a running member', async () => {
    const east = new Leader();
    for (const name of ['blocked', 'failed', 'no-tag', 'unrecorded'])
      east.catalog(name, `former-${name}`);
    for (const name of ['blocked', 'failed', 'no-tag', 'same', 'no-id', 'unlisted'])
      east.member(name);
    east.catalog('same').catalog('no-id', '');
    east.sees(
      ...['blocked', 'unrecorded', 'same', 'no-id', 'unlisted'].map((name) =>
        inGossip(name, 'client'),
      ),
      inGossip('failed', 'client', { status: 'failed' }),
      inGossip('no-tag', 'client', { tags: {} }),
    );
    expect(clearing.formerHosts(east.members())).toEqual(['blocked']);
    await clearing.clearFormerHosts(east.members());
    expect(east.nodeNames).toEqual(['failed', 'no-id', 'no-tag', 'same', 'unrecorded']);
  });
});
