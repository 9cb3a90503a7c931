/** Parses the text of a policy, HCL or JSON. Errors have Consul's texts. */

import { toError } from '../base/errors/text.ts';
import { type HclObject, parseHcl } from '../base/text/hcl.ts';
import {
  type Level,
  NAMED_RESOURCES,
  type NamedResource,
  type NamedRule,
  PLAIN_RESOURCES,
  type PlainRule,
  type PolicyRules,
} from './rules.ts';

/** The text is not a valid policy. Clients of Consul's API get the message. */
export class RulesError extends Error {
  override readonly name = 'RulesError';
}

/**
 * `legacy` is the syntax of tokens made before Consul 1.4. It has no `…_prefix`, because every rule
 * applies to all names that begin with its own.
 */
export type RulesSyntax = 'current' | 'legacy';

/**
 * Go's structs, which Consul prints when it rejects a rule: the type, then the field with the name.
 */
const GO_RULES: Readonly<Record<NamedResource, readonly [type: string, nameField: string]>> = {
  agent: ['AgentRule', 'Node'],
  event: ['EventRule', 'Event'],
  key: ['KeyRule', 'Prefix'],
  node: ['NodeRule', 'Name'],
  query: ['PreparedQueryRule', 'Prefix'],
  service: ['ServiceRule', 'Name'],
  session: ['SessionRule', 'Node'],
};
const ENTERPRISE_RULES: ReadonlySet<NamedResource> = new Set(['key', 'node', 'service']);

/** Keys that are not rules are ignored, as in Consul. Throws a `RulesError`. */
export function parseRules(text: string, syntax: RulesSyntax = 'current'): PolicyRules {
  const file = parsedFile(text);
  const named: NamedRule[] = [];
  for (const resource of NAMED_RESOURCES) {
    const inLegacy = syntax === 'legacy' ? 'prefix' : 'exact';
    named.push(...rulesUnder(file, { key: resource, resource, match: inLegacy }));
    if (syntax === 'legacy') continue;
    named.push(...rulesUnder(file, { key: `${resource}_prefix`, resource, match: 'prefix' }));
  }
  const plain: PlainRule[] = [];
  for (const resource of PLAIN_RESOURCES) {
    const given = file[resource];
    if (given === undefined || given === '') continue;
    const level = levelOf(given, resource);
    if (level === undefined) {
      throw new RulesError(`Invalid ${resource} policy: ${JSON.stringify(given)}`);
    }
    plain.push({ resource, level });
  }
  return { named, plain };
}

function parsedFile(text: string): HclObject {
  try {
    return parseHcl(text);
  } catch (error) {
    const cause = toError(error);
    throw new RulesError(`Failed to parse ACL rules: ${cause.message}`, { cause });
  }
}

interface Place {
  readonly key: string;
  readonly resource: NamedResource;
  readonly match: NamedRule['match'];
}

/** Blocks of one kind: an object by name, or several of them in a list. */
function rulesUnder(file: HclObject, place: Place): readonly NamedRule[] {
  const given = file[place.key];
  if (given === undefined) return [];
  return listed(given).flatMap((blocks) => {
    if (!isObject(blocks)) {
      throw new RulesError(`Failed to parse ACL rules: '${place.key}' needs blocks with names`);
    }
    return Object.entries(blocks).flatMap(([name, bodies]) =>
      listed(bodies).map((body) => ruleOf(place, name, body)),
    );
  });
}

function ruleOf({ key, resource, match }: Place, name: string, body: unknown): NamedRule {
  const { policy = '', intentions = '' } = isObject(body) ? body : {};
  const level = levelOf(policy, resource);
  const refused = (what: string): RulesError =>
    new RulesError(`Invalid ${what} policy: ${inGo(resource, name, [policy, intentions])}`);
  if (level === undefined) throw refused(key);
  if (resource !== 'service' || intentions === '') return { resource, match, name, level };
  const ofIntentions = levelOf(intentions, resource);
  if (ofIntentions === undefined) throw refused(`${key} intentions`);
  return { resource, match, name, level, intentions: ofIntentions };
}

/** The level `list` exists only for keys. */
function levelOf(given: unknown, resource: NamedResource | PlainResource): Level | undefined {
  const word = typeof given === 'string' ? given.toLowerCase() : '';
  if (word === 'list') return resource === 'key' ? 'list' : undefined;
  return word === 'read' || word === 'write' || word === 'deny' ? word : undefined;
}

type PlainResource = PlainRule['resource'];

function inGo(resource: NamedResource, name: string, given: readonly [unknown, unknown]): string {
  const [type, nameField] = GO_RULES[resource];
  const [policy, intentions] = given.map((one) =>
    JSON.stringify(typeof one === 'string' ? one : ''),
  );
  const fields = [`${nameField}:${JSON.stringify(name)}`, `Policy:${policy}`];
  if (resource === 'service') fields.push(`Intentions:${intentions}`);
  if (ENTERPRISE_RULES.has(resource)) fields.push('EnterpriseRule:acl.EnterpriseRule{}');
  return `&acl.${type}{${fields.join(', ')}}`;
}

function listed(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

function isObject(value: unknown): value is HclObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
