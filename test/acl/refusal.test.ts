/** Goal: how a caller's token appears in refusals, in the history, and in other datacenters. */

import { describe, expect, it } from 'vitest';
import type { Authorizer, Right } from '../../src/acl/authorizer.ts';
import {
  ACL_DISABLED,
  ACL_NOT_FOUND,
  isRefusal,
  PERMISSION_DENIED,
  ROOT_ACL,
} from '../../src/acl/errors.ts';
import { expires, isExpired } from '../../src/acl/expiry.ts';
import { tokenStripper } from '../../src/acl/local-token.ts';
import { lackedRight, refusalText } from '../../src/acl/refusal.ts';
import { namesOfToken } from '../../src/acl/token-names.ts';
import { ACLToken } from '../../src/model/acl/acl.ts';
import { ZERO_TIME } from '../../src/wire/msgpack/time.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { AclStore, ANONYMOUS_ID, granted, START_MS, timeAt, withRules } from './builders.ts';

describe('a refusal', () => {
  it.each<[Right, string | undefined, string]>([
    ['operator:read', undefined, "'operator:read'"],
    ['key:write', 'a\n"b', `'key:write' on "a\\n\\"b"`],
    ['key:write-prefix', 'a/', `'key:write' on "a/"`],
    ['node:read-all', '', "'node:read' on all nodes"],
    ['service:write-any', '', "'service:write' on any services"],
    ['key:read', 'k'.repeat(300), `'key:read' on "${'k'.repeat(256)}"`],
  ])('names the token and the lack of %s', (right, name, lacked) => {
    expect(refusalText('id', right, name)).toBe(
      `Permission denied: token with AccessorID 'id' lacks permission ${lacked}`,
    );
  });

  it('names no token that is not at hand, and explains the anonymous one', () => {
    expect(refusalText('', 'acl:read')).toBe(
      "Permission denied: token lacks permission 'acl:read'",
    );
    expect(refusalText(ANONYMOUS_ID, 'acl:read')).toBe(
      "Permission denied: anonymous token lacks permission 'acl:read'. " +
        'The anonymous token is used implicitly when a request does not specify a token.',
    );
  });

  it('is about the last right that a check has lacked, also if the check throws', () => {
    const check = (may: Authorizer) => {
      if (!may.allows('key:read', 'a') && !may.allows('mesh:read') && may.allows('acl:read')) {
        throw new Error('refused');
      }
    };
    expect(lackedRight(granted('acl:read'), check)).toEqual(['mesh:read', '']);
    expect(lackedRight(granted('key:read a'), check)).toBeUndefined();
  });

  it('repeats the check with the same default policy', () => {
    const check = (may: Authorizer) => may.allowsByDefault && may.allows('acl:read');
    expect(lackedRight(withRules('', 'allow'), check)).toEqual(['acl:read', '']);
  });

  it("has one of Consul's texts, which clients compare", () => {
    const texts = [PERMISSION_DENIED, ACL_NOT_FOUND, ROOT_ACL, ACL_DISABLED];
    expect(texts.map((text) => [text, isRefusal(text)])).toEqual([
      ['Permission denied', true],
      ['ACL not found', true],
      ['Cannot resolve root ACL', false],
      ['ACL support disabled', false],
    ]);
  });

  it.each([
    ['rpc error: Permission denied', true],
    ['rpc error: ACL not found', true],
    ['Reading keyring denied by ACLs', true],
    ['Modifying keyring denied due to ACLs', true],
    ['No cluster leader', false],
  ])('is recognized in %j: %s', (text, refused) => {
    expect(isRefusal(text)).toBe(refused);
  });
});

it.each<[Partial<ACLToken> | null, string, string]>([
  [null, '', ''],
  [{ AccessorID: 'id', Description: 'shop', Name: 'jwt-1' }, 'id', 'shop'],
  [{ AccessorID: 'id', Name: 'jwt-1' }, 'id', 'jwt-1'],
  [{ AccessorID: 'id', Description: 'd'.repeat(81) }, 'id', 'd'.repeat(80)],
  [{ AccessorID: ANONYMOUS_ID, Description: 'renamed' }, ANONYMOUS_ID, 'anonymous'],
])('the history names the token %j', (token, Token, TokenName) => {
  expect(namesOfToken(token && ACLToken.of(token))).toEqual({ Token, TokenName });
});

it.each([
  ['no time', null, false, false],
  ["Go's zero time", ZERO_TIME, false, false],
  ['the present', timeAt(0), true, true],
  ['the next millisecond', timeAt(0, 1e6), true, false],
])('a token with %s as its expiration time', (_, ExpirationTime, ends, hasEnded) => {
  expect(expires({ ExpirationTime })).toBe(ends);
  expect(isExpired({ ExpirationTime }, new ManualClock(START_MS))).toBe(hasEnded);
});

describe('a request for another datacenter', () => {
  const store = () =>
    new AclStore().token(1, { SecretID: 'local', Local: true }).token(2, { SecretID: 'global' })
      .store;

  it.each<[object | null, object | null]>([
    [
      { Token: 'local', Key: 'k' },
      { Token: '', Key: 'k' },
    ],
    [
      { Token: 'local', TokenID: 'global' },
      { Token: '', TokenID: 'global' },
    ],
    [
      { Token: 'global', TokenID: 'local' },
      { Token: 'global', TokenID: '' },
    ],
    [
      { Token: 'local', TokenID: 'local' },
      { Token: '', TokenID: '' },
    ],
    [
      { Token: 'diagnosis', Key: 'k' },
      { Token: 'for diagnosis', Key: 'k' },
    ],
    [
      { Token: 'diagnosis', TokenID: 'local' },
      { Token: 'for diagnosis', TokenID: '' },
    ],
    [{ Token: 'unknown' }, { Token: 'unknown' }],
    [{ TokenID: 7 }, { TokenID: 7 }],
    [null, null],
  ])('carries no local token: %j', (request, sent) => {
    const elsewhere = (secret: string) => (secret.startsWith('diag') ? `for ${secret}` : undefined);
    expect(tokenStripper(store(), elsewhere)(request)).toEqual(sent);
  });

  it('is not copied without need', () => {
    const request = { Token: 'global' };
    expect(tokenStripper(store())(request)).toBe(request);
  });
});
