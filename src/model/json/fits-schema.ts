/** Checks that parsed JSON of a stranger has the types that its readers rely on. */

import type { JsonSchema } from './schema.ts';

/** Indenting a deeper value would take many times its size. */
const DEPTH_MAX = 32;

/** A field may be missing or be unknown, as between releases. One that is there must have its type. */
export function fitsSchema(value: unknown, schema: JsonSchema, depth = 0): boolean {
  const { type, anyOf, items = {}, properties = {}, additionalProperties = {} } = schema;
  if (depth > DEPTH_MAX) return false;
  if (anyOf !== undefined) return anyOf.some((one) => fitsSchema(value, one, depth));
  if (type !== undefined && ![type].flat().some((one) => hasType(value, one))) return false;
  if (Array.isArray(value)) return value.every((one) => fitsSchema(one, items, depth + 1));
  if (typeof value !== 'object' || value === null) return true;
  return Object.entries(value).every(([key, one]) => {
    const described = Object.hasOwn(properties, key) ? properties[key] : undefined;
    return fitsSchema(one, described ?? additionalProperties, depth + 1);
  });
}

function hasType(value: unknown, type: string): boolean {
  if (value === null) return type === 'null';
  if (Array.isArray(value)) return type === 'array';
  return type === 'integer' ? Number.isInteger(value) : typeof value === type;
}
