/** Who is recorded as a member with a certificate that it has already, and who may renew one. */

import { describe, expect, test } from 'vitest';
import { listReplacedSecrets } from '../../../src/federation/members/exposure.ts';
import type { Enrolment } from '../../../src/model/federation/membership.ts';
import { enrol } from '../../../src/server/members/enrolling.ts';
import { renewalRefusal } from '../../../src/server/members/renewal.ts';
import { endFormerHolder } from '../../../src/server/members/replacing.ts';
import {
  authority,
  certificate,
  certificateFor,
  expulsion,
  inGossip,
  key,
  NOW_MS,
  numbered,
  proof,
  type Role,
  token,
} from './builders.ts';
import { failureOf, Leader } from './leader.ts';

const identities = (...places: readonly (readonly [string, string])[]) => ({
  NodeIdentities: places.map(([NodeName, Datacenter]) => ({ NodeName, Datacenter })),
});

const leader = () =>
  new Leader()
    .founded()
    .tokens(
      token('own', 'Datacenter east: agent web'),
      token('identity', '', identities(['db', 'east'], ['web', 'east'])),
      token('others', 'Datacenter east: agent db', identities(['db', 'east'], ['web', 'west'])),
      token('plain'),
    );

/** Those of earlier releases do not name the node. */
const CERTIFICATES = {
  client: certificate('web', 'client'),
  server: certificate('web', 'server'),
  'nameless client': certificateFor('web', ['client.east.consul'], authority('east')),
  'nameless server': certificateFor('web', ['server.east.consul'], authority('east')),
  empty: certificateFor('web', [], authority('east')),
};

function enrolling(east: Leader, fields: Partial<Enrolment> = {}, deps = east.members()) {
  const usual = {
    Datacenter: 'east',
    Node: 'web',
    Certificate: CERTIFICATES.client,
    CSR: proof('web'),
    AgentToken: '',
  };
  return failureOf(enrol(deps, { ...usual, ...fields }));
}

const refused = (why: string) => `web cannot be recorded as a member: ${why}`;

describe('enrolment', () => {
  test.each(['client', 'server'] as const)(
    'records a %s once, by its certificate',
    async (role) => {
      const east = leader();
      const request = { Certificate: CERTIFICATES[role] };
      expect([await enrolling(east, request), await enrolling(east, request)]).toEqual(['', '']);
      const web = { name: 'web', role, spki: key('web').base64, sinceMs: NOW_MS };
      expect(east.records('members-node-')).toEqual({ web });
      expect(east.logged).toEqual([['info', 'node recorded as a member', { node: 'web', role }]]);
    },
  );

  test.each<[string, () => Leader, Partial<Enrolment>]>([
    ['east has not stored its CA yet', () => new Leader(), {}],
    ['its certificate is not from the present CA of east', () => leader().founded('east 2'), {}],
    ['it lacks its own key', leader, { CSR: proof('db') }],
    ['a node is being expelled', () => leader().expelling(expulsion('db'), 'sealing'), {}],
    ['it has the key of db', () => leader().member('db', 'client', 'web'), {}],
  ])('is refused if %s', async (why, prepare, fields) => {
    const east = prepare();
    const before = east.index;
    expect([await enrolling(east, fields), east.index]).toEqual([refused(why), before]);
  });

  test('is refused for a certificate that the server port refuses', async () => {
    const east = leader();
    expect(await enrolling(east, {}, east.members({ findBan: () => 'forged' }))).toBe(
      refused('forged'),
    );
  });

  const [UNPROVED, TAKEN] = [
    refused('it has not proved its name'),
    refused('another host has that name'),
  ];
  test.each<[keyof typeof CERTIFICATES, string, Role | 'nobody', string]>([
    ['nameless client', 'own', 'nobody', ''],
    ['nameless client', 'identity', 'nobody', ''],
    ['empty', 'own', 'nobody', ''],
    ['nameless client', 'others', 'nobody', UNPROVED],
    ['nameless client', 'plain', 'nobody', UNPROVED],
    ['nameless client', 'unknown', 'nobody', UNPROVED],
    ['nameless server', 'own', 'nobody', UNPROVED],
    ['client', 'unknown', 'client', TAKEN],
    ['server', 'others', 'server', TAKEN],
    ['nameless client', 'own', 'server', TAKEN],
    ['nameless client', 'own', 'client', ''],
    ['server', 'own', 'server', ''],
  ])(
    'with a certificate "%s" and the token "%s", where %s has the name: "%s"',
    async (kind, id, holder, text) => {
      const east = holder === 'nobody' ? leader() : leader().member('web', holder, 'former');
      expect(
        await enrolling(east, { Certificate: CERTIFICATES[kind], AgentToken: `secret-${id}` }),
      ).toBe(text);
      const isReplaced = holder !== 'nobody' && text === '';
      expect(east.expulsions).toMatchObject(
        isReplaced ? [{ Key: key('former').digest, NodeID: '', Tokens: [] }] : [],
      );
    },
  );
});

