/** Goal: the new server takes the place of the lost ones, and gets only what it must have. */

import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { ordersIn, writeOrders, writeSetup } from '../../../src/federation/backups/records.ts';
import { changeIn, writeChange } from '../../../src/federation/charter/change.ts';
import { writeCharter } from '../../../src/federation/charter/charter.ts';
import { pinOf } from '../../../src/federation/joining/authority.ts';
import type { Invitation } from '../../../src/federation/joining/invitation.ts';
import { ManagedNode, NodeFolder } from '../../../src/federation/joining/node-folder.ts';
import { found } from '../../../src/federation/joining/setup.ts';
import { digestOf } from '../../../src/federation/members/digest.ts';
import { passesOf } from '../../../src/federation/members/pass-uris.ts';
import { createSealKey } from '../../../src/federation/members/passes.ts';
import {
  expulsionsIn,
  isByRestore,
  keptTokensIn,
  membersIn,
  writeExpulsion,
  writeMember,
} from '../../../src/federation/members/records.ts';
import { lineageIn } from '../../../src/federation/replication/identity.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { DirEntry, KVSRequest } from '../../../src/model/kv/kv.ts';
import { directoryUsesIn, writeDirectoryUses } from '../../../src/server/backups/share.ts';
import { allTokens } from '../../../src/server/joining/access-writes.ts';
import { storeAuthority, storedAuthority } from '../../../src/server/joining/records.ts';
import { contentsOf, isPlain } from '../../../src/server/restoring/contents.ts';
import * as steps from '../../../src/server/restoring/datacenter.ts';
import type { Draft } from '../../../src/server/restoring/draft.ts';
import * as succession from '../../../src/server/restoring/succession.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { listNodes } from '../../../src/state/store/index.ts';
import {
  federationState,
  systemMetadataEntries,
} from '../../../src/state/store/read/small-tables.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { goTimeFromUnixMs } from '../../../src/wire/msgpack/time.ts';
import { DAY, errorOf, hostInMemory, NOW, upTo } from '../../federation/backups/builders.ts';
import { recordIn, writeRecord } from '../../support/raw-rows.ts';
import { SETUP } from '../backups/leader.ts';
import {
  ALL_RIGHTS,
  addNode,
  addTokens,
  answerOf,
  authorityOf,
  charterOf,
  emptyDraft,
  expulsionOf,
  gateway,
  idOf,
  setGateways,
  tokenOf,
  tokensIn,
} from './drafts.ts';
import { at, eastDraft, ORDER, serverOf, trust } from './federation.ts';

const rowsIn = ({ store }: Draft) =>
  systemMetadataEntries(store.view()).result.map(({ Key }) => Key);
const nodesIn = ({ store }: Draft) =>
  Array.from(listNodes(store.view()).result, ({ Node }) => Node);
const emptyFolder = () => new NodeFolder(hostInMemory().disk, '/data');
const CONSUL = { Service: NodeService.of({ ID: 'consul', Service: 'consul' }) };
const INVITED = { ...ORDER, invitation: { id: 'invitation' } as Invitation };
const NOBODY = { others: new Map(), answers: [] };

function standingOf(more: Partial<steps.Standing> = {}): steps.Standing {
  return {
    ...{ authority: authorityOf('east'), identity: serverOf('east'), caPem: [], endorsement: 'e' },
    ...{ gossipKey: 'old', primary: 'east', primaryGateways: [at(1)], ...more },
  };
}

describe('the contents of a backup', () => {
  const START = '"mobius start -restore"';
  const BY_HAND = 'with "mobius snapshot restore", into servers that were set up by hand';

  test('are counted, and name the command that restores them', async () => {
    const draft = await eastDraft();
    await addNode(draft, 'other', CONSUL);
    expect(contentsOf(draft)).toEqual({
      holds:
        '0 keys, 2 nodes, 1 service instance, 0 config entries, 3 ACL tokens, up to raft index 100',
      restoredBy: `as the datacenter east, with ${START}`,
    });
    await writeRecord(draft.raftApply, 'agent-ca', null);
    expect(contentsOf(draft).restoredBy).toBe(
      `as the datacenter east, with ${START} and a new invitation: it lacks the key of the certificate authority`,
    );
  });

  test.each([
    [1, 'gateway'],
    [2, 'replication'],
  ])('cannot be restored without token %i, for the %s', async (number, use) => {
    const draft = await eastDraft();
    await succession.deleteTokens(draft, ({ AccessorID }) => AccessorID === idOf(number));
    expect(await errorOf(() => contentsOf(draft))).toBe(
      `the backup has no ${use} token of east: take another one`,
    );
  });

  test.each([
    [['dc1', ''], `with ${START}, as dc1 without a federation`],
    [['dc1', 'east'], BY_HAND],
  ])('of servers of %j without ACLs are restored %s', async (names, text) => {
    const draft = emptyDraft();
    for (const Datacenter of names)
      await addNode(draft, `of-${Datacenter}`, { Datacenter, ...CONSUL });
    expect(contentsOf(draft).restoredBy).toBe(text);
    await addTokens(draft, tokenOf(1, ''));
    expect([isPlain(draft), contentsOf(draft).holds]).toEqual([
      false,
      expect.stringContaining('1 ACL token,'),
    ]);
  });

  test('are of the datacenter that their authority is for', async () => {
    const draft = await eastDraft();
    await storeAuthority(draft.raftApply, 'agent-ca', authorityOf('west'));
    expect(steps.datacenterIn(draft)).toBe('west');
  });
});

