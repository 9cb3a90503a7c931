/** Goal: an auth method of type `jwt` accepts just the tokens that its keys and settings prove. */

import { describe, expect, it } from 'vitest';
import { jwtHeader, openJwtMethod, readJwtSettings } from '../../../src/acl/login/jwt.ts';
import { compileFilter } from '../../../src/model/filter/filter.ts';
import type { MsgpackAny } from '../../../src/wire/msgpack/reader.ts';
import { errorOf, START_S } from '../builders.ts';
import { loginRefusal, Provider, Signer } from './provider.ts';

type Config = Record<string, MsgpackAny>;

const [signer, stranger] = [new Signer(), new Signer()];
const OWN_KEY = { JWTValidationPubKeys: [signer.pem] };
const NOW = { iat: START_S };
const UNKNOWN_KEY = 'no known key successfully validated the token signature';
const NOT_SIGNED = 'failed to verify id token signature';

const verify = async (config: Config, token: string, provider = new Provider()) =>
  (await openJwtMethod(config, provider.deps)).verify(token);

describe('the settings', () => {
  const ONE =
    "exactly one of 'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL' must be set for type \"jwt\"";

  it.each<[string, Config, string]>([
    ['no source of keys', {}, ONE],
    ['two sources', { ...OWN_KEY, JWKSURL: 'u' }, ONE],
    ['two URLs', { OIDCDiscoveryURL: 'u', JWKSURL: 'u' }, ONE],
    [
      'a CA without its key set',
      { OIDCDiscoveryURL: 'u', JWKSCACert: 'c' },
      "'JWKSCACert' should not be set unless 'JWKSURL' is set",
    ],
    [
      'a CA without its provider',
      { JWKSURL: 'u', OIDCDiscoveryCACert: 'c' },
      "'OIDCDiscoveryCACert' should not be set unless 'OIDCDiscoveryURL' is set",
    ],
    ...['HS256', 'none'].map((name): [string, Config, string] => [
      `the algorithm ${name}`,
      { ...OWN_KEY, JWTSupportedAlgs: ['RS256', name] },
      `Invalid supported algorithm: ${name}`,
    ]),
    ...['ClaimMappings', 'ListClaimMappings'].map((name): [string, Config, string] => [
      `a name that ${name} gives twice`,
      { ...OWN_KEY, [name]: { a: 'x', b: 'y', c: 'x' } },
      `${name} contains multiple mappings for key "x"`,
    ]),
  ])('are refused with %s', async (_, config, text) => {
    expect(await loginRefusal(() => readJwtSettings(config))).toBe(text);
  });

  it('are refused with a key that cannot be read', () => {
    expect(() => readJwtSettings({ JWTValidationPubKeys: 'x' })).toThrow(
      'error parsing public key',
    );
  });

  it('may name every algorithm with a public key', () => {
    const sized = ['RS', 'ES', 'PS'].flatMap((kind) => [256, 384, 512].map((bits) => kind + bits));
    const JWTSupportedAlgs = [...sized, 'EdDSA'];
    expect(readJwtSettings({ ...OWN_KEY, JWTSupportedAlgs })).toMatchObject({ JWTSupportedAlgs });
  });
});

