/** Who may be invited, what an invitation contains, and when it ends. */

import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { readInvitation } from '../../../src/federation/joining/invitation.ts';
import { serverAddresses } from '../../../src/federation/joining/server-addresses.ts';
import { type InvitationKind, InviteRequest } from '../../../src/model/federation/invitation.ts';
import {
  hostOf,
  type JoinDeps,
  obstacle,
  primaryGateways,
} from '../../../src/server/joining/host.ts';
import { invite, revoke } from '../../../src/server/joining/inviting.ts';
import { judged, makerOf } from '../../../src/server/joining/maker.ts';
import { statusOf, storedInvitations } from '../../../src/server/joining/records.ts';
import { goTimeFromUnixMs } from '../../../src/wire/msgpack/time.ts';
import {
  authority,
  inGossip,
  invitation,
  maker,
  move,
  NOW_MS,
  numbered,
  sha256,
  token,
} from '../members/builders.ts';
import { failureOf, Leader, secondaryOf } from '../members/leader.ts';
import { gatewayAt } from '../members/stored.ts';

const leader = () => new Leader().founded().voters('east-1').tokens(token('admin'));
const used = { node: 'host', keyHash: 'key' };

function inviting(
  east: Leader,
  kind: InvitationKind,
  Name: string,
  fields: Partial<InviteRequest> = {},
  deps = east.joining(),
) {
  return invite(hostOf(deps), kind, InviteRequest.of({ Name, Token: 'secret-admin', ...fields }));
}

describe('a server', () => {
  test('cannot invite without a CA, and says what to do instead', () => {
    expect(() => hostOf(leader().joining({ inviting: undefined }))).toThrow(
      'this server of east has no certificate authority with which to sign for a new host. If it runs "mobius start" without -wan-address, it cannot grow: begin again with that flag and an empty -data-dir, and move the keys with "kv export" and "kv import". If it was set up by hand, give the new host a certificate from your own authority ("mobius tls cert create"), the gossip key and tokens, and run "mobius agent" there',
    );
    expect(() => hostOf(new Leader().joining())).toThrow(
      'east has not stored its CA yet: try again',
    );
  });

  test('of the primary names its own gateway first, and each working one once', () => {
    const unmarked = { ...gatewayAt('10.9.0.3'), Meta: {} };
    const east = leader().gateways(
      'east',
      gatewayAt('10.9.0.2'),
      gatewayAt('10.9.0.1'),
      unmarked,
      gatewayAt(''),
    );
    expect(primaryGateways(hostOf(east.joining()))).toEqual(['10.9.0.1:8443', '10.9.0.2:8443']);
  });

  test('of a secondary names the gateways of its join only while it knows no others of that primary', () => {
    const east = leader();
    const atJoin = { primary: 'west', primaryGateways: ['10.8.0.1:8443'] };
    const gatewaysOf = (primary: string) =>
      primaryGateways(hostOf(east.joining(secondaryOf(primary), atJoin)));
    expect(['west', 'north'].map(gatewaysOf)).toEqual([['10.8.0.1:8443'], []]);
    east.gateways('west', gatewayAt('10.8.0.2'));
    expect(gatewaysOf('west')).toEqual(['10.8.0.2:8443']);
  });

  test('names the living servers in order, with the port that is asked for', () => {
    const members = [
      inGossip('a', 'server', { address: '10.0.0.2' }),
      inGossip('b', 'server'),
      inGossip('c', 'server', { status: 'failed' }),
      inGossip('d', 'client'),
    ];
    expect(serverAddresses(members, 'server')).toEqual(['10.0.0.1:8300', '10.0.0.2:8300']);
    expect(serverAddresses(members, 'gossip')).toEqual(['10.0.0.1:8301', '10.0.0.2:8301']);
  });
});

describe('a name', () => {
  const taken = (name: string) =>
    `the federation has a datacenter named ${name}. Add a server to it with "mobius federation invite -server -datacenter=${name} NODE", or run "mobius federation remove ${name}" first`;

  test.each([
    ['server', 'web', 'east has a running node named web: choose another name'],
    ['client', 'web', 'east has a running node named web: choose another name'],
    ['client', 'failed', undefined],
    ['server', 'east', undefined],
    ['datacenter', 'web', undefined],
    ['datacenter', 'east', taken('east')],
    ['datacenter', 'offline', taken('offline')],
    ['site', 'offline', taken('offline')],
    ['datacenter', 'removed', undefined],
    [
      'datacenter',
      'shop',
      'the federation has an untrusted site named shop. To replace it, run "mobius federation remove -replace shop" first',
    ],
  ] as const)('is free for a %s unless something running has it: %s', (kind, name, expected) => {
    const east = leader()
      .sees(inGossip('Web', 'client'), inGossip('failed', 'client', { status: 'failed' }))
      .gateways('offline')
      .gateways('removed')
      .charter({ Removed: ['removed'] })
      .site('shop');
    expect(obstacle(hostOf(east.joining()), kind, name)).toBe(expected);
  });

  test('of a datacenter is given only by the primary', () => {
    const host = hostOf(leader().joining(secondaryOf('west')));
    expect(obstacle(host, 'client', 'web')).toBeUndefined();
    expect(obstacle(host, 'datacenter', 'north')).toBe(
      'east is not the primary datacenter: get an invitation from west, after a running move has ended',
    );
  });
});

