/** Goal: identities and templated policies grant what Consul documents, under valid names only. */

import { describe, expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../src/acl/authorizer.ts';
import { identityPolicy } from '../../src/acl/identities.ts';
import { isAuthMethodName, isIdentityName, isPolicyName, isRoleName } from '../../src/acl/names.ts';
import { parseRules } from '../../src/acl/parse.ts';
import { withEmptyVariables, withoutEmptyVariables } from '../../src/acl/template-copies.ts';
import {
  POLICY_TEMPLATES,
  templateKey,
  templatePolicy,
  templateRules,
  templateViolation,
} from '../../src/acl/templates.ts';
import { policyHash } from '../../src/model/acl/hash.ts';
import { template } from './builders.ts';

const block = (head: string, level: string) => `\n${head} {\n\tpolicy = "${level}"\n}`;
const all = (level: string, ...resources: string[]) =>
  resources.map((resource) => block(`${resource}_prefix ""`, level)).join('');

const SERVICE = `${block('service "x"', 'write')}${block('service "x-sidecar-proxy"', 'write')}${all('read', 'service', 'node')}`;
const NODE = `${block('node "x"', 'write')}${all('read', 'service')}`;
const NOMAD = `${all('read', 'agent', 'node')}${all('write', 'service')}`;
const GATEWAY = `\nmesh = "read"${all('read', 'node', 'service')}${block('service "x"', 'write')}`;

it.each([
  ['builtin/service', '03', SERVICE, 'builtin/service (x)', /service and its sidecar/],
  ['builtin/node', '04', NODE, 'builtin/node (x)', /named node/],
  ['builtin/dns', '05', all('read', 'node', 'service', 'query'), 'builtin/dns', /DNS/],
  ['builtin/nomad-server', '06', `\nacl = "write"${NOMAD}`, 'builtin/nomad-server', /writes ACLs/],
  ['builtin/api-gateway', '08', GATEWAY, 'builtin/api-gateway (x)', /API gateway/],
  ['builtin/nomad-client', '09', NOMAD + all('read', 'key'), 'builtin/nomad-client', /clients/],
])('the template %s has the reserved ID %s, and its rules', (name, id, Rules, key, says) => {
  expect(POLICY_TEMPLATES.get(name)?.id).toBe(`00000000-0000-0000-0000-0000000000${id}`);
  expect(POLICY_TEMPLATES.get(name)?.description).toMatch(says);
  expect(templateKey(template(name, 'x'))).toBe(key);
  expect(templatePolicy(template(name, 'x'), ['dc2'])).toMatchObject({
    Rules,
    Description: `synthetic policy generated from templated policy: ${name}`,
    Datacenters: ['dc2'],
  });
  const matches = templateRules(template(name, 'x')).named.map((rule) => [rule.name, rule.match]);
  for (const [of, match] of matches) expect(match).toBe(of === '' ? 'prefix' : 'exact');
});

it('a template of a later version grants nothing', () => {
  expect(templateRules(template('builtin/later', 'x'))).toEqual({ named: [], plain: [] });
  expect(templateKey(template('builtin/later', 'x'))).toBe('builtin/later');
});

it.each([
  ['service', SERVICE],
  ['node', NODE],
] as const)('a %s identity is shown as the policy that Consul shows', (kind, Rules) => {
  const ID = `${Buffer.from(Rules).toString('hex')}6c62272e07bb014262b821756295c58d`;
  const policy = identityPolicy(kind, 'x', ['dc1']);
  expect(policy).toMatchObject({
    ID,
    Name: `synthetic-policy-${ID}`,
    Description: `synthetic policy for ${kind} identity "x"`,
    Rules,
    Datacenters: ['dc1'],
    Hash: policyHash(policy),
  });
});

describe('a use of a template', () => {
  it.each([
    ['builtin/dns', undefined],
    ['builtin/service', 'web'],
    ['builtin/api-gateway', 'Edge.v1'],
    ['builtin/api-gateway', 'g'.repeat(256)],
  ])('is valid as %s', (name, variable) => {
    expect(templateViolation(template(name, variable))).toBeNull();
  });

  it('needs a known template', () => {
    expect(templateViolation(template('dns'))).toBe(
      'no such ACL templated policy with Name "dns": the names are builtin/api-gateway, builtin/dns, ' +
        'builtin/node, builtin/nomad-client, builtin/nomad-server, builtin/service',
    );
  });

  it.each([
    ['builtin/service', 'service'],
    ['builtin/node', 'node'],
    ['builtin/api-gateway', 'gateway'],
  ])('of %s needs the name of a %s', (name, what) => {
    expect(templateViolation(template(name))).toBe(
      `validation error for templated policy "${name}": set the variable Name to the name of the ${what}`,
    );
  });

  it('refuses a name that no identity may have', () => {
    expect(templateViolation(template('builtin/node', 'N.1'))).toBe(
      'validation error for templated policy "builtin/node": node identity "N.1" has an invalid name. ' +
        "Only lowercase alphanumeric characters, '-' and '_' are allowed",
    );
  });

  it.each(['"a', 'a"', 'g'.repeat(257)])('refuses the gateway %s', (name) => {
    expect(templateViolation(template('builtin/api-gateway', name))).toContain(
      "has an invalid name. Only alphanumeric characters, '.', '-' and '_' are allowed",
    );
  });
});

it('a secondary gets empty variables in place of none, and stores none', () => {
  const stored = { TemplatedPolicies: [template('builtin/dns'), template('builtin/node', 'n')] };
  const sent = { TemplatedPolicies: [template('builtin/dns', ''), template('builtin/node', 'n')] };
  expect(withEmptyVariables(stored)).toEqual(sent);
  expect(withoutEmptyVariables(sent)).toEqual(stored);
  expect(withEmptyVariables({ TemplatedPolicies: null })).toEqual({ TemplatedPolicies: null });
});

it.each([
  ['a policy', isPolicyName, 128, ['Ab_-9', 'team/ops', 'team/'], ['/a', 'a/b/c', 'a/b.']],
  ['a role', isRoleName, 256, ['Ab_-9'], ['a/b']],
  ['an auth method', isAuthMethodName, 128, ['Ab_-9'], ['a/b']],
  ['an identity', isIdentityName, 256, ['a', '9', 'ab', 'a-_b'], ['A', '-a', 'a_', 'a.b']],
])('the name of %s has a limited length and few signs', (_, isValid, max, valid, invalid) => {
  expect([...valid, 'a'.repeat(max)].filter((name) => !isValid(name))).toEqual([]);
  expect([...invalid, '', ' a', 'a ', 'a'.repeat(max + 1)].filter(isValid)).toEqual([]);
});

it('a template of a later version grants nothing, and is shown without rules', () => {
  const use = { TemplateName: 'builtin/later', TemplateVariables: null };
  const may = new PolicyAuthorizer([templateRules(use), parseRules('acl = "read"')], 'deny');
  expect([may.allows('acl:read'), may.allows('node:read', 'n1')]).toEqual([true, false]);
  expect(templatePolicy(use, null).Rules).toBe('');
});
