/**
 * Finds what makes a policy, or one of its denials, apply to nothing. The servers store both, as
 * Consul's do. A permission without effect shows at the first request, but a denial never would, so the
 * commands refuse one that looks mistyped.
 */

import { parseRules } from '../../../acl/parse.ts';
import type { NamedRule } from '../../../acl/rules.ts';
import { describeUnchecked } from '../../../base/look.ts';
import { sameValue } from '../../../base/same-value.ts';
import { printable } from '../../../base/text/printable.ts';
import { nearest } from '../../../base/text/suggest.ts';
import type { Flags } from '../../../config/flag-syntax.ts';
import type { AgentApi } from '../../agent-api.ts';
import { UsageError } from '../../command.ts';
import { AHEAD_READING } from '../../effect/denials.ts';
import type { Foreseen } from '../../effect/foresight.ts';
import { type Look, look, partOf } from '../../look.ts';
import { keyPath } from '../kv-names.ts';

type Api = Pick<AgentApi, 'ask'>;

/** The values of `-valid-datacenter`. No datacenter has a comma in its name. */
export function validDatacenters(flags: Flags): readonly string[] {
  const names = flags.list('valid-datacenter');
  const list = names.find((name) => name.includes(','));
  if (list === undefined) return names;
  throw new UsageError(
    `No datacenter is named ${JSON.stringify(list)}. Repeat -valid-datacenter for each one.`,
  );
}

/** Lines for standard error about the policy that these flags have written. */
export async function idleWarnings(api: Api, flags: Flags): Promise<string> {
  return (await unknownDatacenters(api, flags))
    .map((sentence) => `Warning: ${printable(sentence)}\n`)
    .join('');
}

async function unknownDatacenters(api: Api, flags: Flags): Promise<readonly string[]> {
  const names = flags.list('valid-datacenter');
  if (names.length === 0) return [];
  const seen = await look<readonly string[]>(api, '/v1/catalog/datacenters');
  if ('unknown' in seen) {
    return [
      `whether these datacenters exist is not known: ${seen.unknown}. Compare their names with "mobius catalog datacenters".`,
    ];
  }
  const known = seen.found ?? [];
  // A datacenter that is still alone writes policies for those that will join it.
  if (known.length <= 1 && known.every((name) => names.includes(name))) return [];
  return names
    .filter((name) => !known.includes(name) && name !== flags.string('datacenter'))
    .map(
      (name) =>
        `no known datacenter is named ${JSON.stringify(name)}. The policy, with its denials, applies only in those that it names exactly.`,
    );
}

/** Judges the denials in `rules` that `stored` lacks. A list that cannot be read blocks none. */
export async function foreseeDenials(api: Api, rules: string, stored = ''): Promise<Foreseen> {
  const earlier = namedRulesIn(stored);
  const added = namedRulesIn(rules).filter(
    (rule) => rule.level === 'deny' && !earlier.some((one) => sameValue(one, rule)),
  );
  const lists = new Map<string, Promise<Look<readonly string[]>>>();
  const list: Lister = (path) => {
    const seen = lists.get(path) ?? listNames(api, path);
    lists.set(path, seen);
    return seen;
  };
  let notes = '';
  for (const rule of added) {
    const kind = rule.match === 'prefix' ? `${rule.resource}_prefix` : rule.resource;
    const named = `${kind} ${JSON.stringify(rule.name)}`;
    const oddity = adviceFor(rule);
    const seen = oddity === undefined ? await findLookalike(rule, list) : { found: oddity };
    if ('unknown' in seen) {
      notes += `${printable(describeUnchecked(`whether ${named} denies anything`, seen.unknown))}\n`;
    } else if (seen.found !== undefined) {
      const says = `${named} would deny nothing: ${seen.found}.`;
      return { doubt: { says, readings: [AHEAD_READING] } };
    }
  }
  return { notes };
}

type Lister = (path: string) => Promise<Look<readonly string[]>>;

const CATALOGS: Readonly<Record<string, string>> = {
  service: '/v1/catalog/services',
  node: '/v1/catalog/nodes',
};

async function listNames(api: Api, path: string): Promise<Look<readonly string[]>> {
  const query = path.startsWith('/v1/kv/') ? { keys: true, separator: '/' } : {};
  type Listed = readonly (string | { readonly Node: string })[] | Readonly<Record<string, unknown>>;
  return partOf(await look<Listed>(api, path, { query }), (all) =>
    Array.isArray(all) ? all.map((one) => one.Node ?? one) : Object.keys(all),
  );
}

/** A clause about the existing name that is spelled almost like that of a rule which matches nothing. */
async function findLookalike(rule: NamedRule, list: Lister): Promise<Look<string>> {
  const { resource, match, name } = rule;
  const catalog = CATALOGS[resource];
  if (name === '' || (catalog === undefined && resource !== 'key')) return { found: undefined };
  // A key is compared part by part, since only one folder is listed at a time.
  const parts = catalog === undefined ? name.split(/(?<=\/)/) : [name];
  let folder = '';
  for (const [at, part] of parts.entries()) {
    const seen = await list(catalog ?? keyPath(folder));
    if ('unknown' in seen) return seen;
    const names = (seen.found ?? []).map((one) => one.slice(folder.length));
    const isOpen = match === 'prefix' && at === parts.length - 1 && !part.endsWith('/');
    const candidates = isOpen ? names.flatMap((one) => [one, one.slice(0, part.length)]) : names;
    if (!candidates.includes(part)) {
      const meant = nearest(part, candidates);
      return {
        found: meant && `nothing is named so, but ${JSON.stringify(folder + meant)} exists`,
      };
    }
    folder += part;
  }
  return { found: undefined };
}

function namedRulesIn(rules: string): readonly NamedRule[] {
  try {
    return parseRules(rules).named;
  } catch {
    // A server of Consul has accepted rules that mobius does not know.
    return [];
  }
}

function adviceFor({ resource, match, name }: NamedRule): string | undefined {
  if (name.endsWith('*')) return `a name is no pattern, so use ${resource}_prefix without the *`;
  if (resource !== 'key') return undefined;
  if (name.startsWith('/')) return 'keys are stored without a slash at the beginning';
  const isFolder = match === 'exact' && name.endsWith('/');
  return isFolder ? 'the keys below it need key_prefix' : undefined;
}
