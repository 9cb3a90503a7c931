/** UUIDs as texts. */

import type { Random } from '../world/world.ts';

/** Why a text is not a UUID, in the words of Go's library; `null` for a valid one. */
export function uuidViolation(text: string): string | null {
  if (text.length !== 36) return 'uuid string is wrong length';
  return /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i.test(text)
    ? null
    : 'uuid is improperly formatted';
}

/** Why a text cannot be the ID of a row, in the words of Consul's store; `null` for a valid one. */
export function uuidKeyViolation(text: string): string | null {
  if (text.length !== 36) return 'UUID must be 36 characters';
  const digits = text.replaceAll('-', '');
  const hyphens = text.length - digits.length;
  if (hyphens > 4) return `UUID should have maximum of 4 "-"; got ${hyphens}`;
  if (digits.length % 2 !== 0) return 'Input (without hyphens) must be even length';
  const bad = /[^0-9a-f]/i.exec(digits)?.[0];
  if (bad === undefined) return null;
  const code = bad.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return `Invalid UUID: encoding/hex: invalid byte: U+${code} '${bad}'`;
}

/** 16 random bytes in the form of a UUID. Like Consul's, it has no version bits. */
export function randomUuid(random: Random): string {
  const hex = Buffer.from(random.bytes(16)).toString('hex');
  return [0, 8, 12, 16, 20].map((at, part) => hex.slice(at, [8, 12, 16, 20, 32][part])).join('-');
}
