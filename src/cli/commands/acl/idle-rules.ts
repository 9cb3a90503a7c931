/**
 * Finds what makes a policy, or one of its denials, apply to nothing. The servers store both, as
 * Consul's do. A permission without effect shows at the first request, but a denial never would.
 */

import { parseRules } from '../../../acl/parse.ts';
import type { NamedRule } from '../../../acl/rules.ts';
import { printable } from '../../../base/text/printable.ts';
import type { Flags } from '../../../config/flag-syntax.ts';
import type { AgentApi } from '../../agent-api.ts';
import { UsageError } from '../../command.ts';
import { look } from '../../look.ts';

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

/** Lines for standard error about the policy that these flags and `rules` have written. */
export async function idleWarnings(api: Api, flags: Flags, rules = ''): Promise<string> {
  return [...(await unknownDatacenters(api, flags)), ...idleDenials(rules)]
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

function idleDenials(rules: string): readonly string[] {
  return namedRulesIn(rules).flatMap((rule) => {
    const advice = rule.level === 'deny' ? adviceFor(rule) : undefined;
    const kind = rule.match === 'prefix' ? `${rule.resource}_prefix` : rule.resource;
    return advice ? [`${kind} ${JSON.stringify(rule.name)} may deny nothing: ${advice}.`] : [];
  });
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
