// The dialogs that change acceptances, backups, members, nodes and peers.

import type { Page } from 'playwright-core';
import { expect } from 'vitest';
import type { Overview } from '../../../../src/model/federation/overview.ts';
import { until } from '../../program.ts';
import { READY_MS } from '../../started-nodes.ts';
import { visit } from '../browser.ts';
import { press, pressAt } from '../editing.ts';
import type { DialogCase, DialogLab } from './lab.ts';

const rowOf = (page: Page, text: string) => page.getByRole('row').filter({ hasText: text });
const lineOf = (page: Page, text: string) => page.getByRole('listitem').filter({ hasText: text });

async function readAccepted(lab: DialogLab): Promise<readonly string[]> {
  const { Accepted, Dormant } = await lab.ask<Overview>('GET', 'overview');
  return [...(Accepted ?? []), ...(Dormant ?? [])].map(({ Key }) => Key).sort();
}

async function acceptOnly(lab: DialogLab, ...keys: readonly string[]): Promise<void> {
  for (const key of await readAccepted(lab))
    await lab.ask('DELETE', `overview/accepted?key=${key}`);
  for (const key of keys) await lab.ask('PUT', `overview/accepted?key=${key}`);
}

const ONE_SERVER = 'spare.server:west';
/** A public key of age, whose secret half no test needs. */
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';

interface BackupStatus {
  readonly Stores: readonly { readonly Store: string }[];
  readonly Ordered: number;
  readonly RecoveryKeys: number;
}

const backupsOf = (lab: DialogLab) =>
  lab.ask<BackupStatus>('GET', 'operator/backups/status?dc=west');
const orderBackups = (lab: DialogLab, query: string) =>
  lab.ask('PUT', `operator/backups?${query}`, undefined, 'west');
const addKeeper = (lab: DialogLab) => orderBackups(lab, `add-keeper=hub&recipients=${RECIPIENT}`);

async function readStores(lab: DialogLab) {
  const { Stores, RecoveryKeys } = await backupsOf(lab);
  return { stores: Stores.map(({ Store }) => Store), RecoveryKeys };
}

const INVITATIONS = 'operator/federation/invitations';

async function readInvitations(lab: DialogLab, name: string) {
  const lists = ['hub', 'west'].map((dc) => lab.list(`${INVITATIONS}?dc=${dc}`, name));
  return (await Promise.all(lists)).map((all) =>
    all.map(({ ID: _, ...one }) => {
      const hours = Math.round((Date.parse(String(one['ExpiresAt'])) - Date.now()) / 3_600_000);
      return { hours, ...one };
    }),
  );
}

function invite(kind: string): DialogCase {
  const isNode = kind === 'server' || kind === 'client';
  const one = [{ Kind: kind, State: 'open', hours: 24 }];
  return {
    ...{
      title: kind,
      verb: 'Make the invitation',
      read: readInvitations,
      leaves: isNode ? [[], one] : [one, []],
    },
    async open(page, name) {
      await pressAt(page, 'machines?dc=west', 'Invite');
      await page.getByLabel('It joins as').selectOption(kind);
      await page.getByLabel('Name of the').fill(name);
      await page.getByLabel('Valid for').selectOption('24h');
    },
  };
}

interface Peer {
  readonly ID: string;
  readonly Node: string;
  readonly Leader: boolean;
  readonly Voter: boolean;
}

async function readServers(lab: DialogLab): Promise<readonly Peer[]> {
  const { Servers } = await lab.ask<{ Servers: Peer[] }>('GET', 'operator/raft/configuration');
  return Servers.map(({ ID, Node, Leader, Voter }) => ({ ID, Node, Leader, Voter })).toSorted(
    (a, b) => a.Node.localeCompare(b.Node),
  );
}

async function letFirstServerLead(lab: DialogLab): Promise<void> {
  await expect
    .poll(async () => (await readServers(lab)).filter(({ Voter }) => Voter), { timeout: READY_MS })
    .toHaveLength(3);
  const [first] = await readServers(lab);
  if (!first?.Leader) await lab.ask('POST', `operator/raft/transfer-leader?id=${first?.ID}`);
  await expect
    .poll(() => readServers(lab), { timeout: READY_MS })
    .toMatchObject([{ Leader: true }, {}, {}]);
}

async function joinClient(lab: DialogLab, name: string): Promise<void> {
  await lab.join('client', name);
  await until('its node', READY_MS, async () => (await lab.list('catalog/nodes', name)).length > 0);
}

async function readMember(lab: DialogLab, name: string) {
  const members = await lab.list('operator/federation/members', name);
  return {
    states: members.map(({ State }) => State),
    nodes: await lab.list('catalog/nodes', name),
  };
}

