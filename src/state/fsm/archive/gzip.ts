/** Unpacks the gzip around an archive. Errors have the texts of Go's readers. */

import { createGunzip } from 'node:zlib';
import { textOf } from '../../../base/errors/text.ts';
import { through } from '../../../wire/gzip.ts';
import { DecodeError } from '../errors.ts';
import type { ByteSource } from './byte-source.ts';

const HEADER_BYTES = 10;
const DEFLATE = 8;

/**
 * Unpacks `header` and everything that follows it. Throws a `DecodeError` with the text of Go's
 * readers for invalid content, and any error of the source.
 */
export async function* gunzipped(header: Buffer, packed: ByteSource): AsyncGenerator<Buffer> {
  const engine = createGunzip();
  let fed = 0;
  async function* counted(): AsyncGenerator<Uint8Array> {
    fed += header.length;
    yield header;
    for await (const chunk of packed.rest()) {
      fed += chunk.length;
      yield chunk;
    }
  }
  try {
    yield* through(engine, counted());
  } catch (error) {
    throw isZlibError(error) ? new DecodeError(goText(error, fed), { cause: error }) : error;
  }
  // zlib ignores zeros after the end; Go's reader takes them for another header.
  const behind = fed - engine.bytesWritten;
  if (behind >= HEADER_BYTES) throw new DecodeError('gzip: invalid header');
  if (behind > 0) throw new DecodeError('unexpected EOF');
}

/** Reads the gzip header; pass it on to `gunzipped`. Throws a `DecodeError` for an invalid one. */
export async function gzipHeader(source: ByteSource): Promise<Buffer> {
  // Go's reader needs a complete header before it checks the content.
  const header = await source.exactly(HEADER_BYTES);
  if (header.length === 0) throw new DecodeError('EOF');
  if (header.length < HEADER_BYTES) throw new DecodeError('unexpected EOF');
  if (header.toString('latin1') === 'age-encryp') {
    throw new DecodeError('it is encrypted: fetch it with -recovery-key, or decrypt it with age');
  }
  if (header[0] !== 0x1f || header[1] !== 0x8b || header[2] !== DEFLATE) {
    throw new DecodeError('gzip: invalid header');
  }
  return header;
}

function isZlibError(error: unknown): boolean {
  return String((error as { readonly code?: unknown } | null)?.code).startsWith('Z_');
}

/** The error texts of Go's `compress/gzip` and `compress/flate` for errors of zlib. */
function goText(error: unknown, fed: number): string {
  switch (textOf(error)) {
    case 'unexpected end of file':
      return 'unexpected EOF';
    case 'incorrect data check':
    case 'incorrect length check':
      return 'gzip: invalid checksum';
    case 'incorrect header check':
    case 'unknown compression method':
    case 'unknown header flags set':
    case 'header crc mismatch':
      return 'gzip: invalid header';
    default:
      return `flate: corrupt input before offset ${fed}`;
  }
}