describe('the credentials from a backup', () => {
  const lifeOf = (standing: steps.Standing | undefined) =>
    Date.parse(new X509Certificate(standing?.identity.certPem ?? '').validTo) - NOW;

  test('are a certificate by its authority, with a pass of each seal, and its setup', async () => {
    const draft = await eastDraft('west');
    const endorsement = authorityOf('north').certPem;
    await writeSetup(draft.raftApply, { ...SETUP, primary: 'west', endorsement });
    await createSealKey(draft.raftApply, draft.random);
    const standing = await steps.standingIn(emptyFolder(), draft, ORDER);
    const [own, west] = [authorityOf('east'), authorityOf('west')];
    expect(standing).toMatchObject({
      ...{ authority: own, caPem: [own.certPem, own.certPem, west.certPem], endorsement },
      ...{ gossipKey: 'gossip', primary: 'west', primaryGateways: SETUP.primaryGateways },
    });
    const certPem = standing?.identity.certPem ?? '';
    expect(new X509Certificate(certPem).subjectAltName).toContain('DNS:new.server.east.consul');
    expect([certPem.endsWith(endorsement), passesOf(certPem).length, lifeOf(standing)]).toEqual([
      true,
      1,
      DAY,
    ]);
  });

  test('of an earlier release take the setup from the data directory of that datacenter', async () => {
    const draft = await eastDraft();
    await writeRecord(draft.raftApply, 'members-secret-backup-setup', null);
    const [{ world }, files] = [hostInMemory(), emptyFolder()];
    await found(world, files, { ...ORDER.place, datacenter: 'north' }, DAY);
    const bare = await steps.standingIn(files, draft, ORDER);
    const defaults = {
      endorsement: '',
      gossipKey: undefined,
      primary: 'east',
      primaryGateways: [],
    };
    expect([bare, lifeOf(bare)]).toMatchObject([defaults, 90 * DAY]);
    const followed = { name: 'west', clusterId: '', generation: 1, epoch: '', index: 1, atMs: 1 };
    await writeRecord(draft.raftApply, 'primary-followed', followed);
    expect((await steps.standingIn(emptyFolder(), draft, ORDER))?.primary).toBe('west');
    const { record } = await found(world, files, ORDER.place, DAY);
    expect((await steps.standingIn(files, draft, ORDER))?.gossipKey).toBe(record.gossipKey);
  });

  test('need an invitation if it lacks the key of the authority', async () => {
    expect(await errorOf(steps.standingIn(emptyFolder(), emptyDraft(), ORDER))).toContain(
      'the snapshot was saved from another datacenter, and lacks the key of east. Take one of its own backups, or a new invitation',
    );
    expect(await steps.standingIn(emptyFolder(), emptyDraft(), INVITED)).toBeUndefined();
  });

  test.each([
    ['client', 'the backup has a node client that is no server: choose another -node'],
    ['OLD', 'no error'],
    ['second', 'no error'],
  ])('for the node name %s: %s', async (node, text) => {
    const draft = await eastDraft();
    await addNode(draft, 'client');
    await addNode(draft, 'second', CONSUL);
    const order = { ...INVITED, place: { ...ORDER.place, node } };
    expect(await errorOf(steps.standingIn(emptyFolder(), draft, order))).toBe(text);
  });
});

