/** Goal: no part of a policy is dropped, since that part might deny something. */

import { expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../src/acl/authorizer.ts';
import { checkNewRules, doubtsAbout, parseRules } from '../../src/acl/parse.ts';

const OPEN = 'key_prefix "" { policy = "write" }\n';
const rights = (text: string) => new PolicyAuthorizer([parseRules(text)], 'allow');

it.each([
  'Key "x" { policy = "deny" }',
  'KEY_PREFIX "x" { Policy = "deny" }',
  'key "y" { policy = "read" }\nKey "x" { policy = "deny" }',
])('keys of rules match in any letter case: %s', (rule) => {
  checkNewRules(OPEN + rule);
  expect(rights(OPEN + rule).allows('key:read', 'x')).toBe(false);
  expect(rights(OPEN + rule).allows('key:read', 'X')).toBe(true);
});

it('so do plain rules, intentions, and rules in JSON', () => {
  expect(rights('Operator = "deny"').allows('operator:read')).toBe(false);
  const json = '{"Service": {"a": {"POLICY": "write", "Intentions": "deny"}}}';
  expect(rights(json).allows('intention:read', 'a')).toBe(false);
});

it.each([
  ['keys "x" { policy = "deny" }', 'unknown rule "keys"'],
  ['namespace "a" { key "x" { policy = "deny" } }', 'it has a denial'],
  [
    'service "x" { policy = "write", intention = "deny" }',
    'unknown key "intention" in service "x"',
  ],
  ['key "x" { policy = "write", sentinel { code = "no" } }', 'unknown key "sentinel" in key "x"'],
])('a new policy with an unknown key is refused, a stored one still works: %s', (text, error) => {
  expect(() => checkNewRules(text)).toThrow(error);
  expect(() => parseRules(text)).not.toThrow();
});

it.each([
  'key "x" { policy = "deny", policy = "write" }',
  'key "x" { policy = "deny", Policy = "write" }',
  '{"key": {"x": {"policy": "deny", "policy": "write"}}}',
  'key "x" { policy = "deny" }\nacl = "read"\nacl = "write"',
])('a value that is set twice is refused, and denies if it is stored: %s', (text) => {
  expect(() => checkNewRules(text)).toThrow('is set more than once');
  expect(rights(text).allows('key:read', 'x')).toBe(false);
});

it.each(['partition', 'partition_prefix', 'namespace', 'Namespace_Prefix'])(
  'a block of Consul Enterprise that only grants is skipped, with a doubt for the log: %s',
  (block) => {
    const text = `mesh = "write"\n${block} "" { key "x" { policy = "write" } }`;
    checkNewRules(text);
    expect(parseRules(text)).toEqual(parseRules('mesh = "write"'));
    expect(doubtsAbout(text)).toEqual([expect.stringContaining('Consul Enterprise')]);
  },
);

it('a second list of rules adds to the first', () => {
  const text = '{"key": [{"x": {"policy": "deny"}}], "key": [{"y": {"policy": "read"}}]}';
  expect(rights(text).allows('key:read', 'x')).toBe(false);
});