describe('a new invitation', () => {
  test('lasts an hour, pins the CA, and is stored without its secret', async () => {
    const east = leader();
    const { Invitation, ...reply } = await inviting(east, 'client', 'Web');
    const { id, secret, ...text } = readInvitation(Invitation);
    const pin = sha256(new X509Certificate(authority('east').certPem).raw);
    expect(text).toEqual({
      kind: 'client',
      name: 'web',
      host: 'east',
      addresses: ['10.0.0.1:8300'],
      pin,
    });
    expect(`${id} ${secret}`).toMatch(/^[0-9a-f]{12} [0-9a-f]{32}$/);
    expect(reply).toEqual({
      ...{ ID: id, Kind: 'client', Name: 'web', State: 'open', ExpiresAt: '2027-01-01T01:00:00Z' },
      ...{ UsedBy: '', MadeBy: 'admin', EndsWith: ['east'], Servers: ['10.0.0.1:8300'] },
    });
    const stored = {
      name: 'web',
      secretHash: sha256(secret),
      expiresAtMs: NOW_MS + HOUR_MS,
      maker: maker('admin', 'east'),
    };
    expect(east.records('invitation-')).toEqual({ [id]: invitation(id, stored) });
    expect(east.logged).toEqual([
      ['info', 'invitation created', { id, kind: 'client', name: 'web', accessor_id: 'admin' }],
    ]);
  });

  test('of a site is stored where earlier releases do not look', async () => {
    const east = leader();
    const { ID } = await inviting(east, 'site', 'shop');
    expect(Object.keys(east.records('upkeep-site-invitation-'))).toEqual([ID]);
    expect(east.records('invitation-')).toEqual({});
  });

  test('of a datacenter needs no gossip', async () => {
    const east = leader();
    const { lanMembers: _, ...deps } = east.joining();
    expect((await inviting(east, 'datacenter', 'west', {}, deps)).Servers).toEqual([]);
  });

  test('of a datacenter names at most five gateways', async () => {
    const east = leader().gateways(
      'east',
      ...[2, 3, 4, 5, 6].map((at) => gatewayAt(`10.9.0.${at}`)),
    );
    const { addresses } = readInvitation((await inviting(east, 'datacenter', 'west')).Invitation);
    expect(addresses).toEqual([1, 2, 3, 4, 5].map((at) => `10.9.0.${at}:8443`));
  });

  test.each([
    [1_000, 1_000],
    [HOUR_MS, 90_250],
  ])(
    'that is to last %i ms ends with the token of its maker at the latest',
    async (LifeMs, lastsMs) => {
      const east = leader().tokens(
        token('admin', '', { ExpirationTime: goTimeFromUnixMs(NOW_MS + 90_250) }),
      );
      const { ID } = await inviting(east, 'client', 'web', { LifeMs });
      expect(east.invitations[ID]?.expiresAtMs).toBe(NOW_MS + lastsMs);
    },
  );

  test.each([
    [
      'client',
      'a_b',
      {},
      'the name of a node has up to 63 letters, digits and inner hyphens, got "a_b"',
    ],
    ['client', 'east-1', {}, 'east has a running node named east-1: choose another name'],
    ['client', 'web', { Token: 'unknown' }, 'ACL not found'],
    ['datacenter', 'west', {}, 'east has no gateway: start one of its servers with -wan-address'],
  ] as const)(
    'of the %s %s is refused, and nothing is stored: %j',
    async (kind, name, fields, text) => {
      const east = leader();
      expect(
        await failureOf(inviting(east, kind, name, fields, east.joining({}, { wanAddress: '' }))),
      ).toBe(text);
      expect(east.invitations).toEqual({});
    },
  );

  test('revokes the earlier ones for that node, and no others', async () => {
    const name = 'web';
    const east = leader().invited(
      invitation('rival', { name, kind: 'server' }),
      invitation('datacenter', { name, kind: 'datacenter' }),
      invitation('expired', { name, expiresAtMs: NOW_MS }),
      invitation('revoked', { name, revoked: 'before' }),
      invitation('other'),
    );
    await inviting(east, 'client', name);
    const reasons = Object.values(east.invitations).flatMap(({ id, revoked }) =>
      revoked ? [[id, revoked]] : [],
    );
    expect(reasons).toEqual([
      ['revoked', 'before'],
      ['rival', 'by a newer one for web'],
    ]);
  });

  test('deletes those that expired more than a week ago, without asking for their tokens', async () => {
    const expiresAtMs = NOW_MS - 7 * DAY_MS;
    const east = leader().invited(
      invitation('week', { expiresAtMs }),
      invitation('older', { expiresAtMs: expiresAtMs - 1, kind: 'site' }),
      invitation('open', { maker: maker('global') }),
    );
    const deps = east.joining({
      ...secondaryOf('west'),
      acls: east.acls({ usesStoredTokens: () => false }),
    });
    const { ID } = await inviting(east, 'client', 'web', {}, deps);
    expect(Object.keys(east.invitations).sort()).toEqual([ID, 'open', 'week'].sort());
    expect(east.asked).toEqual([]);
  });

  test('at the limit of 1,000 takes the place of the oldest closed one, and else is refused', async () => {
    const east = leader().invited(
      ...numbered('open', 998).map((id) => invitation(id)),
      invitation('orphaned', { maker: maker('deleted'), expiresAtMs: NOW_MS + 1 }),
      invitation('closed', { used, expiresAtMs: NOW_MS + 2 }),
    );
    const closed = () => ['orphaned', 'closed'].filter((id) => id in east.invitations);
    await inviting(east, 'client', 'a');
    expect(closed()).toEqual(['closed']);
    await inviting(east, 'client', 'b');
    expect(closed()).toEqual([]);
    expect(await failureOf(inviting(east, 'client', 'c'))).toBe(
      '1000 invitations are open: use or revoke some of them first',
    );
  });
});

