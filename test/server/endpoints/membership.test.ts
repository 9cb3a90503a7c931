/** The methods `Membership.…`, and the changes that the owner of the members makes on request. */

import { describe, expect, test } from 'vitest';
import { authorityPolicy } from '../../../src/federation/joining/access.ts';
import { pinOf } from '../../../src/federation/joining/authority.ts';
import { ACLPolicy } from '../../../src/model/acl/acl.ts';
import { ChangeProgress } from '../../../src/model/federation/federation-change.ts';
import { InviteRequest, RedeemRequest } from '../../../src/model/federation/invitation.ts';
import {
  Enrolment,
  ExpelPlan,
  ExpelRequest,
  RecordedNode,
} from '../../../src/model/federation/membership.ts';
import { membershipEndpoints, verdictEndpoint } from '../../../src/server/endpoints/membership.ts';
import type { MemberChanges } from '../../../src/server/members/changes.ts';
import { memberChanges } from '../../../src/server/members/owner.ts';
import type { SecretsDeps } from '../../../src/server/secrets/keeping.ts';
import {
  authority,
  certificate,
  expulsion,
  inGossip,
  invitation,
  key,
  maker,
  NOW_MS,
  proof,
  token,
} from '../members/builders.ts';
import { failureOf, Leader } from '../members/leader.ts';

const WEB = expulsion('web');
const deposed = (east: Leader) =>
  Object.assign(east, { catchUp: () => Promise.reject(new Error('leadership lost')) });

describe('the method', () => {
  function call(east: Leader, name: string, request: object = {}) {
    const all = [
      ...membershipEndpoints(east.members(), east.joining(), () => 'west is silent'),
      verdictEndpoint(east.members()),
    ];
    const served = all.find(({ method }) => method.name === `Membership.${name}`);
    return east.settle(
      served?.handle(request, { remote: null, signal: new AbortController().signal }),
    );
  }

  test('Read and Barred answer with what nodes and gateways follow', async () => {
    const east = new Leader()
      .member('db')
      .expelled(WEB)
      .charter({ Removed: ['east', 'west'] });
    expect(await call(east, 'Read', { Node: 'db' })).toMatchObject({
      Key: key('db').digest,
      Expulsions: [WEB],
      Index: 2,
    });
    expect(await call(east, 'Barred')).toMatchObject({ Barred: { Removed: ['west'] }, Index: 3 });
  });

  test('Enrol, Expel and Exchange leave the writes to the owner of the members', async () => {
    const east = Object.assign(new Leader().expelled(WEB), { answer: () => ({ Role: 'client' }) });
    expect(await call(east, 'Enrol', { Node: 'db' })).toEqual({});
    expect(await call(east, 'Expel', { Node: 'DB', Force: true })).toEqual(
      ExpelPlan.of({ RunsIn: 'east', Role: 'client' }),
    );
    expect(await call(east, 'Exchange', { Expulsions: [expulsion('db')] })).toEqual([WEB]);
    expect(east.asked).toEqual([
      ['enrol', { Node: 'db' }],
      ['expel', { Node: 'db', Force: true }],
      ['store-expulsions', { offered: [expulsion('db')] }],
    ]);
  });

  test('Progress reports the latest expulsion, if there was one', async () => {
    const east = new Leader();
    expect(await call(east, 'Progress')).toEqual(ChangeProgress.zero());
    east.expelling(WEB, 'failed', { error: 'why', unanswered: ['north'] });
    const fields = {
      Phase: 'failed',
      Waiting: 'west is silent',
      Error: 'why',
      Unanswered: ['north'],
    };
    expect(await call(east, 'Progress')).toEqual(
      ChangeProgress.of({ ID: WEB.ID, Name: 'web', ...fields }),
    );
  });

  test.each([
    ['Progress', {}],
    ['Exchange', { Expulsions: [] }],
    ['List', { RequireConsistent: true }],
  ])('%s is not answered by a leader that was replaced', async (name, request) => {
    expect(await failureOf(call(deposed(new Leader()), name, request))).toBe('leadership lost');
  });

  test('Verdict names an expulsion only to the holder of its certificate', async () => {
    const east = new Leader().expelled(WEB);
    const verdict = (node: string) =>
      call(east, 'Verdict', { Certificate: certificate(node, 'client') });
    expect([await verdict('web'), await verdict('db')]).toEqual(['web was expelled from east', '']);
  });

  test('List shows members, unrecorded nodes, and the local expulsions in their order', async () => {
    const east = new Leader()
      .member('east-1', 'server', 'east-1', NOW_MS + 250)
      .member('off', 'client', 'off', NOW_MS)
      .sees(
        inGossip('East-1', 'server', {
          status: 'failed',
          failedMs: 2_000,
          tags: { mobius: '1.0.0:abc' },
        }),
      )
      .sees(inGossip('old-1', 'server'), inGossip('old-2', 'client'))
      .expelled(
        expulsion('', { NodeID: 'id-lost', Key: '', Role: 'server', AtMs: NOW_MS + 1_000 }),
        WEB,
      )
      .expelled(expulsion('db', { Datacenter: 'west' }), expulsion('z', { AtMs: NOW_MS + 2_000 }));
    await east.clock.advance(5_000);
    const at = (second: number) => `2027-01-01T00:00:0${second}Z`;
    const running = { State: 'unrecorded', Status: 'alive', Address: '10.0.0.1' };
    const failed = {
      Status: 'failed',
      Address: '10.0.0.1',
      Release: '1.0.0 (abc)',
      OfflineSince: at(2),
    };
    const rows = [
      {
        Node: 'east-1',
        Role: 'server',
        State: 'member',
        Key: key('east-1').digest,
        Since: at(0),
        ...failed,
      },
      {
        Node: 'off',
        Role: 'client',
        State: 'member',
        Key: key('off').digest,
        Since: at(0),
        Status: 'unseen',
      },
      { Node: 'old-1', Role: 'server', ...running },
      { Node: 'old-2', Role: 'client', ...running },
      { Node: 'web', Role: 'client', State: 'expelled', Key: WEB.Key, Since: at(0) },
      { Node: 'id-lost', Role: 'server', State: 'expelled', Since: at(1) },
      { Node: 'z', Role: 'client', State: 'expelled', Key: key('z').digest, Since: at(2) },
    ];
    expect(await call(east, 'List')).toEqual(rows.map((row) => RecordedNode.of(row)));
  });
});

