/**
 * Built-in sidecar proxies beside a whole server, in a simulated world: certificates, permissions
 * and instances are those of the server.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import { startConnectProxyProcess } from '../../../actors/mesh/connect-proxy-process.ts';
import { ProxyAgentClient, type ProxyAgentOptions } from '../../../src/mesh/proxy/agent-client.ts';
import { proxyRegistration } from '../../../src/mesh/proxy/registration.ts';
import { inboundSettings, type ProxySettings } from '../../../src/mesh/proxy/settings.ts';
import { parseUpstreamFlag } from '../../../src/mesh/proxy/upstream-flag.ts';
import { UnexpectedStatusError } from '../../../src/wire/http/client.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createMemoryLog, type MemoryLog } from '../../../src/world/log/log.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf } from '../../support/acl/acl-agent.ts';
import { startSimulatedAgent } from '../../support/agents/simulated-agent.ts';

const HOST = '10.0.0.1';
const CONFIG = `
  server = true
  bootstrap = true
  node_name = "one"
  data_dir = "/data"
  bind_addr = "${HOST}"
  ports { http = -1, dns = -1 }
  connect { enabled = true }
`;

const simulation = createSimulation({ seed: 1 });
const { world } = simulation.host({ name: 'one', addresses: [HOST] });
let agent: RunningAgent;

/** The agent's HTTP API without sockets. */
const client: ProxyAgentOptions['client'] = {
  async expectOk({ method, path, body }) {
    const answer = await answerOf(agent, method, path, { body });
    if (answer.status !== 200) throw new UnexpectedStatusError(answer.status, answer.text);
    const headers = Object.entries(answer.headers).map(([name, value]) => [
      name.toLowerCase(),
      value,
    ]);
    return {
      status: answer.status,
      headers: Object.fromEntries(headers),
      body: Buffer.from(answer.text),
    };
  },
};

async function put(path: string, body: object): Promise<void> {
  const request = { method: 'PUT', path: `/v1/${path}`, body: JSON.stringify(body) } as const;
  await simulation.settle(client.expectOk(request));
}

interface Proxy {
  readonly log: MemoryLog;
  stop(): Promise<void>;
}

function start(source: string | ProxySettings, registers = false): Proxy {
  const log = createMemoryLog();
  const { clock } = world;
  const proxy = startConnectProxyProcess({
    world,
    log,
    agent: new ProxyAgentClient({ client, clock, log }),
    source,
    ...(registers && { registration: proxyRegistration('db', '', { host: HOST, port: 22_000 }) }),
  });
  return { log, stop: () => simulation.settle(proxy.shutdown()) };
}

/** What a client at this port receives for `text` until the connection closes. */
async function ask(port: number, text: string): Promise<string> {
  const exchange = async (): Promise<string> => {
    const stream = await world.network.connectTcp({ host: HOST, port, timeoutMs: 1_000 });
    return new Promise((resolve) => {
      let received = '';
      stream.listen({
        data: (chunk) => {
          received += Buffer.from(chunk).toString();
        },
        end: () => stream.end(),
        closed: () => resolve(received),
      });
      stream.write(Buffer.from(text));
      stream.end();
    });
  };
  return simulation.settle(exchange().catch((error: Error) => error.message));
}

const texts = ({ log }: Proxy) =>
  log.lines.map(({ text, fields }) => `${text} ${fields['reason']}`);

const received = ({ log }: Proxy) =>
  log.lines.filter(({ text }) => text === 'received certificate and roots').length;

beforeAll(async () => {
  agent = await simulation.settle(startSimulatedAgent(world, createMemoryLog(), [CONFIG]));
  await simulation.run(5_000);
  await simulation.settle(
    world.network.listenTcp({ address: HOST, port: 9_090 }, (stream) => {
      // The network may split a text anywhere, so the whole of it is answered at its end.
      let received = '';
      stream.listen({
        data: (chunk) => {
          received += Buffer.from(chunk).toString();
        },
        end: () => {
          stream.write(Buffer.from(`echo ${received}`));
          stream.end();
        },
      });
    }),
  );
});
afterAll(() => simulation.settle(agent.root.shutdown()));

