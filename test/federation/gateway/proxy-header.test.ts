/** Goal: the PROXY protocol is taken from listed senders, and named wherever it is the obstacle. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { faultOfDial } from '../../../src/federation/diagnosis/fault.ts';
import { traced } from '../../../src/federation/diagnosis/trace.ts';
import { GatewayProxy } from '../../../src/federation/gateway/proxy.ts';
import { HEADER_BYTES_MAX, readProxyHeader } from '../../../src/federation/gateway/proxy-header.ts';
import { buildRoutes } from '../../../src/federation/gateway/routes.ts';
import { type Invitation, JoinRefusal } from '../../../src/federation/joining/invitation.ts';
import { redeem } from '../../../src/federation/joining/redeem.ts';
import { addressTest } from '../../../src/world/filtered-network.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { encodeClientHello } from '../../../src/world/simulated/client-hello.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { ConnectOptions } from '../../../src/world/world.ts';
import { server, snapshot } from '../../support/federation/instances.ts';

function binary(command: number, protocol: number, ...parts: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const fixed = Buffer.of(command, protocol, body.length >> 8, body.length & 0xff);
  return Buffer.concat([Buffer.from('0d0a0d0a000d0a515549540a', 'hex'), fixed, body]);
}

const text = (line: string): Buffer => Buffer.from(`PROXY ${line}\r\n`);
const zeros = (length: number): Uint8Array => new Uint8Array(length);
const VERSIONS = [
  [1, text('TCP4 192.0.2.1 192.0.2.2 40000 443')],
  [2, binary(0x21, 0x11, Buffer.of(192, 0, 2, 1), zeros(8))],
] as const;

describe('the parser', () => {
  const port = fc.nat(65_535);
  const fields = fc.uint8Array({ maxLength: 80 });
  const group = fc.integer({ min: 1, max: 0xfffe });
  const v6 = fc.array(group, { minLength: 8, maxLength: 8 }).map((groups) => ({
    source: groups.map((one) => one.toString(16)).join(':'),
    raw: Buffer.from(groups.flatMap((one) => [one >> 8, one & 0xff])),
    family: 6,
  }));
  const v4 = fc
    .uint8Array({ minLength: 4, maxLength: 4 })
    .map((raw) => ({ source: raw.join('.'), raw, family: 4 }));
  const header = fc.oneof(
    fc.tuple(fc.oneof(v4, v6), port, port).map(([{ source, family }, from, to]) => ({
      bytes: text(`TCP${family} ${source} ${source} ${from} ${to}`),
      source,
    })),
    fc.tuple(fc.oneof(v4, v6), fields).map(([{ source, raw, family }, more]) => ({
      bytes: binary(0x21, family === 4 ? 0x11 : 0x21, raw, zeros(raw.length + 4), more),
      source,
    })),
    fc.tuple(fc.nat(255), fields).map(([protocol, more]) => ({
      bytes: binary(0x20, protocol, more),
      source: null,
    })),
  );

  it('waits for the last byte of a header, and takes none after it', async () => {
    const holds = fc.property(header, fields, ({ bytes, source }, rest) => {
      const early = Array.from(bytes, (_, end) => readProxyHeader(bytes.subarray(0, end)).state);
      expect(new Set(early)).toEqual(new Set(['incomplete']));
      const outcome = readProxyHeader(Buffer.concat([bytes, rest]));
      expect(outcome).toEqual({ state: 'complete', length: bytes.length, source });
    });
    await fc.assert(holds, { seed: 1, numRuns: 300 });
  });

  it('keeps its first decision about a damaged header', async () => {
    const holds = fc.property(header, fc.nat(), fc.nat(255), ({ bytes }, at, byte) => {
      const damaged = Buffer.concat([bytes, zeros(120)]);
      damaged[at % bytes.length] = byte;
      const decisions = Array.from(damaged, (_, end) => readProxyHeader(damaged.subarray(0, end)))
        .filter(({ state }) => state !== 'incomplete')
        .map((outcome) => JSON.stringify(outcome));
      expect(new Set(decisions).size).toBeLessThan(2);
    });
    await fc.assert(holds, { seed: 1, numRuns: 300 });
  });

  it.each([
    [text('UNKNOWN'), null],
    [text(`UNKNOWN ${'f'.repeat(91)}`), null],
    [text('TCP6 ::FFFF:192.0.2.1 ::1 0 1'), '192.0.2.1'],
    [binary(0x21, 0x00), null],
    [binary(0x21, 0x31, zeros(216)), null],
    [binary(0x21, 0x11, zeros(HEADER_BYTES_MAX - 16)), '0.0.0.0'],
  ])('accepts the rare form %#', (bytes, source) => {
    expect(readProxyHeader(bytes)).toEqual({ state: 'complete', length: bytes.length, source });
  });

  it.each([
    text('TCP4 192.0.2.1 192.0.2.2 1'),
    text('TCP4 192.0.2.1  192.0.2.2 1 2'),
    text('TCP4 192.0.2.01 192.0.2.2 1 2'),
    text('TCP4 192.0.2.1 192.0.2.2 01 2'),
    text('TCP4 192.0.2.1 192.0.2.2 1 65536'),
    text('TCP4 ::1 ::1 1 2'),
    text('UDP4 192.0.2.1 192.0.2.2 1 2'),
    text(`UNKNOWN ${'f'.repeat(92)}`),
    binary(0x11, 0x11, zeros(12)),
    binary(0x22, 0x11, zeros(12)),
    binary(0x21, 0x41, zeros(12)),
    binary(0x21, 0x13, zeros(12)),
    binary(0x21, 0x21, zeros(35)),
    binary(0x21, 0x11, zeros(HEADER_BYTES_MAX - 15)),
  ])('refuses the malformed header %#', (bytes) => {
    expect(readProxyHeader(bytes).state).toBe('malformed');
  });
});

const NAME = 'server.east.consul';
const VIA = '10.2.0.9:443';
const helloFor = (servername: string): Uint8Array =>
  encodeClientHello({ servername, alpn: ['consul/rpc-multi'], versions: ['TLSv1.3'] }, zeros(32));

/** The caller is at 10.1.0.1, and stands for the load balancer too. */
async function behindBalancer(header: Uint8Array, listed: readonly string[]) {
  const simulation = createSimulation({ seed: 1 });
  const host = (name: string, at: string) => simulation.host({ name, addresses: [at] }).world;
  const [own, gateway] = [host('caller', '10.1.0.1'), host('gateway', '10.2.0.9')];
  const log = createMemoryLog();
  const proxy = new GatewayProxy({ ...gateway, log, isProxySender: addressTest(listed) });
  const servers = [server({ node: 's1', address: '10.2.0.9', port: 8300 })];
  const known = snapshot({ datacenter: 'east', servers });
  proxy.update(buildRoutes(known, []), known);
  const arrived: Uint8Array[] = [];
  await simulation.settle(
    Promise.all([
      gateway.network.listenTcp({ address: '10.2.0.9', port: 443 }, (one) => proxy.accept(one)),
      gateway.network.listenTcp({ address: '10.2.0.9', port: 8300 }, (one) =>
        one.listen({ data: (chunk) => void arrived.push(chunk) }),
      ),
    ]),
  );
  const connectTcp = async (to: ConnectOptions) => {
    const stream = await own.network.connectTcp(to);
    if (header.length > 0) stream.write(header);
    return stream;
  };
  const world = { ...own, network: { ...own.network, connectTcp } };
  const connect = () => connectTcp({ host: '10.2.0.9', port: 443, timeoutMs: 1_000 });
  /** Resolves with what the server has got. */
  const send = async (...pieces: readonly Uint8Array[]): Promise<Buffer> => {
    const stream = await simulation.settle(connect());
    stream.listen({ data: () => {} });
    for (const piece of pieces) {
      stream.write(piece);
      await simulation.run(20);
    }
    await simulation.run(100);
    return Buffer.concat(arrived.splice(0));
  };
  return { simulation, world, connect, send, log, proxy };
}