async function lockKey(lab: DialogLab, name: string): Promise<void> {
  const node = { Datacenter: 'west', Node: name, Address: '192.0.2.1' };
  await lab.ask('PUT', 'catalog/register', { ...node, Service: { Service: name } });
  const session = { Name: name, Node: name, NodeChecks: [] };
  const { ID } = await lab.ask('PUT', 'session/create?dc=west', session);
  await lab.ask('PUT', `kv/${name}?dc=west&acquire=${ID}`, 'held');
}

async function readNode(lab: DialogLab, name: string) {
  const paths = ['catalog/nodes', `catalog/service/${name}`, 'session/list', `kv/${name}`];
  return Promise.all(paths.map((path) => lab.list(`${path}?dc=west`, name)));
}

const maintenance = (verb: 'Begin' | 'End'): DialogCase => ({
  ...{ title: verb, verb, leaves: verb === 'Begin' ? [{ Status: 'critical' }] : [] },
  prepare: (lab) => lab.ask('PUT', `agent/maintenance?enable=${verb === 'End'}`),
  open: (page) => pressAt(page, 'nodes/hub-1', `${verb} maintenance`),
  read: (lab) => lab.list('health/node/hub-1', '_node_maintenance'),
});

async function readPeerings(lab: DialogLab, name: string) {
  const all = await lab.list('peerings', name);
  return all.map(({ Name, State, Meta, Remote }) => ({ Name, State, Meta, Remote }));
}