describe('the owner of the members', () => {
  const leader = () =>
    new Leader()
      .founded()
      .voters('east-1')
      .tokens(token('admin'))
      .invited(invitation('a', { maker: maker('deleted') }), invitation('web'))
      .expelling(WEB, 'done');

  function owner(east: Leader, secrets?: object): MemberChanges {
    return memberChanges({
      ...{
        members: east.members(),
        joining: east.joining(),
        changeCharter: east.ask,
        changeSecrets: east.ask,
      },
      secrets:
        secrets && ({ ...east.joining(), ...east.members(), ...secrets } as unknown as SecretsDeps),
      waiting: () => 'west is silent',
    });
  }

  const inviting = InviteRequest.of({ Name: 'db', Token: 'secret-admin' });
  const redeeming = RedeemRequest.of({
    ID: 'web',
    Secret: 'secret',
    Kind: 'client',
    Node: 'web',
    CSR: proof('web'),
  });
  const enrolling = Enrolment.of({
    Node: 'db',
    Certificate: certificate('db', 'client'),
    CSR: proof('db'),
  });

  test.each<[string, (changes: MemberChanges, east: Leader) => Promise<unknown>, object]>([
    [
      'invites',
      (to) => to.invite({ kind: 'client', request: inviting }),
      { Name: 'db', State: 'open' },
    ],
    [
      'lists invitations',
      (to) => to['list-invitations']({}),
      [{ State: 'revoked' }, { State: 'open' }],
    ],
    ['revokes', (to) => to['revoke-invitation']({ id: 'web' }), { State: 'revoked' }],
    ['redeems', (to) => to['redeem-invitation'](redeeming), { Grant: { Primary: 'east' } }],
    [
      'enrols',
      (to, east) => to.enrol(enrolling).then(() => east.records('members-node-')),
      { db: { role: 'client' } },
    ],
    ['expels', (to) => to.expel(ExpelRequest.of({ Node: 'east-1' })), { Role: 'server' }],
  ])('%s only after it has confirmed that it leads', async (_, change, expected) => {
    const [east, former] = [leader(), deposed(leader())];
    expect(await east.settle(change(owner(east), east))).toMatchObject(expected);
    expect(await failureOf(former.settle(change(owner(former), former)))).toBe('leadership lost');
  });

  test('stores, clears and advances expulsions', async () => {
    const east = leader().member('web').expelling(WEB, 'spreading');
    const changes = owner(east);
    await changes['store-expulsions']({ offered: [WEB] });
    await changes['clear-expelled']({});
    await changes['advance-expulsion']({
      id: WEB.ID,
      phase: 'spreading',
      next: 'done',
      last: false,
      waiting: '',
    });
    expect([east.expulsions, east.records('members-node-')]).toEqual([[WEB], {}]);
    expect(east.records('upkeep-')).toMatchObject({ expelling: { phase: 'done' } });
  });

  test.each([
    'create-tokens',
    'recover-authority',
    'replace-authority',
    'publish-authorities',
  ] as const)('refuses %s on a server that was set up by hand', (name) => {
    expect(() => owner(leader())[name]({ rotation: 'a' } as never)).toThrow(
      'this server does not manage any secrets',
    );
  });

  test('publishes the CA that has replaced another', async () => {
    const [former, { certPem }] = [authority('west').certPem, authority('west 2')];
    const facts = {
      datacenters: [['west', { authority: { version: 1, certPem, former: [pinOf(former)] } }]],
    };
    const east = leader()
      .record('members-secret-rotation', facts)
      .policies(ACLPolicy.of({ ID: 'a', ...authorityPolicy('west', former) }));
    await owner(east, {})['publish-authorities']({});
    expect(east.allPolicies).toMatchObject([authorityPolicy('west', certPem)]);
  });
});
