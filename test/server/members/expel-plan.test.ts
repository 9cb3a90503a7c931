/** The plan of `federation expel`: what it records, says and refuses. */

import { describe, expect, test } from 'vitest';
import { spkiOf } from '../../../src/federation/joining/authority.ts';
import { ExpelRequest } from '../../../src/model/federation/membership.ts';
import type { MembersDeps } from '../../../src/server/members/deps.ts';
import { planExpulsion } from '../../../src/server/members/expel-plan.ts';
import { votersWithout } from '../../../src/server/members/majority.ts';
import { PEERING, peeringsTable } from '../../../src/state/store/later-tables.ts';
import { withField } from '../../../src/wire/protobuf.ts';
import {
  authority,
  digest,
  expulsion,
  inGossip,
  invitation,
  key,
  numbered,
  policy,
  seal,
  token,
} from './builders.ts';
import { Leader } from './leader.ts';
import { gatewayAt } from './stored.ts';

const AGENT = 'Datacenter east: agent web';
const GOSSIP = 'The gossip key, with which it can read and disturb gossip.';
const OF_CLIENT = [GOSSIP, 'The tokens and certificates of the services that it ran.'];
const OF_SERVER = [
  GOSSIP,
  'All global tokens, management tokens too, and the local ones of east.',
  'The key of the certificate authority of the agents of east.',
  'A key with which it can sign for any service of the mesh.',
  'All data that east had until now.',
];
const FRAGILE = 'east can then lose no further server.';
const SIGNING = { Authorities: [digest(spkiOf(authority('east').certPem))] };

/** A datacenter whose servers `east-1` and so on are all recorded, and vote. */
function servers(count: number): Leader {
  const names = Array.from({ length: count }, (_, at) => `east-${at + 1}`);
  return names.reduce(
    (east, name) => east.member(name, 'server'),
    new Leader().founded().voters(...names),
  );
}

function plan(east: Leader, Node: string, differences: Partial<MembersDeps> = {}, Force = false) {
  return planExpulsion(east.members(differences), ExpelRequest.of({ Node, Force }));
}

describe('the plan', () => {
  test('for a client agent names its key, node ID, tokens, policies and invitations', async () => {
    const east = servers(1)
      .member('web')
      .sees({ ...inGossip('web', 'client'), name: 'Web' }, inGossip('unrecorded', 'client'))
      .tokens(token('a', AGENT), token('b', AGENT), token('other'))
      .policies(policy('permit', 'Datacenter east: dns on web'), policy('other'))
      .invited(
        invitation('open', { name: 'web' }),
        invitation('used', { name: 'web', used: { node: 'web', keyHash: '' } }),
      );
    const own = { Tokens: ['a', 'b'], Policies: ['id-permit'], GossipKeys: [digest('gossip')] };
    expect(await plan(east, 'web', { foreign: () => ['west'] })).toEqual({
      expulsion: expulsion('web', { ID: expect.stringMatching(/^[0-9a-f]{16}$/), ...own }),
      Role: 'client',
      Refusals: [],
      Steps: [
        'web is taken out of gossip and the catalog, and its connections are closed.',
        'Its tokens are deleted: a, b.',
        'Invitations are revoked: open.',
        'All datacenters refuse its key for good.',
      ],
      Warnings: [],
      Secrets: OF_CLIENT,
    });
  });

  test('for the leader begins with a handover, and warns of servers of Consul', async () => {
    expect(await plan(servers(4), 'east-1', { foreign: () => ['west'] })).toMatchObject({
      Role: 'server',
      Refusals: [],
      Steps: [
        'east-1 hands the leadership to another server.',
        'east-1 is taken out of raft, gossip and the catalog, and its connections are closed.',
        "All datacenters refuse its key for good, and every certificate that is not a member's.",
      ],
      Warnings: ['west has servers of Consul, which know no expulsion and still accept it.'],
      Secrets: OF_SERVER,
    });
  });

  test('for a server of a site says that it keeps the key of the site', async () => {
    const { Secrets } = await plan(servers(4).siteOf('hub'), 'east-2');
    expect(Secrets).toEqual([...OF_SERVER, expect.stringMatching(/^The key of the site east, /)]);
  });

  test.each([
    [10, ''],
    [12, ', and 2 more'],
  ])('names ten of %i tokens', async (count, more) => {
    const east = servers(1).tokens(...numbered('t', count).map((id) => token(id, AGENT)));
    expect((await plan(east, 'web')).Steps?.[1]).toBe(
      `Its tokens are deleted: ${numbered('t', 10).join(', ')}${more}.`,
    );
  });

  test.each<[string, (east: Leader) => Leader, string, string, string]>([
    ['only recorded', (east) => east.member('web'), 'client', '', key('web').digest],
    [
      'recorded and in the catalog',
      (east) => east.member('web').catalog('web'),
      'client',
      'id-web',
      key('web').digest,
    ],
    [
      'a client agent in gossip',
      (east) => east.sees(inGossip('web', 'client')),
      'client',
      'id-web',
      '',
    ],
    ['a server in gossip', (east) => east.sees(inGossip('web', 'server')), 'server', 'id-web', ''],
    ['known only by a token', (east) => east.tokens(token('a', AGENT)), 'server', '', ''],
  ])('finds a node that is %s', async (_, prepare, Role, NodeID, Key) => {
    const found = await plan(prepare(servers(1).expelled(expulsion('db'))), 'web');
    expect(found).toMatchObject({ expulsion: { Role, NodeID, Key }, Refusals: [] });
  });
});