describe('built-in sidecar proxies', () => {
  it('connect two registered services, and follow their registrations', async () => {
    const own = { LocalServiceAddress: HOST };
    const SidecarService = { Port: 21_000, Proxy: own };
    await put('agent/service/register', { Name: 'api', Port: 9_090, Connect: { SidecarService } });
    const webWith = (port: number) =>
      put('agent/service/register', {
        Kind: 'connect-proxy',
        Name: 'web-proxy',
        Port: 21_001,
        Proxy: {
          ...own,
          DestinationServiceName: 'web',
          Upstreams: [{ DestinationName: 'api', LocalBindAddress: HOST, LocalBindPort: port }],
        },
      });
    await webWith(9_191);
    const [api, web] = [start('api-sidecar-proxy'), start('web-proxy')];
    // The check of the sidecar passes once it listens.
    await simulation.run(30_000);
    expect(await ask(9_191, 'one')).toBe('echo one');

    await webWith(9_292);
    await simulation.run(1_000);
    expect(await ask(9_292, 'two')).toBe('echo two');
    expect(await ask(9_191, 'three')).toContain('refused');

    await put('connect/intentions/exact?source=web&destination=api', { Action: 'deny' });
    await simulation.run(1_000);
    expect(await ask(9_292, 'four')).toBe('');
    expect(texts(api).join()).toMatch(/svc\/web is denied: Matched L4 intention/);
    await put('connect/intentions/exact?source=web&destination=api', { Action: 'allow' });

    const before = received(api);
    const Config = { PrivateKey: createKey(world.random).pem };
    await put('connect/ca/configuration', { Provider: 'consul', Config });
    await simulation.run(60_000);
    expect(await ask(9_292, 'five')).toBe('echo five');
    expect(received(api)).toBeGreaterThan(before);
    await Promise.all([api.stop(), web.stop()]);
    expect(await ask(9_292, 'six')).toContain('refused');
  });

  it('need no registration: flags describe them, and one registers itself while it runs', async () => {
    const at = { host: HOST, port: 22_000 };
    const inbound = inboundSettings(at, { host: HOST, port: 9_090 });
    const db = start({ service: 'db', listeners: [inbound], omitted: [] }, true);
    const upstream = parseUpstreamFlag(`db:${HOST}:9494`, '');
    const shop = start({ service: 'shop', listeners: [upstream], omitted: [] });
    await simulation.run(60_000);
    expect(await ask(9_494, 'one')).toBe('echo one');
    await db.stop();
    await simulation.run(1_000);
    expect(await ask(9_494, 'two')).toBe('');
    expect(texts(shop)).toContain('cannot connect to db no healthy instances found');
    await shop.stop();
  });

  it('retry a port in use, and log once what they leave out', async () => {
    const upstream = parseUpstreamFlag(`api:${HOST}:9090`, '');
    const omitted = ['upstream socket has no local_bind_port'];
    const shop = start({ service: 'shop', listeners: [upstream], omitted });
    await simulation.run(30_000);
    const lines = shop.log.lines.map(({ text }) => text);
    expect(lines.filter((text) => text.startsWith('left out: '))).toHaveLength(1);
    expect(lines.filter((text) => text.startsWith('cannot open upstream api'))).toHaveLength(1);
    await shop.stop();
  });

  it('name at the start what needs an Envoy, and follow splits and subsets', async () => {
    const entries = [
      { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http' } },
      {
        Kind: 'service-resolver',
        Name: 'cart',
        Subsets: { a: { Filter: 'Service.Meta.v == a' }, b: { Filter: 'Service.Meta.v == b' } },
      },
      {
        Kind: 'service-splitter',
        Name: 'cart',
        Splits: [
          { Weight: 50, ServiceSubset: 'a' },
          { Weight: 50, ServiceSubset: 'b' },
        ],
      },
      {
        Kind: 'service-router',
        Name: 'cart',
        Routes: [{ Match: { HTTP: { PathPrefix: '/x' } }, Destination: { Service: 'other' } }],
      },
      {
        Kind: 'service-intentions',
        Name: 'till',
        Sources: [{ Name: 'web', Permissions: [{ Action: 'allow', HTTP: { PathExact: '/' } }] }],
      },
    ];
    for (const entry of entries) await put('config', entry);
    const proxy = (Name: string, Port: number, Meta: object, more: object) =>
      put('agent/service/register', { Kind: 'connect-proxy', Name, Port, Meta, Proxy: more });
    const service = { LocalServiceAddress: HOST, LocalServicePort: 9_090 };
    await proxy('cart-a', 23_000, { v: 'a' }, { DestinationServiceName: 'cart', ...service });
    const bind = { LocalBindAddress: HOST, LocalBindPort: 9_696 };
    await proxy(
      'till-proxy',
      23_001,
      {},
      {
        DestinationServiceName: 'till',
        Config: { envoy_prometheus_bind_addr: ':9102' },
        Expose: { Paths: [{ Path: '/metrics', ListenerPort: 21_500, LocalPathPort: 80 }] },
        Upstreams: [
          { DestinationName: 'cart', ...bind, Config: { limits: { max_connections: 1 } } },
        ],
      },
    );
    const [cart, till] = [start('cart-a'), start('till-proxy')];
    await simulation.run(10_000);
    const answers = new Set<string>();
    for (let call = 0; call < 12; call += 1) answers.add(await ask(9_696, 'x'));
    // The subset b has no instance.
    expect(answers).toEqual(new Set(['echo x', '']));
    const named = till.log.lines.flatMap(
      ({ text }) => /^needs an Envoy: (.*)/.exec(text)?.[1] ?? [],
    );
    expect(named.sort()).toEqual([
      'the exposed path /metrics',
      'the permissions of web: its connections are denied',
      'the routes of cart: all connections take the default route',
      'the setting envoy_prometheus_bind_addr of the proxy',
      'the setting limits of upstream cart',
      'the split of requests to cart: connections are split instead',
    ]);
    await Promise.all([cart.stop(), till.stop()]);
  });

  it('reject a server with the certificate of another service', async () => {
    const inbound = inboundSettings({ host: HOST, port: 22_001 }, { host: HOST, port: 9_090 });
    const thief = start({ service: 'thief', listeners: [inbound], omitted: [] });
    await put('agent/service/register', {
      Kind: 'connect-proxy',
      Name: 'bank-proxy',
      Port: 22_001,
      Proxy: { DestinationServiceName: 'bank' },
    });
    const upstream = parseUpstreamFlag(`bank:${HOST}:9595`, '');
    const shop = start({ service: 'shop', listeners: [upstream], omitted: [] });
    await simulation.run(30_000);
    expect(await ask(9_595, 'secret')).toBe('');
    expect(texts(shop).join()).toMatch(/mismatch got \S+svc\/thief, want \S+svc\/bank/);
    await Promise.all([thief.stop(), shop.stop()]);
  });
});
