/** Tokens with an expiration time. */

import { NS_PER_MS } from '../base/time.ts';
import type { ACLToken } from '../model/acl/acl.ts';
import { isZeroTime } from '../wire/msgpack/time.ts';
import type { Clock } from '../world/world.ts';

type Expiring = Pick<ACLToken, 'ExpirationTime'>;

/** Whether a token has an expiration time. */
export function expires({ ExpirationTime }: Expiring): boolean {
  return ExpirationTime !== null && !isZeroTime(ExpirationTime);
}

export function isExpired({ ExpirationTime }: Expiring, clock: Pick<Clock, 'now'>): boolean {
  if (ExpirationTime === null || isZeroTime(ExpirationTime)) return false;
  return ExpirationTime.unixSeconds * 1000 + ExpirationTime.nanoseconds / NS_PER_MS <= clock.now();
}
