/**
 * Explains why a token may or may not do something: which rule of which policy decides, and which
 * rule would allow it.
 */

import type { ACLRole, ACLToken } from '../model/acl/acl.ts';
import { ACLToken as TokenCodec } from '../model/acl/acl.ts';
import { type DefaultPolicy, PolicyAuthorizer, type Right } from './authorizer.ts';
import {
  type Level,
  NAMED_RESOURCES,
  type NamedResource,
  type NamedRule,
  NO_RULES,
  type PlainResource,
  type PlainRule,
  type PolicyRules,
} from './rules.ts';
import { templateKey } from './templates.ts';
import { type LinkTargets, NO_PARTS, rulesOf, type TokenParts, tokenParts } from './token-rules.ts';

/** A set of rules and its origin. */
export interface RuleSource {
  /** `policy "ops" of role "admins"` */
  readonly label: string;
  readonly rules: PolicyRules;
}

export interface Reason {
  readonly allowed: boolean;
  /** The source of the rule that decides; the default policy if there is none. */
  readonly source: string;
  /** The rule as it is written in a policy; `''` if no rule decides. */
  readonly rule: string;
  /**
   * If refused: a rule that would allow it, and the existing rule that must be removed first, if
   * any.
   */
  readonly remedy: string;
}

/** Each policy and identity of a token as a separate source, including those of its roles. */
export function ruleSources(
  token: ACLToken,
  datacenter: string,
  at: LinkTargets,
): readonly RuleSource[] {
  const sourcesOf = (holder: ACLToken, of: string): readonly RuleSource[] => {
    const { policies, services, nodes, templates, legacy } = tokenParts(holder, datacenter, at);
    const parts: (readonly [string, TokenParts])[] = [
      ...policies.map(
        (one) => [`policy ${quoted(one.Name)}`, { ...NO_PARTS, policies: [one] }] as const,
      ),
      ...services.map(
        (one) => [`service identity ${quoted(one)}`, { ...NO_PARTS, services: [one] }] as const,
      ),
      ...nodes.map(
        (one) => [`node identity ${quoted(one)}`, { ...NO_PARTS, nodes: [one] }] as const,
      ),
      ...templates.map(
        (one) =>
          [
            `templated policy ${quoted(templateKey(one))}`,
            { ...NO_PARTS, templates: [one] },
          ] as const,
      ),
      ...(legacy === '' ? [] : [['rules of the token itself', { ...NO_PARTS, legacy }] as const]),
    ];
    return parts.flatMap(([label, part]) =>
      rulesOf(part).map((rules) => ({ label: `${label}${of}`, rules })),
    );
  };
  const roles = (token.Roles ?? []).flatMap(({ ID }) => at.role(ID) ?? []);
  return [
    ...sourcesOf({ ...token, Roles: null }, ''),
    ...roles.flatMap((role) => sourcesOf(holderOf(role), ` of role ${quoted(role.Name)}`)),
  ];
}

function holderOf({
  Policies,
  ServiceIdentities,
  NodeIdentities,
  TemplatedPolicies,
}: ACLRole): ACLToken {
  return TokenCodec.of({ Policies, ServiceIdentities, NodeIdentities, TemplatedPolicies });
}

type AnyRule = NamedRule | PlainRule;

interface Sourced {
  readonly source: string;
  readonly rule: AnyRule;
}

export class Explainer {
  /** Makes the same decisions as the servers. */
  readonly authorizer: PolicyAuthorizer;
  readonly #policies: readonly PolicyRules[];
  readonly #rules: readonly Sourced[];
  readonly #default: DefaultPolicy;

  constructor(sources: readonly RuleSource[], defaultPolicy: DefaultPolicy) {
    this.#policies = sources.map(({ rules }) => rules);
    this.#default = defaultPolicy;
    this.authorizer = new PolicyAuthorizer(this.#policies, defaultPolicy);
    // The most specific rule comes first, because it decides. Of several for one name, `deny` does.
    this.#rules = sources
      .flatMap(({ label, rules }) =>
        [...rules.named, ...rules.plain].map((rule) => ({ source: label, rule })),
      )
      .sort((a, b) => specificity(b.rule) - specificity(a.rule) || denies(b) - denies(a));
  }

  reasonFor(right: Right, name: string): Reason {
    const allowed = this.authorizer.allows(right, name);
    // A rule decides if it alone causes this result, against the opposite default policy.
    const against = allowed ? 'deny' : 'manage';
    const decisive = this.#rules.find(
      ({ rule }) => new PolicyAuthorizer([only(rule)], against).allows(right, name) === allowed,
    );
    return {
      allowed,
      source: decisive?.source ?? `default policy (${this.#default})`,
      rule: decisive === undefined ? '' : ruleText(decisive.rule),
      remedy: allowed ? '' : this.#remedyFor(right, name, decisive),
    };
  }

  #remedyFor(right: Right, name: string, decisive: Sourced | undefined): string {
    const rule = allowingRule(right, name);
    const helped = new PolicyAuthorizer([...this.#policies, only(rule)], this.#default);
    if (helped.allows(right, name) || decisive === undefined) return ruleText(rule);
    return `${ruleText(rule)}, once ${decisive.source} says no more: ${ruleText(decisive.rule)}`;
  }
}

function only(rule: AnyRule): PolicyRules {
  return 'match' in rule ? { ...NO_RULES, named: [rule] } : { ...NO_RULES, plain: [rule] };
}

/** Exact rules take precedence over all prefixes. */
function specificity(rule: AnyRule): number {
  if (!('match' in rule)) return 0;
  return rule.match === 'exact' ? Number.MAX_SAFE_INTEGER : rule.name.length;
}

function denies({ rule }: Sourced): number {
  return Number(rule.level === 'deny');
}

function allowingRule(right: Right, name: string): AnyRule {
  const [resource = '', access = ''] = right.split(':');
  const [level, scope] = access.split('-') as [Level, string | undefined];
  if (resource === 'intention') {
    const match = name === '*' ? 'prefix' : 'exact';
    const of = name === '*' ? '' : name;
    return { resource: 'service', match, name: of, level: 'read', intentions: level };
  }
  if (!isNamed(resource)) return { resource: resource as PlainResource, level };
  const match = scope === undefined ? 'exact' : 'prefix';
  return { resource, match, name: scope === 'all' || scope === 'any' ? '' : name, level };
}

function isNamed(resource: string): resource is NamedResource {
  return (NAMED_RESOURCES as readonly string[]).includes(resource);
}

/** The rule as it is written in a policy. */
function ruleText(rule: AnyRule): string {
  if (!('match' in rule)) return `${rule.resource} = ${quoted(rule.level)}`;
  const label = rule.match === 'exact' ? rule.resource : `${rule.resource}_prefix`;
  const intentions = rule.intentions === undefined ? '' : ` intentions = "${rule.intentions}"`;
  return `${label} ${quoted(rule.name)} { policy = "${rule.level}"${intentions} }`;
}

function quoted(text: string): string {
  return JSON.stringify(text);
}