describe('the former host of a name', () => {
  const replacing = (east: Leader) =>
    endFormerHolder(east.members(), 'web', key('web').spki, { NodeID: 'id', Tokens: ['a'] });

  test('is expelled as lost, with no seal, and with the secrets that are to be rotated', async () => {
    const east = new Leader().member('web', 'server', 'former');
    await replacing(east);
    const Key = key('former').digest;
    const GossipKeys = listReplacedSecrets(east.view, 'server', east.members().gossipKeys());
    expect(GossipKeys).not.toEqual([]);
    const fields = {
      ID: Key.slice(0, 16),
      Key,
      GossipKeys,
      Role: 'server',
      NodeID: 'id',
      Tokens: ['a'],
    };
    expect([east.expulsions, east.records('members-node-')]).toEqual([
      [expulsion('web', fields)],
      {},
    ]);
    expect(east.logged).toEqual([
      ['info', 'the former host of a node is refused from now on', { node: 'web' }],
    ]);
  });

  test('is left alone if it has the key of the new one', async () => {
    const east = new Leader().member('web');
    await replacing(east);
    expect(east.index).toBe(1);
  });

  test('takes none of the places that are kept for stolen servers', async () => {
    const one = expulsion('db');
    const east = new Leader().member('web', 'server', 'former');
    await replacing(east.expelled(...numbered('x', 4_000).map((ID) => ({ ...one, ID }))));
    expect([east.index, east.records('members-node-')]).toEqual([3, {}]);
    expect(east.logged).toEqual([
      [
        'warn',
        'too many expulsions: the former host of a node is refused only after a rotation',
        { node: 'web' },
      ],
    ]);
  });
});

describe('the renewal of a certificate', () => {
  const UNKNOWN = 'east has no member named web';
  const running = (east: Leader) => east.sees(inGossip('db', 'client'), inGossip('web', 'client'));

  test.each<[string, (east: Leader) => Leader, string | undefined]>([
    ['a member', (east) => east.member('web').expelled(expulsion('db')), undefined],
    [
      'another key',
      (east) => running(east).member('web', 'client', 'db'),
      'the member web has another key',
    ],
    [
      'an expelled key',
      (east) => east.member('web').expelled(expulsion('web')),
      'web was expelled from east',
    ],
    ['an unrecorded node that runs', running, undefined],
    ['an unknown node', (east) => east.sees(inGossip('db', 'client')).catalog('web'), UNKNOWN],
    [
      'a failed node',
      (east) => east.sees(inGossip('web', 'client', { status: 'failed' })),
      UNKNOWN,
    ],
    ['a server', (east) => east.sees(inGossip('web', 'server')), UNKNOWN],
    [
      'a node that only gossip knows, after an expulsion',
      (east) => running(east).expelled(expulsion('db')),
      UNKNOWN,
    ],
    [
      'a node in the catalog, after an expulsion',
      (east) => running(east).expelled(expulsion('db')).catalog('web'),
      undefined,
    ],
    [
      'a running node, after an expulsion elsewhere',
      (east) => running(east).expelled(expulsion('db', { Datacenter: 'west' })),
      undefined,
    ],
  ])('is decided for %s', (_, prepare, expected) => {
    const { view, lan } = prepare(new Leader());
    expect(renewalRefusal(view, 'east', 'web', key('web').spki, lan.values())).toBe(expected);
  });
});
