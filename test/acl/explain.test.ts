/** Goal: an explanation names the rule that really decides, and a rule that really helps. */

import { expect, it } from 'vitest';
import type { DefaultPolicy, Right } from '../../src/acl/authorizer.ts';
import { Explainer, ruleSources } from '../../src/acl/explain.ts';
import { parseRules } from '../../src/acl/parse.ts';
import { ACLPolicy, ACLRole, ACLToken } from '../../src/model/acl/acl.ts';
import { links, template, uuid } from './builders.ts';

/** The sources are named `p0`, `p1` and so on. */
function explainer(texts: readonly string[], byDefault: DefaultPolicy = 'deny'): Explainer {
  const sources = texts.map((text, at) => ({ label: `p${at}`, rules: parseRules(text) }));
  return new Explainer(sources, byDefault);
}

const rule = (head: string, level: string) => `${head} { policy = "${level}" }`;

it('names each source of rules of a token and of its roles', () => {
  const rights = (name: string) => ({
    Policies: links(1, 9),
    ServiceIdentities: [{ ServiceName: name, Datacenters: null }],
    NodeIdentities: [{ NodeName: name, Datacenter: 'dc1' }],
    TemplatedPolicies: [template('builtin/api-gateway', name)],
  });
  const policy = ACLPolicy.of({ Name: 'ops', Rules: rule('key "ops"', 'read') });
  const role = ACLRole.of({ Name: 'staff', ...rights('b') });
  const token = ACLToken.of({ ...rights('a'), Roles: links(2, 9), Rules: rule('key "x"', 'read') });
  const sources = ruleSources(token, 'dc1', {
    policy: (id) => (id === uuid(1) ? policy : undefined),
    role: (id) => (id === uuid(2) ? role : undefined),
  });
  const named = sources.map(({ label, rules }) => [
    label,
    rules.named.find((one) => one.name)?.name,
  ]);
  expect(named).toEqual([
    ['policy "ops"', 'ops'],
    ['service identity "a"', 'a'],
    ['node identity "a"', 'a'],
    ['templated policy "builtin/api-gateway (a)"', 'a'],
    ['rules of the token itself', 'x'],
    ['policy "ops" of role "staff"', 'ops'],
    ['service identity "b" of role "staff"', 'b'],
    ['node identity "b" of role "staff"', 'b'],
    ['templated policy "builtin/api-gateway (b)" of role "staff"', 'b'],
  ]);
});

it('finds no source in a token without rights', () => {
  const role = () => ACLRole.of({ NodeIdentities: [{ NodeName: 'n', Datacenter: 'dc1' }] });
  expect(ruleSources(ACLToken.zero(), 'dc1', { policy: () => undefined, role })).toEqual([]);
});

it.each([
  ['an exact rule before a prefix', rule('key_prefix "abc"', 'read'), rule('key "abc"', 'write')],
  ['the longer prefix', rule('key_prefix "a"', 'read'), rule('key_prefix "ab"', 'read')],
  ['a rule that applies', rule('key "other"', 'read'), rule('key_prefix ""', 'read')],
  ['a rule with a name', 'acl = "read"', rule('key_prefix "a"', 'read')],
])('names %s, in whatever order the policies are', (_, other, decisive) => {
  const reason = { allowed: true, rule: decisive, remedy: '' };
  const reasonOf = (...texts: string[]) => explainer(texts).reasonFor('key:read', 'abc');
  expect(reasonOf(other, decisive)).toEqual({ ...reason, source: 'p1' });
  expect(reasonOf(decisive, other)).toEqual({ ...reason, source: 'p0' });
});

it('names the default policy if no rule decides', () => {
  expect(explainer([rule('key "b"', 'read')], 'allow').reasonFor('key:read', 'a')).toEqual({
    allowed: true,
    source: 'default policy (allow)',
    rule: '',
    remedy: '',
  });
  expect(explainer(['keyring = "read"'], 'allow').reasonFor('acl:read', '')).toEqual({
    allowed: false,
    source: 'default policy (allow)',
    rule: '',
    remedy: 'acl = "read"',
  });
});

it.each<[Right, string, string]>([
  ['operator:write', '', 'operator = "write"'],
  ['key:list', 'a"b', rule('key "a\\"b"', 'list')],
  ['key:write-prefix', 'a/', rule('key_prefix "a/"', 'write')],
  ['node:read-all', 'ignored', rule('node_prefix ""', 'read')],
  ['service:write-any', 'ignored', rule('service_prefix ""', 'write')],
  ['intention:write', 'web', 'service "web" { policy = "read" intentions = "write" }'],
  ['intention:read', '*', 'service_prefix "" { policy = "read" intentions = "read" }'],
])('proposes for %s on %j the rule %s, which allows it', (right, name, remedy) => {
  expect(explainer([]).reasonFor(right, name).remedy).toBe(remedy);
  expect(explainer([remedy]).authorizer.allows(right, name)).toBe(true);
});

it('proposes a rule alone if it overrides the one that refuses', () => {
  expect(explainer([rule('key_prefix ""', 'deny')]).reasonFor('key:read', 'a')).toEqual({
    allowed: false,
    source: 'p0',
    rule: rule('key_prefix ""', 'deny'),
    remedy: rule('key "a"', 'read'),
  });
});

it.each<[string, Right, string]>([
  [rule('service_prefix ""', 'read'), 'intention:write', '*'],
  [rule('service_prefix ""', 'read'), 'intention:write', 'web'],
  [rule('key_prefix ""', 'read'), 'key:write-prefix', 'a/'],
])('does not ask to remove %s for %s on %j', (weaker, right, name) => {
  expect(explainer([weaker]).reasonFor(right, name).remedy).not.toContain('once');
});

it('says which rule must go first if no further rule can help', () => {
  expect(explainer(['operator = "deny"']).reasonFor('operator:read', '').remedy).toBe(
    'operator = "read", once p0 says no more: operator = "deny"',
  );
});

it.each([0, 1])('blames `deny` in policy %i, and not `read` for the same name', (at) => {
  const texts = [0, 1].map((one) => rule('key "a"', one === at ? 'deny' : 'read'));
  expect(explainer(texts).reasonFor('key:write', 'a')).toMatchObject({
    source: `p${at}`,
    remedy: `${rule('key "a"', 'write')}, once p${at} says no more: ${rule('key "a"', 'deny')}`,
  });
});
