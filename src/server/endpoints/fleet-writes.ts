/**
 * Guards the keys of `mobius apply`. An application that may write all keys could otherwise close the
 * ports of every site, or make the next run delete rules that the file never owned.
 */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { hasFleet } from '../../federation/sites/fleet.ts';
import { GROUPS_PREFIX, INVENTORY_KEY } from '../../model/fleet/keys.ts';
import { RpcError } from '../../rpc/errors.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { overlaps } from '../shares/records.ts';
import type { Needs } from './deps.ts';

/** Whether a write of this key, or for `delete-tree` of this prefix, needs `operator:write`. */
export function isFleetWrite(reader: StoreReader, verb: string, key: string): boolean {
  if (key === INVENTORY_KEY) return true;
  const isCovered =
    verb === 'delete-tree'
      ? INVENTORY_KEY.startsWith(key) || overlaps(key, GROUPS_PREFIX)
      : key.startsWith(GROUPS_PREFIX);
  return isCovered && hasFleet(reader);
}

export async function requireFleetRight({ acls }: Needs<'acls'>, token: string): Promise<void> {
  if (!acls || (await acls.resolve(token)).allows('operator:write')) return;
  throw new RpcError(
    `${PERMISSION_DENIED}: ${INVENTORY_KEY} and the keys under ${GROUPS_PREFIX} belong to "mobius apply", and a change of them needs operator:write`,
  );
}
