/** Caches the JSON of cached RPC responses, so that it is generated only once. */

import { isMemoizing, memoize, memoized } from '../../base/memoize.ts';
import type { JsonOutput } from '../../model/json/output.ts';
import { joinedInTurns } from '../../rpc/long-values.ts';
import type { Clock } from '../../world/world.ts';
import { SharedChunks } from './shared-chunks.ts';

/** Longer texts are cached as the bytes that are sent. */
const TEXT_LENGTH_MAX = 4096;
/** Longer JSON is not cached: it would evict many other responses. */
const JSON_BYTES_MAX = 8 * 1024 * 1024;

/** The JSON of `value`, if it is cached. */
export function keptJson<T>(output: JsonOutput<T>, value: T): string | Uint8Array | undefined {
  return isObject(value) ? (memoized(value, output) as string | Uint8Array | undefined) : undefined;
}

/** Caches the JSON of `value` if `value` belongs to a cached response. */
export function keepJson<T>(output: JsonOutput<T>, value: T, text: string): void {
  if (!isObject(value) || !isMemoizing(value)) return;
  const json = text.length > TEXT_LENGTH_MAX ? Buffer.from(text) : text;
  memoize(value, output, json, json.length);
}

interface Begun {
  readonly output: object;
  readonly chunks: SharedChunks;
}

/** JSON that is being generated, by its value. */
const BEGUN = new WeakMap<object, Begun>();
/** Values whose JSON is not cached. Each response generates it, and keeps nothing that was sent. */
const TOO_LONG = new WeakSet<object>();

/**
 * The JSON of `value`, if another response has begun to generate it. A change may wake hundreds of
 * clients that all get the same list.
 */
export function begunJson<T>(
  output: JsonOutput<T>,
  value: T,
): AsyncIterable<Uint8Array> | undefined {
  const begun = isObject(value) ? BEGUN.get(value) : undefined;
  return begun?.output === output ? begun.chunks.read() : undefined;
}

/**
 * Shares JSON that is generated while it is sent with responses that need it meanwhile, and caches
 * it when it is complete.
 */
export function keepingJson<T>(
  output: JsonOutput<T>,
  value: T,
  chunks: AsyncIterable<Uint8Array>,
  clock: Clock,
): AsyncIterable<Uint8Array> {
  if (!isObject(value) || !isMemoizing(value) || TOO_LONG.has(value)) return chunks;
  const shared = new SharedChunks(chunks, {
    bytesMax: JSON_BYTES_MAX,
    closed: (reason) => {
      BEGUN.delete(value);
      if (reason === 'too long') TOO_LONG.add(value);
    },
    complete: async (all) => {
      const json = await joinedInTurns(all, clock);
      memoize(value, output, json, json.length);
    },
  });
  BEGUN.set(value, { output, chunks: shared });
  return shared.read();
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}
