/** Validates the claims of a JWT, and extracts those that the auth method maps. */

import { LoginError } from './auth-method.ts';

export type Claims = Readonly<Record<string, unknown>>;

export interface ClaimRules {
  /** `''`: any. */
  readonly issuer: string;
  readonly audiences: readonly string[];
  /** Seconds; 0 = the default, negative = none. */
  readonly expirationLeeway: number;
  readonly notBeforeLeeway: number;
  readonly clockSkewLeeway: number;
}

const LIFE_DEFAULT_S = 150;
const SKEW_DEFAULT_S = 60;
const INVALID = 'error validating claims';
/** Consul's library uses this prefix, and clients look for the text that follows. */
const FAILED = `${INVALID}: square/go-jose/jwt: validation failed`;

/** Throws a `LoginError` for a token that is not valid at `nowMs`. */
export function requireValid(claims: Claims, rules: ClaimRules, nowMs: number): void {
  const times = timesOf(claims, rules);
  const skew = leeway(rules.clockSkewLeeway, SKEW_DEFAULT_S);
  const now = nowMs / 1000;
  if (rules.issuer !== '' && claims['iss'] !== rules.issuer) {
    throw new LoginError(`${FAILED}, invalid issuer claim (iss)`);
  }
  if (now + skew < times.notBefore) {
    throw new LoginError(`${FAILED}, token not valid yet (nbf)`);
  }
  if (now - skew > times.expiry) throw new LoginError(`${FAILED}, token is expired (exp)`);
  if (now + skew < times.issued) {
    throw new LoginError(`${FAILED}, token issued in the future (iat)`);
  }
  requireAudience(claims, rules.audiences, 'named');
}

/** `named`: if no audience is bound, a token that names one is rejected. */
export function requireAudience(
  { aud }: Claims,
  bound: readonly string[],
  unbound: 'named' | 'any',
): void {
  const audiences = Array.isArray(aud) ? aud : aud === undefined || aud === '' ? [] : [aud];
  if (bound.length === 0) {
    if (unbound === 'any' || audiences.length === 0) return;
    throw new LoginError(`${INVALID}: audience claim found in JWT but no audiences are bound`);
  }
  if (bound.some((one) => audiences.includes(one))) return;
  throw new LoginError(`${INVALID}: aud claim does not match any bound audience`);
}

interface Times {
  readonly issued: number;
  readonly notBefore: number;
  readonly expiry: number;
}

/** Unix seconds. Times that the token does not contain are derived from the others. */
function timesOf(claims: Claims, rules: ClaimRules): Times {
  const issued = secondsOf(claims, 'iat');
  const notBefore = secondsOf(claims, 'nbf');
  const expiry = secondsOf(claims, 'exp');
  if (issued === 0 && notBefore === 0 && expiry === 0) {
    throw new LoginError('no issue time, notbefore, or expiration time encoded in token');
  }
  const ends =
    expiry || Math.max(issued, notBefore) + leeway(rules.expirationLeeway, LIFE_DEFAULT_S);
  const begins = notBefore || issued || ends - leeway(rules.notBeforeLeeway, LIFE_DEFAULT_S);
  return { issued, notBefore: begins, expiry: ends };
}

export function secondsOf(claims: Claims, name: 'iat' | 'nbf' | 'exp'): number {
  const value = claims[name] ?? 0;
  if (typeof value === 'number') return Math.trunc(value);
  throw new LoginError(`error parsing token: ${name} is no number`);
}

function leeway(given: number, byDefault: number): number {
  return given === 0 ? byDefault : Math.max(given, 0);
}

/** The mapped claims by their new names. Claims that the token lacks are left out. */
export function mappedValues(
  claims: Claims,
  mapping: ReadonlyMap<string, string>,
): Readonly<Record<string, string>> {
  const values: Record<string, string> = {};
  for (const [claim, name] of mapping) {
    const value = claimAt(claims, claim);
    if (value === undefined || value === null) continue;
    const text = scalarText(value);
    if (text === undefined) {
      throw new LoginError(
        `error converting claim '${claim}' to string from unknown type ${goType(value)}`,
      );
    }
    values[name] = text;
  }
  return values;
}

/** A single value counts as a list with one item. */
export function mappedLists(
  claims: Claims,
  mapping: ReadonlyMap<string, string>,
): Readonly<Record<string, readonly string[]>> {
  const lists: Record<string, readonly string[]> = {};
  for (const [claim, name] of mapping) {
    const value = claimAt(claims, claim);
    if (value === undefined || value === null) continue;
    const items = Array.isArray(value) ? value.map(scalarText) : [scalarText(value)];
    if (!items.every((item) => item !== undefined)) {
      throw new LoginError(`"${claim}" list claim could not be converted to string list`);
    }
    lists[name] = items.filter((item) => item !== '');
  }
  return lists;
}

/** Finds a claim by name, or by JSON pointer if it begins with a slash. */
export function claimAt(claims: Claims, claim: string): unknown {
  if (!claim.startsWith('/')) return Object.hasOwn(claims, claim) ? claims[claim] : undefined;
  let value: unknown = claims;
  for (const part of claim.slice(1).split('/')) {
    const name = part.replaceAll('~1', '/').replaceAll('~0', '~');
    if (value === null || typeof value !== 'object' || !Object.hasOwn(value, name)) {
      return undefined;
    }
    value = (value as Claims)[name];
  }
  return value;
}

/** Numbers are truncated to integers. */
function scalarText(value: unknown): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'boolean') return String(value);
  return typeof value === 'number' ? String(BigInt(Math.trunc(value))) : undefined;
}

function goType(value: unknown): string {
  return Array.isArray(value) ? '[]interface {}' : 'map[string]interface {}';
}
