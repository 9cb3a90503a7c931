/** Typed access to merged settings. Reading a key as the wrong type is a bug and throws. */

import { parseGoDurationMs } from '../base/go/duration.ts';
import type { Fragment } from './fragment.ts';
import { CONFIG_KEYS, type KeyKind } from './keys.ts';

export class Settings {
  readonly #values: Fragment;

  constructor(values: Fragment) {
    this.#values = values;
  }

  string(key: string): string | undefined {
    return this.#read(key, 'string') as string | undefined;
  }

  bool(key: string): boolean | undefined {
    return this.#read(key, 'bool') as boolean | undefined;
  }

  int(key: string): number | undefined {
    return this.#read(key, 'int') as number | undefined;
  }

  float(key: string): number | undefined {
    return this.#read(key, 'float') as number | undefined;
  }

  list(key: string): readonly string[] {
    return (this.#read(key, 'list') as readonly string[] | undefined) ?? [];
  }

  map(key: string): Readonly<Record<string, string>> {
    return (this.#read(key, 'map') as Readonly<Record<string, string>> | undefined) ?? {};
  }

  opaque(key: string): unknown {
    return this.#read(key, 'opaque');
  }

  /** In milliseconds. A malformed duration reads as absent; `values.ts` rejects it. */
  durationMs(key: string): number | undefined {
    const text = this.#read(key, 'duration') as string | undefined;
    if (text === undefined || text === '') return undefined;
    return parseGoDurationMs(text) ?? undefined;
  }

  #read(key: string, kind: KeyKind): unknown {
    if (CONFIG_KEYS.get(key)?.kind !== kind) throw new TypeError(`${key} is not of type ${kind}`);
    return this.#values.get(key);
  }
}
