/**
 * Converts values of other types in config entries. These are often made from templates or HCL,
 * where all values are texts, and one block looks like a list of one.
 */

import { JsonNumber, type JsonValue } from '../../base/json/parse.ts';

const BOOLS: ReadonlyMap<string, boolean> = new Map([
  ['', false],
  ...['1', 't', 'T', 'true', 'TRUE', 'True'].map((text) => [text, true] as const),
  ...['0', 'f', 'F', 'false', 'FALSE', 'False'].map((text) => [text, false] as const),
]);

export function lenientText(value: JsonValue): JsonValue {
  const one = single(value);
  if (one instanceof JsonNumber) return String(Number(one.text));
  return typeof one === 'boolean' ? String(Number(one)) : one;
}

/** Numbers are truncated to integers; texts with fractions are refused. */
export function lenientInt(value: JsonValue): JsonValue {
  const one = single(value);
  if (one instanceof JsonNumber) return new JsonNumber(String(Math.trunc(Number(one.text))));
  if (typeof one === 'boolean') return new JsonNumber(String(Number(one)));
  return typeof one === 'string' && /^-?(0|[1-9]\d*)$/.test(one) ? new JsonNumber(one) : one;
}

export function lenientFloat(value: JsonValue): JsonValue {
  const one = single(value);
  if (typeof one === 'boolean') return new JsonNumber(String(Number(one)));
  return typeof one === 'string' && /^-?\d+(\.\d+)?$/.test(one) ? new JsonNumber(one) : one;
}

export function lenientBool(value: JsonValue): JsonValue {
  const one = single(value);
  if (one instanceof JsonNumber) return Number(one.text) !== 0;
  return typeof one === 'string' ? (BOOLS.get(one) ?? one) : one;
}

/** An empty map is an empty list. Any other value that is not a list becomes its only element. */
export function lenientList(value: JsonValue): readonly JsonValue[] {
  if (Array.isArray(value)) return value;
  return value instanceof Map && value.size === 0 ? [] : [value];
}

/** An empty list is an empty map, and blocks of the same name are merged. */
export function lenientMap(value: JsonValue): JsonValue {
  const blocks = Array.isArray(value) && value.every((one) => one instanceof Map) ? value : null;
  if (blocks === null) return single(value);
  return new Map((blocks as readonly ReadonlyMap<string, JsonValue>[]).flatMap((one) => [...one]));
}

/** The only element of a list that has one; any other value is unchanged. */
export function single(value: JsonValue): JsonValue {
  return Array.isArray(value) && value.length === 1 ? (value[0] as JsonValue) : value;
}
