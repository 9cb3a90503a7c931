/** Goal: a name connects if any of its addresses does, however far it is and whatever comes first. */

import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { CONNECTIONS_MAX, HttpClient } from '../../src/wire/http/client.ts';
import { familyOf } from '../../src/world/addresses.ts';
import { dialName } from '../../src/world/dial-name.ts';
import { systemError } from '../../src/world/errors.ts';
import { createNodeNetwork } from '../../src/world/node/network.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import type { ConnectOptions } from '../../src/world/world.ts';
import { testCa, testCertificate } from '../support/protocols/tls-files.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

/** `connects`, `silent` or the code of an error, and the time that this takes. */
type Fate = readonly [outcome: string, afterMs: number];

async function race(fates: Readonly<Record<string, Fate>>, more: Partial<ConnectOptions> = {}) {
  const clock = new ManualClock();
  const begun: [string, number][] = [];
  const open = new Set<string>();
  const attempt = ({ host }: ConnectOptions) => {
    const [outcome, afterMs] = fates[host] ?? ['silent', 0];
    const stream = { host, destroy: () => open.delete(host) };
    const { promise: opened, resolve, reject } = settleable<typeof stream>();
    let isPending = true;
    begun.push([host, clock.now()]);
    open.add(host);
    const timer = clock.setTimeout(() => {
      if (outcome === 'silent') return;
      isPending = false;
      if (outcome === 'connects') return resolve(stream);
      open.delete(host);
      reject(systemError(outcome, 'connect'));
    }, afterMs);
    const cancel = (): void => {
      clock.clearTimeout(timer);
      if (isPending) open.delete(host);
    };
    return { opened, cancel };
  };
  const to = { host: 'east.example', port: 443, timeoutMs: 5_000, ...more };
  const dial = dialName({ clock, resolve: async () => Object.keys(fates), attempt }, to);
  const end = dial.opened.then(
    ({ host }) => ({ result: host, atMs: clock.now(), timers: clock.armed }),
    (error: Error) => ({ result: error.message, atMs: clock.now(), timers: clock.armed }),
  );
  await clock.advance(to.timeoutMs);
  return { ...(await end), begun, open: [...open] };
}

function settleable<T>() {
  let resolve!: (value: T) => void;
  let reject!: (error: Error) => void;
  const promise = new Promise<T>((...ends) => {
    [resolve, reject] = ends;
  });
  return { promise, resolve, reject };
}

describe('the attempts for a name', () => {
  it('go on when the next one has begun', async () => {
    const end = await race({ '10.0.0.1': ['connects', 900], 'fd00::1': ['ENETUNREACH', 0] });
    expect(end).toMatchObject({ result: '10.0.0.1', atMs: 900 });
  });

  it('take turns by family, 250 ms apart, or at once after a failure', async () => {
    const { begun } = await race({
      'fd00::1': ['silent', 0],
      'fd00::2': ['silent', 0],
      '10.0.0.1': ['ECONNREFUSED', 20],
      '10.0.0.2': ['connects', 1],
    });
    expect(begun).toEqual([
      ['fd00::1', 0],
      ['10.0.0.1', 250],
      ['fd00::2', 270],
      ['10.0.0.2', 520],
    ]);
  });

  it('begin with all addresses that the source address can dial', async () => {
    const silent: Fate = ['silent', 0];
    const fates = { 'fd00::1': silent, '10.0.0.1': silent, '10.0.0.2': silent };
    const { begun } = await race(fates, { sourceAddress: '10.9.9.9' });
    expect(begun.map(([host]) => familyOf(host))).toEqual(['ipv4', 'ipv4', 'ipv6']);
  });

  it('end with the name, and with the error of the peer before one of this host', async () => {
    const refused = await race({ 'fd00::1': ['ENETUNREACH', 0], '10.0.0.1': ['ECONNREFUSED', 9] });
    expect(refused.result).toBe('dial tcp east.example:443: connect: connection refused');
    const silent = await race({ 'fd00::1': ['ENETUNREACH', 0], '10.0.0.1': ['silent', 0] });
    expect(silent).toMatchObject({ result: 'dial tcp east.example:443: i/o timeout', atMs: 5_000 });
    expect((await race({})).result).toBe('dial tcp east.example:443: no such host');
  });

  it('connect if any address does within half of the time, and leave nothing open', async () => {
    const outcome = fc.constantFrom('connects', 'silent', 'silent', 'ECONNREFUSED', 'ENETUNREACH');
    const address = fc.tuple(fc.constantFrom('10.0.0.', 'fd00::'), outcome, fc.nat(740));
    const holds = fc.property(fc.array(address, { maxLength: 12 }), async (list) => {
      const fates = Object.fromEntries(list.map(([net, ...fate], at) => [net + at, fate]));
      const { result, open, timers } = await race(fates, { timeoutMs: 1_500 });
      const connects = list.some(([, end]) => end === 'connects');
      expect(fates[result]?.[0]).toBe(connects ? 'connects' : undefined);
      expect({ open, timers }).toEqual({ open: connects ? [result] : [], timers: 0 });
    });
    await fc.assert(holds, { seed: 1, numRuns: 200 });
  });
});

