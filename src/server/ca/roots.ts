/** Decides how long a replaced root remains trusted. */

import type { CARoot } from '../../model/connect-ca.ts';
import { type GoTime, goTimeFromUnixMs, isZeroTime } from '../../wire/msgpack/time.ts';

/** Consul's rule: a root is removed at its expiry, or two leaf lifetimes after it was replaced. */
export function removable(root: CARoot, leafLifetimeMs: number, nowMs: number): boolean {
  if (root.Active) return false;
  if (unixMs(root.NotAfter) <= nowMs) return true;
  return !isZeroTime(root.RotatedOutAt) && nowMs - unixMs(root.RotatedOutAt) > 2 * leafLifetimeMs;
}

/** Marks the root as replaced: it is still trusted, but no longer signs. */
export function rotatedOut(root: CARoot, nowMs: number): CARoot {
  return root.Active ? { ...root, Active: false, RotatedOutAt: goTimeFromUnixMs(nowMs) } : root;
}

function unixMs({ unixSeconds }: GoTime): number {
  return unixSeconds * 1000;
}
