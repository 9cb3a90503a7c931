/** Encodes and decodes values that may be too long for one turn of the event loop. */

import type { Codec, CodecSteps } from '../wire/msgpack/codec.ts';
import { MsgpackReader } from '../wire/msgpack/reader.ts';
import { decodeKeeping } from '../wire/msgpack/schema.ts';
import { MsgpackWriter } from '../wire/msgpack/writer.ts';
import { inTurns, Turns } from '../world/turns.ts';
import type { Clock } from '../world/world.ts';

/** Minimum size of a slice, bytes. */
const SLICE_BYTES = 32_768;

/** The bytes of one value: at once if it is short, as most are, and otherwise in slices. */
export function encodedSlices<T>(
  steps: CodecSteps<T>,
  value: T,
  clock: Clock,
): Buffer | AsyncGenerator<Buffer> {
  const turns = new Turns(clock);
  const writer = spare ?? new MsgpackWriter();
  spare = undefined;
  const encoding = steps.encode(writer, value);
  while (encoding.next().done !== true) {
    if (writer.length >= SLICE_BYTES || turns.over) return laterSlices(encoding, writer, turns);
  }
  const bytes = taken(writer);
  if (writer.capacity <= 2 * SLICE_BYTES) spare = writer;
  return bytes;
}

/** The writer of the last short value. A new one would have to grow several times. */
let spare: MsgpackWriter | undefined;

async function* laterSlices(
  encoding: Generator<undefined>,
  writer: MsgpackWriter,
  turns: Turns,
): AsyncGenerator<Buffer> {
  do {
    if (writer.length >= SLICE_BYTES) yield taken(writer);
    if (turns.over) await turns.next();
  } while (encoding.next().done !== true);
  yield taken(writer);
}

function taken(writer: MsgpackWriter): Buffer {
  const bytes = writer.finish();
  writer.reset();
  return bytes;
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
