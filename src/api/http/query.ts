/** The query part of a URL as Go reads it: repeated keys are kept, `+` is a space. */

import { partOf } from '../../base/text/detached.ts';

const PERCENT = 0x25;
const DIGIT_NINE = 0x39;

export class Query {
  readonly #values: ReadonlyMap<string, readonly string[]>;

  constructor(values: ReadonlyMap<string, readonly string[]>) {
    this.#values = values;
  }

  /** First value, `''` when missing. */
  get(name: string): string {
    return this.#values.get(name)?.[0] ?? '';
  }

  all(name: string): readonly string[] {
    return this.#values.get(name) ?? [];
  }

  has(name: string): boolean {
    return this.#values.has(name);
  }

  names(): Iterable<string> {
    return this.#values.keys();
  }

  /** Each value with its name. */
  pairs(): [name: string, value: string][] {
    return [...this.#values].flatMap(([name, values]) =>
      values.map((value): [string, string] => [name, value]),
    );
  }
}

export const NO_QUERY = new Query(new Map());

const CACHED_LENGTH_MAX = 16 * 1024;
/** Many clients repeat their requests, so the latest result is cached. */
let latest: { readonly text: string; readonly query: Query | null } = { text: '', query: NO_QUERY };

/** A query is parsed in one piece, before its token is known. */
export const PARAMETERS_MAX = 10_000;

export function hasTooManyParameters(text: string): boolean {
  return (
    text.length >= PARAMETERS_MAX && text.split('&', PARAMETERS_MAX + 1).length > PARAMETERS_MAX
  );
}

/** Parses the text after `?`; `null` when an escape is malformed. */
export function parseQuery(text: string): Query | null {
  if (text === '') return NO_QUERY;
  if (text.length > CACHED_LENGTH_MAX) return parsed(text);
  if (text !== latest.text) latest = { text, query: parsed(text) };
  return latest.query;
}

function parsed(text: string): Query | null {
  const values = new Map<string, string[]>();
  for (const pair of text.split('&')) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    const key = unescapeQuery(equals < 0 ? pair : pair.slice(0, equals));
    const value = unescapeQuery(equals < 0 ? '' : pair.slice(equals + 1));
    if (key === null || value === null) return null;
    const known = values.get(key);
    if (known === undefined) values.set(key, [partOf(text, value)]);
    else known.push(partOf(text, value));
  }
  // Another name of `dc`.
  const datacenter = values.get('datacenter');
  if (datacenter !== undefined && !values.get('dc')?.[0]) {
    values.set('dc', datacenter).delete('datacenter');
  }
  return new Query(values);
}

function unescapeQuery(text: string): string | null {
  return percentDecode(text.includes('+') ? text.replaceAll('+', ' ') : text);
}

/** Decodes `%xx`; invalid UTF-8 becomes U+FFFD. `null` when an escape is malformed. */
export function percentDecode(text: string): string | null {
  if (!text.includes('%')) return text;
  // V8's decoder is several times as fast, but throws for bytes that are not UTF-8.
  if (!/%(?![0-7][0-9a-fA-F])/.test(text)) return decodeURIComponent(text);
  return percentBytes(text)?.toString('utf8') ?? null;
}

/** Decodes `%xx`; `null` when an escape is malformed. */
export function percentBytes(text: string): Buffer | null {
  if (/%(?![0-9a-fA-F]{2})/.test(text)) return null;
  const bytes = Buffer.from(text);
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    let byte = bytes[at] ?? 0;
    if (byte === PERCENT) {
      byte = 16 * readHexDigit(bytes[at + 1] ?? 0) + readHexDigit(bytes[at + 2] ?? 0);
      at += 2;
    }
    bytes[length++] = byte;
  }
  return bytes.subarray(0, length);
}

/** The low four bits of `a` and `A` are 1. */
function readHexDigit(code: number): number {
  return (code & 0xf) + (code > DIGIT_NINE ? 9 : 0);
}