describe('with configured keys', () => {
  it('gives the mapped claims, and an empty variable for a missing one', async () => {
    const mappings = {
      ClaimMappings: { sub: 'who', x: 'none' },
      ListClaimMappings: { g: 'teams' },
    };
    const config = { JWTValidationPubKeys: [stranger.pem, signer.pem], ...mappings };
    const method = await openJwtMethod(config, new Provider().deps);
    expect(method.variables).toEqual(['value.who', 'value.none']);
    const token = signer.jwt({ ...NOW, sub: 'Ann', g: ['ops'], other: 1 }, { kid: 'any' });
    expect(await method.verify(` ${token}\n`)).toEqual({
      selectable: { value: { who: 'Ann' }, list: { teams: ['ops'] } },
      person: 'Ann',
      editable: [],
      known: ['value.who', 'value.none', 'list.teams'],
      variables: new Map(Object.entries({ 'value.who': 'Ann', 'value.none': '' })),
    });
  });

  it.each<[string, () => string, string]>([
    ['an empty token', () => '', 'missing jwt'],
    ['a token of another key', () => stranger.jwt(NOW), UNKNOWN_KEY],
    [
      'an unsigned token',
      () => signer.jwt(NOW, { alg: 'none' }).replace(/[^.]*$/, ''),
      UNKNOWN_KEY,
    ],
    ['claims that are a list', () => signer.jwt([NOW]), UNKNOWN_KEY],
    ['claims that are a text', () => signer.jwt('claims'), UNKNOWN_KEY],
    [
      'a text of two parts',
      () => 'a.b',
      'error parsing token: square/go-jose: compact JWS format must have three parts',
    ],
    ['a header that is no JSON', () => 'a.b.c', 'error parsing token: its header is no JSON'],
  ])('refuses %s', async (_, token, text) => {
    expect(await loginRefusal(() => verify(OWN_KEY, token()))).toBe(text);
  });

  it.each<[Config, object, string]>([
    [{ JWTSupportedAlgs: ['RS256'] }, NOW, UNKNOWN_KEY],
    [{ BoundIssuer: 'a' }, NOW, '(iss)'],
    [{ BoundAudiences: 'a' }, NOW, 'aud claim'],
    [{ ExpirationLeeway: '1s' }, { iat: START_S - 100 }, '(exp)'],
    [{ NotBeforeLeeway: '1s' }, { exp: START_S + 100 }, '(nbf)'],
    [{ ClockSkewLeeway: '1s' }, { exp: START_S - 30 }, '(exp)'],
  ])('refuses with %j what it accepts without', async (setting, claims, text) => {
    await verify(OWN_KEY, signer.jwt(claims));
    const refusal = await loginRefusal(() =>
      verify({ ...OWN_KEY, ...setting }, signer.jwt(claims)),
    );
    expect(refusal).toContain(text);
  });

  it.each([
    ['value.who == Ann and ops in list.teams', true],
    ['nn in value.who and who in value and teams in list', true],
    ['value.who matches "^A" and list.teams is not empty', true],
    ['value.who == Bob or op in list.teams or other in value or other in list', false],
  ])('gives an identity for which the selector %s is %s', async (selector, holds) => {
    const mappings = { ClaimMappings: { sub: 'who' }, ListClaimMappings: { g: 'teams' } };
    const method = await openJwtMethod({ ...OWN_KEY, ...mappings }, new Provider().deps);
    const { selectable } = await method.verify(signer.jwt({ ...NOW, sub: 'Ann', g: ['ops'] }));
    expect(compileFilter(selector, method.selectable)(selectable)).toBe(holds);
  });

  it('reads the ID of the key from the header, if it is a text', () => {
    const headers = ['a', 7].map((kid) => jwtHeader(signer.jwt(NOW, { kid })));
    expect(headers).toEqual([{ id: 'a' }, {}]);
  });
});

describe('with a key set', () => {
  const CONFIG = { JWKSURL: 'https://id.test/keys', JWKSCACert: 'the CA' };
  const set = (...keys: object[]) => ({ body: { keys } });

  it('is refused at once if the keys cannot be fetched', async () => {
    expect(await errorOf(() => openJwtMethod(CONFIG, new Provider().deps))).toMatchObject({
      message: 'error checking JWKSURL: get keys failed: 404 Not Found',
      cause: { name: 'LoginError' },
    });
  });

  it('takes a key only under its own ID', async () => {
    const provider = new Provider({ '/keys': set({ ...signer.jwk, kid: 'a' }) });
    for (const header of [{}, { kid: 'a' }])
      await verify(CONFIG, signer.jwt(NOW, header), provider);
    expect(await loginRefusal(() => verify(CONFIG, signer.jwt(NOW, { kid: 'b' }), provider))).toBe(
      `error verifying token: ${NOT_SIGNED}`,
    );
    expect(provider.handshakes[0]?.caPem).toEqual(['the CA']);
  });

  it('fetches the keys again only if none of the known ones matches', async () => {
    const provider = new Provider({ '/keys': [set(stranger.jwk), set(signer.jwk)] });
    const method = await openJwtMethod(CONFIG, provider.deps);
    await provider.clock.advance(2_000);
    await method.verify(stranger.jwt(NOW));
    expect(provider.requests).toHaveLength(1);
    await method.verify(signer.jwt(NOW));
    expect(provider.requests).toHaveLength(2);
  });
});