describe.each(VERSIONS)('a header of version %i', (_, header) => {
  const hello = Buffer.from(helloFor(NAME));

  it('from a listed sender is taken off, however it arrives, and may be missing', async () => {
    const { send, log } = await behindBalancer(zeros(0), ['10.1.0.0/16']);
    const all = Buffer.concat([header, hello]);
    expect(await send(all)).toEqual(hello);
    expect(await send(...Array.from(header, (byte) => Buffer.of(byte)), hello)).toEqual(hello);
    expect(await send(hello)).toEqual(hello);
    expect(log.lines).toEqual([]);
  });

  it('gives the log the address of the client', async () => {
    const { send, log } = await behindBalancer(header, ['10.1.0.1/32']);
    await send(helloFor('unknown.example'));
    expect(log.lines).toMatchObject([{ fields: { name: 'unknown.example', from: '192.0.2.1' } }]);
  });

  it('of a health check that has reset its connection is no reason for a warning', async () => {
    const { simulation, connect, log, proxy } = await behindBalancer(header, ['10.1.0.1/32']);
    const accept = proxy.accept.bind(proxy);
    // The system no longer knows the address of such a connection.
    const remote = { value: { address: '', port: 0 } };
    proxy.accept = (stream) => accept(Object.defineProperty(stream, 'remote', remote));
    await simulation.settle(connect());
    await simulation.run(100);
    expect(proxy.counters.refused['PROXY header']).toBe(1);
    expect(log.lines).toEqual([]);
  });

  it('is taken only once', async () => {
    const { send, proxy } = await behindBalancer(header, ['10.1.0.1/32']);
    expect(await send(header, hello)).toHaveLength(0);
    expect(proxy.counters.refused['not TLS']).toBe(1);
  });

  it('from another sender is refused, and named in the log', async () => {
    const { send, log, proxy } = await behindBalancer(header, ['10.1.0.2/32', '192.0.2.1/32']);
    expect(await send(hello)).toHaveLength(0);
    expect(proxy.counters.refused['PROXY header']).toBe(1);
    expect(log.lines).toMatchObject([
      {
        level: 'warn',
        text: expect.stringContaining('PROXY protocol'),
        fields: { remedy: expect.stringContaining('-proxy-protocol-from=10.1.0.1') },
      },
    ]);
  });

  it('from another sender is the fault that the other datacenter reports', async () => {
    const { simulation, world, connect } = await behindBalancer(header, []);
    const handshake = world.network.tlsClient(await simulation.settle(connect()), {
      caPem: [],
      servername: NAME,
      verify: 'none',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: 5_000,
    });
    const dial = traced(world, { from: 'west', via: VIA, serverName: NAME }, handshake, () => '');
    const error = await simulation.settle(dial.catch((cause: unknown) => cause));
    expect(
      faultOfDial(error, { from: 'west', to: 'east', local: [], remote: [VIA] }),
    ).toMatchObject({ id: 'gateway.proxy-header', datacenter: 'east' });
  });

  it('from another sender is the reason that a join gives at once', async () => {
    const { simulation, world } = await behindBalancer(header, []);
    const invitation = { host: 'east', addresses: [VIA] } as Partial<Invitation> as Invitation;
    const joined = redeem(world, invitation, { Node: 'west-1', CSR: '', Authority: '' });
    const error = await simulation.settle(joined.catch((cause: unknown) => cause));
    expect(error).toBeInstanceOf(JoinRefusal);
    expect(String(error)).toMatch(/gateway of east gets a PROXY protocol .* -proxy-protocol-from/);
    expect(simulation.nowMs).toBeLessThan(1_000);
  });
});

it('a malformed header of a listed sender is refused, and named in the log', async () => {
  const { send, log } = await behindBalancer(text('TCP4 nonsense'), ['10.1.0.1/32']);
  expect(await send(helloFor(NAME))).toHaveLength(0);
  expect(log.lines).toMatchObject([{ text: expect.stringContaining('malformed PROXY protocol') }]);
});
