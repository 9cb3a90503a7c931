/** Checks that parsed JSON from an untrusted sender has the fields and types that its readers rely on. */

import type { JsonSchema } from './schema.ts';

/** Indenting a deeper value would take many times its size. */
const DEPTH_MAX = 32;

/**
 * Says why `value` does not fit `schema`, without a word of the value; `undefined` if it fits.
 * A field may be unknown, as that of a later release, and may be missing unless it is required.
 */
export function findMisfit(value: unknown, schema: JsonSchema, depth = 0): string | undefined {
  const { type, anyOf, items = {}, properties = {}, additionalProperties = {} } = schema;
  if (depth > DEPTH_MAX) return 'it is nested too deeply';
  if (anyOf !== undefined) {
    const misfits = anyOf.map((one) => findMisfit(value, one, depth));
    return misfits.includes(undefined) ? undefined : misfits[0];
  }
  if (type !== undefined && ![type].flat().some((one) => hasType(value, one)))
    return 'it is not what this request answers';
  if (typeof value !== 'object' || value === null) return undefined;
  const missing = schema.required?.find((key) => !Object.hasOwn(value, key));
  if (missing !== undefined) return `it lacks the field ${missing}`;
  const undescribed = Array.isArray(value) ? items : additionalProperties;
  for (const [key, one] of Object.entries(value)) {
    const described = Object.hasOwn(properties, key) ? properties[key] : undefined;
    const misfit = findMisfit(one, described ?? undescribed, depth + 1);
    if (misfit !== undefined) return misfit;
  }
  return undefined;
}

function hasType(value: unknown, type: string): boolean {
  if (value === null) return type === 'null';
  if (Array.isArray(value)) return type === 'array';
  return type === 'integer' ? Number.isInteger(value) : typeof value === type;
}
