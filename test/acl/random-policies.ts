/** Random policies and questions with few names, so that their rules overlap. */

import * as fc from 'fast-check';
import type { Right } from '../../src/acl/authorizer.ts';
import type { Level, NamedResource } from '../../src/acl/rules.ts';

export interface RuleOptions {
  readonly resource: NamedResource;
  readonly match: 'exact' | 'prefix';
  readonly name: string;
  readonly policy: Level;
  readonly intentions: Level | '';
}

export interface PolicyOptions {
  readonly rules: readonly RuleOptions[];
  readonly plain: Readonly<Partial<Record<'acl' | 'keyring' | 'operator', Level>>>;
}

export interface Question {
  readonly right: Right;
  readonly name: string;
}

const NAMES = ['', 'a', 'ab', 'abc', 'a/', 'a/b', 'b', '*', 'é'] as const;
const name = fc.constantFrom(...NAMES);
const level = fc.constantFrom<Level>('read', 'write', 'deny');

const rule: fc.Arbitrary<RuleOptions> = fc.oneof(
  fc.record({
    resource: fc.constant('key' as const),
    match: fc.constantFrom('exact', 'prefix'),
    name,
    policy: fc.constantFrom<Level>('read', 'write', 'deny', 'list'),
    intentions: fc.constant('' as const),
  }),
  fc.record({
    resource: fc.constant('service' as const),
    match: fc.constantFrom('exact', 'prefix'),
    name,
    policy: level,
    intentions: fc.constantFrom<Level | ''>('', 'read', 'write', 'deny'),
  }),
  fc.record({
    resource: fc.constantFrom('agent', 'event', 'node', 'query', 'session'),
    match: fc.constantFrom('exact', 'prefix'),
    name,
    policy: level,
    intentions: fc.constant('' as const),
  }),
);

export const policy: fc.Arbitrary<PolicyOptions> = fc.record({
  rules: fc.array(rule, { maxLength: 8 }),
  plain: fc.record({ acl: level, keyring: level, operator: level }, { requiredKeys: [] }),
});

const PLAIN_RIGHTS = ['acl', 'keyring', 'operator'] as const;
const NAMED_RIGHTS = [
  'agent',
  'event',
  'intention',
  'key',
  'node',
  'query',
  'service',
  'session',
] as const;

/** Every question that a client can ask about these names. */
export const QUESTIONS: readonly Question[] = [
  ...PLAIN_RIGHTS.flatMap((one) => [
    { right: `${one}:read` as const, name: '' },
    { right: `${one}:write` as const, name: '' },
  ]),
  ...NAMES.flatMap((asked) => [
    ...NAMED_RIGHTS.flatMap((one) => [
      { right: `${one}:read` as const, name: asked },
      { right: `${one}:write` as const, name: asked },
    ]),
    { right: 'key:list' as const, name: asked },
    { right: 'key:write-prefix' as const, name: asked },
  ]),
];

export function textOf({ rules, plain }: PolicyOptions): string {
  const blocks = rules.map(({ resource, match, name: of, policy: given, intentions }) => {
    const label = match === 'exact' ? resource : `${resource}_prefix`;
    const more = intentions === '' ? '' : ` intentions = "${intentions}"`;
    return `${label} ${JSON.stringify(of)} { policy = "${given}"${more} }`;
  });
  const scalars = Object.entries(plain).map(([of, given]) => `${of} = "${given}"`);
  return [...blocks, ...scalars].join('\n');
}