describe('the restored state', () => {
  test('forgets invitations, upkeep and running changes, and writes nothing else', async () => {
    const draft = emptyDraft();
    for (const key of ['upkeep-a', 'invitation-a', 'my-upkeep-a'])
      await writeRecord(draft.raftApply, key, {});
    await succession.forgetUnfinished(draft);
    expect([rowsIn(draft), draft.writes()]).toEqual([['my-upkeep-a'], 5]);
    await writeChange(draft.raftApply, { id: 'a', name: 'west', phase: 'removing' });
    await succession.forgetUnfinished(draft);
    expect(changeIn(draft.view())).toBeNull();
  });

  test('keeps the warnings that were accepted', async () => {
    const draft = emptyDraft();
    await writeRecord(draft.raftApply, 'upkeep-accepted-spare.server:east', {});
    await succession.forgetUnfinished(draft);
    expect(rowsIn(draft)).toEqual(['upkeep-accepted-spare.server:east']);
  });

  test.each([
    [{ keepers: ['west'], recipients: [] }],
    [{ keepers: ['west'], recipients: ['key'] }],
  ])('keeps the orders %j and the mounts of the share', async (orders) => {
    const draft = emptyDraft();
    await writeOrders(draft.raftApply, { ...orders, ordered: 3 });
    await writeDirectoryUses(draft.raftApply, [{ node: 'old', path: '/mnt/b', mount: '/mnt' }]);
    await succession.forgetUnfinished(draft);
    expect(ordersIn(draft.view())).toEqual({ ...orders, ordered: 0 });
    expect(directoryUsesIn(draft.view())).toEqual([{ node: '', path: '/mnt/b', mount: '/mnt' }]);
  });

  test('forgets the former authority after an invitation, but not who signs its backups', async () => {
    const draft = emptyDraft();
    const stay = ['members-expelled-a', 'my-agent-ca'].concat(
      ['ledger', 'proofs', 'signer'].map((name) => `members-secret-backup-${name}`),
    );
    const gone = [
      'agent-ca-endorser',
      'members-node-a',
      'members-secret-backup-signer2',
      'upkeep-a',
    ];
    for (const key of [...stay, ...gone]) await writeRecord(draft.raftApply, key, {});
    await addTokens(
      draft,
      tokenOf(1, 'Datacenter east: gateway'),
      tokenOf(2, 'Datacenter west: gateway'),
    );
    const standing = standingOf({ authority: authorityOf('east', 2) });
    await steps.updateState({ draft, order: ORDER, standing }, NOBODY);
    expect([tokensIn(draft), rowsIn(draft).length]).toEqual([[1, 2], 8]);
    await steps.updateState({ draft, order: INVITED, standing }, NOBODY);
    expect([tokensIn(draft), rowsIn(draft)]).toEqual([[2], ['agent-ca', ...stay].sort()]);
    expect(storedAuthority(draft.view(), 'agent-ca')).toMatchObject(authorityOf('east', 2));
  });

  test('expels each lost server once, and has the new one as its only server', async () => {
    const draft = await eastDraft();
    const member = (name: string, role: 'server' | 'client') =>
      writeMember(draft.raftApply, { name, role, spki: btoa(name), sinceMs: 0 });
    for (const name of ['old', 'off']) await member(name, 'server');
    for (const name of ['client', 'thief']) await member(name, 'client');
    await writeExpulsion(draft.raftApply, expulsionOf('thief', { Key: digestOf('thief') }));
    await addNode(draft, 'consul', { ID: idOf(2), ...CONSUL });
    await addNode(draft, 'client');
    const agents = ['old', 'consul', 'thief', 'new', 'client'];
    await addTokens(
      draft,
      ...agents.map((name, at) => tokenOf(11 + at, `Datacenter east: agent ${name}`)),
    );
    await setGateways(draft, 'east', gateway(1));
    const answers = [answerOf({ ServerIDs: [1, 2, 3].map(idOf) })];
    const successor = { draft, order: ORDER, standing: standingOf() };
    const node = await steps.replaceLostServers(successor, { ...NOBODY, answers });
    const replaces = ['00000001', '00000002', '00000003'];
    expect(node).toEqual({ ...standingOf(), answers, replaces, invitation: '' });
    const expelled = expulsionsIn(draft.view()).filter(isByRestore);
    const common = { Datacenter: 'east', Role: 'server', AtMs: NOW };
    expect(expelled.sort((a, b) => a.NodeID.localeCompare(b.NodeID))).toMatchObject([
      { ...common, Node: 'off', NodeID: '', Key: digestOf('off'), Tokens: [] },
      { ...common, Node: 'old', NodeID: idOf(1), Key: digestOf('old'), Tokens: [idOf(11)] },
      { ...common, Node: 'consul', NodeID: idOf(2), Key: '', Tokens: [idOf(12)] },
      { ...common, Node: '', NodeID: idOf(3), Key: '', Tokens: [] },
    ]);
    const spki = serverOf('east').spki.toString('base64');
    const members = [{ name: 'client' }, { name: 'new', role: 'server', spki, sinceMs: NOW }];
    expect(membersIn(draft.view())).toMatchObject(members);
    expect([tokensIn(draft), nodesIn(draft)]).toEqual([[1, 2, 3, 15], ['client']]);
    expect(federationState(draft.view(), 'east').result?.MeshGateways).toBeNull();
    expect(lineageIn(draft.view())).toBeNull();
  });

  const others = new Map([['west', []]]);

  test('of the primary begins a lineage that is later than all that the others have', async () => {
    const draft = emptyDraft();
    await writeCharter(draft.raftApply, { charter: charterOf(1, 'east') });
    const before = {
      name: 'east',
      clusterId: 'c',
      generation: 1,
      epoch: 'e',
      term: 2,
      earlier: [],
    };
    await writeRecord(draft.raftApply, 'primary-lineage', { ...before, restoredAtMs: 0 });
    const answers = [answerOf({ AtMs: NOW + 7, ServerIDs: upTo(20).map(idOf) }), answerOf()];
    const successor = { draft, order: INVITED, standing: standingOf({ primary: 'west' }) };
    const node = await steps.replaceLostServers(successor, { others, answers });
    expect(node).toMatchObject({
      primary: 'east',
      invitation: 'invitation',
      replaces: { length: 12 },
    });
    const lineage = {
      name: 'east',
      generation: 4,
      term: 9,
      restoredAtMs: NOW + 8,
      earlier: [['e', 100]],
    };
    expect(lineageIn(draft.view())).toMatchObject(lineage);
  });

  test.each([
    ['east', true],
    ['west', false],
  ])('with the primary %s and no lineage gets one: %s', async (primary, hasOne) => {
    const draft = emptyDraft();
    const successor = { draft, order: ORDER, standing: standingOf({ primary }) };
    await steps.replaceLostServers(successor, { ...NOBODY, others });
    expect(recordIn(draft.view(), 'primary-lineage') !== null).toBe(hasOne);
  });

  test('has the living clients to join, unless their authority was replaced', async () => {
    const draft = emptyDraft();
    const add = (Node: string, statuses: Record<string, string>) =>
      addNode(draft, Node, {
        Checks: Object.entries(statuses).map(([CheckID, Status]) =>
          HealthCheck.of({ Node, CheckID, Status }),
        ),
      });
    await add('a-failed', { serfHealth: 'critical', web: 'passing' });
    for (const at of upTo(65)) await add(`c${at + 10}`, { serfHealth: 'passing', web: 'critical' });
    expect(steps.clientsToJoin(draft, ORDER).size).toBe(64);
    await writeSetup(draft.raftApply, { ...SETUP, clients: [['c11', at(7)]] });
    expect([...steps.clientsToJoin(draft, ORDER)].slice(0, 2)).toEqual([
      ['c10', '127.0.0.2:8301'],
      ['c11', at(7)],
    ]);
    expect(steps.clientsToJoin(draft, INVITED).size).toBe(0);
  });
});

