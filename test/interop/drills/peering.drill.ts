/** Goal: mobius peers with the Consul of `CONSUL_BIN_NEW` in either role, and shares a raft group with it. */

import { Resolver } from 'node:dns/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import {
  ask,
  exchange,
  exportTo,
  LIMIT_MS,
  peer,
  peerServer,
  registerMany,
  shows,
  started,
  unpeer,
} from '../peer-lab.ts';
import { newerConsulPeer, pathOr } from '../peers/find.ts';
import { figure, temporaryFolder, until } from '../program.ts';
import type { HttpServer } from '../raft-server.ts';

const consul = pathOr('peering with Consul', newerConsulPeer()) ?? '';
const MANY = 5_000;

const PAIRS = [
  { accepts: 'Consul', dials: 'mobius', group: 81 },
  { accepts: 'mobius', dials: 'Consul', group: 82 },
  { accepts: 'mobius', dials: 'mobius', group: 83 },
];

describe.skipIf(!consul).each(PAIRS)(
  '$accepts accepts, $dials dials',
  ({ accepts, dials, group }) => {
    const folder = temporaryFolder();
    const serverOf = (kind: string, number: number, datacenter: string) =>
      peerServer(folder.path, kind === 'Consul' ? consul : '', [group, number], {
        bootstrap: true,
        datacenter,
        ports: { serf_wan: -1, ...(kind === 'Consul' && { grpc_tls: 8503 }) },
      });
    const [east, west] = [serverOf(accepts, 1, 'east'), serverOf(dials, 2, 'west')];

    beforeAll(() => started(east, west));
    afterAll(async () => {
      await Promise.all([east.kill(), west.kill()]);
      folder.remove();
    });

    test('each imports from the other, also after a restart of either', async () => {
      await peer(east, west);
      await exchange(east, west, 10);
      for (const [at, server] of [east, west].entries()) {
        await server.kill();
        await started(server);
        await exchange(east, west, 20 + 2 * at);
      }
    });

    test('DNS answers for the imports', async () => {
      for (const [server, name, port] of [
        [west, 'to-a', 22],
        [east, 'to-b', 23],
      ] as const) {
        const names = new Resolver();
        names.setServers([`${server.name.host}:8600`]);
        expect(await names.resolve4(`db.service.${name}.peer.consul`)).toEqual(['127.0.0.9']);
        for (const service of ['db', '_db._tcp']) {
          const found = await names.resolveSrv(`${service}.service.${name}.peer.consul`);
          expect(found).toMatchObject([{ port }]);
          expect(await names.resolve4(found[0]?.name ?? '')).toEqual(['127.0.0.9']);
        }
      }
    });

    test('either side ends the peering', async () => {
      await unpeer(west, 'to-a', east, 'to-b');
      await peer(east, west);
      await exchange(east, west, 30);
      await unpeer(east, 'to-b', west, 'to-a');
    });

    test(`${MANY} services cross each way at once`, async () => {
      await Promise.all([east, west].map((server) => registerMany(server, MANY)));
      await Promise.all([exportTo(east, 'to-b', ['*']), exportTo(west, 'to-a', ['*'])]);
      const began = performance.now();
      await peer(east, west);
      for (const [server, name] of [
        [east, 'to-b'],
        [west, 'to-a'],
      ] as const) {
        await until(`all imports from ${name}`, 10 * LIMIT_MS, async () => {
          await new Promise((resolve) => setTimeout(resolve, 500));
          // Consul ignores `peer` in the catalog's lists.
          const all = await ask(server, 'GET', `internal/ui/services?peer=${name}`);
          return all?.length >= MANY;
        });
      }
      figure(
        `${accepts} and ${dials}: ${MANY} each way in ${Math.round(performance.now() - began)} ms`,
      );
    });
  },
);

describe.skipIf(!consul).each(['accepts', 'dials'])('a raft group of both that %s', (role) => {
  const folder = temporaryFolder();
  const group = role === 'accepts' ? 84 : 85;
  const far = peerServer(folder.path, consul, [group, 9], { bootstrap: true, datacenter: 'far' });
  const first = peerServer(folder.path, consul, [group, 1], { bootstrap: true });
  const joining = { retry_join: [first.name.host], autopilot: { server_stabilization_time: '1s' } };
  // Consul tells a peer of a changed port only on a new stream, so these have theirs from the start.
  const ports = { dns: -1, serf_wan: -1, grpc_tls: 8503 };
  const ours = [2, 3].map((number) =>
    peerServer(folder.path, '', [group, number], { ...joining, ports }),
  );
  const [second] = ours as [HttpServer];
  const sides = (near: HttpServer) =>
    role === 'accepts' ? ([near, far] as const) : ([far, near] as const);

  async function lead(server: HttpServer): Promise<void> {
    await until(`${server.name.node} leads`, LIMIT_MS, async () => {
      if ((await server.leader()) === server.name.id) return true;
      const leader = server === first ? second : first;
      await ask(leader, 'POST', `operator/raft/transfer-leader?id=${server.name.id}`).catch(
        () => {},
      );
      return false;
    });
  }

  beforeAll(async () => {
    await started(far, first);
    await started(...ours);
    await shows(first, 'operator/raft/configuration', /("Voter":true.*){3}/s);
  }, 2 * LIMIT_MS);
  afterEach(() => expect([far, first, ...ours].flatMap((one) => one.fallen ?? [])).toEqual([]));
  afterAll(async () => {
    await Promise.all([far, first, ...ours].map((server) => server.kill()));
    folder.remove();
  });

  test('keeps a peering that Consul has made, under either leader and through either server', async () => {
    await peer(...sides(second));
    await exchange(...sides(second), 10);
    await lead(second);
    await exchange(...sides(first), 20);
    await lead(first);
    await exchange(...sides(second), 30);
  });

  test('keeps a peering that mobius has made, and ends it', async () => {
    const [name, theirs] = role === 'accepts' ? ['to-b', 'to-a'] : ['to-a', 'to-b'];
    await lead(second);
    await exchange(...sides(first), 40);
    await unpeer(first, name, far, theirs);
    await peer(...sides(first));
    await exchange(...sides(first), 50);
    await lead(first);
    await exchange(...sides(second), 60);
    await unpeer(second, name, far, theirs);
  });
});

describe.skipIf(!consul)('with ACLs, in a group that mobius has always led', () => {
  const folder = temporaryFolder();
  // The helpers send no token. A secret that is unknown is refused under either policy.
  const acl = { enabled: true, default_policy: 'allow' };
  const leader = peerServer(folder.path, '', [92, 1], { acl, bootstrap: true });
  const follower = peerServer(folder.path, consul, [92, 2], {
    acl,
    retry_join: [leader.name.host],
  });
  const far = peerServer(folder.path, '', [92, 9], { bootstrap: true, datacenter: 'far' });

  afterAll(async () => {
    await Promise.all([far, leader, follower].map((server) => server.kill()));
    folder.remove();
  });

  test('a follower of Consul gets its certificate, and takes a token', async () => {
    await started(far, leader, follower);
    await until('the token is spent at the follower', LIMIT_MS, async () => {
      const ServerExternalAddresses = [`${follower.name.host}:8503`];
      const token = await ask(leader, 'POST', 'peering/token', {
        PeerName: 'to-b',
        ServerExternalAddresses,
      });
      return ask(far, 'POST', 'peering/establish', { PeerName: 'to-a', ...token }).then(
        () => true,
        () => false,
      );
    });
  });
});
