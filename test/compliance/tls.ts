/** What every implementation of TLS over a stream must do. */

import { X509Certificate } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DAY_MS } from '../../src/base/time.ts';
import { createAuthority, signAgent } from '../../src/federation/joining/authority.ts';
import { successorOf } from '../../src/federation/secrets/succession.ts';
import { createKey } from '../../src/wire/tls/pki/keys.ts';
import type { ByteStream, TlsClientOptions, TlsServerOptions } from '../../src/world/world.ts';
import {
  authority,
  type Bench,
  bytes,
  foreignAuthority,
  hear,
  identity,
  isClosed,
  type OpenBench,
  streamPair,
} from './bench.ts';

const CLIENT: TlsClientOptions = {
  caPem: [authority],
  identity: identity('client'),
  servername: 'server.dc1.consul',
  verify: 'name',
  minVersion: 'TLSv1.2',
  handshakeTimeoutMs: 5000,
};

const SERVER: TlsServerOptions = {
  caPem: [authority],
  identity: identity('server'),
  clientCertificate: 'require',
  minVersion: 'TLSv1.2',
  handshakeTimeoutMs: 5000,
};

type Outcome = ByteStream | Error;

/** The result on each side: the stream, or the error. */
async function handshake(
  bench: Bench,
  client: Partial<TlsClientOptions>,
  server: Partial<TlsServerOptions>,
): Promise<{ client: Outcome; server: Outcome }> {
  const pair = await streamPair(bench);
  const { network } = bench.world;
  const asError = (error: Error): Error => error;
  const [atClient, atServer] = await bench.settle(
    Promise.all([
      network.tlsClient(pair.client, { ...CLIENT, ...client }).catch(asError),
      network.tlsServer(pair.server, { ...SERVER, ...server }).catch(asError),
    ]),
  );
  return { client: atClient, server: atServer };
}

function opened(outcome: Outcome): ByteStream {
  if (outcome instanceof Error) throw outcome;
  return outcome;
}

