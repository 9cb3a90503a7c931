/**
 * Some withdrawals take effect by being stored: marks come in the trust bundles of peers, and the callers of a site's
 * devices in shared keys. This makes amendments of them, for a server whose disk takes no writes.
 */

import { readKeyText } from '../../federation/sites/fleet.ts';
import { hubIn } from '../../federation/sites/records.ts';
import { splitMarks } from '../../federation/withdrawals/bars.ts';
import { followedGroup, ORIGIN_META } from '../../model/catalog/own-sidecar.ts';
import { decodedEntryBody } from '../../model/config-entry/decoded.ts';
import {
  findListedGroup,
  GROUPS_PREFIX,
  parseGroupList,
  portListKey,
} from '../../model/fleet/keys.ts';
import { parseCaller } from '../../model/intention/caller.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { listBlockOwners, removeOwners } from '../../model/intention/owners.ts';
import { TrustBundle } from '../../model/peering/peering.ts';
import type { HubDevices } from '../../model/withdrawals/hub-devices.ts';
import { ROWS } from '../../state/rows/table.ts';
import type { Amendment } from '../../state/store/amended-store.ts';
import { trustBundlesTable } from '../../state/store/later-tables.ts';
import { SERVICE_INTENTIONS } from '../../state/store/read/intentions.ts';
import { kvGet, kvList } from '../../state/store/read/kv.ts';
import { trustBundleByName } from '../../state/store/read/peering.ts';
import { configEntry, systemMetadata } from '../../state/store/read/small-tables.ts';
import { compoundKey, nameKey, type Table } from '../../state/store/table.ts';
import { configEntriesTable, servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { encode } from '../../wire/msgpack/schema.ts';
import { decodeMessage } from '../../wire/protobuf.ts';
import { sharesFor } from '../shares/records.ts';

/** No host follows more groups, and a hub looks up no more for one site. */
const GROUPS_MAX = 256;

type Devices = readonly { readonly Service: string; readonly Allow: readonly string[] }[];

/** At the hub. The site gets only what its shares would bring it. */
export function readHubDevices(reader: StoreReader, site: string, groups: readonly string[]) {
  const shares = sharesFor(reader, site);
  const shared = [...new Set(groups.slice(0, GROUPS_MAX))].filter((group) =>
    shares.some(({ prefix }) => portListKey(group).startsWith(prefix)),
  );
  const Devices = shared.flatMap((Group) =>
    (readDevices(reader, Group) ?? []).map(({ Service, Allow }) => ({ Group, Service, Allow })),
  );
  const index = Math.max(
    1,
    systemMetadata(reader, ROWS.shares.name).index,
    ...shared.map((group) => kvGet(reader, portListKey(group)).index),
  );
  return { index, result: { Devices } };
}

/**
 * At the site: the services that are open because the lists of groups name them, each with those groups. A host that is
 * off keeps its registrations, so one name can have several groups, or have become a service of the site's own.
 */
function listOpenDevices(reader: StoreReader) {
  const sidecars = reader.rows(servicesTable.by.kind, compoundKey('connect-proxy', ''));
  const byService = Map.groupBy(sidecars, ({ service }) =>
    nameKey(service.Proxy.DestinationServiceName),
  );
  return Array.from(byService, ([service, rows]) => ({
    service,
    groups: rows.map((one) => followedGroup(one.service.Meta?.[ORIGIN_META] ?? '')),
  })).filter(({ groups }) => !groups.includes(''));
}

/** At the site: the groups of its open devices, and then those to which one may have moved. */
export function listDeviceGroups(reader: StoreReader): readonly string[] {
  const open = listOpenDevices(reader).flatMap(({ groups }) => groups);
  if (open.length === 0) return [];
  const stored = Array.from(kvList(reader, GROUPS_PREFIX).result).flatMap(
    ({ Key }) => findListedGroup(Key) ?? [],
  );
  return [...new Set([...open, ...stored])].slice(0, GROUPS_MAX);
}

export interface HubAnswer {
  /** The groups that the site has asked about. */
  readonly groups: readonly string[];
  readonly told: HubDevices;
}

/** What a server has heard and may not have stored. */
export interface Heard {
  /** The field `WithdrawnMarks` of the latest bundle of each peer. */
  readonly marks: ReadonlyMap<string, string>;
  readonly answer: HubAnswer | undefined;
}

/** An amendment only ever takes rights away. */
export function listAmendments(reader: StoreReader, datacenter: string, { marks, answer }: Heard) {
  const ofDevices = hubIn(reader) === null ? [] : amendDevices(reader, datacenter, answer);
  return [...marks].flatMap((one) => amendBundle(reader, ...one)).concat(ofDevices);
}

/** Without an answer, the stored lists count: the host that would turn one into intentions may be another server, whose disk hangs. */
function amendDevices(reader: StoreReader, site: string, answer: HubAnswer | undefined) {
  const devicesOf = (group: string): Devices | undefined =>
    answer?.groups.includes(group)
      ? answer.told.Devices.filter(({ Group }) => Group === group)
      : readDevices(reader, group);
  const lists = new Map(listDeviceGroups(reader).map((group) => [group, devicesOf(group)]));
  return listOpenDevices(reader).flatMap(({ service, groups }) => {
    if (groups.some((group) => lists.get(group) === undefined)) return [];
    const findIn = (some: readonly string[]): Devices =>
      some
        .flatMap((group) => lists.get(group) ?? [])
        .filter(({ Service }) => nameKey(Service) === service);
    const own = findIn(groups);
    // A device that has moved keeps the name of its former group until its host has followed.
    const listed = own.length > 0 ? own : findIn([...lists.keys()]);
    return amendCallers(
      reader,
      site,
      service,
      listed.length > 0 ? listed.flatMap(({ Allow }) => Allow) : undefined,
    );
  });
}

/** `undefined` if the list is missing or unreadable. */
function readDevices(reader: StoreReader, group: string): Devices | undefined {
  const list = parseGroupList(readKeyText(reader, portListKey(group)) ?? '');
  return list && (list.Devices ?? []);
}

function amendBundle(reader: StoreReader, peer: string, heard: string): readonly Amendment[] {
  const bundle = trustBundleByName(reader, peer);
  if (bundle === undefined || bundle.WithdrawnMarks === heard) return [];
  const stored = new Set(splitMarks(bundle.WithdrawnMarks));
  const lacking = splitMarks(heard).filter((one) => !stored.has(one));
  if (lacking.length === 0) return [];
  const WithdrawnMarks = bundle.WithdrawnMarks + lacking.join('');
  const after = decodeMessage(TrustBundle.encode({ ...bundle, WithdrawnMarks }));
  return [replacing(reader, trustBundlesTable, after)];
}

/** A device that is no longer `allowed` to anybody would have been closed, also for callers that were added by hand. */
function amendCallers(
  reader: StoreReader,
  site: string,
  service: string,
  allowed: readonly string[] | undefined,
): readonly Amendment[] {
  const row = configEntry(reader, SERVICE_INTENTIONS, service).result;
  if (row === null) return [];
  const entry = decodedEntryBody(ServiceIntentions, row.body);
  const sources = entry.Sources ?? [];
  const kept = allowed
    ?.map(parseCaller)
    .map((one) => (one.Peer === site ? { ...one, Peer: '' } : one));
  const Sources = kept
    ? removeOwners(sources, listBlockOwners(sources), kept).left
    : sources.filter(({ Action }) => Action === 'deny');
  if (Sources.length === sources.length) return [];
  const body = encode(ServiceIntentions, { ...entry, Sources });
  return [replacing(reader, configEntriesTable, { ...row, body })];
}

function replacing<Row>(reader: StoreReader, table: Table<Row>, after: Row): Amendment {
  const key = table.key(after);
  return { table: table as Table<unknown>, key, before: reader.first(table, key), after };
}
