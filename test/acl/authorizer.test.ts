/** Goal: the rights that follow from rules, as Consul's manual of ACL rules describes them. */

import { describe, expect, it } from 'vitest';
import {
  type DefaultPolicy,
  isRight,
  MANAGE_ALL,
  PolicyAuthorizer,
  type Right,
} from '../../src/acl/authorizer.ts';
import { parseRules } from '../../src/acl/parse.ts';
import { withRules } from './builders.ts';

const NAMED = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const;
const PLAIN = ['acl', 'keyring', 'operator', 'mesh', 'peering'] as const;
const LEVELS = [
  ['deny', false, false],
  ['read', true, false],
  ['write', true, true],
] as const;

/** Expands `key_prefix a/ read, key b deny` to rules. A `-` is the empty name. */
function rules(short: string): string {
  const blocks = short.split(', ').filter(Boolean);
  return blocks
    .map((block) => {
      const [label, name, level, intentions] = block.split(' ');
      const more = intentions === undefined ? '' : ` intentions = "${intentions}"`;
      return `${label} "${name === '-' ? '' : name}" { policy = "${level}"${more} }`;
    })
    .join('\n');
}

/** The answers under the default policies `deny` and `allow`. */
const OUTCOMES = { always: [true, true], never: [false, false], 'by default': [false, true] };
type Outcome = keyof typeof OUTCOMES;

function answers(text: string, ask: (may: PolicyAuthorizer) => boolean): boolean[] {
  return (['deny', 'allow'] as const).map((byDefault) => ask(withRules(text, byDefault)));
}

it.each(NAMED)('a rule for one %s decides about that name alone', (resource) => {
  for (const [level, reads, writes] of LEVELS) {
    const text = rules(`${resource} web ${level}`);
    const ask = (right: Right, name: string) => answers(text, (may) => may.allows(right, name));
    expect(ask(`${resource}:read`, 'web')).toEqual([reads, reads]);
    expect(ask(`${resource}:write`, 'web')).toEqual([writes, writes]);
    expect(ask(`${resource}:read`, 'web2')).toEqual(OUTCOMES['by default']);
    for (const other of NAMED.filter((one) => one !== resource)) {
      expect(ask(`${other}:read`, 'web')).toEqual(OUTCOMES['by default']);
    }
  }
});

it.each(PLAIN)('a rule for %s decides whatever the default policy is', (resource) => {
  for (const [level, reads, writes] of LEVELS) {
    const ask = (right: Right) => answers(`${resource} = "${level}"`, (may) => may.allows(right));
    expect(ask(`${resource}:read`)).toEqual([reads, reads]);
    expect(ask(`${resource}:write`)).toEqual([writes, writes]);
  }
});

it.each<[string, Right, string, Outcome]>([
  ['key a list', 'key:read', 'a', 'always'],
  ['key a list', 'key:list', 'a', 'always'],
  ['key a list', 'key:write', 'a', 'never'],
  ['key a read', 'key:list', 'a', 'never'],
  ['key a write', 'key:list', 'a', 'always'],
  ['key_prefix a write, key ab deny', 'key:read', 'ab', 'never'],
  ['key_prefix a deny, key a read', 'key:read', 'a', 'always'],
  ['key_prefix a deny, key_prefix ab read', 'key:read', 'abc', 'always'],
  ['key_prefix ab read, key_prefix a deny', 'key:read', 'ac', 'never'],
  ['key_prefix a read, key_prefix ab deny, key_prefix abc deny', 'key:read', 'ad', 'always'],
  ['key_prefix b read', 'key:read', 'a', 'by default'],
  ['key_prefix b read', 'key:read', 'c', 'by default'],
  ['key a read, key a write', 'key:write', 'a', 'always'],
  ['key a write, key a list', 'key:write', 'a', 'always'],
  ['key a list, key a read', 'key:list', 'a', 'always'],
  ['key a deny, key a write', 'key:read', 'a', 'never'],
  ['key_prefix a write, key_prefix a deny', 'key:read', 'a', 'never'],
  ['key_prefix a write', 'key:write-prefix', 'ab', 'always'],
  ['key_prefix a read', 'key:write-prefix', 'ab', 'never'],
  ['key_prefix ab write', 'key:write-prefix', 'a', 'by default'],
  ['key a write', 'key:write-prefix', 'a', 'by default'],
  ['key_prefix a write, key ab read', 'key:write-prefix', 'a', 'never'],
  ['key_prefix a write, key_prefix ab list', 'key:write-prefix', 'a', 'never'],
  ['key_prefix a write, key b deny, key_prefix c deny', 'key:write-prefix', 'a', 'always'],
  ['key_prefix b write, key_prefix a deny, key ab deny', 'key:write-prefix', 'b', 'always'],
  ['node_prefix - read', 'node:read-all', '', 'always'],
  ['node_prefix - read, node a deny', 'node:read-all', '', 'never'],
  ['node_prefix a write', 'node:read-all', '', 'by default'],
  ['service_prefix - write', 'service:read-all', '', 'always'],
  ['service_prefix - read, service_prefix a deny', 'service:read-all', '', 'never'],
  ['service a write', 'service:write-any', '', 'always'],
  ['service_prefix - deny, service_prefix a write', 'service:write-any', '', 'always'],
  ['service a read', 'service:write-any', '', 'by default'],
  ['service_prefix - read', 'service:write-any', '', 'never'],
  ['service a read', 'intention:read', 'a', 'always'],
  ['service a write', 'intention:write', 'a', 'never'],
  ['service a deny', 'intention:read', 'a', 'never'],
  ['service a deny write', 'intention:write', 'a', 'always'],
  ['service a write deny', 'intention:read', 'a', 'never'],
  ['service a read write, service a read', 'intention:write', 'a', 'always'],
  ['service a read', 'intention:read', '*', 'always'],
  ['service a deny', 'intention:read', '*', 'by default'],
  ['service_prefix - deny', 'intention:read', '*', 'never'],
  ['service_prefix - read write', 'intention:write', '*', 'always'],
  ['service_prefix - read write, service a read', 'intention:write', '*', 'never'],
  ['service * read write', 'intention:write', '*', 'by default'],
  ['service a read', 'service:read', '*', 'by default'],
])('with [%s], %s on %j is allowed %s', (short, right, name, outcome) => {
  expect(answers(rules(short), (may) => may.allows(right, name))).toEqual(OUTCOMES[outcome]);
});

