/** Goal: the steps of docs/start/migrate-from-consul.md lose nothing, while a client writes. */

import { randomBytes, X509Certificate } from 'node:crypto';
import { afterEach, describe, expect, test } from 'vitest';
import { leadsTo, readChain } from '../../support/protocols/certificate-chain.ts';
import { earlierMobiusPeer } from '../earlier-builds.ts';
import { pathOr, todaysConsulPeer } from '../peers/find.ts';
import { figure } from '../program.ts';
import { Host, MOBIUS, programFor } from '../programs/host.ts';
import { type Command, MovingDatacenter, type Node } from '../programs/moving-datacenter.ts';
import { MOUNTING_POLICY, VaultNode } from '../programs/vault.ts';
import { Writer } from '../raft-group.ts';

const WRITE_PACE_MS = 50;

const consul = pathOr('the move from Consul and back', todaysConsulPeer());
const vault = consul && programFor('the move from Consul with Vault as CA', 'vault');
const earlier = pathOr('the upgrade from an earlier mobius', earlierMobiusPeer('18dcdde0'));
const CONSUL: Command = [consul ?? ''];
const WEB = { Name: 'web', Port: 80, Tags: ['v1'], Check: { TTL: '1h' } };
const LIMIT = { timeout: 900_000 };

let dc: MovingDatacenter;
let host: Host | undefined;
afterEach(async () => {
  await dc?.close();
  await host?.close();
  host = undefined;
});

/** Stores one of each kind. Resolves to the check that all of it is still there, and works. */
async function filled(token: object): Promise<() => Promise<void>> {
  const { client, servers } = dc;
  await dc.healthy(client);
  const key = randomBytes(32).toString('base64');
  const [first] = Object.keys((await client.ask('operator/keyring'))[0].Keys);
  for (const step of [`-install=${key}`, `-use=${key}`, `-remove=${first}`])
    await client.run('keyring', step);
  const { SecretID } = await client.ask('acl/token', token);
  await client.ask('agent/token/default', { Token: SecretID });
  await client.ask('agent/service/register', WEB);
  await client.ask('agent/check/pass/service:web', '');
  const Sources = [{ Name: 'web', Action: 'allow' }];
  await dc.soon(() => client.ask('config', { Kind: 'service-intentions', Name: 'db', Sources }));
  await client.ask('query', { Name: 'nearest', Service: { Service: 'web' } });
  await client.ask('catalog/register', { Node: 'outside', Address: '127.0.0.9' });
  const session = await client.ask('session/create', { Node: 'outside', Checks: [] });
  await client.ask(`kv/lock?acquire=${session.ID}`, 'held');
  const { Roots } = await client.ask('connect/ca/roots');
  const ids = () =>
    Promise.all(
      [client, ...servers].map(async (node) => (await node.ask('agent/self')).Config.NodeID),
    );
  const idsBefore = await ids();
  let leaves = 0;
  return () =>
    dc.soon(async () => {
      expect(await ids()).toEqual(idsBefore);
      expect(Object.keys((await client.ask('operator/keyring'))[0].Keys)).toEqual([key]);
      expect(await client.ask('kv/lock')).toMatchObject([{ Session: session.ID }]);
      // Without a token, the request has the one that was set by the API.
      const { Nodes } = await client.ask('query/nearest/execute', undefined, '');
      expect(Nodes).toMatchObject([{ Service: { Port: 80, Tags: ['v1'] } }]);
      expect(await client.ask('agent/checks')).toMatchObject({
        'service:web': { Status: 'passing' },
      });
      expect(await client.ask('connect/intentions/check?source=web&destination=db')).toEqual({
        Allowed: true,
      });
      leaves += 1;
      const { CertPEM } = await client.ask(`agent/connect/ca/leaf/new-${leaves}`);
      expect(
        leadsTo(readChain(CertPEM), [new X509Certificate(Roots[0].RootCert)], Date.now()),
      ).toBe(true);
    });
}

