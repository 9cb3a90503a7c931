/** Generates the tables of all keys in docs/reference/configuration-keys.md, between two markers. */

import type { KeyTable } from './keys/description.ts';
import { CONFIG_KEYS, KEY_GROUPS, type KeyDescription } from './keys.ts';

const BEGIN = '<!-- keys: made by `npm run readme` -->';
const END = '<!-- /keys -->';

/** Returns the page with up-to-date tables. Throws if the markers are missing. */
export function withKeyTables(page: string): string {
  const begin = page.indexOf(BEGIN);
  const end = page.indexOf(END);
  if (begin < 0 || end < begin)
    throw new Error(`docs/reference/configuration-keys.md needs ${BEGIN} and ${END}`);
  const sections = [...Object.entries(KEY_GROUPS).map(table), withoutEffect()];
  return `${page.slice(0, begin + BEGIN.length)}\n\n${sections.join('\n\n')}\n\n${page.slice(end)}`;
}

function table([title, keys]: readonly [string, KeyTable]): string {
  const rows = Object.entries(keys)
    .filter(([, description]) => lackOf(description) === undefined)
    .map(([key, description]) => row(key, description));
  return `## ${title}\n\n| Key | Type | Default | Effect |\n| --- | --- | --- | --- |\n${rows.join('\n')}`;
}

function withoutEffect(): string {
  const byReason = new Map<string, string[]>();
  for (const [key, description] of CONFIG_KEYS) {
    const reason = lackOf(description);
    if (reason !== undefined) byReason.set(reason, [...(byReason.get(reason) ?? []), `\`${key}\``]);
  }
  const rows = [...byReason].map(([reason, keys]) => `| ${reason} | ${keys.join(', ')} |`);
  return `## Keys without effect\n\n| Reason | Keys |\n| --- | --- |\n${rows.join('\n')}`;
}

function row(key: string, description: KeyDescription): string {
  const { kind, defaultText, since, use } = description;
  const type = kind === 'opaque' ? 'block' : kind;
  const version = since === undefined ? '' : ` (${since})`;
  const standard = defaultText === '' ? '' : `\`${defaultText}\``;
  const live = use.kind === 'read' && use.when === 'reload' ? ' ↻' : '';
  return `| \`${key}\`${version} | ${type} | ${standard} | ${effectOf(description)}${live} |`;
}

/** Why a key has no effect; `undefined` if it has one, or is refused. */
function lackOf({ use }: KeyDescription): string | undefined {
  if (use.kind === 'lacking') return use.lack;
  if (use.kind === 'enterprise') return 'Consul Enterprise only';
  return use.kind === 'dropped' ? 'Consul has dropped it; remove it' : undefined;
}

/** Describes the effect of a key in one phrase. */
export function effectOf(description: KeyDescription): string {
  const { use } = description;
  if (use.kind === 'read') return use.effect;
  if (use.kind === 'renamed') return `old name of \`${use.name}\``;
  return use.kind === 'refused' ? `refused: ${use.text}` : `none: ${lackOf(description)}`;
}
