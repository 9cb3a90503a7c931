/**
 * Caches the msgpack of the lists in cached answers. A change that wakes the queries of a thousand
 * client agents is encoded once; only the metadata around it is written for each of them.
 */

import type { Codec, CodecSteps } from '../wire/msgpack/codec.ts';
import type { FieldCodecs } from '../wire/msgpack/schema.ts';
import type { Fields } from '../wire/msgpack/struct-code.ts';
import { EncodedField } from '../wire/msgpack/struct-steps.ts';
import type { Clock } from '../world/world.ts';
import { encodedInTurns } from './long-values.ts';
import { countMade, isKept, keepMade, madeOf } from './made-of.ts';

/** Longer lists are encoded while they are sent: they would evict many other answers. */
export const KEPT_ROWS_MAX = 5_000;

/** A value that `codec.steps` encodes to the same bytes as `reply`. */
export async function withKeptEncodings(
  codec: Codec<unknown> & { readonly fields?: FieldCodecs },
  reply: unknown,
  clock: Clock,
): Promise<unknown> {
  let fields = reply as Fields;
  for (const name in codec.fields) {
    const steps = codec.fields[name]?.steps;
    const list = fields[name];
    if (steps === undefined || !isWorthKeeping(list)) continue;
    let encoding = madeOf(list, steps);
    if (encoding === undefined) {
      // The promise is cached, because the next query may wake before it resolves.
      encoding = encoded(list, steps, clock);
      keepMade(list, steps, encoding, 0);
    }
    fields = { ...fields, [name]: await encoding };
  }
  return fields;
}

function isWorthKeeping(list: unknown): list is object {
  const rows = Array.isArray(list) ? list.length : list instanceof Map ? list.size : 0;
  return rows > 0 && rows <= KEPT_ROWS_MAX && isKept(list as object);
}

async function encoded(list: object, steps: CodecSteps<unknown>, clock: Clock) {
  const slices: Uint8Array[] = [];
  for await (const slice of encodedInTurns(steps, list, clock)) {
    slices.push(slice);
    // A short slice keeps the whole pool that it is part of in memory.
    countMade(list, slice.buffer.byteLength);
  }
  return new EncodedField(slices);
}