it('takes an omitted name as the empty one', () => {
  expect(withRules(rules('key - read')).allows('key:read')).toBe(true);
});

it.each<[string, Right, Outcome]>([
  ['operator = "read"', 'mesh:read', 'always'],
  ['operator = "read"', 'mesh:write', 'never'],
  ['operator = "write"', 'peering:write', 'always'],
  ['operator = "write" mesh = "read"', 'mesh:write', 'never'],
  ['operator = "deny" peering = "read"', 'peering:read', 'always'],
  ['operator = "write"', 'keyring:read', 'by default'],
  ['operator = "write"', 'acl:read', 'never'],
  ['', 'acl:write', 'never'],
  ['mesh = "write"', 'operator:read', 'by default'],
])('with [%s], %s is allowed %s', (text, right, outcome) => {
  expect(answers(text, (may) => may.allows(right))).toEqual(OUTCOMES[outcome]);
});

it.each<[string, Outcome, boolean[]]>([
  ['', 'by default', [true, false]],
  ['key_prefix a read', 'always', [false, false]],
  ['key_prefix a deny', 'never', [true, true]],
  ['key_prefix a read, key a/b deny', 'never', [false, false]],
  ['key_prefix a deny, key a/b read', 'never', [false, false]],
  ['key a/b deny', 'never', [true, false]],
  ['key a/b read', 'by default', [false, false]],
])('with [%s], all keys under a/ are read %s, and none: %j', (short, all, none) => {
  expect(answers(rules(short), (may) => may.readsKeysUnder('a/'))).toEqual(OUTCOMES[all]);
  expect(answers(rules(short), (may) => may.readsNoKeyUnder('a/'))).toEqual(none);
});

it.each<[DefaultPolicy, boolean]>([
  ['deny', false],
  ['allow', true],
  ['manage', true],
])('under the default policy %s, connections without an intention pass: %s', (policy, passes) => {
  expect(withRules('', policy).allowsByDefault).toBe(passes);
});

it('lets the agent itself do everything, also with ACL objects', () => {
  expect([MANAGE_ALL.allows('acl:write'), MANAGE_ALL.allows('key:write', 'k')]).toEqual([
    true,
    true,
  ]);
});

it('knows its rights by name', () => {
  expect(['key:list', 'node:list', 'toString'].map(isRight)).toEqual([true, false, false]);
});

