/** The problem of an agent whose host has lost its address. Only that agent knows it. */

import type { LostAddress } from '../../agent/host-address.ts';
import { found } from '../problems/found.ts';

export function lostAddressFault(
  { datacenter, node }: { readonly datacenter: string; readonly node: string },
  lost: LostAddress,
  isManaged: boolean,
) {
  return found('address.lost', { datacenter, node, isManaged, ...lost });
}
