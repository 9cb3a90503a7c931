/**
 * The rights that a set of policies grants. They are compiled once, and a check allocates nothing.
 * Neither the policies nor other authorizers compiled from them are modified.
 */

import { nameKey } from '../state/store/table.ts';
import type { SharedPart } from '../world/cache.ts';
import { type Merge, RuleTree } from './rule-tree.ts';
import {
  type Level,
  NAMED_RESOURCES,
  type NamedResource,
  type NamedRule,
  PLAIN_RESOURCES,
  type PlainResource,
  type PolicyRules,
  stronger,
} from './rules.ts';

type NamedKind = NamedResource | 'intention';
type Access = 'read' | 'list' | 'write';

/**
 * Whether the store takes names that differ only in letter case for the same object. A rule then also
 * limits the other spellings of its name, although it grants only its own.
 */
const IGNORES_CASE: Readonly<Record<NamedKind, boolean>> = {
  agent: false,
  event: false,
  intention: true,
  key: false,
  node: true,
  query: true,
  service: true,
  session: true,
};

/** All rights that can be checked, each with its resource and the required level. */
const RIGHTS = {
  'acl:read': ['acl', 'read'],
  'acl:write': ['acl', 'write'],
  'agent:read': ['agent', 'read'],
  'agent:write': ['agent', 'write'],
  'event:read': ['event', 'read'],
  'event:write': ['event', 'write'],
  'intention:read': ['intention', 'read'],
  'intention:write': ['intention', 'write'],
  'key:read': ['key', 'read'],
  'key:list': ['key', 'list'],
  'key:write': ['key', 'write'],
  /** Everything below a prefix, which is required to delete a tree. */
  'key:write-prefix': ['key', 'write'],
  'keyring:read': ['keyring', 'read'],
  'keyring:write': ['keyring', 'write'],
  'mesh:read': ['mesh', 'read'],
  'mesh:write': ['mesh', 'write'],
  'node:read': ['node', 'read'],
  'node:write': ['node', 'write'],
  'node:read-all': ['node', 'read'],
  'operator:read': ['operator', 'read'],
  'operator:write': ['operator', 'write'],
  'peering:read': ['peering', 'read'],
  'peering:write': ['peering', 'write'],
  'query:read': ['query', 'read'],
  'query:write': ['query', 'write'],
  'service:read': ['service', 'read'],
  'service:write': ['service', 'write'],
  'service:read-all': ['service', 'read'],
  /** Write access to at least one service. */
  'service:write-any': ['service', 'write'],
  'session:read': ['session', 'read'],
  'session:write': ['session', 'write'],
} as const satisfies Readonly<Record<string, readonly [NamedKind | PlainResource, Access]>>;

export type Right = keyof typeof RIGHTS;

export function isRight(text: string): text is Right {
  return Object.hasOwn(RIGHTS, text);
}

/**
 * Decides if no rule does. `manage` is for the agent's own requests, and for servers without ACLs.
 */
export type DefaultPolicy = 'allow' | 'deny' | 'manage';

/**
 * Stands for all intentions at once. A rule for a service with this name has no special meaning.
 */
const ALL_INTENTIONS = '*';

export interface Authorizer {
  /**
   * `name` is what the rules of the resource refer to; omitted for resources with a single level.
   */
  allows(right: Right, name?: string): boolean;
  /** Whether every key that begins with `prefix` may be read. Absent: ask for each key. */
  readsKeysUnder?(prefix: string): boolean;
  /** Whether no key that begins with `prefix` may be read. Absent: ask for each key. */
  readsNoKeyUnder?(prefix: string): boolean;
  /** Whether no right to change anything is granted. Absent: unknown. */
  writesNothing?(): boolean;
  /** Whether connections are allowed that no intention matches. */
  readonly allowsByDefault: boolean;
  /** What the compiled rules keep in memory, for the caches that hold them. */
  readonly memory?: readonly SharedPart[];
}

type Trees = Readonly<Record<NamedKind, RuleTree>>;

/** A policy with this many rules is compiled once for all tokens that have it. */
const SHARED_RULES_MIN = 64;
/** Each shared policy of a token adds a lookup to its checks. Smaller ones beyond this are copied. */
const SHARED_POLICIES_MAX = 8;

