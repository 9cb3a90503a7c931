/**
 * Guards the keys of `mobius apply`. An application that may write all keys could otherwise open and
 * close the ports of every site, or make the next run delete rules that the file never owned.
 *
 * The guard lasts as long as a host may follow a list: a host of the hub needs the inventory for that,
 * and a site needs a share (`../sites/followed-lists.ts`). Without both, the keys are ordinary ones.
 */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { storedOrdersIn } from '../../federation/backups/records.ts';
import { hasFleet, readKeyText } from '../../federation/sites/fleet.ts';
import { readListsUnder } from '../../federation/sites/stored-lists.ts';
import { parseGroupRecipient } from '../../model/fleet/backups.ts';
import {
  findListedGroup,
  GROUPS_PREFIX,
  INVENTORY_KEY,
  parsePortList,
} from '../../model/fleet/keys.ts';
import { RpcError } from '../../rpc/errors.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { overlaps, readableShares } from '../shares/records.ts';
import type { Needs } from './deps.ts';

interface KeyValue {
  readonly Key: string;
  readonly Value: Uint8Array | null;
}

/** Whether a write of this key, or for `delete-tree` of this prefix, needs `operator:write`. */
export function isFleetWrite(reader: StoreReader, verb: string, written: KeyValue): boolean {
  const { Key: key } = written;
  if (key === INVENTORY_KEY) return true;
  if (verb !== 'delete-tree') {
    if (!key.startsWith(GROUPS_PREFIX)) return false;
    if (hasFleet(reader)) return true;
    if (findListedGroup(key) === undefined || !isShared(reader, key)) return false;
    const texts = [Buffer.from(written.Value ?? []).toString('utf8'), readKeyText(reader, key)];
    return texts.some((text) => parsePortList(text ?? '') !== undefined);
  }
  if (hasFleet(reader)) return overlaps(key, GROUPS_PREFIX) || INVENTORY_KEY.startsWith(key);
  return [...readListsUnder(reader, key)].some((list) => isShared(reader, list.key));
}

/** While the record of shares is damaged, any key may be shared. */
function isShared(reader: StoreReader, key: string): boolean {
  return readableShares(reader)?.some(({ prefix }) => key.startsWith(prefix)) ?? true;
}

export async function requireFleetRight({ acls }: Needs<'acls'>, token: string): Promise<void> {
  if (!acls || (await acls.resolve(token)).allows('operator:write')) return;
  throw new RpcError(
    `${PERMISSION_DENIED}: ${INVENTORY_KEY} and the keys under ${GROUPS_PREFIX} belong to "mobius apply", and a change of them needs operator:write`,
  );
}

/** The public recovery keys that these writes would give to groups of sites. */
export function listWrittenRecipients(written: readonly KeyValue[]): readonly string[] {
  return written.flatMap(({ Key, Value }) =>
    Key.startsWith(GROUPS_PREFIX)
      ? (parseGroupRecipient(Key, Buffer.from(Value ?? []).toString('utf8')) ?? [])
      : [],
  );
}

/** The holder of a recovery key reads all secrets of its sites, so setting one needs the rights of `backup key`. */
export async function admitRecipients(
  { acls, store }: Needs<'acls' | 'store'>,
  token: string,
  recipients: readonly string[],
): Promise<void> {
  const rights = await acls?.resolve(token);
  if (rights && !(rights.allows('operator:write') && rights.allows('acl:write'))) {
    throw new RpcError(
      `${PERMISSION_DENIED}: setting the recovery key of a group needs operator:write and acl:write`,
    );
  }
  if (
    storedOrdersIn(store.view()).recipients.some((own) => recipients.includes(own.toLowerCase()))
  ) {
    throw new RpcError(
      `the sites of a group could download the backups of their hub if they had its recovery key: make another with ${inSentence(mobius('backup new-key'))}`,
    );
  }
}
