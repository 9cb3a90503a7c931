/** Auth methods of type `jwt`: signed tokens, verified with configured or published keys. */

import type { ACLAuthMethod } from '../../model/acl/acl.ts';
import type { ObjectShape } from '../../model/filter/fields.ts';
import type { Clock } from '../../world/world.ts';
import { type AuthMethod, type LoginDeps, LoginError, type LoginIdentity } from './auth-method.ts';
import {
  type ClaimRules,
  type Claims,
  mappedLists,
  mappedValues,
  requireAudience,
  requireValid,
  secondsOf,
} from './claims.ts';
import { readConfig, seconds, text, textMap, texts } from './config.ts';
import { askProvider } from './fetch.ts';
import { jose } from './jose.lazy.ts';
import { type KeySource, keysOfPem, type NamedKey, publishedKeys } from './keys.ts';
import { type ClaimMappings, editableVariables, personIn, selectVariables } from './person.ts';

const SETTINGS = {
  JWTSupportedAlgs: texts,
  BoundAudiences: texts,
  ClaimMappings: textMap,
  ListClaimMappings: textMap,
  OIDCDiscoveryURL: text,
  OIDCDiscoveryCACert: text,
  JWKSURL: text,
  JWKSCACert: text,
  JWTValidationPubKeys: texts,
  BoundIssuer: text,
  ExpirationLeeway: seconds,
  NotBeforeLeeway: seconds,
  ClockSkewLeeway: seconds,
} as const;

type Settings = ReturnType<typeof readConfig<typeof SETTINGS>>;

/**
 * Algorithms with a shared secret are excluded, because a public key could be used as the secret.
 */
const ALGORITHMS: readonly string[] = [
  ...['RS256', 'RS384', 'RS512', 'ES256', 'ES384', 'ES512', 'PS256', 'PS384', 'PS512'],
  'EdDSA',
];

/** What the selectors of binding rules, and the claim assertions of `auto_config`, can use. */
export const JWT_SELECTABLE: ObjectShape = {
  kind: 'object',
  fields: {
    value: { kind: 'map', value: { kind: 'string' } },
    list: { kind: 'map', value: { kind: 'list', item: { kind: 'string' } } },
  },
};

type Verify = (token: string) => Promise<Claims>;

/** Checks everything but the identity provider. Throws a `LoginError` for invalid settings. */
export function readJwtSettings(config: ACLAuthMethod['Config']): Settings {
  const settings = readConfig(config, SETTINGS);
  requireOneSource(settings);
  requireUsableClaims(settings);
  keysOfPem(settings.JWTValidationPubKeys);
  return settings;
}

/** Checks the settings that methods of type `oidc` have too. Throws a `LoginError`. */
export function requireUsableClaims(
  settings: ClaimMappings & Pick<Settings, 'JWTSupportedAlgs'>,
): void {
  for (const algorithm of settings.JWTSupportedAlgs) {
    if (ALGORITHMS.includes(algorithm)) continue;
    throw new LoginError(`Invalid supported algorithm: ${algorithm}`);
  }
  for (const name of ['ClaimMappings', 'ListClaimMappings'] as const) {
    requireDistinct(name, settings[name]);
  }
}

export async function openJwtMethod(
  config: ACLAuthMethod['Config'],
  deps: LoginDeps,
): Promise<AuthMethod> {
  const settings = readJwtSettings(config);
  const verified = await verifierOf(settings, deps);
  return {
    selectable: JWT_SELECTABLE,
    variables: variablesOf(settings),
    editableOfPeople: editableVariables(settings),
    async verify(token) {
      if (token === '') throw new LoginError('missing jwt');
      return identityIn(await verified(token), settings);
    },
  };
}

export function variablesOf({ ClaimMappings }: ClaimMappings): readonly string[] {
  return [...ClaimMappings.values()].map((name) => `value.${name}`);
}

/** Throws a `LoginError` for a claim of the wrong type. */
export function identityIn(claims: Claims, settings: ClaimMappings): LoginIdentity {
  const value = mappedValues(claims, settings.ClaimMappings);
  const list = mappedLists(claims, settings.ListClaimMappings);
  const variables = new Map(variablesOf(settings).map((name) => [name, '']));
  for (const [name, one] of Object.entries(value)) variables.set(`value.${name}`, one);
  return {
    selectable: { value, list },
    variables,
    person: personIn(claims, settings),
    editable: editableVariables(settings, claims),
    known: selectVariables(settings, () => true),
  };
}

