/**
 * Commands that are too long for one log entry are split into pieces. Each piece is an entry of its
 * own, whose extensions contain the command's number and the piece's position (go-raftchunking's
 * ChunkInfo, a protobuf message). The command is applied with its last piece. Pieces of an older
 * term are dropped, because that write has failed.
 */

import { textOf } from '../../base/errors/text.ts';
import { bytes, int32, message, uint64 } from '../../wire/protobuf-message.ts';
import { DecodeError } from './errors.ts';

/** Bytes of a piece: Raft's suggested size of an entry. */
export const CHUNK_BYTES = 524_288;

export interface ChunkInfo {
  /** Chosen at random by the writer. */
  readonly opNum: bigint;
  readonly sequenceNum: number;
  readonly numChunks: number;
  /** Extensions of the whole command. */
  readonly nextExtensions: Uint8Array | null;
}

/** A piece that is kept until its command is complete. */
export interface Chunk extends ChunkInfo {
  readonly term: number;
  readonly data: Uint8Array;
}

const CHUNK_INFO = message({
  opNum: [1, uint64],
  sequenceNum: [2, int32],
  numChunks: [3, int32],
  nextExtensions: [4, bytes],
});

/** The extensions of one piece. */
export const encodeChunkInfo: (info: ChunkInfo) => Uint8Array = CHUNK_INFO.encode;

/** Start of the extensions that `raft_logstore.verification` of Consul 1.15 and later writes. */
const VERIFIER_MAGIC = Buffer.from('03a59203d6f9d1af', 'hex');

/** Whether the extensions are checksums of the log, not a ChunkInfo. */
export function isVerifierCheckpoint(extensions: Uint8Array): boolean {
  return VERIFIER_MAGIC.equals(extensions.subarray(0, VERIFIER_MAGIC.length));
}

/** Throws a `DecodeError` if the bytes are no ChunkInfo. */
export function decodeChunkInfo(extensions: Uint8Array): ChunkInfo {
  try {
    return CHUNK_INFO.decode(extensions);
  } catch (cause) {
    throw new DecodeError(`chunk info: ${textOf(cause)}`, { cause });
  }
}

/** Pieces of incomplete commands, by operation and position. */
export type PendingChunks = ReadonlyMap<bigint, ReadonlyMap<number, Chunk>>;

/** Assembles commands from their pieces. Drops only pieces of an older term. */
export class ChunkAssembler {
  readonly #operations = new Map<bigint, Map<number, Chunk>>();
  #term = 0;

  /** Adds a piece. Returns the whole command if this was the last missing piece, else null. */
  add(term: number, data: Uint8Array, info: ChunkInfo): Uint8Array | null {
    if (term !== this.#term) {
      this.#operations.clear();
      this.#term = term;
    }
    const pieces = this.#operations.get(info.opNum) ?? new Map<number, Chunk>();
    this.#operations.set(info.opNum, pieces);
    pieces.set(info.sequenceNum, { ...info, term, data: Uint8Array.prototype.slice.call(data) });
    if (pieces.size < info.numChunks) return null;
    this.#operations.delete(info.opNum);
    const ordered = [...pieces.values()].sort((a, b) => a.sequenceNum - b.sequenceNum);
    return Buffer.concat(ordered.map((piece) => piece.data));
  }

  /** A copy for a snapshot. */
  pending(): PendingChunks {
    return new Map([...this.#operations].map(([op, pieces]) => [op, new Map(pieces)]));
  }

  /** Replaces all pieces with those of a snapshot. */
  restore(pending: PendingChunks): void {
    this.#operations.clear();
    this.#term = 0;
    for (const [op, pieces] of pending) {
      this.#operations.set(op, new Map(pieces));
      for (const piece of pieces.values()) this.#term = piece.term;
    }
  }
}

/** Splits a command into pieces. The caller chooses the number of the operation. */
export function splitCommand(
  command: Uint8Array,
  opNum: bigint,
): readonly { readonly data: Uint8Array; readonly extensions: Uint8Array }[] {
  const numChunks = Math.ceil(command.length / CHUNK_BYTES);
  return Array.from({ length: numChunks }, (_, sequenceNum) => ({
    data: command.subarray(sequenceNum * CHUNK_BYTES, (sequenceNum + 1) * CHUNK_BYTES),
    extensions: encodeChunkInfo({ opNum, sequenceNum, numChunks, nextExtensions: null }),
  }));
}
