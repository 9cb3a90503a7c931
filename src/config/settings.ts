/** Reads merged settings by the rows of their keys: with their types and defaults. */

import { parseGoDurationMs } from '../base/go/duration.ts';
import type { Fragment } from './fragment.ts';
import { KEYS, type KeyDescription, type SettingKey, type ValueOf } from './keys.ts';

export class Settings {
  readonly #values: Fragment;

  constructor(values: Fragment) {
    this.#values = values;
  }

  /** The value that applies. Durations are in milliseconds. */
  get<Key extends SettingKey>(key: Key): ValueOf<Key> {
    const value = this.given(key);
    return value === undefined || meansDefault(KEYS[key], value) ? defaultOf(key) : value;
  }

  /** The value if it is set. A malformed duration reads as absent; `values.ts` rejects it. */
  given<Key extends SettingKey>(key: Key): ValueOf<Key> | undefined {
    const written = this.#values.get(key);
    const isDuration = KEYS[key].kind === 'duration' && typeof written === 'string';
    return (isDuration ? (parseGoDurationMs(written) ?? undefined) : written) as ValueOf<Key>;
  }
}

export function defaultOf<Key extends SettingKey>(key: Key): ValueOf<Key> {
  return KEYS[key].defaultValue;
}

function meansDefault({ defaultIf, values }: KeyDescription, value: unknown): boolean {
  // `values.ts` rejects other texts, except the empty one.
  if (values !== undefined) return !values.includes(value as string);
  if (defaultIf === 'not positive') return (value as number) <= 0;
  return defaultIf !== undefined && !value;
}