function requireOneSource(settings: Settings): void {
  const { JWTValidationPubKeys, JWKSURL, JWKSCACert, OIDCDiscoveryURL } = settings;
  const given = [JWTValidationPubKeys.length > 0, JWKSURL !== '', OIDCDiscoveryURL !== ''];
  if (given.filter(Boolean).length !== 1) {
    const names = "'JWTValidationPubKeys', 'JWKSURL', or 'OIDCDiscoveryURL'";
    throw new LoginError(`exactly one of ${names} must be set for type "jwt"`);
  }
  if (JWKSCACert !== '' && JWKSURL === '') {
    throw new LoginError("'JWKSCACert' should not be set unless 'JWKSURL' is set");
  }
  if (settings.OIDCDiscoveryCACert !== '' && OIDCDiscoveryURL === '') {
    throw new LoginError(
      "'OIDCDiscoveryCACert' should not be set unless 'OIDCDiscoveryURL' is set",
    );
  }
}

function requireDistinct(setting: string, mapping: ReadonlyMap<string, string>): void {
  const seen = new Set<string>();
  for (const name of mapping.values()) {
    if (seen.has(name)) {
      const fault = `contains multiple mappings for key ${JSON.stringify(name)}`;
      throw new LoginError(`${setting} ${fault}`);
    }
    seen.add(name);
  }
}

async function verifierOf(settings: Settings, deps: LoginDeps): Promise<Verify> {
  if (settings.OIDCDiscoveryURL !== '') return providerVerifier(settings, deps);
  const rules: ClaimRules = {
    issuer: settings.BoundIssuer,
    audiences: settings.BoundAudiences,
    expirationLeeway: settings.ExpirationLeeway,
    notBeforeLeeway: settings.NotBeforeLeeway,
    clockSkewLeeway: settings.ClockSkewLeeway,
  };
  const algorithms = settings.JWTSupportedAlgs.length > 0 ? settings.JWTSupportedAlgs : ALGORITHMS;
  const signed = await signatureVerifier(settings, deps);
  return async (token) => {
    const claims = await signed(token, algorithms);
    requireValid(claims, rules, deps.clock.now());
    return claims;
  };
}

type VerifySignature = (token: string, algorithms: readonly string[]) => Promise<Claims>;

async function signatureVerifier(settings: Settings, deps: LoginDeps): Promise<VerifySignature> {
  const { JWKSURL, JWKSCACert, JWTValidationPubKeys } = settings;
  if (JWKSURL === '') {
    const keys = keysOfPem(JWTValidationPubKeys);
    const unknown = 'no known key successfully validated the token signature';
    return async (token, algorithms) => {
      const { claims } = await claimsSignedBy(keys, token, algorithms);
      if (claims === undefined) throw new LoginError(unknown);
      return claims;
    };
  }
  const source = publishedKeys(deps, JWKSURL, JWKSCACert);
  await prefixed('error checking JWKSURL', () => source.keys('known'));
  return (token, algorithms) =>
    prefixed('error verifying token', () => claimsFrom(source, token, algorithms));
}

/**
 * OpenID Connect discovery: the provider publishes where its keys are, and must have issued the
 * token.
 */
async function providerVerifier(settings: Settings, deps: LoginDeps): Promise<Verify> {
  const { OIDCDiscoveryURL: issuer, OIDCDiscoveryCACert: caPem } = settings;
  const { jwks_uri } = await discoverProvider(deps, issuer, caPem);
  const source = publishedKeys(deps, String(jwks_uri), caPem);
  return async (token) => {
    const claims = await claimsIssuedBy(source, token, settings, deps.clock);
    requireAudience(claims, settings.BoundAudiences, 'any');
    return claims;
  };
}

/** The claims of a token that the provider has signed, and that is valid now. Rejects with a `LoginError`. */
export function claimsIssuedBy(
  source: KeySource,
  token: string,
  { OIDCDiscoveryURL, JWTSupportedAlgs }: Pick<Settings, 'OIDCDiscoveryURL' | 'JWTSupportedAlgs'>,
  clock: Clock,
): Promise<Claims> {
  const algorithms = JWTSupportedAlgs.length > 0 ? JWTSupportedAlgs : ['RS256'];
  return prefixed('error validating signature', async () => {
    const signed = await claimsFrom(source, token, algorithms);
    requireIssued(signed, OIDCDiscoveryURL, clock.now());
    return signed;
  });
}

