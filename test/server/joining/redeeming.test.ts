/** What a host gets for its invitation, when it is refused, and what becomes of its predecessor. */

import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import { authorityPolicy } from '../../../src/federation/joining/access.ts';
import { proofOf } from '../../../src/federation/joining/authority.ts';
import { ACLPolicy } from '../../../src/model/acl/acl.ts';
import { Grant, RedeemRequest } from '../../../src/model/federation/invitation.ts';
import { hostOf } from '../../../src/server/joining/host.ts';
import type { InvitationRecord } from '../../../src/server/joining/records.ts';
import { redeemInvitation } from '../../../src/server/joining/redeeming.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import {
  authority,
  expulsion,
  inGossip,
  invitation,
  key,
  maker,
  NOW_MS,
  policy,
  proof,
  sha256,
  token,
} from '../members/builders.ts';
import { failureOf, Leader } from '../members/leader.ts';

const AGAIN = 'get a new one with "mobius federation invite"';
const USED = `the invitation was used already, by web; ${AGAIN}`;
const COMMON = { Primary: 'east', GossipKey: 'gossip', CertificateLifeMs: DAY_MS };
const GATEWAYS = { PrimaryGateways: ['10.9.0.1:8443'] };
const BY_WEB = { node: 'web', keyHash: sha256(key('web').spki) };
const WEST = {
  ...{ ID: 'west', Kind: 'datacenter', Name: 'west' },
  ...{ Authority: authority('west').certPem, CSR: proofOf(authority('west').keyPem) },
};
const SHOP = { ID: 'shop', Kind: 'site', Name: 'shop' };

function leader(ofWeb: Partial<InvitationRecord> = {}): Leader {
  const others = [invitation('west', { kind: 'datacenter' }), invitation('shop', { kind: 'site' })];
  return new Leader()
    .founded()
    .voters('east-1')
    .invited(invitation('web', ofWeb), ...others);
}

/** By default the client agent `web` redeems its invitation. */
function redeem(east: Leader, fields: Partial<RedeemRequest> = {}, deps = east.joining()) {
  const usual = { ID: 'web', Secret: 'secret', Kind: 'client', Node: 'web', CSR: proof('web') };
  const host = { ...hostOf(deps), changeCharter: east.ask, changeSecrets: east.ask };
  return redeemInvitation(host, RedeemRequest.of({ ...usual, ...fields }));
}

const secretFor = (east: Leader, purpose: string) =>
  east.allTokens.find(({ Description }) => Description === `Datacenter ${purpose}`)?.SecretID ??
  'none';

const published = (datacenter: string, name: string) =>
  ACLPolicy.of({ ...authorityPolicy(datacenter, authority(name).certPem), ID: datacenter });

