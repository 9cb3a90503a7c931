/** Validates the metadata of config entries, with the error texts of Consul 1.9. */

import { joinedErrors } from '../../base/errors/joined.ts';

export const META_PAIRS_MAX = 64;
export const META_KEY_BYTES_MAX = 128;
export const META_VALUE_BYTES_MAX = 512;

/** Returns `null` for valid metadata. */
export function metaViolation(meta: Readonly<Record<string, string>> | null): string | null {
  const pairs = Object.entries(meta ?? {});
  const violations: string[] = [];
  if (pairs.length > META_PAIRS_MAX)
    violations.push(`Meta exceeds maximum element count ${META_PAIRS_MAX}`);
  for (const [key, value] of pairs) {
    const quoted = JSON.stringify(key);
    if (Buffer.byteLength(key) > META_KEY_BYTES_MAX) {
      violations.push(`Meta key ${quoted} exceeds maximum length ${META_KEY_BYTES_MAX}`);
    }
    if (Buffer.byteLength(value) > META_VALUE_BYTES_MAX) {
      violations.push(
        `Meta value for key ${quoted} exceeds maximum length ${META_VALUE_BYTES_MAX}`,
      );
    }
  }
  return violations.length === 0 ? null : joinedErrors(violations);
}