/** The document in which a provider describes itself. Rejects with a `LoginError`. */
export function discoverProvider(deps: LoginDeps, issuer: string, caPem: string): Promise<Claims> {
  return prefixed('error checking OIDCDiscoveryURL', async () => {
    const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
    const { status, statusText, text: body } = await askProvider(deps, { url, caPem });
    if (status !== 200) throw new LoginError(`${statusText}: ${body.slice(0, QUOTED_LENGTH_MAX)}`);
    const found = parsedObject(body);
    if (found?.['issuer'] !== issuer) {
      const given = JSON.stringify(found?.['issuer'] ?? '');
      const mismatch = 'issuer did not match the issuer returned by provider';
      throw new LoginError(`oidc: ${mismatch}, expected ${JSON.stringify(issuer)} got ${given}`);
    }
    if (typeof found['jwks_uri'] === 'string') return found;
    throw new LoginError('oidc: the provider has no keys');
  });
}

/** Of a provider's error page, which callers without a token get to see. */
const QUOTED_LENGTH_MAX = 1_000;

/** How much a clock may be behind when a token becomes valid (`nbf`). */
const PROVIDER_SKEW_S = 60;

function requireIssued(claims: Claims, issuer: string, nowMs: number): void {
  if (claims['iss'] !== issuer) {
    const names = `expected ${JSON.stringify(issuer)} got ${JSON.stringify(claims['iss'] ?? '')}`;
    throw new LoginError(`oidc: id token issued by a different provider, ${names}`);
  }
  const now = nowMs / 1000;
  if (secondsOf(claims, 'exp') < now) throw new LoginError('oidc: token is expired');
  if (now + PROVIDER_SKEW_S < secondsOf(claims, 'nbf')) {
    throw new LoginError('oidc: the token is not valid yet (nbf)');
  }
}

/** Requests newer keys if none of the known ones matches. */
async function claimsFrom(
  source: KeySource,
  token: string,
  algorithms: readonly string[],
): Promise<Claims> {
  for (const which of ['known', 'again'] as const) {
    const { claims } = await claimsSignedBy(await source.keys(which), token, algorithms);
    if (claims !== undefined) return claims;
  }
  throw new LoginError('failed to verify id token signature');
}

/** The claims, if one of the keys has signed them. Rejects for a text that is not a JWT. */
async function claimsSignedBy(
  keys: readonly NamedKey[],
  token: string,
  algorithms: readonly string[],
): Promise<{ readonly claims?: Claims }> {
  const { id } = jwtHeader(token);
  const { compactVerify } = jose();
  for (const one of keys) {
    if (id !== undefined && one.id !== undefined && one.id !== id) continue;
    const verified = await compactVerify(token.trim(), one.key, {
      algorithms: [...algorithms],
    }).catch(() => null);
    const claims = verified && parsedObject(Buffer.from(verified.payload).toString('utf8'));
    if (claims) return { claims };
  }
  return {};
}

/** The key ID in the header of a token. Throws a `LoginError` for a text that is not a JWT. */
export function jwtHeader(token: string): { readonly id?: string } {
  const parts = token.trim().split('.');
  if (parts.length !== 3) {
    throw new LoginError(
      'error parsing token: square/go-jose: compact JWS format must have three parts',
    );
  }
  const header = parsedObject(Buffer.from(parts[0] ?? '', 'base64url').toString('utf8'));
  if (header === null) throw new LoginError('error parsing token: its header is no JSON');
  return typeof header['kid'] === 'string' ? { id: header['kid'] } : {};
}

export function parsedObject(body: string): Claims | null {
  try {
    const value: unknown = JSON.parse(body);
    return value !== null && typeof value === 'object' && !Array.isArray(value)
      ? (value as Claims)
      : null;
  } catch {
    return null;
  }
}

async function prefixed<T>(attempt: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    if (cause instanceof LoginError)
      throw new LoginError(`${attempt}: ${cause.message}`, { cause });
    throw cause;
  }
}
