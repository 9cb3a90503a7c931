/** Goal: what the text of a policy means, and the words in which a wrong one is refused. */

import { describe, expect, it } from 'vitest';
import { checkNewRules, doubtsAbout, parseRules } from '../../src/acl/parse.ts';
import { errorOf, refusalOf } from './builders.ts';

const refusal = (work: () => unknown) => refusalOf('RulesError', work);
const KEY = { resource: 'key', match: 'exact', name: 'a', level: 'read' };

it.each<[string, object[]]>([
  ['', []],
  ['key "a" { policy = "read" }', [KEY]],
  ['KEY "a" { Policy = "READ" }', [KEY]],
  ['{"key": {"a": {"policy": "read"}}}', [KEY]],
  ['{"key": [{"a": [{"policy": "read"}]}]}', [KEY]],
  ['key_prefix "a" { policy = "list" }', [{ ...KEY, match: 'prefix', level: 'list' }]],
  ['key "a" { policy = "read" } Key "b" { policy = "read" }', [KEY, { ...KEY, name: 'b' }]],
  ['key "a" { policy = "read" intentions = "write" }', [KEY]],
  ['key "a" { policy = "deny" policy = "write" }', [{ ...KEY, level: 'deny' }]],
  ['key "a" { policy = "write" policy = "list" policy = "read" }', [KEY]],
  ['service "a" { policy = "read" }', [{ ...KEY, resource: 'service' }]],
  [
    'service "a" { policy = "read" intentions = "deny" }',
    [{ ...KEY, resource: 'service', intentions: 'deny' }],
  ],
  ['identity "a" { policy = "read" }', []],
])('%j has the rules %j', (text, named) => {
  expect(parseRules(text)).toStrictEqual({ named, plain: [] });
});

it('reads the rules without a name, and skips an empty one', () => {
  expect(parseRules('acl = "read" keyring = "" Mesh = "Write"').plain).toEqual([
    { resource: 'acl', level: 'read' },
    { resource: 'mesh', level: 'write' },
  ]);
});

it('takes every rule of the legacy syntax as a prefix', () => {
  expect(parseRules('key "a" { policy = "read" }', 'legacy').named).toEqual([
    { ...KEY, match: 'prefix' },
  ]);
});

describe("a wrong rule is refused in Consul's words", () => {
  const enterprise = ', EnterpriseRule:acl.EnterpriseRule{}';

  it.each([
    ['agent', 'AgentRule{Node:"a", Policy:"nope"}'],
    ['event', 'EventRule{Event:"a", Policy:"nope"}'],
    ['key', `KeyRule{Prefix:"a", Policy:"nope"${enterprise}}`],
    ['node_prefix', `NodeRule{Name:"a", Policy:"nope"${enterprise}}`],
    ['query', 'PreparedQueryRule{Prefix:"a", Policy:"nope"}'],
    ['service', `ServiceRule{Name:"a", Policy:"nope", Intentions:""${enterprise}}`],
    ['session', 'SessionRule{Node:"a", Policy:"nope"}'],
  ])('for %s', async (key, printed) => {
    expect(await refusal(() => parseRules(`${key} "a" { policy = "nope" }`))).toBe(
      `Invalid ${key} policy: &acl.${printed}`,
    );
  });

  it.each([
    ['acl = "list"', 'Invalid acl policy: "list"'],
    ['operator = true', 'Invalid operator policy: true'],
    [
      'agent "a" { policy = "list" }',
      'Invalid agent policy: &acl.AgentRule{Node:"a", Policy:"list"}',
    ],
    ['agent "a" { policy = 1 }', 'Invalid agent policy: &acl.AgentRule{Node:"a", Policy:""}'],
    ['agent "a" {}', 'Invalid agent policy: &acl.AgentRule{Node:"a", Policy:""}'],
    ['{"agent": {"a": null}}', 'Invalid agent policy: &acl.AgentRule{Node:"a", Policy:""}'],
    ['key = "read"', "Failed to parse ACL rules: 'key' needs blocks with names"],
    ['{"key": null}', "Failed to parse ACL rules: 'key' needs blocks with names"],
    ['{"key": [[]]}', "Failed to parse ACL rules: 'key' needs blocks with names"],
    [
      'service "a" { policy = "read" intentions = "list" }',
      `Invalid service intentions policy: &acl.ServiceRule{Name:"a", Policy:"read", Intentions:"list"${enterprise}}`,
    ],
  ])('for %s', async (text, message) => {
    expect(await refusal(() => parseRules(text))).toBe(message);
  });

  it('with the place of a syntax error', async () => {
    const error = await errorOf(() => parseRules('\nkey "a" {'));
    expect(error.message).toMatch(/^Failed to parse ACL rules: At 2:\d+: /);
    expect(error.cause).toMatchObject({ name: 'HclError' });
  });
});

describe('a part without a clear effect', () => {
  const PLAIN = 'acl, keyring, operator, mesh, peering';

  it.each([
    [
      'key "a" { polcy = "deny" policy = "read" }',
      'unknown key "polcy" in key "a": it takes policy',
    ],
    [
      'node "a" { policy = "read" intentions = "deny" }',
      'unknown key "intentions" in node "a": it takes policy',
    ],
    [
      'service_prefix "" { policy = "read" intention = "deny" }',
      'unknown key "intention" in service_prefix "": it takes policy and intentions',
    ],
    ['acl = "read" acl = "write"', 'acl is set more than once: keep one value'],
    [
      'key "a" { policy = "read" policy = "deny" }',
      'policy of key "a" is set more than once: keep one value',
    ],
    [
      'service "a" { policy = "read" intentions = "read" intentions = "deny" }',
      'intentions of service "a" is set more than once: keep one value',
    ],
    [
      'keys "a" { policy = "deny" }',
      'unknown rule "keys": the rules are agent, agent_prefix, event, event_prefix, key, key_prefix, ' +
        `node, node_prefix, query, query_prefix, service, service_prefix, session, session_prefix, ${PLAIN}`,
    ],
  ])('is named in %s, and refused in a new policy only', async (text, doubt) => {
    expect(doubtsAbout(text)).toEqual([doubt]);
    expect(await refusal(() => checkNewRules(text))).toBe(`Failed to parse ACL rules: ${doubt}`);
    expect(() => parseRules(text)).not.toThrow();
  });

  it('is named once', () => {
    expect(doubtsAbout('key "a" { policy = "read" x = 1 }\n'.repeat(2))).toHaveLength(1);
  });

  it('is a prefix rule in the legacy syntax', () => {
    expect(doubtsAbout('key_prefix "" { policy = "deny" }', 'legacy')).toEqual([
      `unknown rule "key_prefix": the rules are agent, event, key, node, query, service, session, ${PLAIN}`,
    ]);
  });

  it.each([
    'acl = "read" acl = "read"',
    'identity "a" { policy = "read" } identity_prefix "" { policy = "read" }',
    'service_prefix "" { policy = "read" intentions = "write" }',
  ])('is not in %s', (text) => {
    expect(doubtsAbout(text)).toEqual([]);
    expect(() => checkNewRules(text)).not.toThrow();
  });
});
