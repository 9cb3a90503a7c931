/**
 * Finds the rows that have changed between two answers. Of an earlier answer only a hash and a key
 * for each row are kept, and only changed rows are parsed.
 */

import type { Steps } from '../../../world/turns.ts';
import { HttpError } from '../message.ts';

/** The keys of rows, by the hashes of their JSON. */
export type KnownRows = ReadonlyMap<number, string>;

export interface RowChanges {
  readonly rows: KnownRows;
  /** A hash of all rows, in any order. */
  readonly hash: number;
  /** `"key":row` for each new or changed row. */
  readonly set: readonly string[];
  readonly removed: readonly string[];
}

export interface RowRules {
  /** Random, so that no writer of a row can choose a change that keeps its hash. */
  readonly seed: number;
  readonly rowsMax: number;
}

const ROWS_PER_STEP = 64;
const HASH_LIMIT = 2 ** 52;

/** `json` is an array. Throws an HttpError (413) if it has too many rows. */
export function* changedRows(
  json: Buffer,
  before: KnownRows,
  { seed, rowsMax }: RowRules,
): Steps<RowChanges> {
  const rows = new Map<number, string>();
  const keys = new Set<string>();
  const fresh: { readonly hash: number; readonly text: string }[] = [];
  const repeats = new Map<number, number>();
  let sum = 0;
  for (let from = json.indexOf(OPEN_ARRAY) + 1, to = from; from < json.length; from = to + 1) {
    to = endOfItem(json, from);
    if (to === from || to === json.length) break;
    let hash = hashOf(json, from, to, seed);
    if (rows.has(hash)) hash += counted(repeats, hash);
    const key = before.get(hash);
    rows.set(hash, key ?? '');
    if (key === undefined) fresh.push({ hash, text: json.toString('utf8', from, to) });
    else keys.add(key);
    sum = (sum + hash) % HASH_LIMIT;
    if (rows.size > rowsMax) throw tooManyRows(rowsMax);
    if (rows.size % ROWS_PER_STEP === 0) yield;
  }
  const set: string[] = [];
  const taken = new Map<string, number>();
  for (const { hash, text } of fresh) {
    const name = keyOf(JSON.parse(text));
    let key = name;
    while (keys.has(key)) key = `${name}#${counted(taken, name) + 1}`;
    keys.add(key);
    rows.set(hash, key);
    if (set.push(`${JSON.stringify(key)}:${text}`) % ROWS_PER_STEP === 0) yield;
  }
  const removed: string[] = [];
  let seen = 0;
  for (const key of before.values()) {
    if (!keys.has(key)) removed.push(key);
    if (++seen % (16 * ROWS_PER_STEP) === 0) yield;
  }
  return { rows, hash: sum + 1, set, removed };
}

function tooManyRows(rowsMax: number): HttpError {
  const text = `the list has more than the ${rowsMax} rows that this agent can watch now`;
  return new HttpError(413, `${text}: watch a part of it, with ?filter or /v1/kv-search`);
}

/** Adds one, and returns the new count. */
function counted<Key>(counts: Map<Key, number>, key: Key): number {
  const count = (counts.get(key) ?? 0) + 1;
  counts.set(key, count);
  return count;
}

const [QUOTE, COMMA, BACKSLASH] = [0x22, 0x2c, 0x5c];
const [OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = [0x5b, 0x5d, 0x7b, 0x7d];

export function isArray(json: Buffer): boolean {
  return json[0] === OPEN_ARRAY;
}

/** The position of the comma or bracket behind the item that begins at `from`. */
function endOfItem(json: Buffer, from: number): number {
  let depth = 0;
  for (let at = from; at < json.length; at += 1) {
    const byte = json[at];
    if (byte === QUOTE) {
      for (at += 1; at < json.length && json[at] !== QUOTE; at += 1) {
        if (json[at] === BACKSLASH) at += 1;
      }
    } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) depth += 1;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) {
      if (depth === 0) return at;
      depth -= 1;
    } else if (byte === COMMA && depth === 0) return at;
  }
  return json.length;
}

/** 51 bits from two multiplicative hashes. One of `node:crypto` for each row costs more than its JSON. */
export function hashOf(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let [low, high] = [seed | 0, ~seed];
  for (let at = from; at < to; at += 1) {
    const byte = bytes[at] ?? 0;
    low = Math.imul(low ^ byte, 0x9e3779b1);
    low ^= low >>> 15;
    high = Math.imul(high ^ byte, 0x85ebca6b);
    high ^= high >>> 13;
  }
  return (high >>> 13) * 2 ** 32 + (low >>> 0);
}

/**
 * The fields that identify a row, for the rows of all routes. The first group whose first field has
 * a value is used. A wrong choice costs only traffic, because equal keys are numbered.
 */
const IDENTITIES: readonly (readonly string[])[] = [
  ['CheckID', 'Node'],
  ['ServiceID', 'Node'],
  ['Gateway.Name', 'Service.Name', 'Port'],
  ['Service.ID', 'Node.Node'],
  ['SourceName', 'DestinationName'],
  ['AccessorID'],
  ['Key'],
  ['ID'],
  ['Name'],
  ['Node'],
  ['Datacenter'],
];
const IDENTITY_PATHS = IDENTITIES.map((names) => names.map((name) => name.split('.')));

function keyOf(row: unknown): string {
  if (typeof row !== 'object') return String(row);
  const paths = IDENTITY_PATHS.find(([first = []]) => textAt(row, first) !== '') ?? [];
  return paths.map((path) => textAt(row, path)).join('/');
}

function textAt(row: unknown, path: readonly string[]): string {
  let value = row;
  for (const name of path) {
    value = typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
  }
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
