/** Keys with their values, as the API returns them and as `mobius kv export` writes them. */

import {
  JsonNumber,
  type JsonValue,
  parseJson,
  wholeJsonFault,
} from '../../../../../base/json/parse.ts';
import { textOfFile } from '../../../../../base/text/file.ts';

export interface Content {
  /** In base64. */
  readonly value: string;
  /** An unsigned number of 64 bits, which a JavaScript number would round. */
  readonly flags: string;
}

export interface Entry extends Content {
  readonly key: string;
}

export interface Pair extends Entry {
  readonly index: number;
  /** The session that holds the lock, or `''`. */
  readonly session: string;
}

/** Most keys that the page copies, moves, compares, imports, exports or deletes at once. */
export const FOLDER_KEYS_MAX = 10_000;

interface ApiPair {
  readonly Key: string;
  readonly Value: string | null;
  readonly Flags: string;
  readonly ModifyIndex: number;
  readonly Session?: string;
}

type ApiPairs = ApiPair[] | { readonly Results: readonly { readonly KV: ApiPair }[] | null };

/** Reads the answer of `/v1/kv/` or of `/v1/txn`. */
export function pairsOf(json: string): readonly Pair[] {
  // Within a string the quotes would be escaped, so this finds only the field.
  const answer: ApiPairs = JSON.parse(json.replace(/"Flags":\s*(\d+)/g, '"Flags":"$1"'));
  const pairs = Array.isArray(answer) ? answer : (answer.Results ?? []).map(({ KV }) => KV);
  return pairs.map(({ Key, Value, Flags, ModifyIndex, Session }) => ({
    key: Key,
    value: Value ?? '',
    flags: Flags,
    index: ModifyIndex,
    session: Session ?? '',
  }));
}

/**
 * Whether `/v1/kv/KEY` reaches the key. It redirects `a//b` to another key, and refuses unprintable
 * characters; transactions can write both.
 */
export function fitsInPath(key: string): boolean {
  return !/^\/|\/\/|(^|\/)\.\.?(\/|$)|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.test(key);
}

/** Throws an Error for a name that the page should not give to new keys. */
export function requireReadable(path: string): void {
  if (fitsInPath(path)) return;
  throw new Error('Clients cannot read a key with an empty part, "..", or hidden characters.');
}

export function isFlags(text: string): boolean {
  return /^(0|[1-9]\d{0,19})$/.test(text) && BigInt(text) < 2n ** 64n;
}

export function exportText(entries: readonly Entry[]): string {
  const items = entries.map(
    ({ key, flags, value }) =>
      `\t{\n\t\t"key": ${JSON.stringify(key)},\n\t\t"flags": ${flags},\n\t\t"value": "${value}"\n\t}`,
  );
  return items.length === 0 ? '[]\n' : `[\n${items.join(',\n')}\n]\n`;
}

/** Reads a file of `kv export`, in UTF-8 or UTF-16. Throws an Error that names the first fault. */
export function importedEntries(file: Uint8Array): readonly Entry[] {
  const text = fileText(file);
  const fault = wholeJsonFault(text);
  if (fault !== undefined) {
    const line = text.slice(0, fault.at).split('\n').length;
    throw new Error(`The file is not JSON: ${fault.message} in line ${line}.`, { cause: fault });
  }
  const list = parseJson(text);
  if (!Array.isArray(list)) throw new Error('The file is not a list, as `kv export` writes it.');
  // Of two entries for one key the later one counts, as with `kv import`.
  return [...new Map(list.map(entryOf).map((entry) => [entry.key, entry])).values()];
}

function fileText(file: Uint8Array): string {
  const read = textOfFile(file);
  if (!read.ok) throw new Error('The file is neither UTF-8 nor UTF-16.');
  return read.text;
}

function entryOf(item: JsonValue, place: number): Entry {
  const given: readonly (readonly [string, JsonValue])[] = item instanceof Map ? [...item] : [];
  const fields = new Map(given.map(([name, value]) => [name.toLowerCase(), value]));
  const key = fields.get('key');
  if (typeof key !== 'string' || key === '') throw new Error(`Entry ${place + 1} has no "key".`);
  const flags = fields.get('flags') ?? new JsonNumber('0');
  if (!(flags instanceof JsonNumber && isFlags(flags.text))) {
    throw new Error(`The flags of ${key} are not a number of 64 bits.`);
  }
  const value = fields.get('value') ?? '';
  const digits = typeof value === 'string' ? value.replace(/[\r\n]/g, '') : '?';
  if (digits.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(digits)) {
    throw new Error(`The value of ${key} is not in base64.`);
  }
  return { key, flags: flags.text, value: btoa(atob(digits)) };
}
