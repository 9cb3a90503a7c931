/** Goal: what the CAs of datacenters may sign, as OpenSSL judges it in real handshakes. */

import { X509Certificate } from 'node:crypto';
import { afterAll, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import {
  createAuthority,
  createEndorser,
  endorse,
  isAuthorityOf,
  renewalInMs,
  signAgent,
} from '../../../src/federation/joining/authority.ts';
import { type Issued, signAgain, signCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { Listener } from '../../../src/world/world.ts';

const { network, random } = createNodeWorld();
const making = { random, nowMs: Math.floor(Date.now() / 1000) * 1000 };
const [east, west] = [createAuthority('east', making), createAuthority('west', making)];
const endorser = createEndorser(making);
const key = createKey(random);
const serverOf = (datacenter: string, ca: Issued): string =>
  signAgent({ role: 'server', datacenter, node: 'one', spki: key.spki }, 90 * DAY_MS, ca, making);

const listeners: Listener[] = [];
afterAll(() => Promise.all(listeners.map((listener) => listener.close())));

async function isAccepted(certPem: string, datacenter: string, trusted: readonly Issued[]) {
  const basis = { minVersion: 'TLSv1.3', handshakeTimeoutMs: 60_000 } as const;
  const identity = { certPem, keyPem: key.pem };
  const listener = await network.listenTcp({ address: '127.0.0.1', port: 0 }, (stream) => {
    network.tlsServer(stream, { ...basis, caPem: [], identity, clientCertificate: 'none' }).then(
      (secure) => secure.listen({ data: () => {}, end: () => secure.destroy() }),
      () => {},
    );
  });
  listeners.push(listener);
  const plain = await network.connectTcp({
    host: '127.0.0.1',
    port: listener.endpoint.port,
    timeoutMs: 60_000,
  });
  const caPem = trusted.map((ca) => ca.certPem);
  const servername = `one.server.${datacenter}.consul`;
  const secure = await network
    .tlsClient(plain, { ...basis, caPem, verify: 'name', servername })
    .catch(() => null);
  secure?.destroy();
  return secure !== null;
}

it('accepts a server by the CA of its datacenter, or by the endorser, and by no other', async () => {
  const chain = serverOf('west', west) + endorse(west.certPem, endorser, making);
  expect(await isAccepted(chain, 'west', [east, west])).toBe(true);
  expect(await isAccepted(chain, 'west', [endorser])).toBe(true);
  expect(await isAccepted(chain, 'west', [east])).toBe(false);
});

it('does not let one datacenter sign for another', async () => {
  expect(() => serverOf('east', west)).toThrow('not authorized to sign for this name');
  const validity = { notBeforeMs: making.nowMs, notAfterMs: making.nowMs + DAY_MS };
  const foreign = signAgain(new X509Certificate(serverOf('east', east)), validity, west, random);
  expect(await isAccepted(foreign, 'east', [east, west])).toBe(false);
  expect(
    await isAccepted(foreign + endorse(west.certPem, endorser, making), 'east', [endorser]),
  ).toBe(false);
});

it('signs no IP address but loopback, so none of a server of another datacenter', async () => {
  const validity = { notBeforeMs: making.nowMs, notAfterMs: making.nowMs + DAY_MS };
  const sign = (address: string, ca: Issued) => {
    const names = {
      commonName: 'one',
      dnsNames: ['one.server.west.consul'],
      ipAddresses: [address],
    };
    return signCertificate(
      { ...names, ...validity, extendedUsage: [], ownerSpki: key.spki },
      ca,
      random,
    );
  };
  for (const [address, isPermitted] of [
    ['127.0.0.1', true],
    ['::1', true],
    ['10.1.0.5', false],
    ['fd00::5', false],
  ] as const) {
    const forced = signAgain(new X509Certificate(sign(address, endorser)), validity, west, random);
    expect(await isAccepted(forced, 'west', [west])).toBe(isPermitted);
    const chain = forced + endorse(west.certPem, endorser, making);
    expect(await isAccepted(chain, 'west', [endorser])).toBe(isPermitted);
  }
  expect(() => sign('10.1.0.5', west)).toThrow('IP address "10.1.0.5" is not permitted');
  expect(isAuthorityOf('west', west.certPem)).toBe(true);
});

it('renews at two thirds of the life, and at once after the clock was set back', () => {
  const certPem = serverOf('west', west);
  expect(renewalInMs(certPem, making.nowMs) / DAY_MS).toBeCloseTo(60, 1);
  expect(renewalInMs(certPem, making.nowMs + 61 * DAY_MS)).toBe(0);
  expect(renewalInMs(certPem, making.nowMs - DAY_MS)).toBe(0);
});
