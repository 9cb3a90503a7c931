/** Reads from the store which recovery keys a fleet's file has given to its groups of sites. */

import { parseGroupRecipient } from '../../model/fleet/backups.ts';
import { GROUPS_PREFIX } from '../../model/fleet/keys.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, DamagedRecordError } from '../../state/store/read/checked-record.ts';
import { kvList } from '../../state/store/read/kv.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { hubIn } from '../sites/records.ts';

/** The public recovery keys of all groups, each with the key of the store that names it. */
export function listGroupRecipients(reader: StoreReader) {
  return [...kvList(reader, GROUPS_PREFIX).result].flatMap(({ Key: key, Value }) => {
    const recipient = parseGroupRecipient(key, Buffer.from(Value ?? []).toString('utf8'));
    return recipient === undefined ? [] : { key, recipient };
  });
}

/**
 * What the hub's file asks of this site; `undefined` if nothing. A key counts only while it is a replica
 * from the hub. Otherwise an application in the site could have all its secrets encrypted to itself.
 */
export function findGroupOrder(reader: StoreReader) {
  const all = listGroupRecipients(reader);
  if (all.length === 0) return undefined;
  try {
    const hub = hubIn(reader)?.name;
    if (hub === undefined) return undefined;
    const claims = checkedRecordIn(reader, ROWS.replicas.at(hub))?.claims ?? [];
    const recipients = all
      .filter(({ key }) =>
        claims.some(({ prefix, isSettled }) => isSettled && key.startsWith(prefix)),
      )
      .map(({ recipient }) => recipient);
    return recipients.length === 0 ? undefined : { hub, recipients };
  } catch (error) {
    // The damage is reported where the record is used, and must not stop the other backups.
    if (error instanceof DamagedRecordError) return undefined;
    throw error;
  }
}
