/**
 * The rules of one resource, looked up by name: the exact rule, else the longest prefix. A lookup
 * allocates nothing, except the lower case of a name with capitals.
 */

import { nameKey } from '../state/store/table.ts';
import type { Level, NamedRule } from './rules.ts';

/** A prefix with its level. Entries are sorted by name. */
interface Entry {
  readonly name: string;
  readonly level: Level;
  /** The longest other entry that is a prefix of this name. */
  readonly parent: Entry | undefined;
}

export type LevelTest = (level: Level) => boolean;

/** The level that follows from all rules for one name. */
export type Merge = (rules: readonly NamedRule[]) => Level;

type RulesByName = ReadonlyMap<string, readonly NamedRule[]>;

export class RuleTree {
  readonly #rules: Readonly<Record<NamedRule['match'], RulesByName>>;
  readonly #exact: ReadonlyMap<string, Level>;
  readonly #prefixes: readonly Entry[];
  readonly #base: RuleTree | undefined;
  /** The rules that have capitals in their names, in lower case. Absent if there are none. */
  readonly #lowered: RuleTree | undefined;

  /**
   * `base` has further rules, which are shared and not copied. A name with rules in both trees has
   * the merged level in this one.
   */
  constructor(rules: readonly NamedRule[], merge: Merge, base?: RuleTree) {
    this.#base = base;
    this.#rules = { exact: this.#byName(rules, 'exact'), prefix: this.#byName(rules, 'prefix') };
    this.#exact = new Map([...this.#rules.exact].map(([name, same]) => [name, merge(same)]));
    const entries: Entry[] = [];
    for (const [name, same] of [...this.#rules.prefix].sort(([a], [b]) => byCodeUnits(a, b))) {
      entries.push({ name, level: merge(same), parent: covering(entries.at(-1), name) });
    }
    this.#prefixes = entries;
    const lowered = rules
      .filter(({ name }) => nameKey(name) !== name)
      .map((rule) => ({ ...rule, name: nameKey(rule.name) }));
    const shared = base === undefined ? undefined : base.#lowered;
    this.#lowered = lowered.length === 0 ? shared : new RuleTree(lowered, merge, shared);
  }

  /**
   * For names that the store finds in any letter case: whether a rule in another spelling refuses what is
   * asked. Such a rule counts only if it is more specific than the one for this spelling. So `db` limits a
   * rule for all names, and does not limit one for `DB` itself.
   */
  isRefusedInOtherCase(name: string, passes: LevelTest): boolean {
    const [key, lowered] = [nameKey(name), this.#lowered];
    if (key === name && lowered === undefined) return false;
    const own = this.#specificityFor(name);
    if (this.#refuses(key, own, passes)) return true;
    return lowered === undefined ? false : lowered.#refuses(key, own, passes);
  }

  #refuses(name: string, specificityAbove: number, passes: LevelTest): boolean {
    return this.#specificityFor(name) > specificityAbove && !passes(this.levelOf(name) as Level);
  }

  /** Of the rule that decides: an exact one is above all prefixes. -1 if there is none. */
  #specificityFor(name: string): number {
    if (this.#exactLevelOf(name) !== undefined) return Infinity;
    return this.#longestPrefix(name)?.name.length ?? -1;
  }

  levelOf(name: string): Level | undefined {
    return this.#exactLevelOf(name) ?? this.prefixLevelOf(name);
  }

  /**
   * The level of the longest prefix rule for `name`, which may be `name` itself. Exact rules are
   * ignored.
   */
  prefixLevelOf(name: string): Level | undefined {
    return this.#longestPrefix(name)?.level;
  }

  /** Whether all rules for names that begin with `prefix` pass, both exact and prefix rules. */
  everyUnder(prefix: string, passes: LevelTest): boolean {
    // Levels are looked up from this tree, because it may override those of a base.
    for (let tree: RuleTree | undefined = this; tree !== undefined; tree = tree.#base) {
      const prefixes = tree.#prefixes;
      for (let at = firstFrom(prefixes, prefix); at < prefixes.length; at += 1) {
        const { name, level } = prefixes[at] as Entry;
        if (!name.startsWith(prefix)) break;
        if (!passes(tree === this ? level : (this.prefixLevelOf(name) as Level))) return false;
      }
      for (const name of tree.#exact.keys()) {
        if (name.startsWith(prefix) && !passes(this.#exactLevelOf(name) as Level)) return false;
      }
    }
    return true;
  }

  #exactLevelOf(name: string): Level | undefined {
    const level = this.#exact.get(name);
    return level !== undefined || this.#base === undefined ? level : this.#base.#exactLevelOf(name);
  }

  #longestPrefix(name: string): Entry | undefined {
    // Entries between a prefix of `name` and `name` itself also begin with that prefix.
    const own = covering(this.#prefixes[firstAbove(this.#prefixes, name) - 1], name);
    if (this.#base === undefined) return own;
    const shared = this.#base.#longestPrefix(name);
    return (shared?.name.length ?? -1) > (own?.name.length ?? -1) ? shared : own;
  }

  #byName(rules: readonly NamedRule[], match: NamedRule['match']): RulesByName {
    const byName = new Map<string, NamedRule[]>();
    for (const rule of rules) {
      if (rule.match !== match) continue;
      const same = byName.get(rule.name);
      if (same === undefined) byName.set(rule.name, [...this.#sharedRules(rule), rule]);
      else same.push(rule);
    }
    return byName;
  }

  #sharedRules(like: NamedRule): readonly NamedRule[] {
    const base = this.#base;
    if (base === undefined) return [];
    return base.#rules[like.match].get(like.name) ?? base.#sharedRules(like);
  }
}

function covering(from: Entry | undefined, name: string): Entry | undefined {
  let entry = from;
  while (entry !== undefined && !name.startsWith(entry.name)) entry = entry.parent;
  return entry;
}

function byCodeUnits(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Index of the first entry whose name is greater than `name`. */
function firstAbove(entries: readonly Entry[], name: string): number {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((entries[middle] as Entry).name <= name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Index of the first entry whose name is `name` or greater. */
function firstFrom(entries: readonly Entry[], name: string): number {
  const above = firstAbove(entries, name);
  return entries[above - 1]?.name === name ? above - 1 : above;
}
