/** Reads the body of an HTTP/1 request: finds its end, and separates data from framing. */

import { type Framing, parseHeaders } from './head.ts';

export interface BodyReader {
  /** Offset in the latest `bytes` up to which the body has been read. */
  readonly end: number;
  /** Continues in `bytes` at `at`, and passes on data. A number is the HTTP status of a refusal. */
  read(bytes: Buffer, at: number, data: (piece: Buffer) => void): 'complete' | 'more' | 400 | 413;
}

/** `padded`: blanks may follow the size of a chunk, as some servers write it in a field of fixed width. */
type SizeForm = 'exact' | 'padded';

/** `null` when there is no body. */
export function bodyReader(framing: Framing, sizes: SizeForm = 'exact'): BodyReader | null {
  if (framing === 0) return null;
  return framing === 'chunked' ? new ChunkedBody(sizes) : new CountedBody(framing);
}

class CountedBody implements BodyReader {
  end = 0;
  #left: number;

  constructor(length: number) {
    this.#left = length;
  }

  read(bytes: Buffer, at: number, data: (piece: Buffer) => void): 'complete' | 'more' {
    this.end = Math.min(at + this.#left, bytes.length);
    if (this.end === at) return 'more';
    this.#left -= this.end - at;
    data(bytes.subarray(at, this.end));
    return this.#left === 0 ? 'complete' : 'more';
  }
}

/** Limit for chunk extensions and trailers together (Node); nothing here uses them. */
const EXTRA_BYTES_MAX = 16 * 1024;
const LF = 0x0a;

const TOKEN = "[!#$%&'*+\\-.^`|~\\w]+";
const QUOTED = '"(?:[\\t !#-\\[\\]-~\\x80-\\xff]|\\\\[\\t -~\\x80-\\xff])*"';
/** Sizes up to 2^52, which a JavaScript number holds exactly. */
const SIZE_LINE = new RegExp(
  `^(0*([0-9a-f]{1,13}))(?:;${TOKEN}(?:=(?:${TOKEN}|${QUOTED}))?)*\\r\\n$`,
  'i',
);
const PADDED_SIZE = /^([0-9a-f]+)[ \t]+(?=[;\r])/i;

class ChunkedBody implements BodyReader {
  end = 0;
  #expects: 'size' | 'data' | 'end of data' | 'trailers' = 'size';
  #left = 0;
  #extra = 0;
  /** The received part of an incomplete line. */
  #text = '';
  readonly #sizes: SizeForm;

  constructor(sizes: SizeForm) {
    this.#sizes = sizes;
  }

  read(bytes: Buffer, at: number, data: (piece: Buffer) => void): 'complete' | 'more' | 400 | 413 {
    this.end = at;
    while (this.end < bytes.length) {
      if (this.#expects === 'data') {
        this.#readData(bytes, data);
        continue;
      }
      const from = this.end;
      const lineEnd = bytes.indexOf(LF, from) + 1;
      this.end = lineEnd === 0 ? bytes.length : lineEnd;
      if (this.#text.length + this.end - from > EXTRA_BYTES_MAX) return 413;
      this.#text += bytes.toString('latin1', from, this.end);
      if (lineEnd === 0) return 'more';
      const outcome = this.#readLine(this.#text);
      if (outcome !== 'more') return outcome;
    }
    return 'more';
  }

  #readData(bytes: Buffer, data: (piece: Buffer) => void): void {
    const from = this.end;
    this.end = Math.min(from + this.#left, bytes.length);
    this.#left -= this.end - from;
    data(bytes.subarray(from, this.end));
    if (this.#left === 0) this.#expects = 'end of data';
  }

  #readLine(line: string): 'complete' | 'more' | 400 | 413 {
    this.#text = '';
    if (this.#expects === 'end of data') {
      this.#expects = 'size';
      return line === '\r\n' ? 'more' : 400;
    }
    if (this.#expects === 'trailers') {
      if (line === '\r\n') return 'complete';
      return isTrailer(line) ? this.#countExtra(line.length) : 400;
    }
    return this.#readSize(this.#sizes === 'padded' ? line.replace(PADDED_SIZE, '$1') : line);
  }

  #readSize(line: string): 'more' | 400 | 413 {
    const [, digits = '', size = ''] = SIZE_LINE.exec(line) ?? [];
    if (size === '') return 400;
    this.#left = Number.parseInt(size, 16);
    this.#expects = this.#left === 0 ? 'trailers' : 'data';
    return this.#countExtra(line.length - digits.length - '\r\n'.length);
  }

  #countExtra(bytes: number): 'more' | 413 {
    this.#extra += bytes;
    return this.#extra > EXTRA_BYTES_MAX ? 413 : 'more';
  }
}

/** Trailers may not set the length of the body again. */
function isTrailer(line: string): boolean {
  const headers = parseHeaders(`${line}\r\n`)?.headers;
  return (
    headers !== undefined &&
    headers['content-length'] === undefined &&
    headers['transfer-encoding'] === undefined
  );
}
