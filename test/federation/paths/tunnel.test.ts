/** Goal: one end of a tunnel checks certificate and greeting. The test writes the other end's frames. */

import { X509Certificate } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import {
  acceptTunnel,
  dialTunnel,
  holderOf,
  Tunnel,
  type TunnelOwner,
  tlsOptions,
} from '../../../src/federation/paths/tunnel.ts';
import { GREETING_BYTES_MAX } from '../../../src/wire/tunnel/limits.ts';
import type { TunnelMessage } from '../../../src/wire/tunnel/messages.ts';
import { encodeMessage } from '../../../src/wire/tunnel/session.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { ByteStream, StreamListener, TlsHandshake } from '../../../src/world/world.ts';
import { endpointOf } from '../../support/federation/applicants.ts';
import { MemberRecord } from '../../support/federation/member-record.ts';

const HELLO = { type: 'hello', id: 'shop/1', role: 'gateway' } as const;
const OWN_HELLO = { protocol: 2, ...HELLO, id: 'hub/1' };
const MATERIAL = { caPem: ['authority'], identity: { certPem: 'own', keyPem: 'key' } };
const OF_SHOP = ['gateway.shop.consul'];

function handshake(dnsNames: readonly string[], fingerprint = 'f'): TlsHandshake {
  const peer = { commonName: '', dnsNames, fingerprint, extendedKeyUsage: [] };
  return { alpn: null, servername: null, peer };
}

/** The gateway of `hub`, and a connection whose other end has a certificate with these names. */
function scene(names: readonly string[] | undefined, own: Partial<TunnelOwner> = {}) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'hub', addresses: ['10.0.0.1'] }).world;
  const seen = { written: '', isDestroyed: false, calls: [] as string[], answers: [] as string[] };
  const options: object[] = [];
  let listener: StreamListener | undefined;
  const stream = {
    tls: names && handshake(names),
    remote: { address: '10.0.0.2', port: 1 },
    listen(given: StreamListener) {
      listener = given;
    },
    write(chunk: Uint8Array) {
      seen.written += Buffer.from(chunk).toString('latin1');
    },
    destroy() {
      seen.isDestroyed = true;
    },
  } as unknown as ByteStream;
  const upgrade = async (_: unknown, given: object) => {
    options.push(given);
    return stream;
  };
  const connectTcp = (given: object) => upgrade(undefined, given);
  const network = { connectTcp, tlsClient: upgrade, tlsServer: upgrade };
  const owner: TunnelOwner = {
    trust: { material: async () => MATERIAL, refusal: () => undefined },
    clock,
    greeting: { id: 'hub/1', role: 'gateway' },
    domain: 'consul',
    refusedAsCopy: () => seen.calls.push('refusedAsCopy'),
    message: (_, { type }) => seen.calls.push(type),
    opened: () => seen.calls.push('opened'),
    ending: (_, reason) => seen.calls.push(`ending: ${reason}`),
    changed: () => seen.calls.push('changed'),
    ...own,
  };
  const note = (error?: Error) => seen.answers.push(error?.message ?? 'admitted');
  const feed = (bytes: Uint8Array) => listener?.data(bytes);
  return {
    simulation,
    stream,
    owner,
    seen,
    options,
    feed,
    end: () => listener?.end?.(),
    say: (...messages: TunnelMessage[]) => feed(Buffer.concat(messages.map(encodeMessage))),
    async sent(): Promise<readonly unknown[]> {
      await simulation.run(1);
      return (seen.written.match(/\{"type".*?\}/g) ?? []).map((text) => JSON.parse(text));
    },
    tunnel(side: 'dialer' | 'acceptor') {
      const endpoint = side === 'dialer' ? endpointOf('shop') : undefined;
      return new Tunnel(owner, stream, { endpoint, from: '' }, note);
    },
    async begin(side: 'dialer' | 'acceptor') {
      const tunnel =
        side === 'dialer'
          ? dialTunnel(network, owner, endpointOf('shop'))
          : acceptTunnel(network, owner, stream);
      tunnel.then(
        () => note(),
        (error) => note(error ?? new Error('rejected without a reason')),
      );
      await simulation.run(1);
    },
  };
}

