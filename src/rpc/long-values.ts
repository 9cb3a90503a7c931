/** Encodes and decodes values that may be too long for one turn of the event loop. */

import type { Codec, CodecSteps } from '../wire/msgpack/codec.ts';
import { MsgpackReader } from '../wire/msgpack/reader.ts';
import { decodeKeeping } from '../wire/msgpack/schema.ts';
import { MsgpackWriter } from '../wire/msgpack/writer.ts';
import { inTurns, Turns } from '../world/turns.ts';
import type { Clock } from '../world/world.ts';

/** Minimum size of a slice, bytes. */
const SLICE_BYTES = 32_768;

/** The bytes of one value in slices. A short value is one slice. */
export async function* encodedInTurns<T>(
  steps: CodecSteps<T>,
  value: T,
  clock: Clock,
): AsyncGenerator<Buffer> {
  const turns = new Turns(clock);
  const writer = new MsgpackWriter();
  for (const _ of steps.encode(writer, value)) {
    if (writer.length >= SLICE_BYTES) {
      yield writer.finish();
      writer.reset();
    }
    if (turns.over) await turns.next();
  }
  yield writer.finish();
}

/**
 * Decodes a value that arrived in pieces. Rejects with a `MalformedError` or an `IncompleteError`.
 */
export async function decodedInTurns<T>(
  codec: Codec<T>,
  pieces: readonly Uint8Array[],
  clock: Clock,
): Promise<T> {
  const bytes = await joinedInTurns(pieces, clock);
  if (codec.steps === undefined) return decodeKeeping(codec, bytes);
  return inTurns(codec.steps.decode(new MsgpackReader(bytes, 0, new Set())), clock);
}

/** Like `Buffer.concat`, but large pieces do not block other work. */
export async function joinedInTurns(pieces: readonly Uint8Array[], clock: Clock): Promise<Buffer> {
  const turns = new Turns(clock);
  const bytes = Buffer.allocUnsafeSlow(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    bytes.set(piece, at);
    at += piece.length;
    if (turns.over) await turns.next();
  }
  return bytes;
}
