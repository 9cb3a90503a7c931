/** Goal: proxies connect with TLS, and get the new certificate after a reload. */

import { connect, type PeerCertificate, type TLSSocket } from 'node:tls';
import { expect, it } from 'vitest';
import { listenXds } from '../../../src/mesh/xds/listen.ts';
import { TlsConfigurator } from '../../../src/wire/tls/configurator.ts';
import { createCa, createCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const HOST = '127.0.0.1';
const USAGE = ['serverAuth', 'clientAuth'] as const;
const HANDSHAKE_MS_MAX = 10_000;
/** The first bytes of every client, and its empty settings (RFC 9113, 3.4 and 6.5). */
const GREETING = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]),
]);
const world = createNodeWorld();
const making = { nowMs: Date.now(), random: world.random };
const ca = createCa({ days: 1 }, making);
const identity = (commonName: string) =>
  createCertificate(
    { commonName, dnsNames: ['localhost'], ipAddresses: [HOST], days: 1, extendedUsage: USAGE },
    ca,
    making,
  );

function peerAt(port: number, withCertificate: 'with' | 'without'): Promise<PeerCertificate> {
  const own = identity('proxy');
  const given = withCertificate === 'with' ? { cert: own.certPem, key: own.keyPem } : {};
  return new Promise((resolve, reject) => {
    const socket: TLSSocket = connect(
      { host: HOST, port, ca: ca.certPem, ALPNProtocols: ['h2'], ...given },
      () => {
        expect(socket.alpnProtocol).toBe('h2');
        const peer = socket.getPeerCertificate();
        socket.write(GREETING);
        // With TLS 1.3 a server that requires a certificate rejects after the handshake.
        socket.once('data', () => {
          resolve(peer);
          socket.destroy();
        });
      },
    );
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('closed')));
  });
}

it.each(['none', 'require'] as const)('client certificates: %s', async (clientCertificate) => {
  const settings = {
    datacenter: 'dc1',
    domain: 'consul',
    verifyIncoming: false,
    verifyIncomingRpc: false,
    verifyIncomingHttps: false,
    verifyOutgoing: false,
    verifyServerHostname: false,
    minVersion: 'TLSv1.2',
  } as const;
  const material = (name: string) => ({ caPem: [ca.certPem], identity: identity(name) });
  const tls = new TlsConfigurator(settings, material('first'));
  const listener = await listenXds({
    at: { address: HOST, port: 0 },
    tls: () => tls.incomingGrpc(clientCertificate, HANDSHAKE_MS_MAX),
    ...world,
    answering: async () => () => {},
    failed: () => {},
  });
  const { port } = listener.endpoint;
  expect((await peerAt(port, 'with')).subject.CN).toBe('first');
  tls.update(material('second'));
  expect((await peerAt(port, 'with')).subject.CN).toBe('second');
  const bare = peerAt(port, 'without').then(
    () => 'accepted',
    () => 'refused',
  );
  expect(await bare).toBe(clientCertificate === 'require' ? 'refused' : 'accepted');
  listener.close();
});
