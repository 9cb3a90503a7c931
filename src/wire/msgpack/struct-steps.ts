/** A struct with a field that is encoded and decoded step by step. */

import type { Codec, CodecSteps } from './codec.ts';
import type { MsgpackWriter } from './writer.ts';

export interface StructField extends Pick<Codec<unknown>, 'encode' | 'decode' | 'isEmpty'> {
  readonly name: string;
  /** The encoded name. */
  readonly header: Uint8Array;
  readonly codec: Codec<unknown>;
  readonly omitEmpty: boolean;
}

/** Stands for the value of a field that is not empty and has been encoded before. */
export class EncodedField {
  readonly #slices: readonly Uint8Array[];

  constructor(slices: readonly Uint8Array[]) {
    this.#slices = slices;
  }

  *writeTo(writer: MsgpackWriter): Generator<undefined> {
    for (const slice of this.#slices) {
      writer.bytes(slice);
      yield;
    }
  }
}

type Record = { [name: string]: unknown };

/** `whole` is the same struct in one step; `fields` are in the order in which they are written. */
export function structSteps(
  fields: readonly StructField[],
  whole: Pick<Codec<unknown>, 'decode' | 'zero'>,
): CodecSteps<unknown> {
  return {
    *encode(writer, value) {
      const record = value as Readonly<Record>;
      const written = fields.filter(
        ({ name, codec, omitEmpty }) =>
          !omitEmpty || record[name] instanceof EncodedField || !codec.isEmpty(record[name]),
      );
      writer.mapHeader(written.length);
      for (const { name, header, codec } of written) {
        writer.bytes(header);
        const field = record[name];
        if (codec.steps === undefined) codec.encode(writer, field);
        else if (field instanceof EncodedField) yield* field.writeTo(writer);
        else yield* codec.steps.encode(writer, field);
      }
    },
    *decode(reader) {
      // Structs that are sent without field names are short: no server sends a long list in them.
      if (reader.peek() !== 'map') return whole.decode(reader);
      const record = whole.zero() as Record;
      for (let left = reader.mapHeader(); left > 0; left--) {
        const name = reader.string();
        const codec = fields.find((field) => field.name === name)?.codec;
        if (codec === undefined) reader.skip();
        else if (codec.steps === undefined) record[name] = codec.decode(reader);
        else record[name] = yield* codec.steps.decode(reader);
      }
      return record;
    },
  };
}
