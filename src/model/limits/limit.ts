/** The types of the limits in `limits.ts`. */

import type { Codec } from '../../wire/msgpack/codec.ts';
import type { GoTime } from '../../wire/msgpack/time.ts';

/** Texts are counted in UTF-16 code units, which takes no time. */
export type Limit =
  | { readonly kind: 'text' | 'bytes'; readonly lengthMax: number }
  | { readonly kind: 'list'; readonly countMax: number }
  | { readonly kind: 'map'; readonly countMax: number; readonly keyLengthMax: number }
  | FreeFormLimit
  /** A key of the configuration sets the limit, and the HTTP API applies it to the body. */
  | { readonly kind: 'setting'; readonly key: string }
  /** A record or a pointer, whose parts have their limits. */
  | { readonly kind: 'of parts' };

export interface FreeFormLimit {
  readonly kind: 'free form';
  /** The levels of lists and maps, the outermost included. */
  readonly depthMax: number;
  /** The items of all its lists and maps together. */
  readonly valuesMax: number;
  readonly keyLengthMax: number;
  readonly textLengthMax: number;
}

export interface Limited<T> extends Codec<T> {
  readonly limit: Limit;
}

/** The values that cannot grow. */
type Fixed = number | bigint | boolean | GoTime | null;

/** What the codec of a stored `T` has besides being a codec. */
export type LimitFor<T> = [T] extends [Fixed] ? unknown : { readonly limit: Limit };

/** A codec that has a limit, or whose values cannot grow. */
export type Bounded<T> = Codec<T> & ({ readonly limit: Limit } | { zero(): Fixed });

// biome-ignore lint/suspicious/noExplicitAny: the only way to accept a codec of any type here
export type BoundedFields = Readonly<Record<string, Bounded<any>>>;

export function limitOf(codec: Codec<unknown>): Limit | undefined {
  return (codec as Partial<Limited<unknown>>).limit;
}
