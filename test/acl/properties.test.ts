/** Compiled rules compared with the documentation, implemented as simply and slowly as possible. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PolicyAuthorizer } from '../../src/acl/authorizer.ts';
import { parseRules } from '../../src/acl/parse.ts';
import type { Level } from '../../src/acl/rules.ts';
import { type PolicyOptions, policy, QUESTIONS, type Question, textOf } from './random-policies.ts';

interface Plain {
  readonly match: 'exact' | 'prefix';
  readonly name: string;
  readonly level: Level;
}

const ORDER: readonly Level[] = ['deny', 'write', 'list', 'read'];
const GRANTS: Readonly<Record<Level, readonly string[]>> = {
  write: ['read', 'list', 'write', 'write-prefix'],
  list: ['read', 'list'],
  read: ['read'],
  deny: [],
};

function strongest(levels: readonly Level[]): Level | undefined {
  return ORDER.find((level) => levels.includes(level));
}

/** One rule for each name in any of the policies. */
function rulesFor(policies: readonly PolicyOptions[], resource: string): readonly Plain[] {
  const about = resource === 'intention' ? 'service' : resource;
  const all = policies.flatMap((one) => one.rules).filter((rule) => rule.resource === about);
  return all.map(({ match, name }) => {
    const same = all.filter((rule) => rule.match === match && rule.name === name);
    const level = strongest(same.map((rule) => rule.policy)) as Level;
    if (resource !== 'intention') return { match, name, level };
    const given = strongest(same.flatMap((rule) => (rule.intentions ? [rule.intentions] : [])));
    return { match, name, level: given ?? (level === 'deny' ? 'deny' : 'read') };
  });
}

function longestPrefix(rules: readonly Plain[], name: string): Plain | undefined {
  const covering = rules.filter((rule) => rule.match === 'prefix' && name.startsWith(rule.name));
  return covering.sort((a, b) => b.name.length - a.name.length)[0];
}

function reference(policies: readonly PolicyOptions[], { right, name }: Question): boolean {
  const [resource = '', access = ''] = right.split(':');
  const plain = policies.flatMap((one) => {
    const level = one.plain[resource as 'acl'];
    return level === undefined ? [] : [level];
  });
  if (['acl', 'keyring', 'operator'].includes(resource)) {
    return GRANTS[strongest(plain) ?? 'deny'].includes(access);
  }
  const rules = rulesFor(policies, resource);
  const allows = (rule: Plain | undefined): boolean =>
    rule !== undefined && GRANTS[rule.level].includes(access);
  const tree = access === 'write-prefix';
  const everything = resource === 'intention' && name === '*';
  if (everything && access === 'read') return rules.some(allows);
  if (tree || everything) {
    const root = everything ? '' : name;
    const below = rules.filter((rule) => rule.name.startsWith(root));
    return allows(longestPrefix(rules, root)) && below.every(allows);
  }
  const exact = rules.find((rule) => rule.match === 'exact' && rule.name === name);
  return allows(exact ?? longestPrefix(rules, name));
}

it('decides as documented, for random policies and every question about their names', async () => {
  await fc.assert(
    fc.property(fc.array(policy, { maxLength: 4 }), (policies) => {
      const parsed = policies.map((one) => parseRules(textOf(one)));
      const authorizer = new PolicyAuthorizer(parsed, 'deny');
      const wrong = QUESTIONS.filter(
        (one) => authorizer.allows(one.right, one.name) !== reference(policies, one),
      );
      expect(wrong).toEqual([]);
    }),
    { numRuns: 300 },
  );
});

it('decides the same when some of the policies are large, and shared with other tokens', async () => {
  const filler = parseRules(
    Array.from({ length: 64 }, (_, at) => `event "z${at}" { policy = "read" }`).join('\n'),
  ).named;
  await fc.assert(
    fc.property(fc.array(fc.tuple(policy, fc.boolean()), { maxLength: 4 }), (given) => {
      const parsed = given.map(([one, isLarge]) => {
        const rules = parseRules(textOf(one));
        return isLarge ? { ...rules, named: [...rules.named, ...filler] } : rules;
      });
      // Fewer policies each time: what an earlier token added must not stay in the shared part.
      for (let count = given.length; count > 0; count -= 1) {
        const authorizer = new PolicyAuthorizer(parsed.slice(0, count), 'deny');
        const policies = given.slice(0, count).map(([one]) => one);
        const wrong = QUESTIONS.filter(
          (one) => authorizer.allows(one.right, one.name) !== reference(policies, one),
        );
        expect(wrong).toEqual([]);
      }
    }),
    { numRuns: 100, seed: 25 },
  );
});

it('skips the filter of a list of keys only if each of them may be read, or none', async () => {
  const names = [...new Set(QUESTIONS.map(({ name }) => name))];
  const defaults = fc.constantFrom('allow' as const, 'deny' as const);
  await fc.assert(
    fc.property(fc.array(policy, { maxLength: 4 }), defaults, (policies, unruled) => {
      const parsed = policies.map((one) => parseRules(textOf(one)));
      const may = new PolicyAuthorizer(parsed, unruled);
      const ruled = rulesFor(policies, 'key').map(({ name }) => name);
      for (const prefix of names) {
        // No rule has this character: such a key gets the level of the longest prefix rule.
        const keys = [prefix, ...ruled].flatMap((name) => [name, `${name}§`]);
        const under = keys.filter((key) => key.startsWith(prefix));
        const read = under.map((key) => may.allows('key:read', key));
        expect(may.readsKeysUnder(prefix)).toBe(!read.includes(false));
        expect(may.readsNoKeyUnder(prefix)).toBe(!read.includes(true));
      }
    }),
  );
});
