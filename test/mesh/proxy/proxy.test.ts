/**
 * Goal: a shared connection brings no call that a new handshake would refuse, and its calls count singly.
 * Programs that do not know the protocol are served as before.
 */

import { expect, test } from 'vitest';
import { createActor, fromCallback } from 'xstate';
import { createPausesStarter } from '../../../actors/mesh/connection-pool.ts';
import { createLifeStarter } from '../../../actors/mesh/shared-connection.ts';
import { HOUR_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { ProxyIdentity } from '../../../src/mesh/proxy/agent-client.ts';
import { ConnectProxy } from '../../../src/mesh/proxy/proxy.ts';
import { inboundSettings } from '../../../src/mesh/proxy/settings.ts';
import { parseUpstreamFlag } from '../../../src/mesh/proxy/upstream-flag.ts';
import { exportedName } from '../../../src/model/peering/peering.ts';
import { CALLS_ALPN } from '../../../src/wire/calls/messages.ts';
import { createCa, signCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createWindowBudget } from '../../../src/wire/tunnel/window-budget.ts';
import { encodeHeader, FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import type { JoinListener } from '../../../src/world/join-types.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { pause } from '../../../src/world/pause.ts';
import { simulatedAuthority } from '../../../src/world/simulated/certificates.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { ByteStream, Network, World } from '../../../src/world/world.ts';

const API = { host: '10.0.0.2', port: 21_000 };
const [OLD, NEW] = [simulatedAuthority('old'), simulatedAuthority('new')];
/** The names by which the service is called from its own mesh, and from the site `shop`. */
const SERVER_NAMES = { mesh: 'api.mesh.consul', shop: exportedName('api', 'shop', 'mesh.consul') };
const chainTo = (SNI: string) => ({
  StartNode: 'start',
  Nodes: { start: { Type: 'resolver', Resolver: { Target: 'api', Default: true } } },
  Targets: { api: { ID: 'api', Service: 'api', Datacenter: 'dc1', SNI } },
});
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

/** The sidecars of `web` and `api`, on two hosts, with an agent that allows all callers but `thief`. */
async function sidecars(authorizationMs = 0, isEarly = false, serverName = SERVER_NAMES.mesh) {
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
      // That of a small host, which has no places beyond the shares of its peers.
      windows: createWindowBudget(256 * 2 ** 20),
      id: name,
      isEarly,
      needsEnvoy: () => {},
      startLife: createLifeStarter(() => parent, silentLog),
      startPauses: createPausesStarter(() => parent),
      agent: {
        send: () => Promise.reject(new Error('this sidecar needs no addresses')),
        lookUp: async (path) => {
          if (path.includes('discovery-chain')) return { Chain: chainTo(serverName) };
          return path.includes('/health/') ? INSTANCES : {};
        },
        watch: (_path, _outages, changed) => {
          queueMicrotask(() => changed(INSTANCES));
          return () => {};
        },
        authorize: async (_service, uri) => {
          seen.authorizations += 1;
          if (authorizationMs > 0) await pause(world.clock, authorizationMs);
          return { Authorized: !uri.endsWith('/thief'), Reason: '' };
        },
      },
    });
    const identity = identityOf(name);
    proxy.use(identity);
    return { proxy, identity, joins, world, network: world.network };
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

test('an early call waits for its way, and one without a way fails in the end', async () => {
  const callAfterCutOf = async (cutMs: number, isEarly: boolean): Promise<boolean> => {
    const { simulation, web, call } = await sidecars(0, isEarly);
    simulation.network.partition('web', 'api');
    web.world.clock.setTimeout(() => simulation.network.heal(), cutMs);
    return call();
  };
  expect(await callAfterCutOf(15 * SECOND_MS, true)).toBe(true);
  expect(await callAfterCutOf(15 * SECOND_MS, false)).toBe(false);
  expect(await callAfterCutOf(50 * SECOND_MS, true)).toBe(false);
});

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

/** A sidecar tells its peers apart by the fingerprints of their roots, so these certificates are real. */
function createMesh({ random, clock }: World, domain: string) {
  const nowMs = clock.now();
  const ca = createCa({ days: 1 }, { random, nowMs });
  const issue = (commonName: string) => {
    const { pem, spki: ownerSpki } = createKey(random);
    const uris = [`spiffe://${domain}/ns/default/dc/dc1/svc/${commonName}`];
    const names = { commonName, uris, dnsNames: [], ipAddresses: [], extendedUsage: [] };
    const content = {
      ...names,
      ownerSpki,
      notBeforeMs: nowMs - HOUR_MS,
      notAfterMs: nowMs + HOUR_MS,
    };
    return { certPem: signCertificate(content, ca, random), keyPem: pem };
  };
  return { roots: [ca.certPem], issue };
}

/** `api` is exported to the site `shop`, and `web` runs in `place`. */
async function sidecarsWithSite(place: 'shop' | 'mesh') {
  const pair = await sidecars(100, false, SERVER_NAMES[place]);
  const { web, api } = pair;
  const [mesh, shop] = [createMesh(api.world, 'mesh.consul'), createMesh(api.world, 'shop.consul')];
  const peers = [{ PeerName: 'shop', TrustDomain: 'shop.consul', RootPEMs: shop.roots }];
  api.proxy.use({ ...api.identity, leaf: mesh.issue('api'), rootsPem: mesh.roots, peers });
  const leaf = { mesh, shop }[place].issue('web');
  web.proxy.use({ ...web.identity, leaf, rootsPem: mesh.roots });
  return { ...pair, mesh, shop };
}

/** Plays a sidecar that opens 4,000 calls in one write. `otherMs` is the time that a call of `web` then takes. */
async function flood(place: 'shop' | 'mesh', name: string, flags: readonly number[]) {
  const pair = await sidecarsWithSite('mesh');
  const { simulation, web, api, call, mesh, shop } = pair;
  expect(await call()).toBe(true);
  const identity = { mesh, shop }[place].issue(name);
  const plain = await simulation.settle(web.network.connectTcp({ ...API, timeoutMs: 1_000 }));
  const stream = await simulation.settle(
    web.network.tlsClient(plain, {
      ...{ caPem: mesh.roots, identity, verify: 'chain', alpn: [CALLS_ALPN] },
      ...{ minVersion: 'TLSv1.2', handshakeTimeoutMs: 1_000, servername: SERVER_NAMES[place] },
    }),
  );
  stream.listen({ data: () => {} });
  const frames = Array.from({ length: 4_000 }, (_, at) =>
    flags.map((flag) => Buffer.from(encodeHeader(FRAME.windowUpdate, flag, at + 1, 0))),
  );
  stream.write(Buffer.concat(frames.flat()));
  await simulation.run(200);
  const beganMs = simulation.nowMs;
  const otherMs = (await call()) ? simulation.nowMs - beganMs : Infinity;
  await simulation.run(20 * SECOND_MS);
  const open = api.proxy.traffic.all.reduce((sum, { Open }) => sum + Open, 0);
  return { otherMs, open, authorizations: pair.seen.authorizations - 2 };
}

test('the calls of one site neither fill a sidecar nor hold up those of others', async () => {
  const { otherMs, open } = await flood('shop', 'till', [FLAG.syn]);
  expect(otherMs).toBeLessThan(300);
  expect(open).toBe(1_024);
});

test('a site above its share loses no call, and gets the share back', async () => {
  const { simulation, seen, open, isEchoed, call } = await sidecarsWithSite('shop');
  const streams: ByteStream[] = [];
  for (let count = 0; count < 1_030; count += 1) streams.push(await open());
  for (const stream of streams) expect(await isEchoed(stream)).toBe(true);
  expect(seen.handshakes).toBe(1 + 6);
  for (const stream of streams) stream.reset();
  await simulation.run(61 * SECOND_MS);
  expect([await call(), seen.handshakes]).toEqual([true, 7]);
});

test.each([
  ['a denied site', 'shop', 'thief', [FLAG.syn]],
  ['a denied service', 'mesh', 'thief', [FLAG.syn]],
  ['a site that resets them', 'shop', 'till', [FLAG.syn, FLAG.rst]],
  ['a service that resets them', 'mesh', 'web', [FLAG.syn, FLAG.rst]],
] as const)('the calls of %s cost the agent little', async (_, place, name, flags) => {
  const { otherMs, open, authorizations } = await flood(place, name, flags);
  expect(otherMs).toBeLessThan(300);
  expect(open).toBe(0);
  expect(authorizations).toBeLessThanOrEqual(128);
});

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
