/** What a restore takes from the snapshot, and what it keeps of the present store. */

import { describe, expect, test } from 'vitest';
import { GLOBAL_MANAGEMENT } from '../../../src/acl/builtin.ts';
import { restoredTables } from '../../../src/federation/members/restoring.ts';
import { policyHash, tokenHash } from '../../../src/model/acl/hash.ts';
import { digest, expulsion, NOW_MS, policy, token } from '../../server/members/builders.ts';
import { gatewayAt, Stored } from '../../server/members/stored.ts';

const store = () => new Stored().founded();
const link = (ID: string) => ({ ID, Name: '' });
const ALL_RIGHTS = { Policies: [link('other'), link(GLOBAL_MANAGEMENT.ID)] };

function restored(present: Stored, snapshot: Stored, caller = '') {
  const tables = restoredTables({
    datacenter: 'east',
    present: present.view,
    snapshot: snapshot.view,
    caller,
  });
  return {
    ...tables,
    rows: Object.fromEntries(tables.metadata.map(({ Key, Value }) => [Key, JSON.parse(Value)])),
    policyIds: tables.policies.map(({ ID }) => ID).sort(),
    accessors: tables.tokens.map(({ AccessorID }) => AccessorID).sort(),
  };
}

describe('rows of system metadata', () => {
  const row = (Key: string, text: string) => store().record(Key, [text]);

  test.each([
    // The row; which version is taken if both have it, if only the present, and if only the snapshot.
    ['other', 'then', undefined, 'then'],
    ['old-members-a', 'then', undefined, 'then'],
    ['old-upkeep-a', 'then', undefined, 'then'],
    ['members-a', 'now', 'now', 'then'],
    ['Members-a', 'now', 'now', 'then'],
    ['agent-ca-endorser', 'now', 'now', 'then'],
    ['upkeep-a', 'now', 'now', undefined],
    ['Invitation-a', 'now', 'now', undefined],
  ])('%s is that of: %s, %s, %s', (Key, ...expected) => {
    const [now, then] = [row(Key, 'now'), row(Key, 'then')];
    const all = [restored(now, then), restored(now, store()), restored(store(), then)];
    expect(all.map(({ rows }) => rows[Key]?.[0])).toEqual(expected);
  });

  test('of a snapshot with another CA, no member or key returns, but what shuts hosts out does', () => {
    const snapshot = new Stored()
      .founded('east 2')
      .member('web')
      .member('members-expelled-a')
      .record('members-\u212Aey', [])
      .record('up\u212Aeep-a', [])
      .record('other', [])
      .record('members-retired-a', [])
      .expelled(expulsion('db'));
    const names = ['agent-ca', 'members-expelled-x-db', 'members-retired-a', 'other'];
    expect(Object.keys(restored(store(), snapshot).rows).sort()).toEqual(names);
  });

  test('a snapshot without a CA brings no member', () => {
    expect(Object.keys(restored(store(), new Stored().member('web')).rows)).toEqual(['agent-ca']);
  });

  test.each([
    ['its key was expelled, under any name', { Node: 'other', Datacenter: 'west' }, false],
    ['another key of its name was expelled', { Key: 'other' }, true],
    ['its name was expelled without a key after it joined', { Key: '', AtMs: NOW_MS + 1 }, false],
    ['it has joined since that expulsion', { Key: '', AtMs: NOW_MS }, true],
    ['that was in another datacenter', { Key: '', AtMs: NOW_MS + 1, Datacenter: 'west' }, true],
    ['that was another name', { Key: '', AtMs: NOW_MS + 1, Node: 'other' }, true],
  ])('whether a member stays if %s', (_, fields, stays) => {
    const listing = () => store().member('web', 'client', 'web', NOW_MS);
    const expelling = store().expelled(expulsion('db'), expulsion('web', fields));
    const both = [restored(expelling, listing()), restored(listing(), expelling)];
    expect(both.map(({ rows }) => 'members-node-web' in rows)).toEqual([stays, stays]);
  });
});

