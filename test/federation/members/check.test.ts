/** Which certificates an expulsion shuts out, and how passes and encryption tell members apart. */

import {
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  hkdfSync,
  X509Certificate,
} from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { spkiOf } from '../../../src/federation/joining/authority.ts';
import {
  isSignedBy,
  type MemberCheckInput,
  peerRefusal,
} from '../../../src/federation/members/check.ts';
import { hasPass, passesOf } from '../../../src/federation/members/pass-uris.ts';
import * as passes from '../../../src/federation/members/passes.ts';
import { decryptWith, encryptFor } from '../../../src/federation/members/proof.ts';
import { createCa } from '../../../src/wire/tls/pki/certificate.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import {
  authority,
  certificate,
  certificateFor,
  digest,
  expulsion,
  key,
  NOW_MS,
  seal,
} from '../../server/members/builders.ts';
import { Stored } from '../../server/members/stored.ts';

const FORGED = 'the certificate is not that of a member, and thief was expelled from east';

/** Nobody trusts this CA directly, as one that the holder of a trusted key has signed. */
const UNKNOWN = createCa({ days: 1 }, { random: createSeededRandom(1), nowMs: NOW_MS });

function refusal(pem: string, differences: Partial<MemberCheckInput> = {}) {
  const Authorities = [digest(spkiOf(authority('east').certPem))];
  const Seal = seal({ Authorities, Servers: [key('east-1').digest] });
  return peerRefusal(new X509Certificate(pem).raw, {
    expulsions: [expulsion('lost'), expulsion('thief', { Role: 'server', Seal })],
    trusted: [authority('west').certPem, authority('east').certPem + authority('east 2').certPem],
    ofMesh: [],
    isClient: (spki) => spki.equals(key('web').spki),
    ...differences,
  });
}

function passesBy(keyName: string, forKey: string): readonly string[] {
  const { base64: publicKey, pem: keyPem } = key(keyName);
  const { view } = new Stored().record('members-secret-seal-a', { publicKey, keyPem });
  return passes.passesFor(view, key(forKey).spki);
}

describe('after the expulsion of a server', () => {
  test.each([
    ['its own key is refused', 'thief', 'server', {}, 'thief was expelled from east'],
    [
      'an expelled key is refused under any CA',
      'lost',
      'client',
      { datacenter: 'west' },
      'lost was expelled from east',
    ],
    ['a server that the seal lists is accepted', 'east-1', 'server', {}, undefined],
    ['another server is refused', 'new', 'server', {}, FORGED],
    ['a recorded client agent is accepted', 'web', 'client', {}, undefined],
    ['another client agent is refused', 'new', 'client', {}, FORGED],
    ['a client agent cannot become a server', 'web', 'server', {}, FORGED],
    ['a later CA is not restricted', 'new', 'server', { by: authority('east 2') }, undefined],
    ['another datacenter is not restricted', 'new', 'server', { datacenter: 'west' }, undefined],
  ] as const)('%s', (_, node, role, signing, expected) => {
    expect(refusal(certificate(node, role, signing))).toBe(expected);
  });

  test.each([
    ['of the seal for this key is accepted', 'seal', 'new', undefined],
    ['for another key is refused', 'seal', 'web', FORGED],
    ['of another seal is refused', 'other seal', 'new', FORGED],
  ])('a pass %s', (_, by, forKey, expected) => {
    const all = [...passesBy('third seal', 'new'), ...passesBy(by, forKey)];
    expect(refusal(certificate('new', 'server', { passes: all }))).toBe(expected);
  });

  test.each([
    [['server.east.consul'], FORGED],
    [['localhost', 'client.east.consul'], FORGED],
    [[], FORGED],
    [['server.west.consul.example', 'a.server.west.consul'], FORGED],
    [['localhost', 'server.west-2.consul'], undefined],
    [['client.west.consul'], undefined],
    [['server.east.consul', 'server.west.consul'], undefined],
  ])(
    'an unknown issuer is suspect unless it could sign for another datacenter: %j',
    (names, expected) => {
      expect(refusal(certificateFor('new', names, UNKNOWN))).toBe(expected);
    },
  );

  test('an unknown issuer is not suspect once the exposed CA is no longer trusted', () => {
    const pem = certificateFor('new', ['server.east.consul'], UNKNOWN);
    expect(refusal(pem, { trusted: [authority('east 2').certPem] })).toBeUndefined();
    expect(refusal(pem, { trusted: [] })).toBeUndefined();
  });

  test.each([
    [['client.east.consul'], undefined],
    [[], undefined],
    [['server.east.consul'], FORGED],
    [['SERVER.east.consul'], FORGED],
  ])(
    'the CA of the mesh vouches for client agents, and never for servers: %j',
    (names, expected) => {
      expect(refusal(certificateFor('new', names, UNKNOWN), { ofMesh: [UNKNOWN.certPem] })).toBe(
        expected,
      );
    },
  );

  test('bytes that are no certificate are refused, but only while there are expulsions', () => {
    const input = {
      expulsions: [expulsion('lost')],
      trusted: [],
      ofMesh: [],
      isClient: () => true,
    };
    expect(peerRefusal(Buffer.from('a'), input)).toMatch(/^the certificate cannot be checked: ./);
    expect(peerRefusal(Buffer.from('a'), { ...input, expulsions: [] })).toBeUndefined();
    expect(peerRefusal(undefined, input)).toBeUndefined();
  });
});

