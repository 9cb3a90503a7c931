import { execFileSync } from 'node:child_process';
import { afterEach, describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { objectOf } from '../../../actors/handles.ts';
import {
  type AlpnListenerEvent,
  alpnListenerMachine,
} from '../../../machines/port/alpn-listener.ts';
import { REFUSALS } from '../../../machines/port/connection.ts';
import { RpcPool } from '../../../src/rpc/client/pool.ts';
import { createDialer } from '../../../src/rpc/dialer.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { encodeRequest } from '../../../src/wire/rpc/headers.ts';
import { TlsConfigurator } from '../../../src/wire/tls/configurator.ts';
import { createCa, createCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { encodePacketFrame } from '../../../src/wire/wanfed/packets.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import { reloaded } from '../../support/agents/reloaded.ts';
import { modelTest } from '../../support/model-test.ts';
import { clientHello } from '../../support/protocols/client-hello.ts';
import {
  CA,
  identity,
  type PortFixture,
  type PortFixtureOptions,
  portFixture,
  SETTINGS,
  until,
} from '../../support/protocols/port-fixture.ts';
import { ECHO, echo } from '../../support/protocols/rpc-fixture.ts';
import { collect } from '../../support/world/stream-pair.ts';

const fixtures: PortFixture[] = [];
afterEach(() => {
  for (const fixture of fixtures.splice(0)) fixture.stop();
});

async function open(options: PortFixtureOptions = {}): Promise<PortFixture> {
  const fixture = await portFixture(options);
  fixtures.push(fixture);
  return fixture;
}

const request = (text: string): Buffer =>
  encodeRequest({ ServiceMethod: 'Test.Echo', Seq: 1 }, encode(ECHO.request, echo(text)));

const reasons = (fixture: PortFixture): unknown[] =>
  fixture.log.lines
    .filter((line) => line.text === 'connection refused')
    .map((line) => line.fields['reason']);

describe('the server port', () => {
  it('reaches all states and transitions', () => {
    const coverage = modelTest(alpnListenerMachine, {
      events: [
        reloaded(),
        { type: 'port.opened', port: 1 } as AlpnListenerEvent,
        { type: 'port.failed', error: new Error('in use') } as AlpnListenerEvent,
        { type: 'shutdown' } as AlpnListenerEvent,
        { type: 'port.drained' } as AlpnListenerEvent,
      ],
      // An open port is closed only after its calls are answered.
      invariant: ({ before, event, snapshot }) => {
        if (snapshot.value !== 'closed' || before.value === 'opening') return;
        expect([before.value, event.type]).toEqual(['draining', 'port.drained']);
      },
    });
    expect(coverage.missing).toEqual([]);
  });

  it('begins no handshake for a caller that has given up before it was accepted', async () => {
    const fixture = await open({ bare: true });
    const hello = (await clientHello('server.dc1.consul')).toString('hex');
    // This process accepts nothing until the caller has sent its ClientHello, and has reset.
    const caller = `const plain = net.connect(${fixture.port}, '127.0.0.1', () => {
      plain.write(Buffer.from('${hello}', 'hex'), () => plain.resetAndDestroy());
    })`;
    execFileSync(process.execPath, ['-e', caller], { timeout: 20_000 });
    const next = await fixture.connect();
    const got = collect(next);
    next.write(Buffer.concat([Uint8Array.of(0), request('next')]));
    await expect.poll(() => got.bytes().includes('next')).toBe(true);
    expect(reasons(fixture)).toEqual([]);
  });

  it('answers single RPC on byte 0 and sessions on byte 4, in any chunks', async () => {
    const fixture = await open({ bare: true });
    const single = await fixture.connect();
    const got = collect(single);
    for (const byte of Buffer.concat([Uint8Array.of(0), request('split')]))
      single.write(Uint8Array.of(byte));
    await until(() => got.bytes().includes('split'));
    const pool = new RpcPool({
      clock: fixture.world.clock,
      dialer: createDialer({
        network: fixture.world.network,
        datacenter: 'dc1',
        role: 'server',
        tls: new TlsConfigurator(SETTINGS, { caPem: [] }),
      }),
    });
    const server = {
      node: 'node1',
      datacenter: 'dc1',
      address: { address: '127.0.0.1', port: fixture.port },
    };
    await expect(pool.call(server, ECHO, echo('multi'))).resolves.toMatchObject({ Text: 'multi' });
    expect(fixture.counts.handedOver).toMatchObject({ 'rpc-single': 1, 'rpc-multi': 1 });
    pool.close();
  });

  it('hands over raft and snapshot connections with all bytes after the type byte', async () => {
    const fixture = await open({ bare: true });
    for (const byte of [1, 5]) {
      const stream = await fixture.connect();
      stream.write(Uint8Array.of(byte, 0x61, 0x62));
    }
    await until(() => fixture.taken.length === 2);
    expect(fixture.taken.map((message) => message.type).sort()).toEqual([
      'raft.accepted',
      'snapshot.accepted',
    ]);
    for (const message of fixture.taken) {
      if (message.type !== 'raft.accepted' && message.type !== 'snapshot.accepted') continue;
      const got = collect(objectOf(message.stream));
      await until(() => got.bytes().length === 2);
      expect(got.bytes().toString()).toBe('ab');
    }
  });

  it.each([
    ['consul/raft', 'raft.accepted'],
    ['consul/rpc-snapshot', 'snapshot.accepted'],
    ['consul/wan-gossip/stream', 'stream.accepted'],
  ])('native TLS with ALPN %s is handled as %s', async (alpn, type) => {
    const fixture = await open();
    const stream = await fixture.connectTls({ alpn: [alpn] });
    stream.write(Buffer.from('hello'));
    await until(() => fixture.taken.length === 1);
    expect(fixture.taken[0]?.type).toBe(type);
    const message = fixture.taken[0];
    if (message === undefined || message.type === 'packets.received') throw new Error('no stream');
    const got = collect(objectOf(message.stream));
    await until(() => got.bytes().length === 5);
    expect(objectOf(message.stream).tls).toMatchObject({ alpn, servername: 'server.dc1.consul' });
  });

  it('answers RPC on ALPN consul/rpc-single, whatever the SNI', async () => {
    const fixture = await open();
    const stream = await fixture.connectTls({
      alpn: ['consul/rpc-single'],
      servername: 'nonsense.example',
      verify: 'chain',
    });
    const got = collect(stream);
    stream.write(request('native'));
    await until(() => got.bytes().includes('native'));
    expect(fixture.counts.handedOver['rpc-single']).toBe(1);
  });

  it('accepts gossip packets in batches, drops incomplete ones, closes after a too large one', async () => {
    const fixture = await open();
    const stream = await fixture.connectTls({ alpn: ['consul/wan-gossip/packet'] });
    const end = collect(stream);
    const frames = ['one', 'two', 'three'].map((text) => encodePacketFrame(Buffer.from(text)));
    stream.write(Buffer.concat([...frames, Buffer.from('00400001', 'hex')]));
    await until(() => end.closed() || end.ended());
    const packets = fixture.taken.flatMap((message) =>
      message.type === 'packets.received' ? message.packets : [],
    );
    expect(packets.map(({ bytes }) => Buffer.from(bytes).toString())).toEqual([
      'one',
      'two',
      'three',
    ]);
    expect(reasons(fixture)).toEqual(['gossip packet size 4194305 exceeds threshold of 4194304']);
  });

  it('hands over gRPC on byte 8, within TLS too, and by its ALPN', async () => {
    const served: string[] = [];
    const serveGrpc = async (stream: ByteStream): Promise<void> => {
      const got = collect(stream);
      await until(() => got.bytes().length === 3);
      served.push(got.bytes().toString());
    };
    const fixture = await open({ serveGrpc });
    const plain = await fixture.connect();
    plain.write(Buffer.from('\x08PRI'));
    const outer = await fixture.connect();
    outer.write(Uint8Array.of(3));
    const inner = await fixture.world.network.tlsClient(outer, {
      caPem: [CA],
      verify: 'chain',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: 10_000,
    });
    inner.write(Buffer.from('\x08PRI'));
    const native = await fixture.connectTls({ alpn: ['consul/rpc-grpc'] });
    native.write(Buffer.from('PRI'));
    await until(() => served.length === 3);
    expect(served).toEqual(['PRI', 'PRI', 'PRI']);
    expect(fixture.counts.handedOver.grpc).toBe(3);
  });

  it('rejects an unknown protocol in the handshake', async () => {
    const fixture = await open();
    const outcome = await fixture.connectTls({ alpn: ['consul/foo'] }).then(
      (stream) => ({ stream, error: undefined }),
      (error: Error) => ({ stream: undefined, error }),
    );
    if (outcome.stream !== undefined) {
      const got = collect(outcome.stream);
      await until(() => got.closed() || got.ended());
    } else expect(outcome.error.message).toMatch(/no.application.protocol/);
    await until(() => fixture.counts.refused === 1);
    expect(String(reasons(fixture)[0])).toMatch(/^TLS handshake failed: /);
  });

  it.each([
    ['no ALPN', {}],
    ['consul/rpc-gossip', { alpn: ['consul/rpc-gossip'] }],
  ])('completes the handshake and closes on %s', async (_name, options) => {
    const fixture = await open();
    const got = collect(await fixture.connectTls(options));
    await until(() => got.closed() || got.ended());
    expect(reasons(fixture)).toEqual([REFUSALS.protocol]);
  });

  it.each([
    ['no certificate', { identity: undefined }],
    ['a certificate of a foreign authority', { identity: identity('foreign') }],
  ])('rejects a native TLS client with %s', async (_name, options) => {
    const fixture = await open();
    const { identity: own, ...rest } = {
      alpn: ['consul/rpc-multi'],
      ...options,
    };
    const stream = await fixture.world.network
      .tlsClient(await fixture.connect(), {
        caPem: [CA],
        ...(own !== undefined && { identity: own }),
        verify: 'chain',
        minVersion: 'TLSv1.2',
        handshakeTimeoutMs: 10_000,
        ...rest,
      })
      .catch(() => undefined);
    await until(() => fixture.counts.refused === 1);
    stream?.destroy();
    expect(String(reasons(fixture)[0])).toMatch(/^TLS handshake failed: /);
    expect(fixture.taken).toEqual([]);
  });

  it('allows RPC with a client certificate, but not raft', async () => {
    const fixture = await open();
    const raft = await fixture.connectTls({ alpn: ['consul/raft'], identity: identity('client') });
    const got = collect(raft);
    await until(() => got.closed() || got.ended());
    expect(reasons(fixture)).toEqual([
      'AuthorizeServerConn failed certificate validation for certificate with a SAN.DNSName of [client.dc1.consul]',
    ]);
    const rpc = await fixture.connectTls({
      alpn: ['consul/rpc-single'],
      identity: identity('client'),
    });
    const answer = collect(rpc);
    rpc.write(request('client'));
    await until(() => answer.bytes().includes('client'));
    expect(fixture.taken).toEqual([]);
  });

  it('under verify_incoming accepts byte 3 and the type byte inside, no plaintext', async () => {
    const settings = { verifyIncoming: true, verifyServerHostname: true };
    const fixture = await open({ settings });
    const plain = await fixture.connect();
    const cut = collect(plain);
    plain.write(Uint8Array.of(4));
    await until(() => cut.closed() || cut.ended());
    expect(reasons(fixture)).toEqual([REFUSALS.plaintext]);
    const tls = new TlsConfigurator(
      { ...SETTINGS, verifyOutgoing: true, verifyServerHostname: true },
      { caPem: [CA], identity: identity('client') },
    );
    const dialer = createDialer({
      network: fixture.world.network,
      datacenter: 'dc1',
      role: 'client',
      tls,
    });
    const pool = new RpcPool({ clock: fixture.world.clock, dialer });
    const server = {
      node: 'node1',
      datacenter: 'dc1',
      address: { address: '127.0.0.1', port: fixture.port },
    };
    await expect(pool.call(server, ECHO, echo('inner'))).resolves.toMatchObject({ Text: 'inner' });
    const raft = await dialer.dial({ ...server, kind: 'raft' });
    const refused = collect(raft);
    await until(() => refused.closed() || refused.ended());
    expect(String(reasons(fixture)[1])).toMatch(/^AuthorizeServerConn failed/);
    pool.close();
  });

  it('accepts other methods on byte 7, for clients without a certificate', async () => {
    const fixture = await open({ settings: { verifyIncoming: true } });
    const plain = await fixture.connect();
    plain.write(Uint8Array.of(7));
    const stream = await fixture.world.network.tlsClient(plain, {
      caPem: [CA],
      servername: 'server.dc1.consul',
      verify: 'name',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: 10_000,
    });
    const got = collect(stream);
    stream.write(request('nobody'));
    await until(() => got.ended());
    expect(got.bytes().toString()).toContain("rpc: can't find service Test.Echo");
    expect(fixture.counts.handedOver).toMatchObject({ 'rpc-insecure': 1, 'rpc-single': 0 });
  });

  it('accepts certificates of the mesh like others, except for raft', async () => {
    const meshRoots: string[] = [];
    const fixture = await open({ settings: { verifyIncoming: true }, meshRoots: () => meshRoots });
    const { random, clock } = fixture.world;
    const making = { random, nowMs: clock.now() };
    const mesh = createCa({ days: 1 }, making);
    const name = 'server.dc1.consul';
    const pretender = createCertificate(
      {
        commonName: name,
        days: 1,
        dnsNames: [name],
        ipAddresses: [],
        extendedUsage: ['serverAuth', 'clientAuth'],
      },
      mesh,
      making,
    );
    const alpn = (protocol: string) => ({ alpn: [protocol], identity: pretender });
    const untrusted = collect(await fixture.connectTls(alpn('consul/rpc-single')));
    await until(() => untrusted.closed() || untrusted.ended());
    meshRoots.push(mesh.certPem);
    const stream = await fixture.connectTls(alpn('consul/rpc-single'));
    const got = collect(stream);
    stream.write(request('trusted'));
    await until(() => got.bytes().includes('trusted'));
    const refused = collect(await fixture.connectTls(alpn('consul/raft')));
    await until(() => refused.closed() || refused.ended());
    expect(String(reasons(fixture).at(-1))).toMatch(/^AuthorizeServerConn failed/);
    await fixture.connectTls({ alpn: ['consul/raft'] });
    await until(() => fixture.taken.length === 1);
    expect(fixture.taken[0]?.type).toBe('raft.accepted');
  });

  it('rejects connections of one address beyond the limit, but never gossip', async () => {
    const fixture = await open({ perClientMax: () => 3 });
    const kept = [];
    for (let n = 0; n < 3; n++) {
      const stream = await fixture.connect();
      stream.write(Uint8Array.of(4));
      kept.push(stream);
    }
    await until(() => fixture.counts.handedOver['rpc-multi'] === 3);
    const surplus = await fixture.connect();
    const cut = collect(surplus);
    surplus.write(Uint8Array.of(4));
    await until(() => cut.closed() || cut.ended());
    expect(reasons(fixture)).toEqual([REFUSALS.tooMany]);
    // Native TLS connections are counted by certificate: the address can still open others.
    for (let n = 0; n < 5; n++) await fixture.connectTls({ alpn: ['consul/wan-gossip/packet'] });
    const native = await fixture.connectTls({ alpn: ['consul/rpc-single'] });
    const got = collect(native);
    native.write(request('room'));
    await until(() => got.bytes().includes('room'));
    kept[0]?.destroy();
    await until(() => fixture.counts.openNow === 8);
    const again = await fixture.connect();
    again.write(Uint8Array.of(4));
    await until(() => fixture.counts.handedOver['rpc-multi'] === 4);
    expect(fixture.counts.refused).toBe(1);
  });

  it('closes a connection without data, and forgets clients that disconnect', async () => {
    const fixture = await open({ handshakeTimeoutMs: 3_000 });
    const leaving = await fixture.connect();
    leaving.destroy();
    const silent = collect(await fixture.connect());
    const half = await fixture.connect();
    half.write(Uint8Array.of(0x16, 3, 1));
    const halfEnd = collect(half);
    await until(() => silent.closed() || silent.ended());
    await until(() => halfEnd.closed() || halfEnd.ended());
    expect(reasons(fixture)).toHaveLength(2);
    expect(reasons(fixture)).toContain(REFUSALS.noFirstByte);
    expect(fixture.counts.unsortedNow).toBe(0);
  });

  it('still works after random streams, with a limited log', async () => {
    const fixture = await open();
    let seed = 1;
    const random = (): number => {
      seed = (seed * 1_103_515_245 + 12_345) % 2_147_483_648;
      return seed / 2_147_483_648;
    };
    // In this test nothing owns the connections that were handed over.
    const sweep = (): boolean => {
      for (const message of fixture.taken.splice(0)) {
        if ('stream' in message) objectOf(message.stream).destroy();
      }
      return false;
    };
    for (let round = 0; round < 40; round++) {
      await Promise.all(
        Array.from({ length: 25 }, async () => {
          const stream = await fixture.connect();
          const got = collect(stream);
          const bytes = Buffer.from(
            Array.from({ length: 1 + Math.floor(random() * 64) }, () => Math.floor(random() * 256)),
          );
          if (random() < 0.6) bytes[0] = Math.floor(random() * 10);
          stream.write(bytes);
          stream.end();
          if (random() < 0.3) stream.destroy();
          else await until(() => sweep() || got.closed() || got.ended());
          stream.destroy();
        }),
      );
    }
    const { counts } = fixture;
    // Clients that disconnect at once do not wait until they are accepted.
    const isOver = () => counts.accepted >= 1000 && counts.unsortedNow + counts.openNow === 0;
    await until(() => sweep() || isOver());
    expect(fixture.counts.accepted).toBe(1000);
    expect(fixture.log.lines.length).toBeLessThan(500);
    const stream = await fixture.connect();
    const got = collect(stream);
    stream.write(Buffer.concat([Uint8Array.of(0), request('alive')]));
    await until(() => got.bytes().includes('alive'));
  });

  it("fails with the system's error when the port is in use", async () => {
    const fixture = await open();
    const { createAlpnListenerActor } = await import('../../../actors/port/alpn-listener.ts');
    const { createPortCounts } = await import('../../../actors/port/connections.ts');
    const second = createActor(
      createAlpnListenerActor({
        world: fixture.world,
        at: { address: '127.0.0.1', port: fixture.port },
        log: fixture.log,
        post: { send() {}, ask: () => Promise.reject(new Error('none')) },
        tls: fixture.tls,
        rpc: fixture.rpc,
        serveGrpc: () => Promise.reject(new Error('no services')),
        serveSnapshot: (stream) => stream.destroy(),
        gossip: 'refused',
        counts: createPortCounts(),
      }),
    );
    const failure = new Promise<Error>((resolve) =>
      second.subscribe({ error: (error) => resolve(error as Error) }),
    );
    second.start();
    expect((await failure).message).toMatch(/address already in use/);
  });
});