describe('a node', () => {
  test('as a client agent gets a certificate and a token, and no secret of servers', async () => {
    const east = leader();
    const reply = await redeem(east);
    const own = { Certificate: expect.any(String), AgentToken: secretFor(east, 'east: agent web') };
    const place = { Servers: ['10.0.0.1:8301'], Authorities: [authority('east').certPem] };
    expect(reply).toEqual({ Grant: Grant.of({ ...COMMON, ...own, ...place }), Refusal: '' });
    const certificate = new X509Certificate(reply.Grant?.Certificate ?? '');
    expect(certificate.subjectAltName).toMatch(/^DNS:web\.client\.east\.consul, /);
    expect(Date.parse(certificate.validTo)).toBe(NOW_MS + DAY_MS);
    const member = { name: 'web', role: 'client', spki: key('web').base64, sinceMs: NOW_MS };
    expect(east.records('members-node-')).toEqual({ web: member });
    expect(east.invitations['web']).toEqual(invitation('web', { used: BY_WEB, granted: true }));
    expect(east.logged).toEqual([
      ['info', 'invitation used', { id: 'web', kind: 'client', name: 'web', node: 'web' }],
    ]);
  });

  test.each([true, false])(
    'as a server also gets what a gateway needs; dials out: %s',
    async (dialsOut) => {
      const { base64: publicKey, pem: keyPem } = key('seal');
      const east = leader({ kind: 'server' }).record('members-secret-seal-a', {
        publicKey,
        keyPem,
      });
      const reply = await redeem(east, { Kind: 'server' }, east.joining({}, { dialsOut }));
      expect(reply.Grant).toMatchObject({
        ...{ ...COMMON, ...GATEWAYS, Authorities: ['trusted CAs'], Endorsement: 'endorsement' },
        ...{ DialsOut: dialsOut, GatewayToken: 'gateway', ReplicationToken: 'replication' },
      });
      const names = new X509Certificate(reply.Grant?.Certificate ?? '').subjectAltName;
      expect(names).toMatch(/^DNS:web\.server\.east\.consul, .*URI:mobius:\/\/pass\//);
    },
  );

  test('is told of no servers by one that has no gossip', async () => {
    const east = leader();
    const { lanMembers: _, ...deps } = east.joining();
    expect((await redeem(east, {}, deps)).Grant?.Servers).toEqual([]);
  });

  test('writes to raft only its invitation twice, its membership and its token', async () => {
    const east = leader();
    const before = east.index;
    await redeem(east);
    expect(east.index - before).toBe(4);
  });

  test('ends the former host of its name, with the node ID and tokens of that host', async () => {
    const east = leader()
      .member('web', 'server', 'former')
      .sees({ ...inGossip('former', 'client'), name: 'web', status: 'failed' })
      .policies(policy('permit', 'Datacenter web: dns on a'))
      .tokens(
        token('local', 'Datacenter east: agent web', { Local: true }),
        token('global', 'Datacenter east: agent web'),
        token('other', 'Datacenter east: agent db', { Local: true }),
        token('namesake', 'Datacenter web: gateway'),
      );
    const { Grant } = await redeem(east);
    expect(east.expulsions).toMatchObject([
      { Node: 'web', Key: key('former').digest, NodeID: 'id-former', Tokens: ['global', 'local'] },
    ]);
    expect(east.accessors.filter((id) => !id.includes('-'))).toEqual([
      'global',
      'namesake',
      'other',
    ]);
    expect(Grant?.AgentToken).not.toMatch(/^secret-/);
    expect(east.policyNames).toEqual(['permit']);
  });

  test.each([
    [true, 'in-catalog'],
    [false, ''],
  ])(
    'takes the ID of a former host that gossip has forgotten from the catalog: %s',
    async (isListed, NodeID) => {
      const east = leader().member('web', 'client', 'former');
      if (isListed) east.catalog('web', NodeID);
      await redeem(east);
      expect(east.expulsions).toMatchObject([{ NodeID }]);
    },
  );
});

describe('a refusal', () => {
  const UNKNOWN = `east does not know this invitation: it was altered, or ended long ago; ${AGAIN}`;
  const UNLIMITED = 'the CA of a new datacenter must be limited to the names of west';
  const north = { Authority: authority('north').certPem, CSR: proofOf(authority('north').keyPem) };

  test.each<[string, Partial<InvitationRecord>, Partial<RedeemRequest>, unknown]>([
    ['an unknown ID', {}, { ID: 'none' }, UNKNOWN],
    ['a wrong secret for a closed invitation', { revoked: 'before' }, { Secret: 'wrong' }, UNKNOWN],
    [
      'another role',
      {},
      { Kind: 'server' },
      'the invitation is for the client web, not for the server web',
    ],
    [
      'another name',
      {},
      { Node: 'db', Name: 'web' },
      'the invitation is for the client web, not for the client db',
    ],
    [
      'a bad name of a first server',
      {},
      { ...WEST, Node: 'a.b' },
      'the name of a node has up to 63 letters, digits and inner hyphens, got "a.b"',
    ],
    ['a request that proves no key', {}, { CSR: 'none' }, expect.stringMatching(/./)],
    ['the CA of another datacenter', {}, { ...WEST, ...north }, UNLIMITED],
    ['a CA whose key the caller lacks', {}, { ...WEST, CSR: proof('web') }, UNLIMITED],
    [
      'an expelled key',
      {},
      { CSR: proof('thief') },
      'this host has the key of an expelled node: use an empty directory',
    ],
    [
      'a revoked invitation',
      { revoked: 'by an operator' },
      {},
      `the invitation was revoked by an operator; ${AGAIN}`,
    ],
    [
      'a deleted maker',
      { maker: maker('gone') },
      {},
      `the invitation was revoked with the token that made it, which was deleted; ${AGAIN}`,
    ],
    [
      'an expired invitation',
      { expiresAtMs: NOW_MS },
      {},
      `the invitation expired at 2027-01-01T00:00:00Z; ${AGAIN}`,
    ],
    [
      'a name that was taken since',
      { name: 'east-1' },
      { Node: 'east-1' },
      'east has a running node named east-1: choose another name',
    ],
    ['a second host', { used: BY_WEB }, { CSR: proof('db') }, USED],
    ['a host whose token was deleted', { used: BY_WEB, granted: true }, {}, USED],
  ])('answers %s, and writes nothing', async (_, record, request, Refusal) => {
    const east = leader(record)
      .expelled(expulsion('db', { Key: 'other' }), expulsion('thief'))
      .tokens(token('a'));
    const before = east.index;
    expect(await redeem(east, request)).toEqual({ Grant: null, Refusal });
    expect(east.index).toBe(before);
  });

  test('counts wrong secrets, and the fifth revokes the invitation', async () => {
    const east = leader({ wrongTries: 3 });
    expect(await redeem(east, { Secret: 'wrong' })).toEqual({ Grant: null, Refusal: UNKNOWN });
    expect(east.invitations['web']).toEqual(invitation('web', { wrongTries: 4 }));
    await redeem(east, { Secret: 'wrong' });
    const revoked = 'after 5 tries with a wrong secret';
    expect(east.invitations['web']).toEqual(invitation('web', { wrongTries: 5, revoked }));
  });

  test('is not given for a failure of the server, after which the host may try again', async () => {
    const east = leader();
    const raftApply = () => Promise.reject(new Error('leadership lost'));
    expect(await failureOf(redeem(east, {}, east.joining({ raftApply })))).toBe('leadership lost');
  });
});

describe('a host that asks again', () => {
  test('gets the same token', async () => {
    const east = leader().tokens(token('other'));
    const [first, second] = [await redeem(east), await redeem(east)];
    expect(second.Grant?.AgentToken).toBe(first.Grant?.AgentToken ?? 'none');
    expect(east.logged).toHaveLength(1);
  });

  test('completes a join that failed after the invitation was bound to its key', async () => {
    const east = leader().charter({ Removed: ['west'] });
    east.answer = () => Promise.reject(new Error('leadership lost'));
    await failureOf(redeem(east, WEST));
    expect((await redeem(east, { ...WEST, Node: 'db' })).Refusal).toBe(USED);
    east.answer = () => {};
    expect((await redeem(east, WEST)).Refusal).toBe('');
  });

  test('is refused once its datacenter was removed', async () => {
    const east = leader();
    await redeem(east, WEST);
    expect((await redeem(east, WEST)).Refusal).toBe('');
    expect((await redeem(east.charter({ Removed: ['west'] }), WEST)).Refusal).toBe(USED);
  });

  test('gets its token if that was not written before', async () => {
    expect((await redeem(leader({ used: BY_WEB }))).Refusal).toBe('');
  });
});

describe('a datacenter', () => {
  test('gets its tokens, the trusted CAs and an endorsement, and is admitted last', async () => {
    const east = leader().policies(published('east', 'east'));
    east.answer = () => expect(east.policyNames).toContain('agent-ca-west');
    const reply = await redeem(east, WEST);
    const Endorser = east.records<{ certPem: string }>('agent-ca-')['endorser']?.certPem ?? '';
    const tokens = {
      AgentToken: secretFor(east, 'west: agent web'),
      GatewayToken: secretFor(east, 'west: gateway'),
      ReplicationToken: secretFor(east, 'west: replication'),
    };
    const trust = {
      Authorities: [authority('east').certPem, WEST.Authority],
      Endorser,
      Endorsement: expect.any(String),
    };
    expect(reply).toEqual({
      Grant: Grant.of({ ...COMMON, ...GATEWAYS, ...tokens, ...trust }),
      Refusal: '',
    });
    const endorsement = new X509Certificate(reply.Grant?.Endorsement ?? '');
    expect(endorsement.verify(new X509Certificate(Endorser).publicKey)).toBe(true);
    expect(east.asked).toEqual([['admit', { name: 'west' }]]);
    expect((await redeem(east, WEST)).Grant?.Endorser).toBe(Endorser);
  });

  test('costs no deletion in raft if its name is new', async () => {
    const east = leader();
    const types: unknown[] = [];
    const raftApply: typeof east.raftApply = (type, codec, request) => {
      types.push(type);
      return east.raftApply(type, codec, request);
    };
    await redeem(east, WEST, east.joining({ raftApply }));
    expect(types).not.toContain(COMMAND_TYPES.ACLPolicyDelete);
    expect(types).not.toContain(COMMAND_TYPES.ACLTokenDelete);
  });

  test('inherits no token or permit of an earlier one of its name, and ends no node', async () => {
    const east = leader()
      .member('west')
      .tokens(token('old', 'Datacenter west: gateway'), token('other', 'Datacenter north: gateway'))
      .policies(
        policy('p-old', 'Datacenter west: dns on a'),
        policy('p-other', 'Datacenter north: dns on a'),
        policy('p-own'),
      );
    await redeem(east, WEST);
    expect(east.accessors.filter((id) => !id.includes('-'))).toEqual(['other']);
    expect(east.policyNames.filter((name) => name.startsWith('p-'))).toEqual(['p-other', 'p-own']);
    expect(east.expulsions).toEqual([]);
  });
});

describe('an untrusted site', () => {
  const grantWith = (name: string) => ({
    Grant: Grant.of({ Primary: 'east', ...GATEWAYS, Authorities: [authority(name).certPem] }),
    Refusal: '',
  });

  test('is admitted with its key, gets no secret, and ends no token', async () => {
    const east = leader().tokens(token('node', 'Datacenter east: agent shop', { Local: true }));
    expect(await redeem(east, SHOP)).toEqual(grantWith('east'));
    expect(east.asked).toEqual([
      ['set-site', { name: 'shop', hub: 'east', key: key('web').base64, removed: false }],
    ]);
    expect(east.invitations['shop']).toMatchObject({ used: BY_WEB, granted: true });
    expect(east.accessors).toEqual(['node']);
  });

  test('that is admitted gets the answer again, with the CA that the federation trusts', async () => {
    const east = leader().site('shop', key('web').base64).policies(published('east', 'east 2'));
    expect(await redeem(east, SHOP)).toEqual(grantWith('east 2'));
    expect(east.asked).toEqual([]);
  });

  test('completes an interrupted join, but does not repeat a complete one once it is forgotten', async () => {
    const east = leader().invited(invitation('shop', { kind: 'site', used: BY_WEB }));
    expect((await redeem(east, SHOP)).Refusal).toBe('');
    east.tokens(token('namesake', 'Datacenter east: agent web'));
    expect((await redeem(east, SHOP)).Refusal).toBe(USED);
  });
});
