/** Identifies keys and secrets. Gateways need this without the records of the store. */

import { createHash } from 'node:crypto';

/** A short hash that identifies a key or a secret without revealing it. */
export function digestOf(value: Uint8Array | string): string {
  return createHash('sha256').update(value).digest('hex').slice(0, 32);
}
