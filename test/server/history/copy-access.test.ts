/** Goal: the address of a server gives the history to nobody whom Raft refuses. */

import { expect, test } from 'vitest';
import { mayCopy } from '../../../src/server/history/copy-access.ts';
import { TlsConfigurator } from '../../../src/wire/tls/configurator.ts';
import { CA, identity, SETTINGS } from '../../support/protocols/port-fixture.ts';

const [MEMBER, OTHER] = ['127.0.0.2', '127.0.0.3'];
const GATEWAY = 'consul/rpc-multi';
const OPEN = { verifyIncoming: false, verifyIncomingRpc: false, verifyServerHostname: false };
const NAMES = { ...OPEN, verifyServerHostname: true };
const CERTIFICATES = { ...OPEN, verifyIncoming: true };
const BOTH = { ...NAMES, verifyIncoming: true };

function handshake(name: string, alpn: string | null = null) {
  const usage = ['1.3.6.1.5.5.7.3.2'];
  const peer = { commonName: '', dnsNames: [name], fingerprint: '', extendedKeyUsage: usage };
  return { alpn, servername: null, peer };
}

test.each([
  ['a server of the datacenter', BOTH, handshake('server.dc1.consul'), OTHER, true],
  ['a member without TLS', OPEN, undefined, MEMBER, true],
  ['another host without TLS', OPEN, undefined, OTHER, false],
  ['a member whose name is not verified', CERTIFICATES, handshake('db7.corp'), MEMBER, true],
  ['a client agent on the host of a member', BOTH, handshake('client.dc1.consul'), MEMBER, false],
  [
    'a client agent through a gateway',
    NAMES,
    handshake('client.dc2.consul', GATEWAY),
    MEMBER,
    false,
  ],
  [
    'a far server through a gateway',
    CERTIFICATES,
    handshake('server.dc2.consul', GATEWAY),
    MEMBER,
    false,
  ],
] as const)('%s', (_who, settings, caller, address, isAllowed) => {
  const material = { caPem: [CA], identity: identity('server') };
  const tls = new TlsConfigurator({ ...SETTINGS, ...settings }, material);
  const guard = { tls, datacenter: 'dc1', isMemberAt: (at: string) => at === MEMBER };
  const origin = { remote: { address, port: 50_000 }, ...(caller && { tls: caller }) };
  expect(mayCopy(guard, origin)).toBe(isAllowed);
});

test('a call without an address', () => {
  const material = { caPem: [CA], identity: identity('server') };
  const tls = new TlsConfigurator({ ...SETTINGS, ...OPEN }, material);
  expect(mayCopy({ tls, datacenter: 'dc1', isMemberAt: () => true }, { remote: null })).toBe(false);
});
