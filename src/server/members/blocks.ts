/** Ends what the `expose` blocks of an expelled host have allowed, since that host can no longer take it back. */

import { disownCallers, type Entries } from '../../federation/sites/peer-callers.ts';
import { ConfigEntryRequest, type ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { blockOwner, listOwners, removeOwners } from '../../model/intention/owners.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { SERVICE_INTENTIONS } from '../../state/store/read/intentions.ts';
import { configEntries, configEntry } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import { preparedEntry } from '../endpoints/config-entry-write.ts';
import type { MembersDeps } from './deps.ts';

type Place = Pick<Expulsion, 'Datacenter' | 'Node'>;

/** The services for which the host's blocks own intentions, each with the callers that have no other owner. */
export function listBlockGrants(reader: StoreReader, { Datacenter, Node }: Place) {
  const owner = blockOwner(Datacenter, Node);
  return configEntries(reader, SERVICE_INTENTIONS).result.flatMap(({ Name: service, body }) => {
    const sources = decode(ServiceIntentions, body).Sources ?? [];
    if (!sources.some((one) => listOwners(one).includes(owner))) return [];
    return { service, ended: removeOwners(sources, [owner]).ended };
  });
}

/** On the primary. */
export async function endBlockGrants(
  { store, raftApply }: Pick<MembersDeps, 'store' | 'raftApply'>,
  place: Place,
) {
  const apply = async (Op: string, Entry: ConfigEntryRow): Promise<boolean> => {
    const command = { ...ConfigEntryRequest.zero(), Kind: Entry.Kind, Op, Entry };
    return (await raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, command)) === true;
  };
  const entries: Entries = {
    read: async (kind, name) => configEntry(store.view(), kind, name).result,
    write: (row) => apply('upsert-cas', preparedEntry(row)),
    remove: (row) => apply('delete-cas', row),
  };
  for (const { service } of listBlockGrants(store.view(), place))
    await disownCallers(entries, service, [blockOwner(place.Datacenter, place.Node)]);
}
