/**
 * Caches the msgpack of the lists in cached answers. A change that wakes the queries of a thousand
 * client agents is encoded once; only the metadata around it is written for each of them.
 */

import { countMemoized, isMemoizing, memoize, memoized } from '../base/memoize.ts';
import type { Codec, CodecSteps } from '../wire/msgpack/codec.ts';
import type { FieldCodecs } from '../wire/msgpack/schema.ts';
import type { Fields } from '../wire/msgpack/struct-code.ts';
import { EncodedField } from '../wire/msgpack/struct-steps.ts';
import { after } from '../world/maybe-promise.ts';
import type { Clock } from '../world/world.ts';
import { encodedSlices } from './long-values.ts';

/** Longer lists are encoded while they are sent: they would evict many other answers. */
export const KEPT_ROWS_MAX = 5_000;

/** A value that `codec.steps` encodes to the same bytes as `reply`. Short lists need no promise. */
export function withKeptEncodings(
  codec: Codec<unknown> & { readonly fields?: FieldCodecs },
  reply: unknown,
  clock: Clock,
): unknown {
  let fields: Fields | Promise<Fields> = reply as Fields;
  for (const name in codec.fields) {
    const steps = codec.fields[name]?.steps;
    const list = (reply as Fields)[name];
    if (steps === undefined || !isWorthKeeping(list)) continue;
    fields = after(fields, (before) =>
      after(keptEncoding(list, steps, clock), (encoding) => ({ ...before, [name]: encoding })),
    );
  }
  return fields;
}

function keptEncoding(list: object, steps: CodecSteps<unknown>, clock: Clock): unknown {
  const known = memoized(list, steps);
  if (known !== undefined) return known;
  const slices = encodedSlices(steps, list, clock);
  // A promise is cached too, because the next query may wake before it resolves.
  const encoding = Buffer.isBuffer(slices)
    ? new EncodedField([counted(list, slices)])
    : collected(list, slices);
  memoize(list, steps, encoding, 0);
  return encoding;
}

function isWorthKeeping(list: unknown): list is object {
  const rows = Array.isArray(list) ? list.length : list instanceof Map ? list.size : 0;
  return rows > 0 && rows <= KEPT_ROWS_MAX && isMemoizing(list as object);
}

async function collected(list: object, slices: AsyncIterable<Buffer>): Promise<EncodedField> {
  const all: Uint8Array[] = [];
  for await (const slice of slices) all.push(counted(list, slice));
  return new EncodedField(all);
}

function counted(list: object, slice: Buffer): Buffer {
  // A short slice keeps the whole pool that it is part of in memory.
  countMemoized(list, slice.buffer.byteLength);
  return slice;
}