it('a simulated host passes over an address that does not answer', async () => {
  const simulation = createSimulation({ seed: 1 });
  const host = (name: string, at: string) => simulation.host({ name, addresses: [at] }).world;
  const [near, far] = [host('near', '10.0.0.1'), host('far', '10.0.0.2')];
  simulation.network.name('east.example', ['10.0.0.9', '10.0.0.2']);
  await simulation.settle(far.network.listenTcp({ address: '10.0.0.2', port: 443 }, () => {}));
  const to = { host: 'east.example', port: 443, timeoutMs: 1_000 };
  expect((await simulation.settle(near.network.connectTcp(to))).remote.address).toBe('10.0.0.2');
});

describe('with sockets of the machine', () => {
  afterEach(() => vi.restoreAllMocks());

  const NAME = 'east.example';
  const GET = { method: 'GET', path: '/v1/x' } as const;
  const dns = process.getBuiltinModule('node:dns/promises');

  function named(...addresses: readonly string[]): void {
    const found = addresses.map((address) => ({ address, family: address.includes(':') ? 6 : 4 }));
    vi.spyOn(dns, 'lookup').mockResolvedValue(found as never);
  }

  async function portOf(server: Server): Promise<number> {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close().closeAllConnections());
    return (server.address() as AddressInfo).port;
  }

  function clientOf(url: string): HttpClient {
    const client = new HttpClient({ url, caPem: testCa.certPem });
    onTestFinished(() => client.close());
    return client;
  }

  const echoHost: RequestListener = (request, response) => void response.end(request.headers.host);

  it.each([
    ['a plain', {}],
    ['a direct', { use: 'join' }],
  ] as const)('%s stream from a bound address reaches the last address', async (_, use) => {
    const port = await portOf(createServer());
    named('::1', '127.0.0.9', '127.0.0.1');
    const to = { host: NAME, port, timeoutMs: 20_000, sourceAddress: '127.0.0.5', ...use };
    const stream = await createNodeNetwork().connectTcp(to);
    expect([stream.local.address, stream.remote.address]).toEqual(['127.0.0.5', '127.0.0.1']);
    stream.destroy();
  });

  it('a source address of the other family is no obstacle', async () => {
    const to = { host: '127.0.0.1', port: await portOf(createServer()), timeoutMs: 20_000 };
    const stream = await createNodeNetwork().connectTcp({ ...to, sourceAddress: '::1' });
    expect(stream.remote.port).toBe(to.port);
    stream.destroy();
  });

  it('commands verify the certificate against the name', async () => {
    const { certPem: cert, keyPem: key } = testCertificate(NAME);
    const port = await portOf(createTlsServer({ cert, key }, echoHost));
    named('::1', '127.0.0.9', '127.0.0.1');
    const answer = await clientOf(`https://${NAME}:${port}`).request(GET);
    expect(answer.body.toString()).toBe(`${NAME}:${port}`);
    await expect(clientOf(`https://west.example:${port}`).request(GET)).rejects.toMatchObject({
      code: 'ERR_TLS_CERT_ALTNAME_INVALID',
    });
  });

  it('commands keep their limit of connections', async () => {
    let connections = 0;
    const server = createServer(echoHost).on('connection', () => {
      connections += 1;
    });
    const client = clientOf(`${NAME}:${await portOf(server)}`);
    named('127.0.0.9', '127.0.0.1');
    await Promise.all(Array.from({ length: 4 * CONNECTIONS_MAX }, () => client.expectOk(GET)));
    expect(connections).toBe(CONNECTIONS_MAX);
  });

  it('commands get the failure of each request, with name and port', async () => {
    named('127.0.0.9', '127.0.0.8');
    const client = clientOf(`${NAME}:1`);
    const all = Array.from({ length: 2 * CONNECTIONS_MAX }, () => client.request(GET));
    for (const error of await Promise.all(all.map((one) => one.catch((cause) => cause)))) {
      expect(error).toMatchObject({ code: 'ECONNREFUSED', address: NAME, port: 1 });
    }
  });

  it('commands can give up while they dial, or wait for their turn', async () => {
    vi.spyOn(dns, 'lookup').mockReturnValue(new Promise<never>(() => {}));
    const client = clientOf(`${NAME}:1`);
    const stops = Array.from({ length: CONNECTIONS_MAX + 1 }, () => new AbortController());
    const all = stops.map(({ signal }) => client.request({ ...GET, signal }).catch((e) => e.name));
    for (const stop of stops) stop.abort();
    expect(new Set(await Promise.all(all))).toEqual(new Set(['AbortError']));
  });
});
