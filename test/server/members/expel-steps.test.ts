/** The work of each phase of an expulsion, and the exchange of expulsions between datacenters. */

import { describe, expect, test } from 'vitest';
import { spkiOf } from '../../../src/federation/joining/authority.ts';
import type { Expelling } from '../../../src/federation/members/expelling.ts';
import { ExpelRequest, type Expulsion } from '../../../src/model/federation/membership.ts';
import type { ExpelAdvance } from '../../../src/server/members/changes.ts';
import {
  advanceExpulsion,
  beginExpulsion,
  runExpelStep,
} from '../../../src/server/members/expel-steps.ts';
import { Probation } from '../../../src/server/members/probation.ts';
import {
  exchangeWith,
  storeExpulsions,
  takeExpulsions,
} from '../../../src/server/members/spreading.ts';
import { authority, digest, expulsion, invitation, key, numbered, seal } from './builders.ts';
import { failureOf, Leader } from './leader.ts';

const WEB = expulsion('web');
const server = (name: string) => expulsion(name, { Role: 'server' });
const leader = () => new Leader().founded().voters('east-1', 'east-2', 'east-3');
const progress = (east: Leader) => east.records<Expelling>('upkeep-')['expelling'];

function attempt(
  one: Expulsion,
  phase: ExpelAdvance['phase'],
  fields: Partial<ExpelAdvance> = {},
): ExpelAdvance {
  return { id: one.ID, phase, next: 'done', last: false, waiting: '', ...fields };
}

function advance(
  east: Leader,
  one: Expulsion,
  phase: ExpelAdvance['phase'],
  fields: Partial<ExpelAdvance> = {},
) {
  return failureOf(
    advanceExpulsion(east.expelling(one, phase).members(), attempt(one, phase, fields)),
  );
}

describe('the command', () => {
  const begin = (east: Leader, Node: string, Plan = false) =>
    beginExpulsion(east.members(), ExpelRequest.of({ Node, Plan }), 'west is silent');

  test('stores the first phase, and answers with the plan and its progress', async () => {
    const east = leader().member('web').expelling(expulsion('db'), 'done');
    const plan = await begin(east, 'web');
    expect(progress(east)).toMatchObject({ phase: 'unseating', expulsion: { Node: 'web' } });
    const Progress = {
      ID: progress(east)?.expulsion.ID,
      Name: 'web',
      Phase: 'unseating',
      Waiting: '',
      Error: '',
      Unanswered: [],
    };
    expect(plan).toMatchObject({ Role: 'client', Refusals: [], Progress });
    expect(east.logged).toEqual([
      ['info', 'an operator has begun to expel a node', { node: 'web' }],
    ]);
  });

  test.each([
    ['only the plan is wanted', 'web', true],
    ['the plan has a refusal', 'east-2', false],
    ['the node is expelled already', 'db', false],
  ])('stores nothing if %s', async (_, node, Plan) => {
    const east = leader().member('web').expelled(expulsion('db'));
    expect(await begin(east, node, Plan)).not.toHaveProperty('Progress');
    expect(progress(east)).toBeUndefined();
  });

  test('follows a running expulsion of the same node, and refuses another', async () => {
    const east = leader().expelling(WEB, 'spreading');
    expect(await begin(east, 'web')).toMatchObject({
      Role: 'client',
      Progress: { Phase: 'spreading', Waiting: 'west is silent' },
    });
    expect(await begin(east, 'db')).toEqual({
      Refusals: [
        'web is still being expelled, and nodes are expelled one at a time. Try again when that has ended: "mobius federation expel -datacenter=east web" waits for it.',
      ],
    });
  });
});

test.each<[string, (east: Leader) => unknown]>([
  ['no expulsion', () => {}],
  ['another expulsion', (east) => east.expelling(expulsion('db'), 'unseating')],
  ['a later phase', (east) => east.expelling(WEB, 'clearing')],
])('an attempt does nothing if the current store has %s', async (_, prepare) => {
  const east = leader();
  prepare(east);
  const before = east.index;
  await advanceExpulsion(east.members(), attempt(WEB, 'unseating'));
  expect(east.index).toBe(before);
});

