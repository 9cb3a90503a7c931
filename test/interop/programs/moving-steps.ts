/** The steps of docs/start/migrate-from-consul.md, and the check that they lose nothing. */

import { randomBytes, X509Certificate } from 'node:crypto';
import { expect } from 'vitest';
import { leadsTo, readChain } from '../../support/protocols/certificate-chain.ts';
import { figure } from '../program.ts';
import { Writer } from '../raft-group.ts';
import { MOBIUS } from './host.ts';
import type { Command, MovingDatacenter, Node } from './moving-datacenter.ts';

const WRITE_PACE_MS = 50;

export const WEB = { Name: 'web', Port: 80, Tags: ['v1'], Check: { TTL: '1h' } };

/** Stores one of each kind. Resolves to the check that all of it is still there, and works. */
export async function filled(dc: MovingDatacenter): Promise<() => Promise<void>> {
  const { client, servers } = dc;
  await dc.healthy(client);
  // In Consul 1.8, only a server changes gossip keys.
  const [keyHolder = client] = servers;
  const key = randomBytes(32).toString('base64');
  const [first] = Object.keys((await keyHolder.ask('operator/keyring'))[0].Keys);
  for (const step of [`-install=${key}`, `-use=${key}`, `-remove=${first}`])
    await keyHolder.run('keyring', step);
  const { SecretID } = await client.ask('acl/token', { Policies: [{ Name: 'global-management' }] });
  await client.ask('agent/token/default', { Token: SecretID });
  await client.ask('agent/service/register', WEB);
  await client.ask('agent/check/pass/service:web', '');
  const intention = {
    SourceName: 'web',
    DestinationName: 'db',
    SourceType: 'consul',
    Action: 'allow',
  };
  await dc.soon(() => client.ask('connect/intentions', intention));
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
      expect(Object.keys((await keyHolder.ask('operator/keyring'))[0].Keys)).toEqual([key]);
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

/** Replaces the servers one at a time, and expects equal data after each, and no lost write. */
export async function eachServer(
  dc: MovingDatacenter,
  name: string,
  replace: (server: Node) => Promise<void>,
): Promise<void> {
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
      await dc.servers
        .find((one) => one.runs(MOBIUS))
        ?.run('operator', 'raft', 'compare', '-records');
    }
  } finally {
    await writer.end();
  }
  const stored: string[] = await client.ask(`kv/${name}/?keys`);
  expect([...writer.acknowledged.keys()].filter((key) => !stored.includes(key))).toEqual([]);
  figure(`${name}: ${writer.acknowledged.size} writes, longest pause ${Math.round(pauseMs)} ms`);
}

export async function moveServers(
  dc: MovingDatacenter,
  name: string,
  command: Command,
): Promise<void> {
  await Promise.all(dc.servers.map((server) => server.validate(command)));
  await eachServer(dc, name, async (server) => {
    await server.run('leave');
    await server.program.ended;
    server.moveAway('raft');
    server.start(command);
  });
}
