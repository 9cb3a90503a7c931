/**
 * What this datacenter exports to which peer. The stream, the gateways and the trust of sidecars all
 * follow from `consumersOf`, so that they cannot disagree.
 */

import {
  type ConfigEntryRow,
  EXPORTED_SERVICES,
} from '../../../model/config-entry/config-entry.ts';
import {
  EVERY_SERVICE,
  EXPORTS_NAME,
  ExportedServicesEntry,
  isExportable,
} from '../../../model/config-entry/exported-services.ts';
import { linkedServices } from '../../../model/discovery-chain/links.ts';
import { isLive, type TrustBundle } from '../../../model/peering/peering.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import { compoundKey, nameKey } from '../table.ts';
import { configEntriesTable, servicesTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';
import { chainEntries } from './chain-entries.ts';
import { gatewaysBefore, TERMINATING_GATEWAY } from './gateways.ts';
import { peerings, trustBundles } from './peering.ts';
import { configEntries, configEntry } from './small-tables.ts';

/** Kinds of config entries that a service's chain can start with. */
export const CHAIN_KINDS = ['service-router', 'service-splitter', 'service-resolver'];

interface Export {
  readonly name: string;
  readonly peers: Set<string>;
}

type Exports = ReadonlyMap<string, Export>;

const NO_EXPORTS: Exports = new Map();
const KNOWN = new WeakMap<ConfigEntryRow, Exports>();

/** By the keys of the names, `*` among them. */
function exportsIn(reader: StoreReader): Exports {
  const row = configEntry(reader, EXPORTED_SERVICES, EXPORTS_NAME).result;
  if (row === null) return NO_EXPORTS;
  const exports = KNOWN.get(row) ?? exportsOf(row);
  KNOWN.set(row, exports);
  return exports;
}

function exportsOf({ body }: ConfigEntryRow): Exports {
  const exports = new Map<string, Export>();
  for (const { Name, Consumers } of decode(ExportedServicesEntry, body).Services ?? []) {
    const one = exports.get(nameKey(Name)) ?? { name: Name, peers: new Set<string>() };
    for (const { Peer } of Consumers ?? []) if (Peer !== '') one.peers.add(Peer);
    if (one.peers.size > 0) exports.set(nameKey(Name), one);
  }
  return exports;
}

/** Whether the entry gives anything to a peer of this name, whether it exists or not. */
export function isConsumer(reader: StoreReader, peer: string): boolean {
  return exportsIn(reader)
    .values()
    .some(({ peers }) => peers.has(peer));
}

/** The names of the peers that the entry gives a service to, whether they exist or not. */
export function consumersOf(reader: StoreReader, service: string): ReadonlySet<string> {
  const exports = exportsIn(reader);
  const rows = isExportable(service) ? [nameKey(service), EVERY_SERVICE] : [];
  return new Set(rows.flatMap((key) => [...(exports.get(key)?.peers ?? [])]));
}

/** The sorted names of the services for one peer, or for any. */
export function exportedNames(reader: StoreReader, peer?: string): Indexed<readonly string[]> {
  const names = new Map<string, string>();
  let index = maxIndex(reader.unwatched, configEntriesTable.name);
  for (const [key, { name, peers }] of exportsIn(reader)) {
    if (peer !== undefined && !peers.has(peer)) continue;
    if (key !== EVERY_SERVICE) {
      names.set(key, name);
      continue;
    }
    index = Math.max(index, maxIndex(reader, servicesTable.name));
    for (const one of everyName(reader)) if (!names.has(nameKey(one))) names.set(nameKey(one), one);
  }
  return { index, result: [...names.values()].filter(isExportable).sort() };
}

function* everyName(reader: StoreReader): Iterable<string> {
  const ordinary = reader.unwatched.rows(servicesTable.by.kind, compoundKey('', ''));
  for (const { service } of ordinary) yield service.Service;
  for (const kind of CHAIN_KINDS) yield* configEntries(reader, kind).result.map(({ Name }) => Name);
}

export function hasChainEntry(reader: StoreReader, service: string): boolean {
  return CHAIN_KINDS.some((kind) => configEntry(reader, kind, service).result !== null);
}

/** Whether the mesh can carry calls to a service. */
export function isInMesh(reader: StoreReader, service: string): boolean {
  return (
    reader.hasUnder(servicesTable.by.connect, compoundKey(nameKey(service), '')) ||
    hasChainEntry(reader, service) ||
    gatewaysBefore(reader, service, TERMINATING_GATEWAY, 'health').rows.length > 0
  );
}

/** The sorted names of the services that the gateways serve, by the names of live peers. */
export function meshExports(reader: StoreReader): Indexed<ReadonlyMap<string, readonly string[]>> {
  const all = peerings(reader);
  const result = new Map<string, readonly string[]>();
  if (all.result.length === 0) return { index: all.index, result };
  for (const { Name } of all.result.filter(isLive)) {
    const quiet = reader.unwatched;
    const names = exportedNames(quiet, Name).result.filter((name) => isInMesh(quiet, name));
    if (names.length > 0) result.set(Name, names);
  }
  const rows = [
    configEntriesTable.name,
    ...(exportsIn(reader).size > 0 ? [servicesTable.name] : []),
  ];
  return { index: Math.max(all.index, maxIndex(reader, ...rows)), result };
}

/** The roots of the peers that may call a service: by its own name, or by one that leads to it. */
export function bundlesFor(reader: StoreReader, service: string): Indexed<readonly TrustBundle[]> {
  const { index, result } = trustBundles(reader);
  if (result.length === 0) return { index, result };
  const names = new Set([nameKey(service)]);
  // The set grows during the loop.
  for (const name of names) {
    const linking = reader.lookup(configEntriesTable.by.link, name);
    for (const { Kind, Name } of linking) if (CHAIN_KINDS.includes(Kind)) names.add(nameKey(Name));
  }
  const peers = new Set([...names].flatMap((name) => [...consumersOf(reader, name)]));
  return {
    index: Math.max(index, maxIndex(reader.unwatched, configEntriesTable.name)),
    result: result.filter(({ PeerName }) => peers.has(PeerName)),
  };
}

/**
 * Why the chain of a service cannot be exported, in Consul's words; `null` if it can. `harmless` has
 * the services that earlier calls for the same entries have passed, and gets those of this one.
 */
export function exportedChainViolation(
  reader: StoreReader,
  service: string,
  harmless = new Set<string>(),
): string | null {
  const contains = `peer exported service ${JSON.stringify(service)} contains`;
  const names = new Set([service]);
  // The set grows during the loop.
  for (const name of names) {
    if (harmless.has(name)) continue;
    const { Redirect, Failover } = chainEntries(reader).resolver(name) ?? {};
    if (Redirect?.Datacenter) return `${contains} cross-datacenter resolver redirect`;
    if (Redirect?.Peer) return `${contains} cross-peer resolver redirect`;
    const leaves = Object.values(Failover ?? {}).some(
      ({ Datacenters, Targets }) => Datacenters?.length || Targets?.some((one) => one.Datacenter),
    );
    if (leaves) return `${contains} cross-datacenter failover`;
    const rows = CHAIN_KINDS.flatMap((kind) => configEntry(reader, kind, name).result ?? []);
    for (const linked of rows.flatMap(linkedServices)) names.add(linked);
  }
  for (const name of names) harmless.add(name);
  return null;
}