export const OPERATION_DIALOGS = {
  'accept-warning': [
    {
      ...{
        title: 'one server',
        verb: 'Accept',
        prepare: (lab) => acceptOnly(lab),
        read: readAccepted,
        leaves: [ONE_SERVER],
      },
      open: (page) => press(lineOf(page, 'west has one server'), 'Accept'),
    },
  ],
  'accept-warnings': [
    {
      ...{
        title: 'no copies',
        verb: 'Accept',
        read: readAccepted,
        leaves: expect.arrayContaining(['backup.no-copy:hub', 'backup.no-copy:west']),
      },
      // The button is for the kind of the first warning.
      async prepare(lab) {
        await acceptOnly(lab);
        const { Problems } = await lab.ask<Overview>('GET', 'overview');
        const others = Problems.filter(
          ({ Kind, Acceptable }) => Acceptable && Kind !== 'backup.no-copy',
        );
        await acceptOnly(lab, ...others.map(({ Key }) => Key));
      },
      open: (page) => press(page, 'Accept 2 similar warnings…'),
    },
  ],
  'take-back-acceptance': [
    {
      ...{
        title: 'one server',
        verb: 'Show it again',
        prepare: (lab) => acceptOnly(lab, ONE_SERVER),
        read: readAccepted,
        leaves: [],
      },
      async open(page) {
        await page.getByText('1 accepted warning').click();
        await press(page, 'Take back');
      },
    },
  ],
  'back-up': [
    {
      ...{ title: 'west', verb: 'Back up', leaves: true },
      async prepare(lab) {
        lab.pasted = `${(await backupsOf(lab)).Ordered}`;
      },
      open: (page) => pressAt(page, 'backups/west', 'Back up now'),
      read: async (lab) => (await backupsOf(lab)).Ordered > Number(lab.pasted),
    },
  ],
  'add-keeper': [
    {
      ...{
        title: 'the hub',
        verb: 'Add the keeper',
        read: readStores,
        leaves: { stores: ['local', expect.stringContaining('hub')] },
      },
      prepare: (lab) => addKeeper(lab).then(() => orderBackups(lab, 'remove-keeper=hub')),
      open: (page) => pressAt(page, 'backups/west', 'Add'),
    },
  ],
  'remove-keeper': [
    {
      ...{
        title: 'the hub',
        verb: 'Stop',
        prepare: addKeeper,
        read: readStores,
        leaves: { stores: ['local'] },
      },
      open: (page) => pressAt(page, 'backups/west', 'Stop'),
    },
  ],
  'invite-machine': ['site', 'datacenter', 'server', 'client'].map(invite),
  'revoke-invitation': [
    {
      ...{
        title: 'in west',
        verb: 'Revoke',
        read: readInvitations,
        leaves: [[], [{ State: 'revoked' }]],
      },
      prepare: (lab, name) => lab.ask('PUT', `${INVITATIONS}?dc=west&kind=client&name=${name}`),
      open: (page, name) => pressAt(page, `machines?q=${name}`, `Revoke the invitation of ${name}`),
    },
  ],
  'expel-machine': [
    {
      ...{
        title: 'a client agent',
        verb: 'Expel for good',
        asks: true,
        prepare: joinClient,
        read: readMember,
        leaves: { states: ['expelled'], nodes: [] },
      },
      open: (page, name) => pressAt(page, `machines?q=${name}`, `Expel ${name}`),
    },
  ],
  'force-leave-node': [
    {
      ...{ title: 'a killed agent', verb: 'Force out', read: readMember, leaves: { nodes: [] } },
      prepare: (lab, name) => joinClient(lab, name).then(() => lab.kill(name)),
      open: (page, name) => pressAt(page, `nodes/${name}`, 'Force out'),
    },
  ],
  'remove-site': [
    {
      ...{ title: 'with a share', verb: 'Remove for good', asks: true, leaves: [[], [], []] },
      async prepare(lab, name) {
        await lab.join('site', name);
        await lab.kill(name);
        await lab.hub.output(`kv share ${name}/ ${name}`);
      },
      open: (page, name) => pressAt(page, `machines?q=${name}`, `Remove ${name}`),
      read: async (lab, name) => [
        await lab.list('operator/federation/sites', name),
        await readPeerings(lab, name),
        JSON.stringify(await lab.ask('GET', 'operator/kv-shares')).match(name) ?? [],
      ],
    },
  ],
  'switch-maintenance': [maintenance('Begin'), maintenance('End')],
  'deregister-node': [
    {
      ...{
        title: 'with a lock',
        verb: 'Deregister',
        prepare: lockKey,
        read: readNode,
        leaves: [[], [], [], [{ Key: 'NAME' }]],
      },
      open: (page, name) => pressAt(page, `nodes/${name}?dc=west`, 'Deregister'),
    },
  ],
  'end-session': [
    {
      ...{
        title: 'with a lock',
        verb: 'End the session',
        prepare: lockKey,
        read: readNode,
        leaves: [[{}], [{}], [], [{ Key: 'NAME' }]],
      },
      open: (page, name) => pressAt(page, `nodes/${name}?dc=west`, 'End'),
    },
  ],
  'add-peer': [
    {
      ...{
        title: 'by a new token',
        verb: 'Make a token',
        read: readPeerings,
        leaves: [{ State: 'PENDING' }],
      },
      async open(page, name) {
        await visit(page, 'peers?add=1');
        await page.getByLabel('Your name for the peer').fill(name);
      },
    },
    {
      title: 'under the name of a deleted peer with exports',
      verb: 'Make a token anyway',
      read: readPeerings,
      leaves: [{ State: 'PENDING' }],
      async prepare(lab, name) {
        await lab.ask('POST', 'peering/token', { PeerName: name });
        const Services = [{ Name: 'db', Consumers: [{ Peer: name }] }];
        await lab.ask('PUT', 'config', { Kind: 'exported-services', Name: 'default', Services });
        await lab.ask('DELETE', `peering/${name}`);
        await until(
          'no peering',
          READY_MS,
          async () => (await readPeerings(lab, name)).length === 0,
        );
      },
      async open(page, name) {
        await visit(page, 'peers?add=1');
        await page.getByLabel('Your name for the peer').fill(name);
        await press(page.getByRole('dialog'), 'Make a token');
        await page.getByText('A deleted peer has had this name').waitFor();
      },
    },
    {
      ...{
        title: "by the peer's token",
        verb: 'Connect',
        read: readPeerings,
        leaves: [{ State: 'ACTIVE' }],
      },
      async prepare(lab, name) {
        for (const { Name } of await lab.list('peerings', 'acme'))
          await lab.ask('DELETE', `peering/${Name}`);
        await until(
          'no peering',
          READY_MS,
          async () => (await lab.list('peerings', 'acme')).length === 0,
        );
        lab.pasted = await lab.acme.output(`peering generate-token -name=${name}`);
      },
      typed: (lab) => lab.pasted,
      async open(page, name, lab) {
        await visit(page, 'peers?add=1');
        await page.getByLabel('Your name for the peer').fill(name);
        await page.getByLabel('Its token').fill(lab.pasted);
      },
    },
  ],
  'end-peering': [
    {
      ...{ title: 'a pending one', verb: 'End the peering', read: readPeerings, leaves: [] },
      prepare: (lab, PeerName) => lab.ask('POST', 'peering/token', { PeerName }),
      open: (page, name) => pressAt(page, `peers/${name}`, 'End the peering'),
    },
  ],
  'transfer-leader': [
    {
      ...{
        title: 'to hub-2',
        verb: 'Transfer',
        prepare: letFirstServerLead,
        read: readServers,
        leaves: [{}, { Leader: true }, {}],
      },
      open: (page) => visit(page, 'operate').then(() => press(rowOf(page, 'hub-2'), 'Make leader')),
    },
  ],
  'remove-raft-peer': [
    {
      ...{
        title: 'a killed server',
        verb: 'Remove',
        read: readServers,
        leaves: [{ Node: 'hub-1' }, { Node: 'hub-2' }],
      },
      async prepare(lab) {
        if ((await readServers(lab)).length < 3) await lab.run('hub-3');
        await letFirstServerLead(lab);
        await lab.kill('hub-3');
        // The leader would add a server again that gossip still takes for alive.
        await until(
          'its failure',
          READY_MS,
          async () => (await lab.list('health/state/critical', 'hub-3')).length > 0,
        );
      },
      open: (page) => visit(page, 'operate').then(() => press(rowOf(page, 'hub-3'), 'Remove')),
    },
  ],
} satisfies Readonly<Record<string, readonly DialogCase[]>>;
