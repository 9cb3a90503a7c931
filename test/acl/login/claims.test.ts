/** Goal: when the claims of a JWT are valid, and which values binding rules get from them. */

import { describe, expect, it } from 'vitest';
import {
  type ClaimRules,
  type Claims,
  mappedLists,
  mappedValues,
  requireAudience,
  requireValid,
} from '../../../src/acl/login/claims.ts';
import { loginRefusal } from './provider.ts';

const FAILED = 'error validating claims: square/go-jose/jwt: validation failed';
const EARLY = `${FAILED}, token not valid yet (nbf)`;
const LATE = `${FAILED}, token is expired (exp)`;

function check(claims: Claims, rules: Partial<ClaimRules> = {}, seconds = 1000): void {
  const leeways = { expirationLeeway: 0, notBeforeLeeway: 0, clockSkewLeeway: 0 };
  requireValid(claims, { issuer: '', audiences: [], ...leeways, ...rules }, seconds * 1000);
}

it.each<[Claims, Partial<ClaimRules>, number, number]>([
  [{ nbf: 1000, exp: 2000 }, {}, 940, 2060],
  [{ nbf: 1000.9, exp: 2000.9 }, {}, 940, 2060],
  [{ iat: 1000, exp: 2000 }, {}, 940, 2060],
  [{ iat: 500, nbf: 1000 }, {}, 940, 1210],
  [{ iat: 1000 }, {}, 940, 1210],
  [{ nbf: 1000 }, {}, 940, 1210],
  [{ exp: 2000 }, {}, 1790, 2060],
  [{ nbf: 1000, exp: 2000 }, { clockSkewLeeway: 5 }, 995, 2005],
  [{ nbf: 1000, exp: 2000 }, { clockSkewLeeway: -1 }, 1000, 2000],
  [{ iat: 1000 }, { expirationLeeway: 10 }, 940, 1070],
  [{ exp: 2000 }, { notBeforeLeeway: 10 }, 1930, 2060],
])('the claims %j, with %j, are valid from %i to %i', async (claims, rules, first, last) => {
  check(claims, rules, first);
  check(claims, rules, last);
  expect(await loginRefusal(() => check(claims, rules, first - 1))).toBe(EARLY);
  expect(await loginRefusal(() => check(claims, rules, last + 1))).toBe(LATE);
});

it.each<[Claims, Partial<ClaimRules>, string]>([
  [{}, {}, 'no issue time, notbefore, or expiration time encoded in token'],
  [{ exp: '1000' }, {}, 'error parsing token: exp is no number'],
  [{ nbf: 900, iat: 1061 }, {}, `${FAILED}, token issued in the future (iat)`],
  [{ iat: 1000, iss: 'b' }, { issuer: 'a' }, `${FAILED}, invalid issuer claim (iss)`],
  [{ iat: 1000 }, { issuer: 'a' }, `${FAILED}, invalid issuer claim (iss)`],
  [
    { iat: 1000, aud: 'a' },
    {},
    'error validating claims: audience claim found in JWT but no audiences are bound',
  ],
  ...[undefined, 'ab', ['c']].map((aud): [Claims, Partial<ClaimRules>, string] => [
    { iat: 1000, aud },
    { audiences: ['a', 'b'] },
    'error validating claims: aud claim does not match any bound audience',
  ]),
])('the claims %j, with %j, are refused', async (claims, rules, text) => {
  expect(await loginRefusal(() => check(claims, rules))).toBe(text);
});

it.each<[Claims, Partial<ClaimRules>]>([
  [{ nbf: 900, iat: 1060 }, {}],
  [{ iss: 'any' }, {}],
  [{ iss: 'a' }, { issuer: 'a' }],
  [{ aud: '' }, {}],
  [{ aud: [] }, {}],
  [{ aud: 'b' }, { audiences: ['a', 'b'] }],
  [{ aud: ['c', 'a'] }, { audiences: ['a', 'b'] }],
])('the claims %j, with %j, are accepted', (claims, rules) => {
  expect(() => check({ iat: 1000, ...claims }, rules)).not.toThrow();
});

it('OpenID Connect takes any audience while none is bound', () => {
  expect(() => requireAudience({ aud: 'a' }, [], 'any')).not.toThrow();
});

describe('a mapped claim', () => {
  const claims = {
    ...{ text: 'a', flag: false, number: -12.7, big: 1e21, nothing: null, list: ['a', '', 2] },
    ...{ deep: { 'a/b': { '~1': 'c' } }, 'deep/x': 'flat', mixed: ['a', {}] },
  };
  const as = (claim: string) => new Map([[claim, 'name']]);

  it.each([
    ['text', 'a'],
    ['flag', 'false'],
    ['number', '-12'],
    ['big', '1000000000000000000000'],
    ['deep/x', 'flat'],
    ['/deep/a~1b/~01', 'c'],
    ['/list/0', 'a'],
  ])('%s is the text %j, or a list of it', (claim, name) => {
    expect(mappedValues(claims, as(claim))).toEqual({ name });
    expect(mappedLists(claims, as(claim))).toEqual({ name: [name] });
  });

  it.each(['absent', 'nothing', 'toString', '/deep/toString', '/nothing/a', '/text/length'])(
    '%s is left out',
    (claim) => {
      expect([mappedValues(claims, as(claim)), mappedLists(claims, as(claim))]).toEqual([{}, {}]);
    },
  );

  it('is a list without its empty items', () => {
    expect(mappedLists(claims, as('list'))).toEqual({ name: ['a', '2'] });
  });

  it.each([
    ['list', '[]interface {}'],
    ['deep', 'map[string]interface {}'],
  ])('%s is no text', async (claim, type) => {
    expect(await loginRefusal(() => mappedValues(claims, as(claim)))).toBe(
      `error converting claim '${claim}' to string from unknown type ${type}`,
    );
  });

  it.each(['deep', 'mixed'])('%s is no list of texts', async (claim) => {
    expect(await loginRefusal(() => mappedLists(claims, as(claim)))).toBe(
      `"${claim}" list claim could not be converted to string list`,
    );
  });
});