describe('an operator', () => {
  test('revokes an open invitation', async () => {
    const east = leader().invited(invitation('a', { name: 'web' }));
    expect(await revoke(east.joining(), 'a')).toMatchObject({ ID: 'a', State: 'revoked' });
    expect(east.invitations['a']).toEqual(
      invitation('a', { name: 'web', revoked: 'by an operator' }),
    );
    expect(east.logged).toEqual([['info', 'invitation revoked', { id: 'a', name: 'web' }]]);
  });

  test.each([
    ['none', 'east has no invitation with the ID "none"'],
    ['web', 'the invitation was used by host: "mobius federation expel web" removes the node'],
    [
      'west',
      'the invitation was used by host: "mobius federation remove west" removes the datacenter',
    ],
    ['shop', 'the invitation was used by host: "mobius federation remove shop" removes the site'],
  ])('cannot revoke the invitation %s', async (id, text) => {
    const east = leader().invited(
      invitation('web', { used }),
      invitation('west', { used, kind: 'datacenter' }),
      invitation('shop', { used, kind: 'site' }),
    );
    expect(await failureOf(revoke(east.joining(), id))).toBe(text);
  });

  test.each([
    [{ expiresAtMs: NOW_MS + 1 }, 'open', ''],
    [{ expiresAtMs: NOW_MS }, 'expired', ''],
    [{ expiresAtMs: NOW_MS, revoked: 'why' }, 'revoked', ''],
    [{ expiresAtMs: NOW_MS, revoked: 'why', used }, 'used', 'host'],
  ])('sees an invitation with %j as %s', (fields, State, UsedBy) => {
    expect(statusOf(invitation('a', fields), NOW_MS)).toMatchObject({
      ...{ State, UsedBy, MadeBy: '', EndsWith: [], ExpiresAt: '2027-01-01T00:00:00Z' },
    });
  });

  test('sees invitations of all kinds in the order in which they expire', () => {
    const all = [
      invitation('c', { expiresAtMs: 1, used, granted: true }),
      invitation('b', { expiresAtMs: 2, kind: 'site' }),
      invitation('a', { expiresAtMs: 3 }),
    ];
    expect(storedInvitations(leader().invited(...all).view)).toEqual(all);
  });

  test.each(['secretHash', 'maker', 'used'])(
    'is told if the field %s of a stored one is damaged',
    (field) => {
      const { view } = leader().record('invitation-a', { ...invitation('a'), [field]: {} });
      expect(() => storedInvitations(view)).toThrow(`invitation-a cannot be read: ${field}`);
    },
  );
});