describe('the files of the new server', () => {
  async function written(draft: Draft, more: Partial<steps.RestoredNode> = {}, held?: string) {
    const files = emptyFolder();
    if (held !== undefined) await files.write('managementToken', `${held}\n`);
    const facts = { ...standingOf(), answers: [], replaces: ['r'], invitation: 'i', ...more };
    await steps.writeFiles(files, draft, ORDER.place, facts);
    return { files, record: (await ManagedNode.open(files))?.record };
  }

  test('have its certificate, the trusted authorities, its tokens and its record', async () => {
    const draft = await eastDraft('west');
    await writeExpulsion(draft.raftApply, expulsionOf('a'));
    const { files, record } = await written(draft);
    const agent = allTokens(draft.view()).find(
      (one) => one.Description === 'Datacenter east: agent new',
    );
    expect(record).toEqual({
      ...{ ...ORDER.place, role: 'server', invitation: 'i', founding: false, api: '' },
      ...{ primary: 'east', primaryGateways: [], gossipKey: 'old', servers: [], endorsement: 'e' },
      ...{ certificateLifeMs: DAY, agentToken: agent?.SecretID, replicationToken: idOf(1002) },
      ...{ expulsions: [expulsionOf('a')], replaces: ['r'] },
    });
    const names = [
      'managementToken',
      'gatewayToken',
      'key',
      'certificate',
      'authorityKey',
      'trusted',
    ] as const;
    expect(await Promise.all(names.map((name) => files.read(name)))).toEqual([
      ...[`${idOf(1003)}\n`, `${idOf(1001)}\n`, serverOf('east').keyPem, serverOf('east').certPem],
      ...[authorityOf('east').keyPem, authorityOf('east').certPem + authorityOf('west').certPem],
    ]);
  });

  test('trust the former authority only while a rotation replaces it', async () => {
    const [former, next] = [authorityOf('east'), authorityOf('east', 2)];
    const trustedWith = async (draft: Draft, authority: steps.Standing['authority']) =>
      (await written(draft, { authority })).files.read('trusted');
    expect(await trustedWith(await eastDraft(), next)).toBe(next.certPem);
    const successor = { ...next, former: [pinOf(former.certPem)] };
    expect(await trustedWith(await eastDraft(), successor)).toBe(former.certPem);
    const unlisted = emptyDraft();
    await addTokens(
      unlisted,
      tokenOf(1, 'Datacenter east: gateway'),
      tokenOf(2, 'Datacenter east: replication'),
    );
    await trust(unlisted, 'west');
    expect(await trustedWith(unlisted, successor)).toBe(authorityOf('west').certPem + next.certPem);
  });

  test('have the present gossip key and gateways of the primary, if they are known', async () => {
    const draft = await eastDraft();
    const { record } = await written(draft, { primary: 'west', gossipKey: undefined });
    expect([record?.primaryGateways, atob(record?.gossipKey ?? '').length]).toEqual([[at(1)], 32]);
    await setGateways(draft, 'west', gateway(2));
    const answers = [answerOf(), answerOf({ GossipKey: 'new' })];
    const present = { primaryGateways: [at(2)], gossipKey: 'new' };
    expect((await written(draft, { primary: 'west', answers })).record).toMatchObject(present);
  });

  test.each([
    ['has all rights', ALL_RIGHTS, 1004],
    ['has not', {}, 1003],
    ['expires', { ...ALL_RIGHTS, ExpirationTime: goTimeFromUnixMs(NOW + DAY) }, 1003],
  ])("keep the operator's token only if it %s: %#", async (_, rights, secret) => {
    const draft = await eastDraft();
    await addTokens(draft, tokenOf(4, 'held', rights));
    const { files } = await written(draft, {}, idOf(1004));
    expect(await files.read('managementToken')).toBe(`${idOf(secret)}\n`);
  });

  test.each([
    ['east', false],
    ['west', true],
  ])(
    'get a new management token if there is none; with the primary %s it is local: %s',
    async (primary, Local) => {
      const draft = await eastDraft();
      await succession.deleteTokens(draft, ({ AccessorID }) => AccessorID === idOf(3));
      const secret = (
        await (await written(draft, { primary })).files.read('managementToken')
      ).trim();
      const token = allTokens(draft.view()).find(({ SecretID }) => SecretID === secret);
      const Policies = [{ ID: ALL_RIGHTS.Policies[0]?.ID }];
      expect(token).toMatchObject({ Description: 'Master Token', Local, Policies });
      expect(keptTokensIn(draft.view())).toEqual([token?.AccessorID]);
    },
  );
});

