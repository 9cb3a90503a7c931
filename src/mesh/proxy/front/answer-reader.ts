/**
 * Finds the end of a service's answer to one HTTP request. A client may send its next request on the same
 * connection to another service, and no byte of this one may pass for that answer. Devices are careless
 * about the form of a head, so it is read leniently, and written again in a form that has only one reading.
 */

import { type BodyReader, bodyReader } from '../../../wire/http1/body-reader.ts';

export const ANSWER_HEAD_BYTES_MAX = 64 * 1024;

const HEAD_END = /\n\r?\n/;
const STATUS_LINE = /^HTTP\/1\.([01]) ([1-5]\d\d)(?: |$)/;
const HEADER_NAME = /^[!#$%&'*+\-.^`|~\w]+$/;
const SWITCHING = 101;
/** A browser would ask its user for the password of the proxy, and not of the service. */
const PROXY_LOGIN = 407;

type Header = readonly [name: string, value: string];

export interface AskedRequest {
  readonly method: string;
  readonly wantsUpgrade: boolean;
  /** Whether the client's connection ends after this answer. */
  readonly isLast: boolean;
  /** Gives the URL of a redirection as the client can follow it. */
  relocate(url: string): string;
}

/**
 * `complete`: the answer has ended. `surplus`: the service has sent more than that. `switched`: all further
 * bytes belong to another protocol.
 */
export type AnswerState = 'more' | 'complete' | 'surplus' | 'switched' | 'malformed';

export class AnswerReader {
  /** Whether any part of the final answer has been passed on. */
  hasBegun = false;
  /** Whether the connection can carry no further request. */
  isLast: boolean;
  readonly #request: AskedRequest;
  #head = '';
  #body: BodyReader | 'until the end' | undefined;

  constructor(request: AskedRequest) {
    this.#request = request;
    this.isLast = request.isLast;
  }

  /** Whether the end of the service's data completes the answer. */
  get endsWithStream(): boolean {
    return this.#body === 'until the end';
  }

  /** Gives `pass` the bytes for the client. */
  read(chunk: Buffer, pass: (bytes: Uint8Array) => void): AnswerState {
    let bytes = chunk;
    while (this.#body === undefined) {
      const known = this.#head.length;
      this.#head += bytes.toString('latin1', 0, ANSWER_HEAD_BYTES_MAX + 1 - known);
      if (!'HTTP/'.startsWith(this.#head.slice(0, 5))) return 'malformed';
      const from = Math.max(0, known - 2);
      const found = HEAD_END.exec(this.#head.slice(from));
      if (found === null) return this.#head.length > ANSWER_HEAD_BYTES_MAX ? 'malformed' : 'more';
      bytes = bytes.subarray(from + found.index + found[0].length - known);
      const text = this.#head.slice(0, from + found.index);
      this.#head = '';
      const state = this.#readHead(text, pass);
      if (state === 'switched' && bytes.length > 0) pass(bytes);
      if (state === 'complete' && bytes.length > 0) return 'surplus';
      if (state !== 'more' || bytes.length === 0) return state;
    }
    if (this.#body === 'until the end') {
      pass(bytes);
      return 'more';
    }
    const state = this.#body.read(bytes, 0, () => {});
    if (typeof state === 'number') return 'malformed';
    pass(bytes.subarray(0, this.#body.end));
    return this.#body.end < bytes.length ? 'surplus' : state;
  }

  #readHead(text: string, pass: (bytes: Uint8Array) => void): AnswerState {
    const [sent = '', ...lines] = text
      .replace(/\r?\n[ \t]/g, ' ')
      .split('\n')
      .map(withoutControls);
    const first = sent.replace(/ +/, ' ');
    const [, minor, code] = STATUS_LINE.exec(first) ?? [];
    const status = Number(code);
    const { method, wantsUpgrade } = this.#request;
    if (code === undefined || status === PROXY_LOGIN || (status === SWITCHING && !wantsUpgrade)) {
      return 'malformed';
    }
    const headers = lines.flatMap(splitHeader);
    const write = (all: readonly Header[]): void => {
      const rest = all.map(([name, value]) => `${name}: ${value}\r\n`).join('');
      pass(Buffer.from(`${first}\r\n${rest}\r\n`, 'latin1'));
    };
    if (status < 200) {
      write(without(headers, 'content-length', 'transfer-encoding'));
      this.hasBegun = status === SWITCHING;
      return status === SWITCHING ? 'switched' : 'more';
    }
    const framing = findFraming(headers, minor === '1');
    const hasBody = method !== 'HEAD' && status !== 204 && status !== 304;
    const wantsClose = /\bclose\b/i.test(valuesOf(headers, 'connection').join());
    this.isLast ||= minor === '0' || wantsClose || (hasBody && framing === undefined);
    const kept = without(headers, 'content-length', 'transfer-encoding', 'proxy-connection');
    write([
      ...(this.isLast ? without(kept, 'connection', 'keep-alive') : kept).map(
        ([name, value]): Header => [
          name,
          name.toLowerCase() === 'location' ? this.#request.relocate(value) : value,
        ],
      ),
      ...(framing === 'chunked' ? [['Transfer-Encoding', framing] as const] : []),
      ...(typeof framing === 'number' ? [['Content-Length', `${framing}`] as const] : []),
      ...(this.isLast ? [['Connection', 'close'] as const] : []),
    ]);
    this.hasBegun = true;
    const body = framing === undefined ? 'until the end' : bodyReader(framing, 'padded');
    if (!hasBody || body === null) return 'complete';
    this.#body = body;
    return 'more';
  }
}

function withoutControls(line: string): string {
  return line.replace(/[^\t -~\x80-\xff]/g, '');
}

function splitHeader(line: string): readonly Header[] {
  const colon = line.indexOf(':');
  const name = line.slice(0, Math.max(0, colon)).trim();
  // `trim` would also take the byte 0xA0, with which a character of UTF-8 can end.
  return HEADER_NAME.test(name) ? [[name, line.slice(colon + 1).replace(/^[ \t]+/, '')]] : [];
}

function valuesOf(headers: readonly Header[], wanted: string): readonly string[] {
  return headers.flatMap(([name, value]) => (name.toLowerCase() === wanted ? value.trim() : []));
}

function without(headers: readonly Header[], ...names: readonly string[]): readonly Header[] {
  return headers.filter(([name]) => !names.includes(name.toLowerCase()));
}

/** `undefined` if the head does not say in one way where the body ends. */
function findFraming(
  headers: readonly Header[],
  hasChunks: boolean,
): number | 'chunked' | undefined {
  const encoding = valuesOf(headers, 'transfer-encoding').join().toLowerCase();
  if (hasChunks && encoding === 'chunked') return 'chunked';
  const [length = '', ...others] = new Set(valuesOf(headers, 'content-length'));
  const isCounted = ['', 'identity'].includes(encoding) && others.length === 0;
  return isCounted && /^\d{1,15}$/.test(length) ? Number(length) : undefined;
}
