/** Writes and reads tar files (POSIX ustar), member by member. */

import { DecodeError } from '../errors.ts';
import type { ByteSource } from './byte-source.ts';

const BLOCK_BYTES = 512;

/** The end of a tar file. Consul 1.9 refuses anything after it. */
export const TAR_END = Buffer.alloc(2 * BLOCK_BYTES);

/** Offsets and sizes of the fields of a header. */
const FIELDS = {
  name: [0, 100],
  mode: [100, 8],
  uid: [108, 8],
  gid: [116, 8],
  size: [124, 12],
  mtime: [136, 12],
  checksum: [148, 8],
  type: [156, 1],
  magic: [257, 8],
  /** The directory of a member whose path is too long for `name`. */
  prefix: [345, 155],
} as const;
const FILE_TYPES = new Set(['0', '\0']);
/** pax and GNU headers, which describe the member that follows. */
const EXTENSION_TYPES = new Set(['x', 'g', 'L', 'K']);

/** The header of a file, which comes before its content. */
export function memberHeader(name: string, size: number, unixSeconds: number): Buffer {
  return header({ name, size, unixSeconds, mode: 0o600, type: '0' });
}

/** The header of a folder. Files in a folder do not need one. */
export function folderHeader(name: string, unixSeconds: number): Buffer {
  return header({ name, size: 0, unixSeconds, mode: 0o755, type: '5' });
}

interface HeaderFields {
  readonly name: string;
  readonly size: number;
  readonly unixSeconds: number;
  readonly mode: number;
  readonly type: '0' | '5';
}

function header({ name, size, unixSeconds, mode, type }: HeaderFields): Buffer {
  const block = Buffer.alloc(BLOCK_BYTES);
  const put = ([at]: readonly [number, number], text: string): void => {
    block.write(text, at, 'latin1');
  };
  const octal = (value: number, [, size]: readonly [number, number]): string =>
    `${value.toString(8).padStart(size - 1, '0')}\0`;
  const slash = name.length > FIELDS.name[1] ? name.lastIndexOf('/') : -1;
  put(FIELDS.prefix, name.slice(0, Math.max(slash, 0)));
  put(FIELDS.name, name.slice(slash + 1));
  put(FIELDS.mode, octal(mode, FIELDS.mode));
  put(FIELDS.uid, octal(0, FIELDS.uid));
  put(FIELDS.gid, octal(0, FIELDS.gid));
  put(FIELDS.size, octal(size, FIELDS.size));
  put(FIELDS.mtime, octal(unixSeconds, FIELDS.mtime));
  put(FIELDS.type, type);
  put(FIELDS.magic, 'ustar\x0000');
  put(FIELDS.checksum, '        ');
  put(FIELDS.checksum, `${checksum(block).toString(8).padStart(6, '0')}\0 `);
  return block;
}

/** The padding after the content of a file. */
export function memberPadding(size: number): Buffer {
  return Buffer.alloc(paddingBytes(size));
}

function paddingBytes(size: number): number {
  return (BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES;
}

/** Sum of a header's bytes, where the checksum itself counts as spaces. */
function checksum(header: Uint8Array): number {
  const [start, size] = FIELDS.checksum;
  let sum = 0;
  header.forEach((byte, at) => {
    sum += at >= start && at < start + size ? 0x20 : byte;
  });
  return sum;
}

interface MemberHead {
  readonly name: string;
  readonly size: number;
  readonly type: string;
}

/** Reads a tar file once, from its beginning. Throws `DecodeError`s with Go's texts. */
export class TarReader {
  readonly #source: ByteSource;
  #contentLeft = 0;
  #padding = 0;

  constructor(source: ByteSource) {
    this.#source = source;
  }

  /** The next member, and whether it is a file; null after the last. Skips unread content. */
  async next(): Promise<{ readonly name: string; readonly isFile: boolean } | null> {
    for (;;) {
      for await (const _ of this.content());
      await this.#source.exactly(this.#padding);
      const header = await this.#source.exactly(BLOCK_BYTES);
      if (header.length === 0) return null;
      if (header.length < BLOCK_BYTES) throw new DecodeError('unexpected EOF');
      if (isZero(header)) return this.#end();
      const { name, size, type } = readHeader(header);
      this.#contentLeft = size;
      this.#padding = paddingBytes(size);
      if (!EXTENSION_TYPES.has(type)) return { name, isFile: FILE_TYPES.has(type) };
    }
  }

  /** The content of the member that `next` returned. */
  async *content(): AsyncGenerator<Buffer> {
    while (this.#contentLeft > 0) {
      const piece = await this.#source.piece(this.#contentLeft);
      if (piece.length === 0) throw new DecodeError('unexpected EOF');
      this.#contentLeft -= piece.length;
      yield piece;
    }
  }

  async #end(): Promise<null> {
    const second = await this.#source.exactly(BLOCK_BYTES);
    if (second.length === 0) return null;
    if (second.length < BLOCK_BYTES) throw new DecodeError('unexpected EOF');
    if (!isZero(second)) throw invalidHeader();
    return null;
  }
}

function isZero(block: Buffer): boolean {
  return block.every((byte) => byte === 0);
}

function readHeader(header: Buffer): MemberHead {
  const text = ([start, size]: readonly [number, number]): string =>
    header.toString('latin1', start, start + size).replace(/\0.*/s, '');
  const stated = Number.parseInt(text(FIELDS.checksum).trim(), 8);
  const size = Number.parseInt(text(FIELDS.size).trim() || '0', 8);
  if (stated !== checksum(header) || !Number.isSafeInteger(size) || size < 0) throw invalidHeader();
  // GNU's form has a space after `ustar`, and other data in place of the prefix.
  const prefix = text(FIELDS.magic) === 'ustar' ? text(FIELDS.prefix) : '';
  const name = prefix === '' ? text(FIELDS.name) : `${prefix}/${text(FIELDS.name)}`;
  return { name, size, type: header.toString('latin1', 156, 157) };
}

function invalidHeader(): DecodeError {
  return new DecodeError('archive/tar: invalid tar header');
}