/** Replaces the servers one at a time, and expects that no acknowledged write is lost. */
async function eachServer(name: string, replace: (server: Node) => Promise<void>): Promise<void> {
  const { client } = dc;
  let [lastMs, pauseMs] = [performance.now(), 0];
  const writer = new Writer(name, async (key, value) => {
    await client.ask(`kv/${key}`, value);
    [lastMs, pauseMs] = [performance.now(), Math.max(pauseMs, performance.now() - lastMs)];
    await new Promise((resolve) => setTimeout(resolve, WRITE_PACE_MS));
    return true;
  });
  try {
    for (const server of await dc.leaderLast()) {
      await replace(server);
      await dc.healthy(server);
    }
  } finally {
    await writer.end();
  }
  const stored: string[] = await client.ask(`kv/${name}/?keys`);
  expect([...writer.acknowledged.keys()].filter((key) => !stored.includes(key))).toEqual([]);
  figure(`${name}: ${writer.acknowledged.size} writes, longest pause ${Math.round(pauseMs)} ms`);
}

function moveServers(name: string, command: Command): Promise<void> {
  return eachServer(name, async (server) => {
    await server.validate(command);
    await server.run('leave');
    await server.program.ended;
    server.moveAway('raft');
    server.start(command);
  });
}

async function restartClient(command: Command, ...moved: readonly string[]): Promise<void> {
  await dc.client.validate(command);
  await dc.client.stop();
  for (const name of moved) dc.client.moveAway(name);
  dc.client.start(command);
}

const TEMPLATED = { TemplatedPolicies: [{ TemplateName: 'builtin/dns' }] };

async function thereAndBack(connect: object): Promise<void> {
  dc = new MovingDatacenter(CONSUL, 3, connect);
  const isWhole = await filled(TEMPLATED);
  await isWhole();
  await moveServers('to-mobius', MOBIUS);
  await isWhole();
  await restartClient(MOBIUS);
  await isWhole();
  await moveServers('to-consul', CONSUL);
  await isWhole();
  await restartClient(CONSUL, 'services', 'checks');
  await dc.soon(() => dc.client.ask('agent/service/register', WEB));
  await dc.client.ask('agent/check/pass/service:web', '');
  await isWhole();
}

describe.skipIf(!consul)("from today's Consul", LIMIT, () => {
  test('to mobius and back, one server at a time', () => thereAndBack({}));

  test.skipIf(!vault)('the same with Vault as the CA of the mesh', async () => {
    host = await Host.open();
    const node = new VaultNode(host, vault ?? '', 8200, 'storage "inmem" {}');
    await node.initialize();
    await node.unseal();
    const token = await node.tokenWith('mesh', MOUNTING_POLICY, { period: '1h' });
    const paths = { root_pki_path: 'mesh-root', intermediate_pki_path: 'mesh-dc1' };
    await thereAndBack({
      ca_provider: 'vault',
      ca_config: { address: node.unixAddress, token, ...paths },
    });
  });

  test('a single server by a snapshot; its raft folder is refused', async () => {
    dc = new MovingDatacenter(CONSUL, 1);
    const isWhole = await filled(TEMPLATED);
    for (const server of dc.servers) {
      await server.run('snapshot', 'save', `${server.data}.snap`);
      await server.stop();
      const { ended, lines } = server.start(MOBIUS);
      expect((await ended).code).toBe(1);
      expect(lines.join('\n')).toContain('is the raft log of Consul');
      server.moveAway('raft');
      server.start(MOBIUS);
      await dc.healthy(server);
      await server.run('snapshot', 'restore', `${server.data}.snap`);
    }
    await isWhole();
  });
});

test.skipIf(!earlier)('an earlier mobius is upgraded one server at a time', LIMIT, async () => {
  dc = new MovingDatacenter([process.execPath, earlier ?? ''], 3);
  const isWhole = await filled({ Policies: [{ Name: 'global-management' }] });
  await eachServer('upgrade', async (server) => {
    await server.validate(MOBIUS);
    await server.stop();
    server.start(MOBIUS);
  });
  await isWhole();
  await restartClient(MOBIUS);
  await isWhole();
});