describe('with OpenID Connect', () => {
  const ISSUER = 'https://id.test/';
  const CONFIG = { OIDCDiscoveryURL: ISSUER, OIDCDiscoveryCACert: 'CA', JWTSupportedAlgs: 'EdDSA' };
  const DISCOVERY = '/.well-known/openid-configuration';
  const VALID = { iss: ISSUER, exp: START_S, nbf: START_S + 60, aud: 'any' };
  const providerOf = (...keys: object[]) =>
    new Provider({
      [DISCOVERY]: { body: { issuer: ISSUER, jwks_uri: 'https://keys.test/keys' } },
      '/keys': { body: { keys } },
    });
  const mismatch = `oidc: issuer did not match the issuer returned by provider, expected "${ISSUER}" got`;
  const foreign = `error validating signature: oidc: id token issued by a different provider, expected "${ISSUER}" got`;

  it('accepts a token of the provider until it expires, with the keys that it names', async () => {
    const provider = providerOf(signer.jwk);
    await verify(CONFIG, signer.jwt(VALID), provider);
    expect(provider.handshakes).toMatchObject([
      { servername: 'id.test', caPem: ['CA'] },
      { servername: 'keys.test', caPem: ['CA'] },
    ]);
  });

  it.each([
    [{ status: '500 Oops', body: 'why' }, '500 Oops: why'],
    [{ body: { issuer: 'other' } }, `${mismatch} "other"`],
    [{ body: '<html>' }, `${mismatch} ""`],
    [{ body: { issuer: ISSUER } }, 'oidc: the provider has no keys'],
  ])('is refused at once if the provider answers %j', async (response, text) => {
    const { deps } = new Provider({ [DISCOVERY]: response });
    expect(await loginRefusal(() => openJwtMethod(CONFIG, deps))).toBe(
      `error checking OIDCDiscoveryURL: ${text}`,
    );
  });

  it.each([
    [{ iss: 'other' }, `${foreign} "other"`],
    [{ iss: undefined }, `${foreign} ""`],
    [{ exp: START_S - 1 }, 'error validating signature: oidc: token is expired'],
    [{ exp: undefined }, 'error validating signature: oidc: token is expired'],
    [{ nbf: START_S + 61 }, 'error validating signature: oidc: the token is not valid yet (nbf)'],
    [{ aud: 'other' }, 'error validating claims: aud claim does not match any bound audience'],
  ])('refuses the claim %j', async (claim, text) => {
    const [config, token] = [
      { ...CONFIG, BoundAudiences: 'any' },
      signer.jwt({ ...VALID, ...claim }),
    ];
    expect(await loginRefusal(() => verify(config, token, providerOf(signer.jwk)))).toBe(text);
  });

  const rsa = new Signer('RS256');

  it('takes RS256 alone unless other algorithms are named', async () => {
    const [config, provider] = [{ OIDCDiscoveryURL: ISSUER }, providerOf(signer.jwk, rsa.jwk)];
    await verify(config, rsa.jwt(VALID), provider);
    expect(await loginRefusal(() => verify(config, signer.jwt(VALID), provider))).toBe(
      `error validating signature: ${NOT_SIGNED}`,
    );
  });
});

it.each([' ', '\n', '\u202f'])('ignores the white space %j around a token', async (space) => {
  await expect(verify(OWN_KEY, `${space}${signer.jwt(NOW)}${space}`)).resolves.toBeDefined();
});
