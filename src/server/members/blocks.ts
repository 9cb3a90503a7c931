/** Ends what the `expose` blocks of an expelled host have allowed, since that host can no longer take it back. */

import { expulsionsIn, isByRestore, memberIn } from '../../federation/members/records.ts';
import { disownCallers, type Entries } from '../../federation/sites/peer-callers.ts';
import { PermitRequest } from '../../model/acl/host-access.ts';
import { ConfigEntryRequest, type ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { blockOwner, listOwners, removeOwners } from '../../model/intention/owners.ts';
import { HOST_DISOWN, HOST_REVOKE } from '../../rpc/methods/permits.ts';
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
    if (!Buffer.from(body.buffer, body.byteOffset, body.length).includes(owner)) return [];
    const sources = decode(ServiceIntentions, body).Sources ?? [];
    if (!sources.some((one) => listOwners(one).includes(owner))) return [];
    return { service, ended: removeOwners(sources, [owner]).ended };
  });
}

/**
 * In a secondary: the services for which the blocks of its lost servers own intentions. The expulsion of a
 * restore names only the permits of its backup, and only this datacenter knows that no host has the name now.
 */
export function listLostBlocks({ store, role, datacenter: Datacenter, lan }: MembersDeps) {
  const view = store.view();
  const lost = (role.isPrimary ? [] : expulsionsIn(view)).filter(
    (one) => one.Datacenter === Datacenter && isByRestore(one),
  );
  return [...new Set(lost.map(({ Node }) => Node))]
    .filter((Node) => memberIn(view, Node) === undefined && lan().get(Node)?.status !== 'alive')
    .flatMap((Node) =>
      listBlockGrants(view, { Datacenter, Node }).map(({ service }) => ({
        Datacenter,
        Node,
        Service: service,
      })),
    );
}

/** Has the primary end these blocks. The intentions go last, since they show that the work is not done. */
export async function endLostBlocks(deps: MembersDeps): Promise<void> {
  const Token = deps.token();
  for (const Use of listLostBlocks(deps)) {
    await deps.rpc.call(HOST_REVOKE, PermitRequest.of({ Use, Token }));
    // A new host may have taken the name meanwhile.
    if (memberIn(deps.store.view(), Use.Node) !== undefined) return;
    const Owners = [blockOwner(Use.Datacenter, Use.Node)];
    await deps.rpc.call(HOST_DISOWN, { Datacenter: '', Use, Owners, Token });
  }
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
