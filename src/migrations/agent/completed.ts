/** Completes records that an earlier release has stored as JSON. */

import { recordOf } from '../../model/record.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';

/** `value` with the zero value of each field that it lacks, at any depth. */
export function completed<T>(codec: Codec<T>, value: unknown): T {
  return completedValue(codec, value) as T;
}

function completedValue(codec: Codec<unknown>, value: unknown): unknown {
  if (value === undefined) return codec.zero();
  if (value === null) return null;
  const { shape } = codec;
  switch (shape?.kind) {
    case 'record': {
      const given = value as Readonly<Record<string, unknown>>;
      const fields = recordOf(codec).fields.map(({ name, codec }) => [
        name,
        completedValue(codec, given[name]),
      ]);
      return Object.fromEntries(fields);
    }
    case 'pointer':
      return completedValue(shape.of, value);
    case 'list':
      return (value as readonly unknown[]).map((one) => completedValue(shape.of, one));
    case 'map': {
      const entries = Object.entries(value).map(([key, one]) => [
        key,
        completedValue(shape.of, one),
      ]);
      return Object.fromEntries(entries);
    }
    default:
      return value;
  }
}
