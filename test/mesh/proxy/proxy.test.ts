/**
 * Goal: a shared connection brings no call that a new handshake would refuse, and its calls count singly.
 * Programs that do not know the protocol are served as before.
 */

import { expect, test } from 'vitest';
import { createActor, fromCallback } from 'xstate';
import { createLifeStarter } from '../../../actors/mesh/shared-connection.ts';
import { HOUR_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { ProxyIdentity } from '../../../src/mesh/proxy/agent-client.ts';
import { ConnectProxy } from '../../../src/mesh/proxy/proxy.ts';
import { inboundSettings } from '../../../src/mesh/proxy/settings.ts';
import { parseUpstreamFlag } from '../../../src/mesh/proxy/upstream-flag.ts';
import { createWindowBudget } from '../../../src/wire/tunnel/window-budget.ts';
import type { JoinListener } from '../../../src/world/join-types.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { simulatedAuthority } from '../../../src/world/simulated/certificates.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { ByteStream, Network } from '../../../src/world/world.ts';

const API = { host: '10.0.0.2', port: 21_000 };
const [OLD, NEW] = [simulatedAuthority('old'), simulatedAuthority('new')];
const CHAIN = {
  StartNode: 'start',
  Nodes: { start: { Type: 'resolver', Resolver: { Target: 'api', Default: true } } },
  Targets: { api: { ID: 'api', Service: 'api', Datacenter: 'dc1', SNI: 'api.mesh.consul' } },
};
const INSTANCES = [
  {
    Node: { Node: 'api', Address: API.host, Datacenter: 'dc1' },
    Service: { ID: 'api', Service: 'api', Address: '', Port: API.port },
  },
];

function identityOf(service: string): ProxyIdentity {
  const names = [`spiffe://mesh.consul/ns/default/dc/dc1/svc/${service}`];
  const leaf = OLD.issue({ commonName: service, names });
  return { leaf, rootsPem: [OLD.pem, NEW.pem], datacenter: 'dc1' };
}

const echo = (stream: ByteStream): void =>
  stream.listen({ data: (chunk) => stream.write(chunk), end: () => stream.end() });

/** The sidecars of `web` and `api`, on two hosts, with an agent that allows every call. */
async function sidecars() {
  const simulation = createSimulation({ seed: 1 });
  const seen = { handshakes: 0, authorizations: 0 };
  const start = (name: string, address: string) => {
    const { world } = simulation.host({ name, addresses: [address] });
    const joins: JoinListener[] = [];
    const network: Network = {
      ...world.network,
      tlsServer: (stream, options) => {
        seen.handshakes += 1;
        return world.network.tlsServer(stream, options);
      },
      join: (near, far, listener) => {
        joins.push(listener);
        return world.network.join(near, far, listener);
      },
    };
    const parent = createActor(
      fromCallback(() => {}),
      { clock: world.clock },
    ).start();
    const proxy = new ConnectProxy({
      world: { ...world, network },
      log: silentLog,
      cores: { count: 1, changed: () => {} },
      windows: createWindowBudget(),
      id: name,
      needsEnvoy: () => {},
      startLife: createLifeStarter(() => parent, silentLog),
      agent: {
        lookUp: async (path) => {
          if (path.includes('discovery-chain')) return { Chain: CHAIN };
          return path.includes('/health/') ? INSTANCES : {};
        },
        watch: (_path, _outages, changed) => {
          queueMicrotask(() => changed(INSTANCES));
          return () => {};
        },
        authorize: async () => {
          seen.authorizations += 1;
          return { Authorized: true, Reason: '' };
        },
      },
    });
    const identity = identityOf(name);
    proxy.use(identity);
    return { proxy, identity, joins, network: world.network };
  };
  const [web, api] = [start('web', '10.0.0.1'), start('api', API.host)];
  const inbound = inboundSettings(API, { host: '', port: 80 });
  const upstream = parseUpstreamFlag('api:81', '');
  await simulation.settle(api.network.listenTcp({ address: '127.0.0.1', port: 80 }, echo));
  await simulation.settle(api.proxy.follow({ service: 'api', listeners: [inbound], omitted: [] }));
  await simulation.settle(web.proxy.follow({ service: 'web', listeners: [upstream], omitted: [] }));
  const isEchoed = (stream: ByteStream): Promise<boolean> =>
    simulation.settle(
      new Promise((resolve) => {
        stream.listen({ data: () => resolve(true), closed: () => resolve(false) });
        if (!stream.write(Buffer.from('x'))) resolve(false);
      }),
    );
  const open = () =>
    simulation.settle(web.network.connectTcp({ host: '127.0.0.1', port: 81, timeoutMs: 1_000 }));
  const call = async (): Promise<boolean> => {
    const stream = await open();
    const answered = await isEchoed(stream);
    stream.end();
    await simulation.run(10);
    return answered;
  };
  return { simulation, seen, web, api, open, isEchoed, call };
}

test('calls share one handshake, count singly, and leave no connection after an idle hour', async () => {
  const { simulation, seen, web, api, call } = await sidecars();
  for (let count = 0; count < 5; count += 1) expect(await call()).toBe(true);
  expect(seen).toEqual({ handshakes: 1, authorizations: 5 });
  const counts = { Connections: 5, Open: 0, Refused: 0, BytesSent: 5, BytesReceived: 5 };
  expect([...web.proxy.traffic.all, ...api.proxy.traffic.all]).toMatchObject([counts, counts]);
  await simulation.run(HOUR_MS / 2);
  expect(simulation.network.connections('web', 'api')).toBe(1);
  await simulation.run(HOUR_MS);
  expect(simulation.network.connections('web', 'api')).toBe(0);
  expect(await call()).toBe(true);
});

test.each(['web', 'api'] as const)(
  'after %s has lost the root, new calls fail and open ones go on',
  async (end) => {
    const pair = await sidecars();
    const stream = await pair.open();
    expect(await pair.isEchoed(stream)).toBe(true);
    pair[end].proxy.use({ ...pair[end].identity, rootsPem: [NEW.pem] });
    expect(await pair.call()).toBe(false);
    expect(await pair.isEchoed(stream)).toBe(true);
    expect(pair.seen.authorizations).toBe(1);
  },
);

test.each(['web', 'api'] as const)(
  'while %s is overloaded, calls get connections of their own',
  async (end) => {
    const pair = await sidecars();
    expect(await pair.isEchoed(await pair.open())).toBe(true);
    pair[end].joins[0]?.overloaded?.(2);
    await pair.simulation.run(10);
    for (let count = 0; count < 3; count += 1) expect(await pair.call()).toBe(true);
    await pair.simulation.run(61 * SECOND_MS);
    expect(await pair.call()).toBe(true);
    expect(pair.seen.handshakes).toBe(4);
  },
);

test('a client that offers other protocols is served without one', async () => {
  const { simulation, web, isEchoed } = await sidecars();
  const plain = await simulation.settle(web.network.connectTcp({ ...API, timeoutMs: 1_000 }));
  const stream = await simulation.settle(
    web.network.tlsClient(plain, {
      ...{ caPem: [OLD.pem], identity: web.identity.leaf, verify: 'chain', alpn: ['h2'] },
      ...{ minVersion: 'TLSv1.2', handshakeTimeoutMs: 1_000 },
    }),
  );
  expect([stream.tls?.alpn, await isEchoed(stream)]).toEqual([null, true]);
});

test('a service that refuses the offer is dialed again without it', async () => {
  const { simulation, api, call } = await sidecars();
  api.proxy.close();
  await simulation.run(10);
  const serve = (plain: ByteStream) =>
    api.network
      .tlsServer(plain, {
        ...{ caPem: [OLD.pem], identity: api.identity.leaf, clientCertificate: 'require' },
        ...{ alpn: ['h2'], minVersion: 'TLSv1.2', handshakeTimeoutMs: 1_000 },
      })
      .then(echo, () => {});
  await simulation.settle(api.network.listenTcp({ address: API.host, port: API.port }, serve));
  expect([await call(), await call()]).toEqual([true, true]);
});