describe('unseating', () => {
  test.each([
    [WEB, []],
    [server('east-2'), [['remove', 'id-east-2', { prevIndex: 0 }]]],
  ])('takes $Node out of raft if it is there, and records the expulsion', async (one, asked) => {
    const east = leader();
    expect(await advance(east, one, 'unseating', { next: 'clearing' })).toBe('');
    expect([east.asked, east.expulsions]).toEqual([asked, [one]]);
    expect(progress(east)).toEqual({ expulsion: one, phase: 'clearing' });
    expect(east.logged).toEqual([
      ['info', 'expulsion of a node', { node: one.Node, phase: 'clearing' }],
    ]);
  });

  test.each([
    [
      'east-2',
      ['east-3'],
      'Without east-2 there would be no majority: of the 2 other voters, there is no answer from east-3. Start or expel those first.',
    ],
    ['east-1', [], 'It cannot hand the leadership over: timeout'],
  ])(
    'of %s waits while raft needs it, and is called off in the last attempt',
    async (node, silent, why) => {
      const east = Object.assign(leader(), {
        silent,
        answer: () => Promise.reject(new Error('timeout')),
      });
      expect(await advance(east, server(node), 'unseating')).toBe(why);
      expect(await advance(east, server(node), 'unseating', { last: true })).toBe('');
      const error = `${node} is still a member. ${why}`;
      expect(progress(east)).toMatchObject({ phase: 'failed', error });
      expect([east.expulsions, east.raft.length]).toEqual([[], 3]);
      expect(east.logged).toEqual([['error', 'expulsion of a node has failed', { node, error }]]);
    },
  );

  test('of the leader is left to its successor', async () => {
    const east = leader();
    expect(await advance(east, server('east-1'), 'unseating', { last: true })).toBe(
      'the next leader goes on',
    );
    expect([east.asked, east.expulsions]).toEqual([[['transfer', undefined]], []]);
  });
});

test.each([
  ['id-web', []],
  ['', []],
  ['successor', ['web']],
])(
  'clearing ends membership and invitations, and the catalog entry with the ID "%s" leaves %j',
  async (id, left) => {
    const east = leader().expelled(WEB).member('web').catalog('web', id).invited(invitation('web'));
    expect(await advance(east, WEB, 'clearing')).toBe('');
    expect([east.records('members-node-'), east.nodeNames]).toEqual([{}, left]);
    expect(east.invitations['web']?.revoked).toBe('with the expulsion of web');
  },
);

describe('sealing', () => {
  const thief = server('thief');
  const sealKeys = (east: Leader) =>
    Object.values(east.records<{ publicKey: string }>('members-secret-seal-')).map(
      ({ publicKey }) => publicKey,
    );

  test('restricts the stored CAs, lists the servers, and happens once', async () => {
    const earlier = expulsion('a', { Seal: seal() });
    const east = leader().expelled(earlier, thief).member('east-1', 'server').member('web');
    await advance(east, thief, 'sealing');
    await advance(east, thief, 'sealing');
    const Authorities = [digest(spkiOf(authority('east').certPem))];
    const seals = sealKeys(east).map((PublicKey) => ({
      PublicKey,
      Authorities,
      Servers: [key('east-1').digest],
    }));
    expect(east.expulsions).toEqual([earlier, ...seals.map((Seal) => ({ ...thief, Seal }))]);
  });

  test('makes room among the seals, and writes an expulsion that a restore has taken away', async () => {
    const east = leader().sealKeys(...numbered('s', 32));
    expect(await advance(east, thief, 'sealing')).toBe('');
    expect(sealKeys(east)).toHaveLength(32);
    expect(sealKeys(east)).toContain(east.expulsions[0]?.Seal?.PublicKey);
  });
});

describe('spreading', () => {
  function spreading(failures: Readonly<Record<string, string>>, step: ExpelAdvance) {
    const east = leader().expelled(WEB);
    east.answer = (_, { Datacenter = '' }: { Datacenter?: string }) =>
      Datacenter in failures ? Promise.reject(new Error(failures[Datacenter])) : [];
    const deps = east.members({ others: () => ['north', 'south', 'west'] });
    return failureOf(runExpelStep(deps, step)).then((failure) => failure || east.asked);
  }

  test('is the only phase that calls other datacenters', async () => {
    const step = attempt(WEB, 'clearing');
    expect(await spreading({}, step)).toEqual([['advance-expulsion', step]]);
  });

  test('waits for the datacenters that fail', async () => {
    expect(
      await spreading({ north: 'no path', west: 'no leader' }, attempt(WEB, 'spreading')),
    ).toBe('north: no path; west: no leader');
  });

  test.each([
    ['nobody', {}, false],
    [
      'a datacenter that knows no expulsions',
      { west: "rpc: can't find service Membership.Exchange" },
      false,
    ],
    ['those that still fail in the last attempt', { north: 'no path', west: 'no leader' }, true],
  ])('ends, and lists %s', async (_, failures, last) => {
    const step = attempt(WEB, 'spreading', { last });
    expect((await spreading(failures, step)).at(-1)).toEqual([
      'advance-expulsion',
      { ...step, unanswered: Object.keys(failures) },
    ]);
  });

  test.each([[{ unanswered: ['west'] }], [{}]])('stores that list: %j', async (fields) => {
    const east = leader();
    await advance(east, WEB, 'spreading', fields);
    expect(progress(east)).toEqual({ expulsion: WEB, phase: 'done', unanswered: [], ...fields });
  });
});