describe('large policies, which are compiled once for all tokens', () => {
  const PADDING = { resource: 'event', match: 'exact', name: 'e', level: 'read' } as const;
  const small = (short: string) => parseRules(rules(short));
  const large = (short: string, size = 70) => ({
    named: [...small(short).named, ...Array.from({ length: size }, () => PADDING)],
    plain: [],
  });

  it.each<[string, string, Right, string, boolean]>([
    ['key a read', 'key b read', 'key:read', 'a', true],
    ['key a deny', 'key a write', 'key:read', 'a', false],
    ['key a read', 'key a write', 'key:write', 'a', true],
    ['key_prefix a deny', 'key_prefix a write', 'key:read', 'ab', false],
    ['key_prefix a read', 'key_prefix a write', 'key:write', 'ab', true],
    ['key_prefix a deny', 'key_prefix ab read', 'key:read', 'abc', true],
    ['key_prefix ab deny', 'key_prefix a read', 'key:read', 'abc', false],
    ['key_prefix - read', 'key b deny', 'key:read', 'a', true],
    ['key b deny', 'key_prefix - read', 'key:read', 'a', true],
    ['key a read', 'key_prefix a deny', 'key:read', 'a', true],
    ['key ab read', 'key_prefix a write', 'key:write-prefix', 'a', false],
    ['key_prefix ab read', 'key_prefix a write', 'key:write-prefix', 'a', false],
    ['key ab read', 'key_prefix a write, key ab write', 'key:write-prefix', 'a', true],
    [
      'key_prefix ab read',
      'key_prefix a write, key_prefix ab write',
      'key:write-prefix',
      'a',
      true,
    ],
    ['service a write', 'service a deny', 'service:write-any', '', false],
    ['service_prefix a write', 'service_prefix a deny', 'service:write-any', '', false],
    ['service a read write', 'service a read', 'intention:write', 'a', true],
  ])('merge [%s] with [%s], so that %s on %j is %s', (one, other, right, name, allowed) => {
    const sets = [
      [large(one), small(other)],
      [small(one), large(other)],
      [large(one, 90), large('key unrelated read', 80), large(other)],
      [large(one), large(other, 80), small('key unrelated read')],
    ];
    for (const set of sets) {
      expect(new PolicyAuthorizer(set, 'deny').allows(right, name)).toBe(allowed);
    }
  });

  it('give no token the rules of another one', () => {
    const shared = large('key a read');
    const tokens = [[small('key a write')], [large('key a deny', 65)], []].map(
      (own) => new PolicyAuthorizer([shared, ...own], 'deny'),
    );
    expect(tokens.map((may) => may.allows('key:write', 'a'))).toEqual([true, false, false]);
    expect(tokens.map((may) => may.allows('key:read', 'a'))).toEqual([true, false, true]);
  });

  it('all apply, however many a token has', () => {
    const names = Array.from({ length: 10 }, (_, at) => `k${at}`);
    const policies = names.map((name) => large(`key ${name} read`));
    const may = new PolicyAuthorizer(policies, 'deny');
    expect(names.filter((name) => !may.allows('key:read', name))).toEqual([]);
  });

  it.each([
    [63, 0, true],
    [64, 0, false],
    [64, 7, false],
    [64, 8, true],
  ])(
    'one with %i rules, beside %i larger ones, is read again for the next token: %s',
    (size, larger, isRead) => {
      let reads = 0;
      const counted = {
        get resource() {
          reads += 1;
          return 'key' as const;
        },
        ...({ match: 'exact', name: 'a', level: 'read' } as const),
      };
      const policy = { plain: [], named: Array.from({ length: size }, () => counted) };
      const others = Array.from({ length: 9 }, () => small('key b read'));
      const shared = [...Array.from({ length: larger }, () => large('key c read')), policy];
      new PolicyAuthorizer(shared, 'deny');
      reads = 0;
      expect(new PolicyAuthorizer([...others, ...shared], 'deny').allows('key:read', 'a')).toBe(
        true,
      );
      expect(reads > 0).toBe(isRead);
    },
  );
});

it('lets a token that may write a key list it too', () => {
  expect(withRules('key "a" { policy = "write" }').allows('key:list', 'a')).toBe(true);
});

it('leaves writing some service to the default policy unless a rule covers all names', () => {
  const writesAny = (prefix: string) =>
    withRules(`service_prefix "${prefix}" { policy = "read" }`, 'allow').allows(
      'service:write-any',
    );
  expect(['', 's', 'S'].map(writesAny)).toEqual([false, true, true]);
});

describe('a rule in another letter case', () => {
  it.each<[string, string, Outcome]>([
    ['service_prefix - write, service db deny', 'DB', 'never'],
    ['service_prefix - write, service DB deny', 'db', 'never'],
    ['service_prefix - write, service DB read', 'Db', 'never'],
    ['service_prefix team- write, service_prefix team-Hr deny', 'team-hR-files', 'never'],
    ['service db deny', 'DB', 'never'],
    ['service_prefix - write, service db write', 'DB', 'always'],
    ['service DB write, service db deny', 'DB', 'always'],
    ['service db write, service DB deny', 'db', 'always'],
    ['service_prefix Db- write, service_prefix d deny', 'Db-1', 'always'],
    ['service db write', 'DB', 'by default'],
    ['service DB write', 'db', 'by default'],
  ])(
    'limits a wider rule, and grants nothing: with %s, %s is written %s',
    (short, name, outcome) => {
      expect(answers(rules(short), (may) => may.allows('service:write', name))).toEqual(
        OUTCOMES[outcome],
      );
    },
  );

  it.each(NAMED)('counts for a %s only if the store ignores the case of its names', (resource) => {
    const may = withRules(rules(`${resource}_prefix - write, ${resource} db deny`), 'deny');
    expect(may.allows(`${resource}:read`, 'DB')).toBe(['agent', 'event', 'key'].includes(resource));
  });

  it('counts in a large policy, which tokens share', () => {
    const filler = Array.from({ length: 64 }, (_, at) => `service s${at} read`).join(', ');
    const policies = [`${filler}, service DB deny`, 'service_prefix - write, service Web read'];
    const may = new PolicyAuthorizer(
      policies.map((one) => parseRules(rules(one))),
      'deny',
    );
    expect(['db', 'web', 'api'].map((name) => may.allows('service:write', name))).toEqual([
      false,
      false,
      true,
    ]);
  });
});
