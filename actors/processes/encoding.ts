/**
 * Turns the data of messages into msgpack and back, for the way between two processes.
 *
 * Texts, numbers, booleans and `null` are written as they are. Everything else that an event may
 * hold becomes an array that begins with the name of its kind. An error keeps its name, message,
 * fields and cause, but not its class.
 */

import { Packr } from 'msgpackr';
import { Concealed } from '../../src/base/concealed.ts';

/** No message is nested this deeply, unless it contains itself. */
const DEPTH_MAX = 64;

const packr = new Packr({ useRecords: false });

/** Throws for what is not data, such as a function or an instance of another class. */
export function encodeData(value: unknown): Uint8Array {
  return packr.pack(tagged(value, 0));
}

export function decodeData(bytes: Uint8Array): unknown {
  return untagged(packr.unpack(bytes));
}

/** A sidecar's question crosses for each call, so objects and arrays are built without lists in between. */
function tagged(value: unknown, depth: number): unknown {
  const type = typeof value;
  if (value === null || type === 'string' || type === 'number' || type === 'boolean') return value;
  if (value === undefined) return ['undefined'];
  if (type === 'bigint') return ['bigint', String(value)];
  if (typeof value !== 'object') throw new TypeError(`a ${type} is not data`);
  if (depth > DEPTH_MAX) throw new TypeError('a value that contains itself is not data');
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return taggedInstance(value, depth);
  const fields: unknown[] = ['object'];
  for (const [name, field] of Object.entries(value)) fields.push(name, tagged(field, depth + 1));
  return fields;
}

function taggedInstance(value: object, depth: number): unknown {
  const list = (kind: string, items: Iterable<unknown>): unknown[] => {
    const all: unknown[] = [kind];
    for (const item of items) all.push(tagged(item, depth + 1));
    return all;
  };
  if (value instanceof Uint8Array) return [Buffer.isBuffer(value) ? 'buffer' : 'bytes', value];
  if (Array.isArray(value)) return list('array', value);
  if (value instanceof Map) return list('map', [...value].flat());
  if (value instanceof Set) return list('set', value);
  if (value instanceof Concealed) return list('concealed', [value.value]);
  if (value instanceof Error) {
    const { name, message, stack } = value;
    const cause = 'cause' in value && { cause: value.cause };
    return list('error', Object.entries({ ...value, name, message, stack, ...cause }).flat());
  }
  throw new TypeError(`an instance of ${value.constructor?.name || 'a class'} is not data`);
}

function untagged(value: unknown): unknown {
  if (!Array.isArray(value)) return value;
  const [kind, first] = value;
  switch (kind) {
    case 'undefined':
      return undefined;
    case 'bigint':
      return BigInt(first as string);
    // Both are copies, so that a few bytes do not keep a whole chunk of the channel alive.
    case 'buffer':
      return Buffer.from(first as Uint8Array);
    case 'bytes':
      return new Uint8Array(first as Uint8Array);
    case 'array':
      return value.slice(1).map(untagged);
    case 'map':
      return new Map(pairsOf(value));
    case 'set':
      return new Set(value.slice(1).map(untagged));
    case 'concealed':
      return new Concealed(untagged(first));
    case 'error':
      return Object.assign(new Error(), Object.fromEntries(pairsOf(value)));
    case 'object':
      return Object.fromEntries(pairsOf(value));
    default:
      throw new TypeError(`unknown kind of value: ${String(kind)}`);
  }
}

/** The keys and values that follow the name of a kind. */
function pairsOf(items: readonly unknown[]): (readonly [unknown, unknown])[] {
  const pairs: (readonly [unknown, unknown])[] = [];
  for (let at = 1; at < items.length; at += 2)
    pairs.push([untagged(items[at]), untagged(items[at + 1])]);
  return pairs;
}