describe('the maker of an invitation', () => {
  const Moves = [
    move('other', 'south', { Tokens: ['x'] }),
    move('south', 'east', { Tokens: ['admin'] }),
  ];
  const asking = (east: Leader, From = '') =>
    makerOf(east.joining(), InviteRequest.of({ Token: 'secret-admin', From }));
  const involving = (Removed: readonly string[]) =>
    leader().tokens(token('admin', 'Datacenter north: replication')).charter({ Moves, Removed });

  test('involves this datacenter, the one that asked, and those for which the token was made', async () => {
    expect((await asking(involving([]), 'West')).maker).toEqual(
      maker('admin', 'east', 'west', 'north', 'south'),
    );
  });

  test.each(['west', 'north', 'south'])('is refused if %s was removed', async (name) => {
    expect(await failureOf(asking(involving([name]), 'west'))).toContain(
      `Permission denied: the request or its token is from ${name}. ${name} was removed from the federation.`,
    );
  });

  test('may be of this datacenter although it was removed', async () => {
    expect((await asking(leader().charter({ Removed: ['east'] }))).maker).toEqual(maker('admin'));
  });

  test('is unknown on a server without ACLs', async () => {
    expect(await failureOf(makerOf(leader().joining({ acls: null }), InviteRequest.zero()))).toBe(
      'ACL not found',
    );
  });

  const DELETED = 'with the token that made it, which was deleted';
  const WEAKENED = 'because the token that made it may no longer invite';
  test.each([
    ['is unchanged', { maker: maker('admin', 'east') }, undefined],
    ['was not recorded', {}, undefined],
    ['was deleted', { maker: maker('gone') }, DELETED],
    [
      'was made again with another secret',
      { maker: { ...maker('admin'), secretHash: 'old' } },
      DELETED,
    ],
    ['was deleted after the expiry', { maker: maker('gone'), expiresAtMs: NOW_MS }, undefined],
    ['was deleted after a revocation', { maker: maker('gone'), revoked: 'before' }, 'before'],
    [
      'involves a removed datacenter',
      { maker: maker('admin', 'east', 'west') },
      'with the removal of west',
    ],
  ])('decides whether it is revoked: one that %s', async (_, fields, revoked) => {
    const deps = leader()
      .charter({ Removed: ['west'] })
      .joining();
    const record = invitation('a', fields);
    expect(await judged(deps, record)).toStrictEqual({ ...record, ...(revoked && { revoked }) });
  });

  test.each(['operator:write', 'acl:write'])(
    'ends it if only the right %s is left',
    async (right) => {
      const east = Object.assign(leader(), { rights: [right] });
      expect(
        (await judged(east.joining(), invitation('a', { maker: maker('admin') }))).revoked,
      ).toBe(WEAKENED);
    },
  );

  test('ends it if the server no longer has ACLs', async () => {
    const deps = leader().joining({ acls: null });
    expect((await judged(deps, invitation('a', { maker: maker('admin') }))).revoked).toBe(WEAKENED);
  });

  test('ends it in a secondary that no longer has ACLs, although the primary has the token', async () => {
    const east = leader();
    east.answer = () => ({ Token: token('global') });
    const deps = east.joining({ acls: null, ...secondaryOf('west') });
    const { revoked } = await judged(deps, invitation('a', { maker: maker('global') }));
    expect(revoked).toBe(WEAKENED);
  });

  test('is looked up in the primary without a token by a server that was set up by hand', async () => {
    const east = leader();
    east.answer = () => ({ Token: token('global') });
    const acls = east.acls({ usesStoredTokens: () => false });
    const deps = east.joining({ acls, inviting: undefined, ...secondaryOf('west') });
    await judged(deps, invitation('a', { maker: maker('global') }));
    expect(east.asked).toMatchObject([['ACL.TokenRead', { TokenID: 'global', Token: '' }]]);
  });

  test('is looked up in the primary only by a secondary that neither replicates nor has it', async () => {
    const east = leader();
    east.answer = () => ({ Token: token('global') });
    const acls = east.acls({ usesStoredTokens: () => false });
    const reason = async (id: string, differences: Partial<JoinDeps>) =>
      (await judged(east.joining(differences), invitation('a', { maker: maker(id) }))).revoked;
    expect(await reason('global', { acls })).toBe(DELETED);
    expect(await reason('global', secondaryOf('west'))).toBe(DELETED);
    expect(await reason('admin', { acls, ...secondaryOf('west') })).toBeUndefined();
    expect(east.asked).toEqual([]);
    expect(await reason('global', { acls, ...secondaryOf('west') })).toBeUndefined();
    const request = {
      Datacenter: 'west',
      TokenID: 'global',
      TokenIDType: 'accessor',
      Token: 'replication',
    };
    expect(east.asked).toMatchObject([['ACL.TokenRead', request]]);
  });
});
