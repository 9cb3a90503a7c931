/** Goal: published keys are fetched seldom, outlast an outage, and are not trusted for ever. */

import { expect, it } from 'vitest';
import { keysOfPem, publishedKeys } from '../../../src/acl/login/keys.ts';
import { errorOf } from '../builders.ts';
import { loginRefusal, Provider, type Response, Signer } from './provider.ts';

const signer = new Signer();
const set = (kid: string): Response => ({ body: { keys: [{ ...signer.jwk, kid }] } });
const FAILS = { status: '503 Service Unavailable' };
const DAY_MS = 24 * 3_600_000;

function published(...responses: Response[]) {
  const provider = new Provider({ '/keys': responses });
  const source = publishedKeys(provider.deps, 'https://id.test/keys', 'the CA');
  const idsAfter = async (ms: number, which: 'known' | 'again' = 'known') => {
    await provider.clock.advance(ms);
    return (await source.keys(which)).map(({ id }) => id).join();
  };
  return { provider, source, idsAfter };
}

it.each([
  ['known', 300_000],
  ['again', 1_000],
] as const)('keys that are wanted as %s are fetched again after %i ms', async (which, ms) => {
  const { idsAfter } = published(set('old'), set('new'));
  await idsAfter(7);
  expect([await idsAfter(ms - 1, which), await idsAfter(1, which)]).toEqual(['old', 'new']);
});

it('logins at the same time share one request', async () => {
  const { provider, source } = published(set('a'));
  await Promise.all([source.keys('known'), source.keys('again')]);
  expect(provider.handshakes).toMatchObject([{ caPem: ['the CA'] }]);
});

it('a provider that has failed is left alone for ten seconds', async () => {
  const { idsAfter } = published(set('old'), FAILS, set('new'));
  await idsAfter(0);
  const ids = [await idsAfter(300_000), await idsAfter(9_999, 'again'), await idsAfter(1)];
  expect(ids).toEqual(['old', 'old', 'new']);
});

it('the last keys are trusted for a day while the provider fails', async () => {
  const { idsAfter } = published(set('old'), FAILS);
  await idsAfter(0);
  expect(await idsAfter(DAY_MS - 1)).toBe('old');
  expect(await loginRefusal(() => idsAfter(1))).toBe('get keys failed: 503 Service Unavailable');
});

it('the failure is reported if the last keys have not matched', async () => {
  const { idsAfter } = published(set('old'), FAILS);
  await idsAfter(0);
  expect(await loginRefusal(() => idsAfter(1_000, 'again'))).toContain('503');
});

it('keys for encryption, and entries that are no public keys, are skipped', async () => {
  const { jwk } = signer;
  const unusable = [null, 'key', { ...jwk, use: 'enc' }, { kty: 'oct', k: 'c2VjcmV0' }];
  const keys = [...unusable, { ...jwk, use: 'sig', kid: 'a' }, { ...jwk, kid: 7 }];
  const found = await published({ body: { keys } }).source.keys('known');
  expect(found.map(({ id, key }) => [id, key.type])).toEqual([
    ['a', 'public'],
    [undefined, 'public'],
  ]);
});

it('an answer that is no key set is refused', async () => {
  expect(await loginRefusal(() => published({ body: { keys: {} } }).idsAfter(0))).toBe(
    'failed to decode keys: no list of keys',
  );
  expect(await errorOf(() => published({ body: '<html>' }).idsAfter(0))).toMatchObject({
    message: expect.stringMatching(/^failed to decode keys: .*JSON/),
    cause: { name: 'SyntaxError' },
  });
});

it('a configured key that is no PEM is refused with its place', async () => {
  expect(await errorOf(() => keysOfPem([signer.pem, 'nonsense']))).toMatchObject({
    name: 'LoginError',
    message:
      'error parsing public key JWTValidationPubKeys[1]: ' +
      'data does not contain any valid RSA, ECDSA, or ED25519 public keys',
    cause: expect.anything(),
  });
});