describe('nothing is planned', () => {
  test('in a datacenter that was set up by hand', async () => {
    expect(await plan(new Leader().member('web'), 'web')).toEqual({
      Refusals: [
        'east was set up by hand. docs/operate/by-hand/recover.md says how to take a host out.',
      ],
    });
  });

  test('for an unknown name', async () => {
    const east = servers(1).expelled(expulsion('db'), expulsion('web', { Datacenter: 'west' }));
    expect(await plan(east, 'web')).toEqual({
      Refusals: [
        'east has no node named "web". "mobius federation members -datacenter=east" lists its nodes; for a node of another datacenter, add -datacenter.',
      ],
    });
  });

  test('for the empty name, although the tokens that all servers share name no node', async () => {
    const east = servers(1).tokens(token('a', 'Datacenter east: gateway'));
    expect(await plan(east, '')).toEqual({
      Refusals: [expect.stringMatching(/^east has no node named ""/)],
    });
  });

  const knowing = { GossipKeys: [digest('gossip')] };
  test.each([
    ['nothing', [], 'client', []],
    ['those of a client agent', [expulsion('web', { ID: 'y', ...knowing })], 'client', OF_CLIENT],
    [
      'those of a server, if one of its hosts was that',
      [
        expulsion('web', { ID: 'y', ...knowing }),
        expulsion('web', { ID: 'z', Role: 'server', Seal: seal(SIGNING) }),
      ],
      'server',
      OF_SERVER,
    ],
  ])('for an expelled node, of whose secrets it names %s', async (_, later, Role, Secrets) => {
    const east = servers(1)
      .expelled(expulsion('db', knowing), expulsion('web', { Tokens: ['a'] }), ...later)
      .sees(inGossip('web', 'client'))
      .tokens(token('a', AGENT));
    expect(await plan(east, 'web')).toEqual({ Role, Secrets });
  });
});

describe('the remaining voters', () => {
  const lacking = (voters: number, names: string) =>
    `Without east-1 there would be no majority: of the ${voters} other voters, there is no answer from ${names}. Start or expel those first.`;

  test.each([
    [
      1,
      [],
      [
        'east-1 is the only server that votes. Invite another server first, or remove the whole datacenter.',
      ],
      [FRAGILE],
    ],
    [2, [], [], [FRAGILE]],
    [3, [], [], [FRAGILE]],
    [3, ['east-2'], [lacking(2, 'east-2')], [FRAGILE]],
    [4, ['east-1'], [], []],
    [4, ['east-2'], [], [FRAGILE]],
    [5, ['east-2', 'east-3'], [lacking(4, 'east-2, east-3')], [FRAGILE]],
  ])(
    'of %i, with %j silent, must be a majority even with -force',
    async (count, silent, Refusals, Warnings) => {
      const east = Object.assign(servers(count), { silent });
      expect(await plan(east, 'east-1', {}, true)).toMatchObject({ Refusals, Warnings });
    },
  );

  test('count as silent after three seconds or if gossip lacks them, but never the leader', async () => {
    const east = servers(4);
    east.raft = [...east.raft, { id: 'new', address: 'new:8300', suffrage: 'nonvoter' }];
    east.lan.delete('east-3');
    const found: unknown[] = [];
    void votersWithout(east.members({ ping: () => new Promise(() => {}) }), 'id-east-4').then(
      (one) => found.push(one),
    );
    await east.clock.advance(2_999);
    expect(found).toEqual([]);
    await east.clock.advance(1);
    expect(found).toEqual([{ voters: 3, silent: ['east-2', 'east-3:8300'] }]);
    expect(await votersWithout(east.members(), 'new')).toBeUndefined();
  });
});