test('the contents of a backup are counted in the singular and the plural', async () => {
  const draft = await eastDraft();
  for (const Service of ['a', 'b'])
    await addNode(draft, 'old', { ID: idOf(1), Service: NodeService.of({ ID: Service, Service }) });
  const key = KVSRequest.of({ Op: 'set', DirEnt: DirEntry.of({ Key: 'a' }) });
  await draft.raftApply(COMMAND_TYPES.KVS, KVSRequest, key);
  const Entry = configEntryRow(encode(any, { Kind: 'service-defaults', Name: 'a' }));
  const entry = { Kind: Entry.Kind, Datacenter: '', Op: 'upsert', Token: '', Entry };
  await draft.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, entry);
  expect(contentsOf(draft).holds).toContain('1 key, 1 node, 2 service instances, 1 config entry,');
});

test('an authority that is not limited to one datacenter names none', async () => {
  const draft = emptyDraft();
  const { certPem, keyPem } = serverOf('east');
  await storeAuthority(draft.raftApply, 'agent-ca', { certPem, keyPem });
  expect(steps.datacenterIn(draft)).toBeUndefined();
});

test('a deletion of no tokens writes nothing to raft', async () => {
  const draft = emptyDraft();
  await succession.deleteTokens(draft, () => true);
  expect(draft.writes()).toBe(0);
});
