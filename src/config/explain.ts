/** Explains a configuration setting by setting, for `validate -plan` and `agent -plan`. */

import { withoutSecrets } from '../federation/gateway-address.ts';
import { mergeFragments, type NamedFragment } from './fragment.ts';
import { CONFIG_KEYS } from './keys.ts';
import { effectOf } from './manual.ts';

export interface ExplainedSetting {
  readonly key: string;
  /** As JSON; secrets are hidden, long values truncated. */
  readonly value: string;
  /** The last source that sets it: a file, or the command line. */
  readonly source: string;
  readonly effect: string;
  /** When a change takes effect; empty if the setting has no effect. */
  readonly change: 'reload' | 'restart' | '';
}

const VALUE_LENGTH_MAX = 40;
const SECRET = /^encrypt$|token|secret|ca_config|^backup\.recipients$/;

/** Sorted alphabetically. */
export function explainSettings(given: readonly NamedFragment[]): readonly ExplainedSetting[] {
  const merged = mergeFragments(given.map(({ fragment }) => fragment));
  return [...merged]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([key, value]) => {
      const description = CONFIG_KEYS.get(key);
      if (description === undefined) return [];
      const { use } = description;
      const change = use.kind !== 'read' ? '' : use.when === 'reload' ? 'reload' : 'restart';
      const source = given.findLast(({ fragment }) => fragment.has(key))?.source ?? '';
      return [{ key, value: shown(key, value), source, effect: effectOf(description), change }];
    });
}

function shown(key: string, value: unknown): string {
  if (SECRET.test(key)) return '(hidden)';
  const text = JSON.stringify(value, (_, part: unknown) =>
    typeof part === 'string' ? withoutSecrets(part) : part,
  );
  return text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX - 1)}…` : text;
}