describe('the certificate', () => {
  const notFor = (names: string, datacenter: string) =>
    `the certificate is for ${names}, not for server.${datacenter}.consul or gateway.${datacenter}.consul`;

  test.each([
    [['client.shop.consul', 'web'], notFor('client.shop.consul, web', 'shop')],
    [['gateway.shop.elsewh'], notFor('gateway.shop.elsewh', 'DATACENTER')],
    [['gateway.shop.east.consul'], notFor('gateway.shop.east.consul', 'DATACENTER')],
    [[], notFor('no name', 'DATACENTER')],
    [undefined, notFor('no name', 'DATACENTER')],
  ])('of a caller for %j is refused with the reason', async (names, reason) => {
    const { begin, sent, end, seen } = scene(names);
    await begin('acceptor');
    expect(await sent()).toEqual([{ type: 'refused', reason }]);
    expect(seen.isDestroyed).toBe(false);
    end();
    await sent();
    expect(seen).toMatchObject({ isDestroyed: true, answers: [reason] });
  });

  test.each([
    [['client.west.consul', 'Gateway.SHOP.Consul']],
    [['localhost', 'server.shop.consul']],
  ])('of a caller for %j counts', async (names) => {
    const { begin, say, sent, seen, options } = scene(names);
    await begin('acceptor');
    say(HELLO);
    expect([await sent(), seen.answers]).toEqual([[OWN_HELLO], ['admitted']]);
    expect(options).toEqual([{ ...tlsOptions(MATERIAL), clientCertificate: 'require' }]);
  });

  test('of a refused caller costs ten seconds at most, and the bytes of a greeting', async () => {
    const [silent, talking] = [scene(['x'.repeat(2000)]), scene([])];
    await silent.begin('acceptor');
    await silent.simulation.run(9990);
    expect(silent.seen.isDestroyed).toBe(false);
    expect(await silent.sent()).toMatchObject([{ reason: expect.stringMatching(/^.{1024}$/) }]);
    await silent.simulation.run(10);
    expect(silent.seen.isDestroyed).toBe(true);
    await talking.begin('acceptor');
    talking.feed(new Uint8Array(GREETING_BYTES_MAX));
    expect(talking.seen.isDestroyed).toBe(false);
    talking.feed(new Uint8Array(1));
    expect(talking.seen.isDestroyed).toBe(true);
  });

  test('of a dialed gateway is checked before anything is sent', async () => {
    const { begin, sent, seen, options } = scene(['gateway.west.consul']);
    await begin('dialer');
    expect(await sent()).toEqual([]);
    expect(seen).toMatchObject({
      isDestroyed: true,
      answers: [notFor('gateway.west.consul', 'shop')],
    });
    const tls = { minVersion: 'TLSv1.3', alpn: ['mobius/tunnel'], verify: 'chain' };
    expect(options).toMatchObject([
      {
        host: 'shop',
        port: 8443,
        timeoutMs: 4000,
        ifResolverFails: 'last-addresses',
        hasHeartbeat: true,
      },
      { ...MATERIAL, ...tls, servername: 'server.shop.consul' },
    ]);
  });

  test('of this gateway cannot be read: the caller is dropped', async () => {
    const material = () => Promise.reject(new Error('no certificate'));
    const { begin, seen } = scene(OF_SHOP, { trust: { material, refusal: () => undefined } });
    await begin('acceptor');
    expect(seen).toMatchObject({ isDestroyed: true, answers: ['no certificate'] });
  });

  test('names the key and the node of its holder', () => {
    const names = ['server.shop.consul', 'Shop-1.server.shop.consul', 'b.server.shop.consul'];
    expect(holderOf(handshake(names)).node).toBe('shop-1');
    expect([holderOf(handshake(OF_SHOP)).node, holderOf(undefined).node]).toEqual(['', '']);
    expect(holderOf(handshake(names, 'a')).key).not.toBe(holderOf(handshake(names, 'b')).key);
  });

  test('is known by the same key as in the record of members', async () => {
    const { certPem, digest } = await (await MemberRecord.found()).admit('east-1', 'server');
    const tls = handshake([]);
    Object.assign(tls.peer ?? {}, { der: new X509Certificate(certPem).raw });
    expect(holderOf(tls).key).toBe(digest);
  });

  test('that a caller does not show is refused with the reason', async () => {
    const { begin, sent, stream } = scene(undefined);
    Object.assign(stream, { tls: { alpn: null, servername: null } });
    await begin('acceptor');
    expect(await sent()).toEqual([{ type: 'refused', reason: notFor('no name', 'DATACENTER') }]);
  });

  test('that stops counting ends the tunnel and its connections', () => {
    let refusal: string | undefined;
    const trust = { material: async () => MATERIAL, refusal: () => refusal };
    const { tunnel, say, seen } = scene(OF_SHOP, { trust });
    const open = tunnel('acceptor');
    say(HELLO, { type: 'leaving' });
    open.checkCertificate();
    expect(open.error).toBeUndefined();
    refusal = 'expelled';
    open.checkCertificate();
    expect(seen.calls).toEqual(['changed', 'leaving', 'ending: expelled', 'changed']);
    expect([open.error?.message, seen.answers]).toEqual(['expelled', ['admitted']]);
  });
});