describe('an exchange', () => {
  const theirs = expulsion('db', { Datacenter: 'west' });
  const storing = (east: Leader, offered: readonly Expulsion[], deps = east.members()) =>
    failureOf(storeExpulsions(deps, new Probation('east'), offered));

  test('sends all expulsions with the replication token, and has only the new ones stored', async () => {
    const east = leader().expelled(WEB);
    east.answer = () => [WEB, theirs];
    await exchangeWith(east.members(), 'west');
    expect(east.asked).toEqual([
      ['Membership.Exchange', { Datacenter: 'west', Expulsions: [WEB], Token: 'replication' }],
      ['store-expulsions', { offered: [theirs] }],
    ]);
  });

  test('asks for no write if nothing is new', async () => {
    const east = leader().expelled(WEB);
    expect([await takeExpulsions(east.members(), [WEB]), east.asked]).toEqual([[WEB], []]);
  });

  test('waits four seconds for the answer', async () => {
    const east = Object.assign(leader(), { answer: () => new Promise(() => {}) });
    const ended = failureOf(exchangeWith(east.members(), 'west'));
    await east.clock.advance(4_000);
    expect(await ended).toBe('no answer within 4 s');
  });

  test.each([
    [null, undefined],
    [seal(), 'with the expulsion of db'],
  ])(
    'ends the invitations that a server may have made only with its seal (%#)',
    async (Seal, revoked) => {
      const east = leader().invited(invitation('a'));
      const one = { ...theirs, Role: 'server', Seal };
      expect(await storing(east, [one])).toBe('');
      expect([east.expulsions, east.invitations['a']?.revoked]).toEqual([[one], revoked]);
      expect(east.logged).toEqual([
        ['info', 'learned of an expulsion', { node: 'db', datacenter: 'west' }],
      ]);
    },
  );

  test('does not overwrite a seal that the store gets while it catches up', async () => {
    const [east, sealed] = [leader(), { ...theirs, Seal: seal() }];
    east.catchUp = () => east.expelled(sealed);
    await storing(east, [theirs]);
    expect(east.expulsions).toEqual([sealed]);
  });

  test('stores nothing new among servers of Consul 1.8', async () => {
    const east = leader().expelled(WEB);
    const deps = east.members({ mayRecord: () => false });
    expect(await storing(east, [WEB], deps)).toBe('');
    expect(await storing(east, [theirs], deps)).toBe(
      'east cannot store an expulsion while it has servers of Consul 1.8',
    );
  });

  describe('with a restored spoke', () => {
    const spoke = { Meta: { 'mobius-dials-out': '1' } };
    const hub = () =>
      leader().gateways('shop', {}, spoke).gateways('east', spoke).gateways('west', {});
    const lostIn = (Datacenter: string) =>
      expulsion('lost', { Datacenter, Key: '', ID: digest('id-lost').slice(0, 16) });

    test('stores the other expulsions, and asks for those of the restore again', async () => {
      const [east, byOperator] = [hub(), expulsion('db', { Datacenter: 'shop' })];
      expect(await storing(east, [lostIn('shop'), byOperator])).toBe(
        'east waits whether the lost servers of shop still run',
      );
      expect(east.expulsions).toEqual([byOperator]);
    });

    test.each(['east', 'west', 'unknown'])(
      'does not delay those of a restore of %s',
      async (name) => {
        expect(await storing(hub(), [lostIn(name)])).toBe('');
      },
    );

    test.each([
      [
        [0, 14_999, 15_000],
        [1, 1, 0],
      ],
      [
        [100_000, 160_000, 220_000],
        [1, 0, 0],
      ],
      [
        [0, 60_001, 75_001],
        [1, 1, 0],
      ],
    ])('delays them for 15 s, and again after a minute without an offer: %j', (times, held) => {
      const [probation, { view }] = [new Probation('east'), hub()];
      expect(times.map((nowMs) => probation.held([lostIn('shop')], view, nowMs).length)).toEqual(
        held,
      );
    });
  });
});
