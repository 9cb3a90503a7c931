/**
 * The free-form settings of proxies and upstreams. They are written by hand or come from
 * `proxy-defaults`, so numbers and booleans may be given as texts. An invalid value counts as not
 * set.
 */

import { parseGoBool } from '../../base/go/bool.ts';
import { parseGoDurationMs } from '../../base/go/duration.ts';
import { NS_PER_MS } from '../../base/time.ts';

export type OpaqueSettings = Readonly<Record<string, unknown>>;

export class Settings {
  readonly #values: OpaqueSettings;

  constructor(values: OpaqueSettings | null | undefined) {
    this.#values = values ?? {};
  }

  /**
   * Ignores the spelling: servers write some settings as `MaxConnections`, users as
   * `max_connections`.
   */
  value(key: string): unknown {
    if (Object.hasOwn(this.#values, key)) return this.#values[key];
    const name = Object.keys(this.#values).find((one) => plain(one) === plain(key));
    return name === undefined ? undefined : this.#values[name];
  }

  text(key: string): string {
    const value = this.value(key);
    return typeof value === 'string' ? value : '';
  }

  flag(key: string): boolean {
    const value = this.value(key);
    if (typeof value === 'string') return parseGoBool(value) === true;
    return value === true || (typeof value === 'number' && value !== 0);
  }

  /** A whole number above 0; otherwise 0. */
  number(key: string): number {
    const value = Number(this.value(key) ?? 0);
    return Number.isFinite(value) && value > 0 ? Math.trunc(value) : 0;
  }

  /** A whole number, which may be 0; `undefined` if there is none. */
  optionalNumber(key: string): number | undefined {
    const value = this.value(key);
    if (value === undefined || value === null || value === '') return undefined;
    const number = Number(value);
    return Number.isFinite(number) && number >= 0 ? Math.trunc(number) : undefined;
  }

  /** Accepts a text such as `10s`, or nanoseconds. Returns milliseconds; 0 if there is none. */
  durationMs(key: string): number {
    const value = this.value(key);
    if (typeof value === 'string') return parseGoDurationMs(value) ?? 0;
    return typeof value === 'number' ? value / NS_PER_MS : 0;
  }

  /** The settings below this key. In HCL they may be a list with one block. */
  nested(key: string): Settings {
    const value = this.value(key);
    return new Settings(recordOf(Array.isArray(value) ? value[0] : value));
  }
}

function plain(key: string): string {
  return key.replaceAll('_', '').toLowerCase();
}

export function recordOf(value: unknown): OpaqueSettings {
  return value !== null && typeof value === 'object' ? (value as OpaqueSettings) : {};
}