describe('the greeting', () => {
  test('is sent once by each side, by the dialer first', async () => {
    for (const side of ['dialer', 'acceptor'] as const) {
      const { tunnel, say, sent } = scene(OF_SHOP);
      const open = tunnel(side);
      expect(await sent()).toEqual(side === 'dialer' ? [OWN_HELLO] : []);
      expect(() => open.peer).toThrow('the tunnel is not established');
      say(HELLO);
      open.admit();
      expect([await sent(), open.datacenter]).toEqual([[OWN_HELLO], 'shop']);
    }
  });

  test('must come within ten seconds', async () => {
    const { tunnel, simulation, seen } = scene(OF_SHOP);
    tunnel('acceptor');
    await simulation.run(10_001);
    expect(seen).toMatchObject({ calls: [], answers: ['no greeting in time'], isDestroyed: true });
  });

  test('is followed by silence: the owner is told', async () => {
    const { tunnel, say, simulation, seen } = scene(OF_SHOP);
    const open = tunnel('acceptor');
    say(HELLO);
    await simulation.run(11_000);
    expect([seen.calls, open.session.isSilent]).toEqual([['changed', 'changed'], true]);
  });

  test('that does not come fails the dial', async () => {
    const { begin, end, sent, seen } = scene(OF_SHOP);
    await begin('dialer');
    end();
    await sent();
    expect(seen.answers).toEqual(['the other side has closed the tunnel']);
  });

  test('must come first', () => {
    const { tunnel, say, seen } = scene(OF_SHOP);
    tunnel('acceptor');
    say({ type: 'leaving' });
    expect(seen).toMatchObject({ calls: [], answers: ['the other side does not greet'] });
  });

  test('must be short', () => {
    const { tunnel, say, seen } = scene(OF_SHOP);
    tunnel('acceptor');
    say({ type: 'refused', reason: 'x'.repeat(GREETING_BYTES_MAX) });
    expect(seen.answers).toEqual([expect.stringContaining('more than a greeting')]);
  });

  test('must name the datacenter of the certificate, and gets no second try', async () => {
    const { tunnel, say, sent, seen } = scene(OF_SHOP);
    const refused = tunnel('acceptor');
    say({ ...HELLO, id: 'west/1' });
    const reason = expect.stringContaining('not for server.west.consul');
    expect([await sent(), seen.answers]).toEqual([[{ type: 'refused', reason }], [reason]]);
    refused.admit();
    expect([refused.isAdmitted, seen.isDestroyed]).toEqual([false, false]);
    say(HELLO);
    expect([refused.isAdmitted, seen.isDestroyed]).toEqual([false, true]);
  });

  test('must name the datacenter that was dialed', () => {
    const { tunnel, say, seen } = scene([...OF_SHOP, 'gateway.west.consul']);
    tunnel('dialer');
    say({ ...HELLO, id: 'west/1' });
    expect(seen).toMatchObject({
      answers: ['the gateway there is one of west, not of shop'],
      isDestroyed: true,
    });
  });
});