describe('policies', () => {
  const permit = policy('permit', 'Datacenter east: service shop on web');
  const discovery = policy('federation-discovery');

  test.each([
    [policy('agent-ca-west'), true],
    [policy('federation-replication'), true],
    [discovery, true],
    [policy('federation-gateway-west'), true],
    [permit, true],
    [policy('federation-replication-2'), false],
    [policy('federation-discovery-2'), false],
    [policy('my-agent-ca-west'), false],
  ])('one that is newer than the snapshot stays only if it is managed: $Name', (one, stays) => {
    expect(restored(store().policies(one), store()).policies).toEqual(stays ? [one] : []);
  });

  test('a managed one keeps its present rules, and any other gets those of the snapshot', () => {
    const both = (Rules: string) =>
      store().policies({ ...discovery, Rules }, policy('own', '', { Rules }));
    const { policies } = restored(both('now'), both('then'));
    expect(policies).toEqual([
      { ...discovery, Rules: 'now' },
      policy('own', '', { Rules: 'then' }),
    ]);
  });

  test('a managed one that was made again gets its old ID, and the kept tokens follow', () => {
    const gateway = token('g', 'Datacenter east: gateway', {
      Policies: [link('new'), link('other')],
    });
    const agent = token('a', 'Datacenter east: agent web', { Policies: [link('other')] });
    const present = store()
      .policies({ ...discovery, ID: 'new', Rules: 'now' })
      .tokens(gateway, agent);
    const { policies, tokens } = restored(
      present,
      store().policies({ ...discovery, Name: 'Federation-Discovery' }),
    );
    const renamed = { ...discovery, Rules: 'now' };
    const relinked = { ...gateway, Policies: [link(discovery.ID), link('other')] };
    expect(policies).toEqual([{ ...renamed, Hash: policyHash(renamed) }]);
    expect(tokens).toEqual([agent, { ...relinked, Hash: tokenHash(relinked) }]);
  });

  test('an expulsion ends the managed policies that it names, and no others', () => {
    const present = store().expelled(expulsion('web', { Policies: [permit.ID, 'id-own'] }));
    const snapshot = store().policies(permit, policy('own'), discovery);
    expect(restored(present, snapshot).policyIds).toEqual([discovery.ID, 'id-own']);
  });

  test('a revoked permit does not return, unless the datacenter was founded again', () => {
    const snapshot = store().policies(discovery, permit, policy('own'));
    const idsWith = (...now: (typeof permit)[]) =>
      restored(store().policies(...now), snapshot).policyIds;
    expect(idsWith(discovery)).toEqual([discovery.ID, 'id-own']);
    expect(idsWith({ ...discovery, ID: 'new' })).toEqual([discovery.ID, 'id-own', permit.ID]);
    expect(idsWith(discovery, { ...permit, ID: 'new' })).toEqual([
      discovery.ID,
      'id-own',
      permit.ID,
    ]);
  });
});

describe('a removed datacenter', () => {
  const snapshot = () =>
    store()
      .policies(policy('agent-ca-west'), policy('agent-ca-north'))
      .tokens(token('w', 'Datacenter west: gateway'), token('n', 'Datacenter north: gateway'))
      .gateways('west')
      .gateways('north');

  test.each([
    ['the present', { Revision: 2, Removed: ['west'] }, { Revision: 1, Removed: ['north'] }],
    ['the snapshot', { Revision: 1, Removed: ['north'] }, { Revision: 2, Removed: ['west'] }],
  ])('gets back no CA, token or gateway, by the newer charter of %s', (_, now, then) => {
    expect(restored(store().charter(now), snapshot().charter(then))).toMatchObject({
      policyIds: ['id-agent-ca-north'],
      accessors: ['n'],
      federationStates: [{ Datacenter: 'north' }],
    });
  });
});

test('the present gateways of a datacenter win over those of the snapshot', () => {
  const present = store().gateways('west', gatewayAt('now')).gateways('south');
  const snapshot = store().gateways('West', gatewayAt('then')).gateways('north');
  const names = restored(present, snapshot).federationStates.map(({ Datacenter }) => Datacenter);
  expect(names.sort()).toEqual(['north', 'south', 'west']);
});

test('datacenters that the store tells apart both keep their gateways', () => {
  const both = store().gateways('gießen').gateways('giessen');
  expect(restored(both, store()).federationStates).toHaveLength(2);
});