/** Measured sizes of a tree without rules, and of a rule in one tree without its name. */
const TREE_BYTES = 800;
const RULE_BYTES = 250;

/** Most tokens have rules for few resources, and share this tree for the others. */
const NO_RULES = new RuleTree([], strongestLevel);

/** The trees of some policies, which also find the rules of the layer below. */
interface Layer extends SharedPart {
  readonly trees: Trees;
}

/**
 * The layers on top of each layer, by their policy. A layer lives only while an authorizer has it:
 * tokens can combine the same large policies in ever new ways.
 */
const UPPER_LAYERS = new WeakMap<Layer, WeakMap<PolicyRules, WeakRef<Layer>>>();
/** There is only one of these for each policy, so it may live as long as that. */
const LOWEST_LAYERS = new WeakMap<PolicyRules, Layer>();

/** The shared layers, and last the one with all other rules. */
function compiled(policies: readonly PolicyRules[]): readonly Layer[] {
  const bySize = [...policies].sort((a, b) => b.named.length - a.named.length);
  const large = bySize
    .slice(0, SHARED_POLICIES_MAX)
    .filter(({ named }) => named.length >= SHARED_RULES_MIN);
  const layers: Layer[] = [];
  for (const policy of large) layers.push(sharedLayer(policy, layers.at(-1)));
  const others = bySize.slice(large.length).flatMap(({ named }) => named);
  return [...layers, layerOf(others, layers.at(-1))];
}

function sharedLayer(policy: PolicyRules, below: Layer | undefined): Layer {
  if (below === undefined) {
    const lowest = LOWEST_LAYERS.get(policy) ?? layerOf(policy.named, undefined);
    LOWEST_LAYERS.set(policy, lowest);
    return lowest;
  }
  const upper = UPPER_LAYERS.get(below) ?? new WeakMap<PolicyRules, WeakRef<Layer>>();
  const layer = upper.get(policy)?.deref() ?? layerOf(policy.named, below);
  UPPER_LAYERS.set(below, upper.set(policy, new WeakRef(layer)));
  return layer;
}

function layerOf(rules: readonly NamedRule[], below: Layer | undefined): Layer {
  const trees = treesOf(rules, below?.trees);
  const isOwn = (kind: string, tree: RuleTree) =>
    tree !== (below?.trees[kind as NamedKind] ?? NO_RULES);
  let bytes = TREE_BYTES * (1 + Object.entries(trees).filter((one) => isOwn(...one)).length);
  for (const { resource, name } of rules) {
    // A rule for services is also in the tree of intentions, and one with capitals also in lower case.
    const copies = (resource === 'service' ? 2 : 1) * (nameKey(name) === name ? 1 : 2);
    bytes += copies * (RULE_BYTES + 2 * name.length);
  }
  return { trees, bytes };
}

function treesOf(rules: readonly NamedRule[], base: Trees | undefined): Trees {
  const tree = (kind: NamedKind, resource: NamedResource, merge: Merge) => {
    const own = rules.filter((rule) => rule.resource === resource);
    const shared = base?.[kind] ?? NO_RULES;
    if (own.length === 0) return [kind, shared];
    return [kind, new RuleTree(own, merge, shared === NO_RULES ? undefined : shared)];
  };
  return Object.fromEntries([
    ...NAMED_RESOURCES.map((one) => tree(one, one, strongestLevel)),
    tree('intention', 'service', intentionLevel),
  ]) as Trees;
}

export class PolicyAuthorizer implements Authorizer {
  readonly memory: readonly SharedPart[];
  readonly #named: Trees;
  readonly #plain: Readonly<Partial<Record<PlainResource, Level>>>;
  readonly #default: DefaultPolicy;

  constructor(policies: readonly PolicyRules[], defaultPolicy: DefaultPolicy) {
    const layers = compiled(policies);
    this.memory = layers;
    this.#named = (layers.at(-1) as Layer).trees;
    this.#plain = plainLevels(policies);
    this.#default = defaultPolicy;
  }

  get allowsByDefault(): boolean {
    return this.#default !== 'deny';
  }

  allows(right: Right, name = ''): boolean {
    return this.#decision(right, name) ?? this.#allowsUnruled(right);
  }