describe('a refusal', () => {
  test('tells a copy that it is one, in a bounded text', async () => {
    const objection = () => ({ reason: 'x'.repeat(2000), isCopy: true }) as const;
    const { tunnel, say, sent } = scene(OF_SHOP, { objection });
    tunnel('acceptor');
    say(HELLO);
    expect(await sent()).toEqual([{ type: 'refused', reason: 'x'.repeat(1024), isCopy: true }]);
  });

  test('closes an admitted tunnel at once', () => {
    const { tunnel, say, seen } = scene(OF_SHOP);
    const open = tunnel('acceptor');
    say(HELLO);
    open.refuse('apart');
    expect([open.error?.message, seen.isDestroyed]).toEqual(['apart', true]);
  });

  test.each([
    ['dialer', true, ['refusedAsCopy']],
    ['dialer', false, []],
    ['acceptor', true, []],
  ] as const)('that reaches the %s with isCopy %s calls %j', (side, isCopy, calls) => {
    const { tunnel, say, seen } = scene(OF_SHOP);
    tunnel(side);
    say({ type: 'refused', reason: 'no', isCopy });
    expect(seen).toMatchObject({ calls, answers: ['it refuses: no'] });
  });
});

describe('an admitted tunnel', () => {
  function admitted(side: 'dialer' | 'acceptor') {
    const made = scene(OF_SHOP);
    const open = made.tunnel(side);
    made.say(HELLO);
    return { ...made, open };
  }

  test.each([
    ['dialer', 1],
    ['acceptor', 2],
  ] as const)('of the %s numbers its streams from %i', (side, id) => {
    expect(admitted(side).open.session.open(['hub/1'])).toMatchObject({ id });
  });

  test('of the acceptor pings a quiet peer too', async () => {
    const { tunnel, say, feed, simulation, seen } = scene(OF_SHOP);
    const written = async (ms: number) => {
      await simulation.run(ms);
      const bytes = Buffer.from(seen.written, 'latin1');
      seen.written = '';
      return bytes;
    };
    tunnel('acceptor');
    // Its first ping is sent back, and then its own answer to that, so no ping is open any more.
    feed(await written(1));
    feed(await written(1));
    say(HELLO);
    await written(1);
    expect(await written(2000)).not.toHaveLength(0);
  });

  test.each([
    ['shop/1', undefined],
    ['shop/2', 'the other side has opened a stream in the name of another'],
  ])('takes a stream only in the name of its peer: %s', async (id, error) => {
    const [sender, receiver] = [admitted('dialer'), admitted('acceptor')];
    await sender.sent();
    sender.seen.written = '';
    sender.open.session.open(['west/1', id]);
    await sender.sent();
    receiver.feed(Buffer.from(sender.seen.written, 'latin1'));
    expect(receiver.open.error?.message).toBe(error);
    expect(receiver.seen.calls.includes('opened')).toBe(error === undefined);
  });
});

test('an owner need not listen for the end of a tunnel, or for a refusal as a copy', () => {
  const [closing, refused] = [scene(OF_SHOP), scene(OF_SHOP)];
  delete closing.owner.ending;
  delete refused.owner.refusedAsCopy;
  const open = closing.tunnel('acceptor');
  closing.say(HELLO);
  open.close('apart');
  refused.tunnel('dialer');
  refused.say({ type: 'refused', reason: 'no', isCopy: true });
  expect([open.error?.message, refused.seen.answers]).toEqual(['apart', ['it refuses: no']]);
});
