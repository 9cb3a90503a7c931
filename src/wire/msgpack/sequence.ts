/**
 * Lists that may be too long to hold as objects, or to write in one turn of the event loop. Their
 * items are created while they are iterated, again for each iteration.
 */

import { itemMemoOf } from '../../base/item-memo.ts';
import { atOnce } from '../../world/turns.ts';
import type { Codec, CodecSteps } from './codec.ts';
import { MsgpackReader } from './reader.ts';
import { ENTRY_BYTES, encode, map, slice, sliceHeader } from './schema.ts';

/** Short items are handled together until they reach this size: a step costs as much as an item. */
const STEP_BYTES = 2_048;

/** Every array is a sequence. */
export interface Sequence<T> extends Iterable<T> {
  /** Absent when the items have to be counted. */
  readonly length?: number;
  /** For items that are kept encoded: the size of the message that holds them. */
  readonly encodedBytes?: number;
}

export function isEmpty(items: Sequence<unknown>): boolean {
  return items[Symbol.iterator]().next().done === true;
}

/**
 * A slice, encoded like `slice`. When it is decoded step by step it keeps the encoded bytes, and
 * malformed items are only found when they are iterated.
 */
export function sequence<T>(item: Codec<T>): Codec<Sequence<T> | null> {
  const steps = sequenceSteps(item);
  return {
    encode(writer, value) {
      for (const _ of steps.encode(writer, value));
    },
    decode: slice(item).decode,
    zero: () => null,
    isEmpty: (value) => value === null || isEmpty(value),
    shape: { kind: 'sequence', of: item },
    steps,
  };
}

function sequenceSteps<T>(item: Codec<T>): CodecSteps<Sequence<T> | null> {
  return {
    *encode(writer, value) {
      if (value === null) {
        writer.nil();
        return;
      }
      writer.arrayHeader(value.length ?? (yield* counted(value)));
      // A list of unknown length is filtered, and may take long to find each of its items.
      const stepBytes = value.length === undefined || item.steps !== undefined ? 0 : STEP_BYTES;
      let stepEnd = writer.length + stepBytes;
      const bytesOf = item.steps === undefined ? keptBytes(item, value) : undefined;
      for (const element of value) {
        if (bytesOf !== undefined) writer.bytes(bytesOf(element));
        else if (item.steps === undefined) item.encode(writer, element);
        else yield* item.steps.encode(writer, element);
        if (stepBytes > 0 && writer.length < stepEnd) continue;
        yield;
        stepEnd = writer.length + stepBytes;
      }
    },
    *decode(reader) {
      if (reader.tryNil()) return null;
      const length = sliceHeader(reader);
      const from = reader.offset;
      for (let left = length; left > 0;) {
        for (const end = reader.offset + STEP_BYTES; left > 0 && reader.offset < end; left--) {
          reader.skip();
        }
        yield;
      }
      return new EncodedSequence(item, reader.bytes, from, length);
    },
  };
}

/** For a list that is kept up to date: only its new items are encoded. */
function keptBytes<T>(item: Codec<T>, items: Sequence<T>): ((one: T) => Uint8Array) | undefined {
  return itemMemoOf(items)?.deriving({
    maker: item,
    key: '',
    // A copy, because a short encoding keeps the whole pool that it is part of in memory.
    derive: (one: T) => new Uint8Array(encode(item, one)),
    bytesOf: sizeOfCopy,
  });
}

/** Size of a typed array and its buffer without their content. */
const COPY_BYTES = 200;

function sizeOfCopy(bytes: Uint8Array): number {
  return COPY_BYTES + bytes.length;
}

function* counted(items: Iterable<unknown>): Generator<undefined, number> {
  let count = 0;
  for (const _ of items) {
    count += 1;
    yield;
  }
  return count;
}

class EncodedSequence<T> implements Sequence<T> {
  readonly length: number;
  readonly #item: Codec<T>;
  readonly #bytes: Buffer;
  readonly #from: number;

  constructor(item: Codec<T>, bytes: Buffer, from: number, length: number) {
    this.#item = item;
    this.#bytes = bytes;
    this.#from = from;
    this.length = length;
  }

  get encodedBytes(): number {
    return this.#bytes.length;
  }

  *[Symbol.iterator](): IterableIterator<T> {
    let offset = this.#from;
    for (let left = this.length; left > 0; left--) {
      // Each item has its own reader, because a reader limits the total memory of all that it
      // decodes.
      const reader = new MsgpackReader(this.#bytes, offset);
      yield this.#decoded(reader);
      offset = reader.offset;
    }
  }

  /** Long fields of an item also keep their encoded bytes. */
  #decoded(reader: MsgpackReader): T {
    const { steps } = this.#item;
    if (steps === undefined) return this.#item.decode(reader);
    const decoding = steps.decode(reader);
    for (;;) {
      const step = decoding.next();
      if (step.done === true) return step.value;
    }
  }
}

/**
 * A map with text keys that may be very large: V8 builds a `Map` of 50,000 keys in a few
 * milliseconds, an object in a hundred.
 */
export function textMap<T>(item: Codec<T>): Codec<ReadonlyMap<string, T> | null> {
  const steps: CodecSteps<ReadonlyMap<string, T> | null> = {
    *encode(writer, value) {
      if (value === null) {
        writer.nil();
        return;
      }
      writer.mapHeader(value.size);
      for (const [key, one] of value) {
        writer.string(key);
        item.encode(writer, one);
        yield;
      }
    },
    *decode(reader) {
      if (reader.tryNil()) return null;
      const entries = new Map<string, T>();
      for (let left = reader.mapHeader(); left > 0; left--) {
        reader.charge(ENTRY_BYTES);
        entries.set(reader.string(), item.decode(reader));
        yield;
      }
      return entries;
    },
  };
  return {
    encode(writer, value) {
      for (const _ of steps.encode(writer, value));
    },
    decode: (reader) => atOnce(steps.decode(reader)),
    zero: () => null,
    isEmpty: (value) => value === null || value.size === 0,
    steps,
  };
}

/** A map with text keys, encoded like `map`, but entry by entry. */
export function longMap<T>(item: Codec<T>): Codec<Readonly<Record<string, T>> | null> {
  const whole = map(item);
  return {
    ...whole,
    steps: {
      *encode(writer, value) {
        if (value === null) {
          writer.nil();
          return;
        }
        const keys = Object.keys(value);
        writer.mapHeader(keys.length);
        for (const key of keys) {
          writer.string(key);
          item.encode(writer, value[key] as T);
          yield;
        }
      },
      *decode(reader) {
        if (reader.tryNil()) return null;
        const entries: [string, T][] = [];
        for (let left = reader.mapHeader(); left > 0; left--) {
          reader.charge(ENTRY_BYTES);
          entries.push([reader.string(), item.decode(reader)]);
          yield;
        }
        return Object.fromEntries(entries);
      },
    },
  };
}
