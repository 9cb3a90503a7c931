/**
 * Tells gateways which peers their tunnels must refuse: the removed datacenters and the keys of
 * expelled nodes. The servers read both from their store.
 */

import type { Barred } from '../../model/federation/membership.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { charterIn } from '../charter/charter.ts';
import { expulsionsIn, membershipIndex } from './records.ts';

const NO_SEAL = { PublicKey: '', Authorities: [], Servers: [] };

/**
 * Returns the datacenters that were removed from the federation, except the local one, `own`. A
 * removed datacenter goes on alone, and its gateways must still serve its own servers.
 */
export function removedOthers(reader: StoreReader, own: string): readonly string[] {
  return charterIn(reader).Removed.filter((name) => name !== own);
}

export function barredIn(reader: StoreReader, own: string) {
  const barred: Barred = {
    Removed: removedOthers(reader, own),
    Expelled: expulsionsIn(reader).map(({ Datacenter, Key, Seal }) => ({
      Datacenter,
      Key,
      ...(Seal ?? NO_SEAL),
    })),
  };
  const charterIndex = systemMetadata(reader, ROWS.charter.name).result?.ModifyIndex ?? 0;
  return { index: Math.max(membershipIndex(reader, ''), charterIndex), result: { Barred: barred } };
}
