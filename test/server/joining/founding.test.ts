/** The tokens and policies that a founding or a join writes. */

import { expect, test } from 'vitest';
import { siteKeyFrom } from '../../../src/federation/sites/handshake.ts';
import {
  allTokens,
  usualRights,
  writeDatacenterAccess,
  writeNodeToken,
  writePolicy,
} from '../../../src/server/joining/access-writes.ts';
import { writeFounding } from '../../../src/server/joining/founding.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { authority, policy, token } from '../members/builders.ts';
import { failureOf, Leader, managedNode } from '../members/leader.ts';

const WEST = { datacenter: 'west', node: 'west-1', authorityPem: 'the CA\n' };
const uuid = (number: number) => `a${sessionId(number).slice(1)}`;
const FOUNDING = { founding: true, agentToken: uuid(1), replicationToken: uuid(3) };
const FILES = { read: async (file: string) => (file === 'gatewayToken' ? `${uuid(2)}\n` : '') };

/** Each token by its description, with its secret and the names of what it grants. */
function tokensOf(east: Leader) {
  const nameOf = ({ ID }: { readonly ID: string }) =>
    east.allPolicies.find((one) => one.ID === ID)?.Name;
  return Object.fromEntries(
    east.allTokens.map(({ Description, SecretID, Local, Policies, NodeIdentities }) => [
      Description,
      [
        SecretID,
        Local ? 'local' : 'global',
        ...(Policies ?? []).map(nameOf),
        ...(NodeIdentities ?? []),
      ],
    ]),
  );
}

test('a datacenter gets three global tokens with their usual rights, and its CA is published', async () => {
  const east = new Leader();
  const secrets = await writeDatacenterAccess(east.joining(), WEST);
  expect(tokensOf(east)).toEqual({
    'Datacenter west: agent west-1': [
      secrets.AgentToken,
      'global',
      { NodeName: 'west-1', Datacenter: 'west' },
    ],
    'Datacenter west: gateway': [
      secrets.GatewayToken,
      'global',
      'federation-gateway-west',
      'federation-discovery',
    ],
    'Datacenter west: replication': [secrets.ReplicationToken, 'global', 'federation-replication'],
  });
  expect(east.allPolicies.find(({ Name }) => Name === 'agent-ca-west')?.Rules).toBe('# the CA\n');
  expect(await writeDatacenterAccess(east.joining(), WEST)).toEqual(secrets);
  expect([east.allTokens.length, east.allPolicies.length]).toEqual([3, 4]);
});

test('a shared policy that an operator has adapted is linked, and not overwritten', async () => {
  const adapted = policy('federation-replication', '', { Rules: 'adapted' });
  const east = new Leader().policies(adapted);
  await writeDatacenterAccess(east.joining(), WEST);
  expect(east.allPolicies).toContainEqual(adapted);
});

test('a token links its policy by the ID alone, because the policy may be renamed', async () => {
  const shared = policy('federation-replication');
  const rights = await usualRights(new Leader().policies(shared).joining(), 'west', 'replication');
  expect(rights).toEqual({ Policies: [{ ID: shared.ID, Name: '' }] });
});

test('a policy that is written again keeps its ID, and gets another hash', async () => {
  const east = new Leader();
  const write = async (Rules: string) => {
    await writePolicy(east.joining(), { Name: 'a', Description: '', Datacenters: null, Rules });
    return east.allPolicies[0];
  };
  const [first, second] = [await write('one'), await write('two')];
  expect(second).toMatchObject({ ID: first?.ID, Rules: 'two' });
  expect(second?.Hash).not.toEqual(first?.Hash);
});

test('a node gets a local token, even if its name has a global one', async () => {
  const east = new Leader().tokens(token('global', 'Datacenter east: agent web'));
  const SecretID = await writeNodeToken(east.joining(), 'web');
  const NodeIdentities = [{ NodeName: 'web', Datacenter: 'east' }];
  expect(east.allTokens.find((one) => one.SecretID === SecretID)).toMatchObject({
    Local: true,
    NodeIdentities,
  });
  expect(await writeNodeToken(east.joining(), 'web')).toBe(SecretID);
  expect(allTokens(east.view)).toHaveLength(2);
});

test('after a rotation a node gets a token with its mark, and not the replaced one', async () => {
  const tokens = { version: 1, mark: 'a1234567', alone: false };
  const east = new Leader()
    .record('members-secret-rotation', { datacenters: [['east', { tokens }]] })
    .tokens(token('old', 'Datacenter east: agent web', { Local: true }));
  await writeNodeToken(east.joining(), 'web');
  expect(east.accessors).toEqual([expect.stringMatching(/^a1234567-/), 'old']);
});

test('the first datacenter stores its CA, and tokens with the secrets that its server uses', async () => {
  const east = new Leader();
  await writeFounding(east.joining(), managedNode(FOUNDING, FILES));
  expect(Object.entries(tokensOf(east)).map(([purpose, [secret]]) => [purpose, secret])).toEqual([
    ['Datacenter east: agent east-1', uuid(1)],
    ['Datacenter east: gateway', uuid(2)],
    ['Datacenter east: replication', uuid(3)],
  ]);
  expect(east.records('')).toEqual({ 'agent-ca': authority('east') });
});

test('an invited datacenter stores only its CA', async () => {
  const east = new Leader();
  await writeFounding(east.joining(), managedNode({ ...FOUNDING, invitation: 'a' }));
  expect([east.index, east.records('')]).toEqual([1, { 'agent-ca': authority('east') }]);
});

test('an untrusted site also stores its hub, and the key with which it proves its name', async () => {
  const east = new Leader();
  const hub = { datacenter: 'hub', addresses: ['10.8.0.1:8443'], authority: 'the CA' };
  await writeFounding(
    east.joining(),
    managedNode({ ...FOUNDING, site: { invitation: 'a', hub } }, FILES),
  );
  const keyPem = siteKeyFrom(authority('east').keyPem);
  expect(east.records('members-secret-')).toEqual({
    hub: { name: 'hub', keyPem, places: [hub], partners: [] },
  });
});

test('nothing is founded by a later server, a second time, or without the CA', async () => {
  const [empty, founded] = [new Leader(), new Leader().founded('east 2')];
  await writeFounding(empty.joining(), managedNode({ ...FOUNDING, founding: false }, FILES));
  await writeFounding(founded.joining(), managedNode(FOUNDING, FILES));
  const lacking = managedNode(FOUNDING, { authority: async () => undefined });
  expect(await failureOf(writeFounding(empty.joining(), lacking))).toBe(
    '/data/authority is missing',
  );
  expect([empty.index, founded.index]).toEqual([0, 1]);
});
