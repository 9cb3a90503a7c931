/**
 * The memory that all open requests of an agent may take together, whatever their addresses. At the
 * limit the largest requests are ended, first those without a token, so that small ones are always served.
 * Among small ones, the token or address that holds the most loses its oldest.
 */

import { FairShare } from '../../base/fair-share.ts';
import { heapBytesMax } from '../../world/heap.ts';
import { type BodyLimit, HttpError } from './message.ts';

/** The estimates are rough, and the store and the caches need the same heap. */
const PART_OF_HEAP = 1 / 4;
/** A request below 2^16 bytes is never refused: another one ends in its place. */
const SMALL_RANK_MAX = 16;
/** Sizes have the ranks up to this one, which is added for a larger request without a token. */
const ANONYMOUS_RANK = 32;

/** A socket with its parser, or a stream of HTTP/2, and a query that waits. */
export const REQUEST_BYTES = 8 * 1024;
/** The usual head is a path and a few headers, which are copied into keys and calls. */
const USUAL_HEAD = { length: 512, bytesEach: 8 };
/** The worst that a longer head can be: short parameters, or the terms of a filter. */
const LONG_HEAD_BYTES_EACH = 48;
/** The object of a `Buffer`, without its bytes. */
export const PIECE_BYTES = 256;
/** A body as a text of two bytes a character, and the texts that are read from it. */
const TEXT_BYTES_EACH = 4;
/** What `{` and `,` in a body become: a record with all its defaults, and a value. */
const BRACE = { code: 0x7b, bytes: 512 };
const COMMA = { code: 0x2c, bytes: 32 };
/** More are not counted: a longer list is refused, or these are letters of a text. */
const SIGNS_MAX = 65_536;

export const NO_MEMORY =
  'The open requests of this agent have reached their memory limit, and this one was ended to make room. Send it again later, or give the agent a larger heap (--max-old-space-size)\n';

export function noMemory(): HttpError {
  return new HttpError(429, NO_MEMORY, { 'Retry-After': '1' });
}

export function requestBytesMax(): number {
  return Math.floor(heapBytesMax() * PART_OF_HEAP);
}

/** Estimates what a head, or the path of a read, takes while its request is open. */
export function headBytes(length: number): number {
  const usual = Math.min(length, USUAL_HEAD.length);
  return usual * USUAL_HEAD.bytesEach + (length - usual) * LONG_HEAD_BYTES_EACH;
}

/** Estimates what a complete body takes once its handler has read it. */
export function bodyBytes(body: Buffer, limit: BodyLimit | undefined): number {
  // The value of a key stays bytes, and is copied once for the log.
  if (limit?.setting === 'kv_max_value_size') return 2 * body.length;
  let braces = 0;
  let commas = 0;
  for (let at = 0; at < body.length; at++) {
    if (body[at] === BRACE.code) braces += 1;
    else if (body[at] === COMMA.code) commas += 1;
  }
  const ofSigns =
    Math.min(braces, SIGNS_MAX) * BRACE.bytes + Math.min(commas, SIGNS_MAX) * COMMA.bytes;
  return body.length * (1 + TEXT_BYTES_EACH) + ofSigns;
}

/** Pieces of a body that are kept. Each keeps the whole buffer that it is a part of. */
export class KeptPieces {
  bytes = 0;
  #pieces: Buffer[] = [];

  push(piece: Buffer): void {
    const isShared = this.#pieces.at(-1)?.buffer === piece.buffer;
    this.bytes += PIECE_BYTES + (isShared ? 0 : piece.buffer.byteLength);
    this.#pieces.push(piece);
  }

  take(): readonly Buffer[] {
    const pieces = this.#pieces;
    this.#pieces = [];
    this.bytes = 0;
    return pieces;
  }
}

/** What one connection of HTTP/1, or one request of HTTP/2, holds. */
export interface MemoryShare {
  /** Sets the amount. `false`: there is no room, and the earlier amount still counts. */
  hold(bytes: number): boolean;
  /** Names the valid token of the request that has begun, or ''. Until then it has none. */
  noteToken(token: string): void;
  /** For good: later amounts are refused. */
  release(): void;
}

interface Holder {
  readonly address: string;
  readonly end: () => void;
  bytes: number;
  token: string;
  isReleased: boolean;
}

export class RequestMemory {
  readonly #bytesMax: number;
  readonly #refused: (address: string, why: string) => void;
  /** The large ones by `rankOf`; in each set the oldest is first. */
  readonly #ranks = Array.from({ length: 2 * ANONYMOUS_RANK + 1 }, () => new Set<Holder>());
  readonly #small = new FairShare<Holder>();
  #bytes = 0;

  constructor(refused: (address: string, why: string) => void, bytesMax = requestBytesMax()) {
    this.#refused = refused;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** `end` is called when another request needs the room. It must drop all that the share counts. */
  share(address: string, end: () => void): MemoryShare {
    const holder = { address, end, bytes: 0, token: '', isReleased: false };
    return {
      hold: (bytes) => this.#hold(holder, bytes),
      noteToken: (token) => this.#set(holder, holder.bytes, token),
      release: () => this.#release(holder),
    };
  }

  #hold(holder: Holder, bytes: number): boolean {
    if (holder.isReleased) return false;
    while (this.#bytes - holder.bytes + bytes > this.#bytesMax) {
      const other = this.#yielding(holder, rankOf(bytes, holder.token));
      const mebibytes = Math.round(this.#bytesMax / 2 ** 20);
      const why = `all open requests together may take ${mebibytes} MiB; a larger heap (--max-old-space-size) allows more`;
      this.#refused((other ?? holder).address, why);
      if (other === undefined) return false;
      this.#release(other);
      other.end();
    }
    this.#set(holder, bytes);
    return true;
  }

  /** The holder that must end so that `holder` can reach `rank`. */
  #yielding(holder: Holder, rank: number): Holder | undefined {
    // Large requests that ended each other would all be read, and none answered.
    for (let at = this.#ranks.length - 1; at > Math.max(rank, SMALL_RANK_MAX); at--) {
      for (const other of this.#ranks[at] ?? []) if (other !== holder) return other;
    }
    if (rank > SMALL_RANK_MAX) return undefined;
    const wasSmall = this.#small.remove(callerOf(holder), holder);
    const other = this.#small.findYielding()?.[1];
    if (wasSmall) this.#small.add(callerOf(holder), holder, holder.bytes);
    return other;
  }

  #release(holder: Holder): void {
    holder.isReleased = true;
    this.#set(holder, 0);
  }

  #set(holder: Holder, bytes: number, token = holder.token): void {
    if (bytes === holder.bytes && token === holder.token) return;
    const before = rankOf(holder.bytes, holder.token);
    const rank = rankOf(bytes, token);
    if (before <= SMALL_RANK_MAX) this.#small.remove(callerOf(holder), holder);
    else if (rank !== before) this.#ranks[before]?.delete(holder);
    this.#bytes += bytes - holder.bytes;
    holder.bytes = bytes;
    holder.token = token;
    if (rank > SMALL_RANK_MAX) this.#ranks[rank]?.add(holder);
    else if (rank > 0) this.#small.add(callerOf(holder), holder, bytes);
  }
}

function callerOf({ token, address }: Holder): string {
  return token || address;
}

function rankOf(bytes: number, token: string): number {
  const digits = bytes >= 2 ** 31 ? 32 : 32 - Math.clz32(bytes);
  return token !== '' || digits <= SMALL_RANK_MAX ? digits : digits + ANONYMOUS_RANK;
}