test('a seal that would shut out unrecorded nodes needs -force', async () => {
  const east = servers(4).sees(
    inGossip('Old', 'client'),
    inGossip('off', 'client', { status: 'failed' }),
    inGossip('gone', 'client', { status: 'left' }),
  );
  const text = 'The keys of old, off are not recorded, so they would be refused too.';
  expect(await plan(east, 'east-2')).toMatchObject({
    Refusals: [
      `${text} A node of "mobius start" is recorded when it runs this release: upgrade or start them first, or add -force.`,
    ],
    Warnings: [text],
  });
  expect(await plan(east, 'east-2', {}, true)).toMatchObject({ Refusals: [], Warnings: [text] });
});

test('a seal past the limit is refused even with -force', async () => {
  const keys = numbered('s', 32);
  const sealed = keys.map((PublicKey) =>
    expulsion(PublicKey, { Key: '', Seal: seal({ PublicKey, ...SIGNING }) }),
  );
  const { Refusals } = await plan(
    servers(4)
      .sealKeys(...keys)
      .expelled(...sealed),
    'east-2',
    {},
    true,
  );
  expect(Refusals).toEqual([expect.stringMatching(/^32 expelled nodes may know the key /)]);
});

describe('gateways', () => {
  const ONLY =
    'web has the only gateway, so east would be cut off from the other datacenters. First restart another server with -wan-address, or with -dial-out if the datacenter only dials out.';
  const WORKING =
    'web has the only gateway that works, so east would be cut off from the other datacenters. First start the other gateways again.';
  const FEDERATED = { others: () => ['west'] };

  /** Each gateway is given as its node, with `!` behind it if it has failed. */
  function withGateways(...gateways: readonly string[]): Leader {
    const east = servers(1).member('web');
    for (const [at, gateway] of gateways.entries()) {
      const [node, ID] = [gateway.replace('!', ''), `gateway-${at}`];
      east.service(node, { ...gatewayAt('10.9.0.1'), Service: 'mesh-gateway', ID });
      if (gateway !== node) east.check(node, { CheckID: ID, ServiceID: ID, Status: 'critical' });
    }
    return east;
  }

  test.each([
    [['Web'], [ONLY]],
    [['web!'], [ONLY]],
    [['web', 'web!', 'db!'], [WORKING]],
    [['web', 'db', 'db!'], []],
    [['web!', 'db!'], []],
    [['db'], []],
    [[], []],
  ])('of %j, the last one or the last that works needs -force', async (gateways, Warnings) => {
    const east = withGateways(...gateways);
    const Refusals = Warnings.map(
      (text) => `${text} If web is stolen and that cannot wait, add -force.`,
    );
    expect(await plan(east, 'web', FEDERATED)).toMatchObject({ Refusals, Warnings });
    expect(await plan(east, 'web', FEDERATED, true)).toMatchObject({ Refusals: [], Warnings });
  });

  const peering = withField(withField([], PEERING.ID, 'id'), PEERING.Name, 'partner');
  test.each<[string, (east: Leader) => Leader, number]>([
    ['nobody', (east) => east, 0],
    ['a site', (east) => east.site('shop'), 1],
    ['a hub', (east) => east.siteOf('hub'), 1],
    ['a cluster peer', (east) => east.put(peeringsTable, peering), 1],
  ])('the last one needs -force only if somebody uses it: %s', async (_, prepare, refusals) => {
    const { Refusals, Warnings } = await plan(prepare(withGateways('web')), 'web');
    expect([Refusals?.length, Warnings]).toEqual([refusals, [ONLY]]);
  });
});