  readsKeysUnder(prefix: string): boolean {
    return allUnder(this.#named.key, prefix, grantsRead) ?? this.#allowsUnruled('key:read');
  }

  readsNoKeyUnder(prefix: string): boolean {
    const denies = (level: Level): boolean => !grantsRead(level);
    return allUnder(this.#named.key, prefix, denies) ?? !this.#allowsUnruled('key:read');
  }

  writesNothing(): boolean {
    if (this.allowsByDefault || Object.values(this.#plain).includes('write')) return false;
    return Object.values(this.#named).every((tree) => anyThat(tree, grantsWrite) !== true);
  }

  /** `undefined` if no rule decides. */
  #decision(right: Right, name: string): boolean | undefined {
    const [resource, access] = RIGHTS[right];
    switch (resource) {
      case 'acl':
      case 'keyring':
      case 'operator':
      case 'mesh':
      case 'peering':
        return grants(this.#plain[resource], access);
    }
    const tree = this.#named[resource];
    if (right === 'key:write-prefix') return allUnder(tree, name, grantsWrite);
    if (right === 'node:read-all' || right === 'service:read-all') {
      return allUnder(tree, '', grantsRead);
    }
    if (right === 'service:write-any') return anyThat(tree, grantsWrite);
    if (resource === 'intention' && name === ALL_INTENTIONS) {
      return access === 'write' ? allUnder(tree, '', grantsWrite) : anyThat(tree, grantsRead);
    }
    const passes = access === 'write' ? grantsWrite : grantsRead;
    if (IGNORES_CASE[resource] && tree.isRefusedInOtherCase(name, passes)) return false;
    return grants(tree.levelOf(name), access);
  }

  /**
   * A default policy of `allow` does not include the tokens, which would give access to everything.
   */
  #allowsUnruled(right: Right): boolean {
    if (this.#default === 'manage') return true;
    return this.#default === 'allow' && right !== 'acl:read' && right !== 'acl:write';
  }
}

/** Allows everything, ACL objects included. */
export const MANAGE_ALL: Authorizer = new PolicyAuthorizer([], 'manage');

function strongestLevel(rules: readonly NamedRule[]): Level {
  return strongest(rules.map((rule) => rule.level)) as Level;
}

/**
 * Rights to a service include reading its intentions. Changing them requires `intentions =
 * "write"`.
 */
function intentionLevel(rules: readonly NamedRule[]): Level {
  const given = strongest(rules.map((rule) => rule.intentions));
  return given ?? (strongestLevel(rules) === 'deny' ? 'deny' : 'read');
}

function strongest(levels: readonly (Level | undefined)[]): Level | undefined {
  return levels.reduce(stronger, undefined);
}

function plainLevels(policies: readonly PolicyRules[]): Partial<Record<PlainResource, Level>> {
  const levels: Partial<Record<PlainResource, Level>> = {};
  const rules = policies.flatMap((policy) => policy.plain);
  for (const resource of PLAIN_RESOURCES) {
    const own = rules.filter((rule) => rule.resource === resource).map((rule) => rule.level);
    // Policies from before `mesh` and `peering` existed granted these rights by `operator`.
    const follows = resource === 'mesh' || resource === 'peering' ? levels.operator : undefined;
    const level = strongest(own) ?? follows;
    if (level !== undefined) levels[resource] = level;
  }
  return levels;
}

function grants(level: Level | undefined, access: Access): boolean | undefined {
  if (level === undefined) return undefined;
  return level === 'write' || (level !== 'deny' && (access === 'read' || access === level));
}

function grantsWrite(level: Level): boolean {
  return level === 'write';
}

function grantsRead(level: Level): boolean {
  return level !== 'deny';
}

/** Whether a prefix and all rules below it pass. Only a prefix rule covers names without a rule. */
function allUnder(
  tree: RuleTree,
  prefix: string,
  passes: (level: Level) => boolean,
): boolean | undefined {
  const covering = tree.prefixLevelOf(prefix);
  if (covering !== undefined && !passes(covering)) return false;
  if (!tree.everyUnder(prefix, passes)) return false;
  return covering === undefined ? undefined : true;
}

/** Whether the level of at least one rule passes. */
function anyThat(tree: RuleTree, passes: (level: Level) => boolean): boolean | undefined {
  if (!tree.everyUnder('', (level) => !passes(level))) return true;
  return tree.prefixLevelOf('') === undefined ? undefined : false;
}