describe('tokens', () => {
  const first = token('first', 'Master Token', ALL_RIGHTS);
  const admin = token('admin', '', ALL_RIGHTS);

  test.each([
    ['of a member', token('a', 'Datacenter east: agent web'), true],
    ['that is marked', token('marked'), true],
    ['that is the first management token', first, true],
    ['that only has the name of that', token('a', 'Master Token'), false],
    ['of the caller with all rights', token('caller', '', ALL_RIGHTS), true],
    ['of the caller with some rights', token('caller', '', { Policies: [link('other')] }), false],
    ['of the caller without policies', token('caller'), false],
    ['of another administrator', admin, false],
  ])('whether a new one %s stays', (_, one, stays) => {
    const present = store().tokens(one).record('members-token-marked', ['marked']);
    expect(restored(present, store(), 'secret-caller').tokens).toEqual(stays ? [one] : []);
  });

  test('one that stays keeps its present content, and any other goes back', () => {
    const both = (Rules: string) =>
      store().tokens(token('a', 'Datacenter east: gateway', { Rules }), token('b', '', { Rules }));
    const { tokens } = restored(both('now'), both('then'));
    expect(tokens.map(({ AccessorID, Rules }) => `${AccessorID} ${Rules}`).sort()).toEqual([
      'a now',
      'b then',
    ]);
  });

  test('a secret that both have keeps the accessor ID of the snapshot, which others know', () => {
    const having = (id: string) =>
      store().tokens(token(id, 'Datacenter east: gateway', { SecretID: 's' }));
    expect(restored(having('now'), having('then')).accessors).toEqual(['then']);
  });

  test('an accessor ID that both have keeps the present secret', () => {
    const now = token('a', 'Datacenter east: gateway');
    const snapshot = store().tokens(token('a', '', { SecretID: 'then' }));
    expect(restored(store().tokens(now), snapshot).tokens).toEqual([now]);
  });

  test.each([
    ['returns if the present has none', [admin], '', ['old', 'plain']],
    [
      'does not if the caller has replaced it by a token of their own',
      [admin, token('g', 'Datacenter east: gateway')],
      admin.SecretID,
      ['admin', 'g', 'plain'],
    ],
    ['returns beside that of a new founding', [first], first.SecretID, ['first', 'old', 'plain']],
    [
      'returns also if another administrator restores',
      [first, admin],
      admin.SecretID,
      ['admin', 'first', 'old', 'plain'],
    ],
  ])("the snapshot's first management token %s", (_, now, caller, accessors) => {
    const snapshot = store().tokens(token('old', 'Master Token', ALL_RIGHTS), token('plain'));
    expect(restored(store().tokens(...now), snapshot, caller).accessors).toEqual(accessors);
  });

  test('a retired secret does not return, but one that is in use stays', () => {
    const retiring = (...ids: string[]) =>
      store().record(
        'members-retired-a',
        ids.map((id) => digest(`secret-${id}`)),
      );
    const present = retiring('a', 'used').tokens(token('used', 'Datacenter east: gateway'));
    const snapshot = retiring('b').tokens(token('a'), token('b'), token('c'));
    expect(restored(present, snapshot).accessors).toEqual(['c', 'used']);
  });

  const local = token('old', 'Datacenter east: agent web', { Local: true });
  const ofWest = token('old', 'Datacenter west: gateway');
  const rotated = { datacenters: [['west', { tokens: { version: 1, mark: 'a1', alone: true } }]] };
  const namelessIn = (Datacenter: string) => expulsion('', { Datacenter, Role: 'server', Key: '' });
  test.each<[string, typeof local, (present: Stored) => Stored, boolean]>([
    ['nothing is known of its node', local, (now) => now.policies(policy('agent-ca-east')), true],
    ['nothing is known of its datacenter', ofWest, (now) => now, true],
    [
      'an expulsion names it',
      token('old'),
      (now) => now.expelled(expulsion('db', { Tokens: ['old'] })),
      false,
    ],
    [
      'a rotation has replaced it',
      ofWest,
      (now) => now.record('members-secret-rotation', rotated),
      false,
    ],
    ['it has a successor', ofWest, (now) => now.tokens(token('new', ofWest.Description)), false],
    [
      'its node was expelled',
      local,
      (now) => now.expelled(expulsion('web'), expulsion('db')),
      false,
    ],
    ['another node was expelled', local, (now) => now.expelled(expulsion('db')), true],
    [
      'its name was expelled elsewhere',
      local,
      (now) => now.expelled(expulsion('web', { Datacenter: 'west' })),
      true,
    ],
    [
      'a restore of its datacenter has expelled a server without a name',
      ofWest,
      (now) => now.expelled(namelessIn('west')),
      true,
    ],
    [
      'its datacenter is a member without it',
      ofWest,
      (now) => now.policies(policy('agent-ca-west')),
      false,
    ],
    ['its node is a member without it', local, (now) => now.member('web'), false],
    [
      'a namesake of its node is a member here',
      { ...local, Description: 'Datacenter west: agent web' },
      (now) => now.member('web'),
      true,
    ],
  ])('whether one of the snapshot returns if %s', (_, old, prepare, returns) => {
    expect(restored(prepare(store()), store().tokens(old)).accessors.includes('old')).toBe(returns);
  });
});
