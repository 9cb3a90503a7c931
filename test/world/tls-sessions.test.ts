/** Goal: a resumed TLS session never lets a peer in that a full handshake would refuse. */

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../src/base/time.ts';
import { createCa, createCertificate, type Issued } from '../../src/wire/tls/pki/certificate.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { ClientSessions, ServerSessions } from '../../src/world/node/tls-sessions.ts';
import type { TlsClientOptions, TlsServerOptions } from '../../src/world/world.ts';
import { bytes, hear } from '../compliance/bench.ts';

const { random } = createNodeWorld();
const SOON_MS = 10 * MINUTE_MS;

/** Valid for a day, of which `leftMs` are left. */
const making = (leftMs: number) => ({ random, nowMs: Date.now() + leftMs - DAY_MS });
const authority = (leftMs = DAY_MS / 2): Issued => createCa({ days: 1 }, making(leftMs));

function leaf(name: string, ca: Issued, leftMs = DAY_MS / 2): Issued {
  const names = { commonName: name, dnsNames: [name], ipAddresses: [] };
  const extendedUsage = ['clientAuth', 'serverAuth'] as const;
  return createCertificate({ ...names, days: 1, extendedUsage }, ca, making(leftMs));
}

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  vi.useRealTimers();
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** Client and server have a world each. The options can be changed between connections. */
async function pair(ca: Issued, client = leaf('client', ca), server = leaf('server', ca)) {
  const [dialing, serving] = [createNodeWorld().network, createNodeWorld().network];
  const both = { caPem: [ca.certPem], minVersion: 'TLSv1.2', handshakeTimeoutMs: 30_000 } as const;
  const options: { client: TlsClientOptions; server: TlsServerOptions } = {
    client: { ...both, identity: client, verify: 'name', servername: 'server', resumes: true },
    server: { ...both, identity: server, clientCertificate: 'require' },
  };
  const listener = await serving.listenTcp({ address: '127.0.0.1', port: 0 }, (plain) => {
    serving.tlsServer(plain, options.server).then(
      (stream) => {
        stream.listen({ data: () => {} });
        stream.write(bytes(`${stream.tls?.peer?.commonName} ${stream.tls?.resumed ?? false}`));
        stream.end();
      },
      () => {},
    );
  });
  cleanups.push(() => listener.close());
  /** What each side knows of the other, and whether it has resumed. */
  const connect = async (): Promise<string> => {
    const { address: host, port } = listener.endpoint;
    const plain = await dialing.connectTcp({ host, port, timeoutMs: 30_000 });
    const stream = await dialing.tlsClient(plain, options.client).catch(() => undefined);
    if (stream === undefined) return 'refused';
    const { text } = await hear(stream).until((h) => h.ended || h.closings.length > 0);
    stream.destroy();
    return text
      ? `${text}, ${stream.tls?.peer?.commonName} ${stream.tls?.resumed ?? false}`
      : 'refused';
  };
  expect([await connect(), await connect()]).toEqual([FULL, RESUMED]);
  return { options, connect };
}

const FULL = 'client false, server false';
const RESUMED = 'client true, server true';

describe('a TLS session', () => {
  it('is resumed by many connections at once, and only on request', async () => {
    const { options, connect } = await pair(authority());
    expect(new Set(await Promise.all(Array.from({ length: 12 }, connect)))).toEqual(
      new Set([RESUMED]),
    );
    const { resumes: _, ...plain } = options.client;
    options.client = plain;
    expect(await connect()).toBe(FULL);
  });

  it.each(['client', 'server'] as const)('ends when the %s drops the root', async (side) => {
    const { options, connect } = await pair(authority());
    Object.assign(options, { [side]: { ...options[side], caPem: [authority().certPem] } });
    expect(await connect()).toBe('refused');
  });

  it.each(['client', 'server'] as const)('ends with a new certificate of the %s', async (side) => {
    const ca = authority();
    const { options, connect } = await pair(ca);
    Object.assign(options, { [side]: { ...options[side], identity: leaf(side, ca) } });
    expect([await connect(), await connect()]).toEqual([FULL, RESUMED]);
  });

  it('of another program is not kept: that may ask for intentions only in full handshakes', async () => {
    const ca = authority();
    const { certPem: cert, keyPem: key } = leaf('server', ca);
    const other = createServer({ cert, key }, (socket) =>
      socket.end(`${socket.isSessionReused()}`),
    );
    await once(other.listen(0, '127.0.0.1'), 'listening');
    cleanups.push(() => other.close());
    const { network } = createNodeWorld();
    const at = {
      host: '127.0.0.1',
      port: (other.address() as AddressInfo).port,
      timeoutMs: 30_000,
    };
    const options = {
      caPem: [ca.certPem],
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: 30_000,
    } as const;
    for (const _ of ['first', 'second']) {
      const plain = await network.connectTcp(at);
      const stream = await network.tlsClient(plain, { ...options, verify: 'chain', resumes: true });
      expect((await hear(stream).until((h) => h.ended)).text).toBe('false');
      stream.end();
    }
  });

  it('is not resumed by a server that grants none', async () => {
    const { options, connect } = await pair(authority());
    options.server = { ...options.server, sessions: 'none' };
    expect([await connect(), await connect()]).toEqual([FULL, FULL]);
  });

  it('is not offered to another name', async () => {
    const { options, connect } = await pair(authority());
    options.client = { ...options.client, servername: 'other' };
    expect(await connect()).toBe('refused');
  });

  // Only JavaScript's clock is moved, so OpenSSL accepts the full handshake that follows.
  it.each(['client', 'server', 'root', 'nothing'])('ends in time if %s expires', async (first) => {
    const left = (part: string): number | undefined => (part === first ? SOON_MS : undefined);
    const ca = authority(left('root'));
    const { connect } = await pair(
      ca,
      leaf('client', ca, left('client')),
      leaf('server', ca, left('server')),
    );
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + SOON_MS });
    expect(await connect()).toBe(first === 'nothing' ? RESUMED : FULL);
    vi.setSystemTime(Date.now() + 60 * MINUTE_MS);
    expect(await connect()).toBe(FULL);
  });

  it('is not resumed by a server for a client that keeps it beyond its certificate', async () => {
    const ca = authority();
    const { connect } = await pair(ca, leaf('client', ca, SOON_MS));
    const find = vi.spyOn(ClientSessions.prototype, 'find');
    await connect();
    find.mockReturnValue(find.mock.results[0]?.value);
    cleanups.push(() => find.mockRestore());
    expect(await connect()).toBe(RESUMED);
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + SOON_MS });
    // As for a handshake that has begun in time, and ends too late.
    const areOver = vi.spyOn(ServerSessions.prototype, 'areOver', 'get').mockReturnValue(false);
    cleanups.push(() => areOver.mockRestore());
    expect(await connect()).toBe('refused');
    areOver.mockRestore();
    expect(await connect()).toBe(FULL);
  });
});
