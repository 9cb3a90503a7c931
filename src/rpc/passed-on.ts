/**
 * A server that forwards a call from the wire sends the reply on as it arrived. Decoding it and
 * encoding it again would be most of its work.
 */

import type { Codec } from '../wire/msgpack/codec.ts';
import type { RpcMethod } from './method.ts';

/** The bytes of one msgpack value. */
export class EncodedReply {
  readonly pieces: readonly Uint8Array[];

  constructor(pieces: readonly Uint8Array[]) {
    this.pieces = pieces;
  }
}

/** Stands for the codec of a reply that is not decoded. */
export const UNDECODED: Codec<unknown> = {
  encode(writer, reply) {
    for (const piece of (reply as EncodedReply).pieces) writer.bytes(piece);
  },
  decode(reader) {
    const from = reader.offset;
    reader.skip();
    return new EncodedReply([reader.bytes.subarray(from, reader.offset)]);
  },
  zero: () => new EncodedReply([]),
  isEmpty: () => false,
};

type AnyMethod = RpcMethod<unknown, unknown>;

const PASSED_ON = new WeakMap<AnyMethod, AnyMethod>();

/** The same method, whose calls resolve with an `EncodedReply`. */
export function passedOn(method: AnyMethod): AnyMethod {
  let undecoded = PASSED_ON.get(method);
  if (undecoded === undefined) {
    undecoded = { ...method, reply: UNDECODED };
    PASSED_ON.set(method, undecoded);
  }
  return undecoded;
}