test('a certificate that names its issuer must also have its signature', () => {
  const issuer = new X509Certificate(authority('east').certPem);
  const real = new X509Certificate(certificate('web', 'client'));
  const altered = Buffer.from(real.raw);
  altered.writeUInt8(altered.readUInt8(altered.length - 1) ^ 1, altered.length - 1);
  expect([real, new X509Certificate(altered)].map((one) => isSignedBy(one, issuer))).toEqual([
    true,
    false,
  ]);
});

describe('seals', () => {
  test('a seal is stored with its private key, signs passes, and can be deleted', async () => {
    const stored = new Stored().founded();
    const PublicKey = await passes.createSealKey(stored.raftApply, createSeededRandom(1));
    expect(Object.keys(stored.records('members-secret-seal-'))).toEqual([digest(PublicKey)]);
    expect(passes.sealKeysIn(stored.view)).toEqual([PublicKey]);
    const made = passes.passesFor(stored.view, key('web').spki);
    expect(made).toEqual([
      expect.stringMatching(`^mobius://pass/${digest(PublicKey).slice(0, 8)}/[\\w-]+$`),
    ]);
    const pem = certificate('web', 'client', { passes: ['spiffe://other', ...made] });
    expect(passesOf(pem)).toEqual(made);
    expect(hasPass(new X509Certificate(pem), key('web').spki, seal({ PublicKey }))).toBe(true);
    await passes.deleteSealKey(stored.raftApply, PublicKey);
    expect(passes.sealKeysIn(stored.view)).toEqual([]);
  });

  test('a stored seal without its private key is an error', () => {
    const { view } = new Stored().record('members-secret-seal-a', { publicKey: 'a' });
    expect(() => passes.sealKeysIn(view)).toThrow('keyPem is missing or wrong');
  });
});

describe('a secret for one member', () => {
  const encrypted = () =>
    encryptFor(key('web').base64, Buffer.from('a token'), createSeededRandom(1));

  test('opens only with its key, and only unaltered', () => {
    const message = encrypted();
    expect(decryptWith(key('web').pem, message).toString()).toBe('a token');
    expect(() => decryptWith(key('db').pem, message)).toThrow('unable to authenticate');
    message.writeUInt8(message.readUInt8(91) ^ 1, 91);
    expect(() => decryptWith(key('web').pem, message)).toThrow('unable to authenticate');
  });

  test('keeps the form that earlier releases read: one-time key, AES-GCM text, and tag', () => {
    const message = encrypted();
    const fresh = message.subarray(0, 91);
    const publicKey = createPublicKey({ key: fresh, type: 'spki', format: 'der' });
    const shared = diffieHellman({ privateKey: createPrivateKey(key('web').pem), publicKey });
    const secret = Buffer.from(hkdfSync('sha256', shared, fresh, 'mobius member', 32));
    const decipher = createDecipheriv('aes-256-gcm', secret, Buffer.alloc(12));
    decipher.setAuthTag(message.subarray(-16));
    expect(`${decipher.update(message.subarray(91, -16))}${decipher.final()}`).toBe('a token');
  });
});