export function tlsCompliance(name: string, open: OpenBench): void {
  describe(`tls of the ${name} world`, () => {
    let bench: Bench;
    beforeEach(async () => {
      bench = await open();
    });
    afterEach(() => bench.close());

    it('agrees on a protocol and returns the identity of the peer on both sides', async () => {
      const { client, server } = await handshake(
        bench,
        { alpn: ['consul/rpc-single', 'consul/rpc-multi'] },
        { alpn: ['consul/rpc-multi', 'consul/rpc-single'] },
      );
      expect(opened(client).tls).toMatchObject({
        alpn: 'consul/rpc-multi',
        servername: 'server.dc1.consul',
        peer: { commonName: 'server.dc1.consul' },
      });
      expect(opened(server).tls).toMatchObject({
        alpn: 'consul/rpc-multi',
        servername: 'server.dc1.consul',
        peer: {
          commonName: 'client.dc1.consul',
          dnsNames: ['client.dc1.consul'],
          extendedKeyUsage: ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'],
          fingerprint: expect.stringMatching(/^[0-9a-f]{64}$/),
          rootFingerprint: new X509Certificate(authority).fingerprint256
            .replaceAll(':', '')
            .toLowerCase(),
        },
      });
    });

    it('names the trusted authority as the root, also if the chain leads further', async () => {
      const { random, clock } = bench.world;
      const making = { random, nowMs: clock.now() };
      const place = { datacenter: 'dc1', rotation: '' };
      const first = createAuthority('dc1', making);
      const second = successorOf(first, place, making);
      const third = successorOf(second, place, making);
      const { spki, pem: keyPem } = createKey(random);
      const subject = { role: 'server', datacenter: 'dc1', node: 'one', spki } as const;
      const certPem = signAgent(subject, DAY_MS, third, making);
      for (const trusted of [first, second, third]) {
        const options = { caPem: [authority, trusted.certPem], identity: { certPem, keyPem } };
        const { client, server } = await handshake(bench, options, options);
        const { fingerprint256 } = new X509Certificate(trusted.certPem);
        const root = fingerprint256.replaceAll(':', '').toLowerCase();
        for (const side of [client, server])
          expect(opened(side).tls?.peer?.rootFingerprint).toBe(root);
      }
    });

    it('carries bytes both ways, half-closes, and resets', async () => {
      const { client, server } = await handshake(bench, {}, {});
      const [atClient, atServer] = [hear(opened(client)), hear(opened(server))];
      expect(opened(client).tls?.alpn).toBeNull();
      opened(client).write(bytes('question'));
      opened(client).end();
      await bench.settle(atServer.until((h) => h.ended));
      expect(atServer.text).toBe('question');
      opened(server).write(bytes('answer'));
      opened(server).end();
      await bench.settle(Promise.all([atClient.until(isClosed), atServer.until(isClosed)]));
      expect(atClient.text).toBe('answer');
      expect([atClient.closings, atServer.closings]).toEqual([[undefined], [undefined]]);
    });

    it('half-closes only TCP, for servers that read nothing after the request', async () => {
      const { network } = bench.world;
      const [outer, inner] = [await streamPair(bench), await streamPair(bench)];
      let sent = 0;
      const ended = new Promise<void>((resolve) => {
        outer.server.listen({
          data: (chunk) => {
            sent += chunk.length;
            inner.client.write(chunk);
          },
          end: () => {
            inner.client.end();
            resolve();
          },
        });
      });
      inner.client.listen({
        data: (chunk) => void outer.server.write(chunk),
        end: () => outer.server.end(),
      });
      const [client, server] = await bench.settle(
        Promise.all([
          network.tlsClient(outer.client, { ...CLIENT, halfClose: 'tcp' }),
          network.tlsServer(inner.server, SERVER),
        ]),
      );
      const [atClient, atServer] = [hear(client), hear(server)];
      client.write(bytes('question'));
      await bench.settle(atServer.until((h) => h.text === 'question'));
      const before = sent;
      client.end();
      await bench.settle(Promise.all([ended, atServer.until((h) => h.ended)]));
      expect(sent).toBe(before);
      server.write(bytes('answer'));
      server.end();
      await bench.settle(atClient.until(isClosed));
      expect([atClient.text, atClient.closings]).toEqual(['answer', [undefined]]);
    });

    it('closes after half-closing only TCP, also if the peer ended first', async () => {
      const { client, server } = await handshake(bench, { halfClose: 'tcp' }, {});
      const [atClient, atServer] = [hear(opened(client)), hear(opened(server))];
      opened(server).end();
      await bench.settle(atClient.until((h) => h.ended));
      opened(client).write(bytes('last words'));
      opened(client).end();
      await bench.settle(Promise.all([atClient.until(isClosed), atServer.until(isClosed)]));
      expect(atServer.text).toBe('last words');
      expect(atClient.closings).toEqual([undefined]);
    });

    it('starts on a stream whose first byte was read and put back', async () => {
      const pair = await streamPair(bench);
      const { network } = bench.world;
      const dialing = network.tlsClient(pair.client, CLIENT);
      const sniffed = new Promise<number>((resolve) => {
        pair.server.listen({
          data: (chunk) => {
            pair.server.pause();
            pair.server.unshift(chunk);
            resolve(chunk[0] ?? -1);
          },
        });
      });
      // 22 = a TLS handshake record (RFC 8446 5.1).
      expect(await bench.settle(sniffed)).toBe(22);
      const [client, server] = await bench.settle(
        Promise.all([dialing, network.tlsServer(pair.server, SERVER)]),
      );
      const heard = hear(server);
      client.write(bytes('sealed'));
      await bench.settle(heard.until((h) => h.text === 'sealed'));
    });

    it('starts after a byte of another protocol was read', async () => {
      const pair = await streamPair(bench);
      const { network } = bench.world;
      pair.client.write(new Uint8Array([3]));
      const dialing = network.tlsClient(pair.client, CLIENT);
      const rest = new Promise<void>((resolve) => {
        pair.server.listen({
          data: (chunk) => {
            pair.server.pause();
            pair.server.unshift(chunk.subarray(1));
            resolve();
          },
        });
      });
      await bench.settle(rest);
      await bench.settle(Promise.all([dialing, network.tlsServer(pair.server, SERVER)]));
    });

    it('reports a client certificate of an unknown CA', async () => {
      const { client, server } = await handshake(bench, { identity: identity('foreign') }, {});
      expect(server).toMatchObject({ name: 'TlsError', failure: 'untrusted' });
      if (client instanceof Error) return;
      const heard = hear(client);
      await bench.settle(heard.until((h) => h.ended || isClosed(h)));
    });

    it('describes a refused client certificate on request, and still admits a valid one', async () => {
      const asking = { describesRefused: true } as const;
      const { server } = await handshake(bench, { identity: identity('foreign') }, asking);
      const certificate = { issuer: expect.stringMatching(/./) };
      expect(server).toMatchObject({ failure: 'untrusted', certificate });
      expect(opened((await handshake(bench, {}, asking)).server).tls?.peer).toBeDefined();
    });

    it('reports a missing client certificate, on both sides', async () => {
      const pair = await streamPair(bench);
      const { network } = bench.world;
      const { identity: _left, ...without } = CLIENT;
      const accepting = network.tlsServer(pair.server, SERVER).catch((error: Error) => error);
      const dialing = network.tlsClient(pair.client, without).catch((error: Error) => error);
      const [server, client] = await bench.settle(Promise.all([accepting, dialing]));
      expect(server).toMatchObject({ failure: 'no-certificate' });
      if (client instanceof Error) {
        expect(client).toMatchObject({ failure: 'refused' });
        return;
      }
      // With TLS 1.3 the client's handshake ends before the server checks the certificate.
      const heard = hear(client);
      await bench.settle(heard.until(isClosed));
      expect(heard.closings[0]).toMatchObject({ name: 'TlsError', failure: 'refused' });
    });

    it('requests no client certificate when none is needed', async () => {
      const { client, server } = await handshake(bench, {}, { clientCertificate: 'none' });
      expect(opened(client).tls?.peer?.commonName).toBe('server.dc1.consul');
      expect(opened(server).tls?.peer).toBeUndefined();
    });

    it('reports a server certificate of an unknown CA', async () => {
      const { client } = await handshake(bench, { caPem: [foreignAuthority] }, {});
      expect(client).toMatchObject({ failure: 'untrusted' });
      const nobody = await handshake(bench, { caPem: [], verify: 'chain' }, {});
      expect(nobody.client).toMatchObject({ failure: 'untrusted' });
    });

    it('reports a server certificate that has expired', async () => {
      const { client } = await handshake(bench, {}, { identity: identity('expired') });
      expect(client).toMatchObject({ failure: 'expired' });
    });

    it('reports a server certificate for another host', async () => {
      const { client } = await handshake(bench, { servername: 'server.dc2.consul' }, {});
      expect(client).toMatchObject({
        failure: 'name-mismatch',
        message: expect.stringContaining('not server.dc2.consul'),
      });
    });

    it('verifies as much as configured', async () => {
      const other = 'server.dc2.consul';
      const chain = await handshake(bench, { servername: other, verify: 'chain' }, {});
      expect(opened(chain.server).tls?.servername).toBe(other);
      const none = await handshake(bench, { caPem: [foreignAuthority], verify: 'none' }, {});
      expect(opened(none.client).tls?.peer).toBeUndefined();
    });

    it('sends no server name when there is none', async () => {
      const { servername: _left, ...nameless } = CLIENT;
      const pair = await streamPair(bench);
      const { network } = bench.world;
      const [, server] = await bench.settle(
        Promise.all([
          network.tlsClient(pair.client, { ...nameless, verify: 'chain' }),
          network.tlsServer(pair.server, SERVER),
        ]),
      );
      expect(server.tls?.servername).toBeNull();
    });

    it('fails without a common protocol', async () => {
      const { client, server } = await handshake(bench, { alpn: ['a'] }, { alpn: ['b'] });
      expect(client).toMatchObject({ failure: 'no-protocol' });
      expect(server).toMatchObject({ failure: 'no-protocol' });
    });

    it('reports data that is not TLS', async () => {
      const pair = await streamPair(bench);
      const accepting = bench.world.network.tlsServer(pair.server, SERVER);
      pair.client.write(bytes('GET / HTTP/1.1\r\nHost: example\r\n\r\n'));
      await expect(bench.settle(accepting)).rejects.toMatchObject({ failure: 'not-tls' });
    });

    it('times out when a handshake takes too long', async () => {
      const limit = { handshakeTimeoutMs: 30 };
      const silent = await streamPair(bench);
      const accepting = bench.world.network.tlsServer(silent.server, { ...SERVER, ...limit });
      await expect(bench.settle(accepting)).rejects.toMatchObject({ failure: 'timeout' });
      const mute = await streamPair(bench);
      const dialing = bench.world.network.tlsClient(mute.client, { ...CLIENT, ...limit });
      await expect(bench.settle(dialing)).rejects.toMatchObject({ failure: 'timeout' });
    });

    it('fails at once when the peer disconnects', async () => {
      const pair = await streamPair(bench);
      const accepting = bench.world.network.tlsServer(pair.server, SERVER);
      pair.client.destroy();
      await expect(bench.settle(accepting)).rejects.toMatchObject({ failure: 'closed' });
      const other = await streamPair(bench);
      const dialing = bench.world.network.tlsClient(other.client, CLIENT);
      other.server.destroy();
      await expect(bench.settle(dialing)).rejects.toMatchObject({ failure: 'closed' });
    });

    it('reports an invalid identity', async () => {
      const pair = await streamPair(bench);
      const dialing = bench.world.network.tlsClient(pair.client, {
        ...CLIENT,
        identity: { certPem: 'no', keyPem: 'pem' },
      });
      await expect(bench.settle(dialing)).rejects.toMatchObject({ failure: 'bad-identity' });
    });
  });
}
