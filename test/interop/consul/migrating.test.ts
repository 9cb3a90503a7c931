/** Goal: the steps of docs/start/migrate-from-consul.md lose nothing, while a client writes. */

import { afterEach, describe, expect, test } from 'vitest';
import { earlierMobiusPeer, LAST_RELEASE } from '../earlier-builds.ts';
import { newerConsulPeer, pathOr } from '../peers/find.ts';
import { Host, MOBIUS, programFor } from '../programs/host.ts';
import { type Command, MovingDatacenter } from '../programs/moving-datacenter.ts';
import { eachServer, filled, moveServers, WEB } from '../programs/moving-steps.ts';
import { MOUNTING_POLICY, VaultNode } from '../programs/vault.ts';

const consul = pathOr('the move from Consul and back', newerConsulPeer());
const vault = consul && programFor('the move from Consul with Vault as CA', 'vault');
const earlier = pathOr('the upgrade from an earlier mobius', earlierMobiusPeer(LAST_RELEASE));
const CONSUL: Command = [consul ?? ''];
const LIMIT = { timeout: 900_000 };

let dc: MovingDatacenter;
let host: Host | undefined;
afterEach(async () => {
  await dc?.close();
  await host?.close();
  host = undefined;
});

async function restartClient(command: Command, ...moved: readonly string[]): Promise<void> {
  await dc.client.validate(command);
  await dc.client.stop();
  for (const name of moved) dc.client.moveAway(name);
  dc.client.start(command);
}

async function thereAndBack(connect: object): Promise<void> {
  dc = new MovingDatacenter(CONSUL, 3, connect);
  const isWhole = await filled(dc);
  await isWhole();
  await moveServers(dc, 'to-mobius', MOBIUS);
  await isWhole();
  await restartClient(MOBIUS);
  await isWhole();
  await moveServers(dc, 'to-consul', CONSUL);
  await isWhole();
  await restartClient(CONSUL, 'services', 'checks');
  await dc.soon(() => dc.client.ask('agent/service/register', WEB));
  await dc.client.ask('agent/check/pass/service:web', '');
  await isWhole();
}

describe.skipIf(!consul)('from a newer Consul', LIMIT, () => {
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
    const isWhole = await filled(dc);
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
  const isWhole = await filled(dc);
  await eachServer(dc, 'upgrade', async (server) => {
    await server.validate(MOBIUS);
    await server.stop();
    server.start(MOBIUS);
  });
  await isWhole();
  await restartClient(MOBIUS);
  await isWhole();
});
