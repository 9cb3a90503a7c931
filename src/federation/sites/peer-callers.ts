/**
 * Lets callers call a local service. One of an untrusted site or a cluster peer, written `till@shop`,
 * needs two things: an intention with `Peer`, which is written in the primary datacenter, and the
 * service in the config entry `exported-services` of the datacenter that has the service.
 */

import { type ExposeKind, type HostUse, otherIntentionText } from '../../model/acl/host-access.ts';
import {
  ConfigEntryRequest,
  type ConfigEntryRow,
  configEntryRow,
  EXPORTED_SERVICES,
} from '../../model/config-entry/config-entry.ts';
import { EXPORTS_NAME, ExportedServicesEntry } from '../../model/config-entry/exported-services.ts';
import { ConfigEntryQuery } from '../../model/config-entry/rpc.ts';
import {
  type Caller,
  callerText,
  isSameCaller,
  parseCaller,
} from '../../model/intention/caller.ts';
import { describeOtherSpelling } from '../../model/intention/changes.ts';
import { ServiceIntentions, type SourceIntention } from '../../model/intention/intention.ts';
import {
  addOwner,
  allowingSource,
  blockOwner,
  COMMAND_OWNER,
  listBlockOwners,
  removeOwners,
} from '../../model/intention/owners.ts';
import { type RpcCaller, RpcError } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/config-entry.ts';
import { any, decodeKeeping, encode } from '../../wire/msgpack/schema.ts';

const INTENTIONS = 'service-intentions';
/** Many hosts may export at the same moment, and all write the one entry. */
const TRIES_MAX = 20;

/** Reads and writes config entries. */
export interface Entries {
  /** A `copy` needs only the right to read, but in a secondary it has an index of its own. */
  read(kind: string, name: string, which: 'copy' | 'original'): Promise<ConfigEntryRow | null>;
  /** Resolves with `false` if the stored entry no longer has the `ModifyIndex` of the row. */
  write(row: ConfigEntryRow): Promise<boolean>;
  /** Like `write`, but deletes the entry. */
  remove(row: ConfigEntryRow): Promise<boolean>;
}

type Callers = readonly Caller[];

/** The config entries of a datacenter, with the rights of a token. */
export function entriesAt(rpc: RpcCaller, Datacenter: string, Token: string): Entries {
  const requestOf = (Op: string, Entry: ConfigEntryRow) => ({
    ...ConfigEntryRequest.zero(),
    ...{ Datacenter, Kind: Entry.Kind, Op, Entry, Token },
  });
  return {
    async read(Kind, Name, which) {
      const query = ConfigEntryQuery.of({ Datacenter, Kind, Name, Token });
      if (which === 'copy') return (await rpc.call(method.CONFIG_ENTRY_GET, query)).Entry;
      // A dry run goes where a write would go, and answers with the entry that is stored there.
      const tried = requestOf('upsert', configEntryRow(encode(any, { Kind, Name })));
      return (await rpc.call(method.CONFIG_ENTRY_DRY_RUN, tried)).Current.Entry;
    },
    write: (row) => rpc.call(method.CONFIG_ENTRY_APPLY, requestOf('upsert-cas', row)),
    remove: async (row) =>
      (await rpc.call(method.CONFIG_ENTRY_DELETE, requestOf('delete-cas', row))).Deleted === true,
  };
}

function ofPeersIn(callers: readonly string[]): Callers {
  return distinct(callers).filter(({ Peer }) => Peer !== '');
}

function distinct(callers: readonly string[]): Callers {
  return [...new Map(callers.map(parseCaller).map((one) => [callerText(one), one])).values()];
}

/** Writes the intention of a caller in a peer, in place of the one that it has. */
export function setPeerIntention(entries: Entries, service: string, source: SourceIntention) {
  return changeSources(entries, service, (sources) => [
    ...sources.filter((one) => !isSameCaller(one, source)),
    source,
  ]);
}

/** Resolves with `false` if the caller has no intention to the service. */
export async function deletePeerIntention(
  entries: Entries,
  service: string,
  caller: Caller,
): Promise<boolean> {
  // The service may be spelled in another way than its entry.
  const name = (await entries.read(INTENTIONS, service, 'copy'))?.Name ?? service;
  let existed = false;
  await changeSources(entries, name, (sources) => {
    existed = sources.some((one) => isSameCaller(one, caller));
    return sources.filter((one) => !isSameCaller(one, caller));
  });
  return existed;
}

export function deleteSources(
  entries: Entries,
  service: string,
  isDeleted: (source: SourceIntention) => boolean,
): Promise<void> {
  return changeSources(entries, service, (sources) => sources.filter((one) => !isDeleted(one)));
}

/** Who allows callers, as `model/intention/owners.ts` names it. Without an owner, the intentions last. */
export interface Allowing {
  readonly owner?: string;
  /** Whether the owner gives up the callers that it does not name. */
  readonly isWholeList?: boolean;
  /** Whether the blocks of all other hosts give them up too. */
  readonly isOfAllHosts?: boolean;
}

/**
 * A command adds to what earlier ones have allowed, and a block says all that its host allows. The hosts
 * of a site share the list of a device, so each of them also speaks for those that are off.
 */
export function allowingOf(
  { Datacenter, Node }: HostUse,
  { IsBlock, DeviceOrigin }: ExposeKind,
): Allowing {
  if (!IsBlock) return { owner: COMMAND_OWNER };
  const isOfAllHosts = DeviceOrigin !== '';
  return { owner: blockOwner(Datacenter, Node), isWholeList: true, isOfAllHosts };
}

/** Writes the missing intentions for `callers`, in one write. None that says something else is replaced. */
export async function allowCallers(
  entries: Entries,
  service: string,
  callers: readonly string[],
  allowing: Allowing,
) {
  if (callers.length === 0 && !allowing.isWholeList) return;
  await changeSources(entries, service, (sources) =>
    withCallers(sources, service, distinct(callers), allowing),
  );
}

/** Takes `owners` off the intentions of a service. Resolves with the callers that have lost theirs. */
export async function disownCallers(entries: Entries, service: string, owners: readonly string[]) {
  let ended: readonly string[] = [];
  await changeSources(entries, service, (sources) => {
    const result = removeOwners(sources, owners);
    ended = result.ended;
    return result.left;
  });
  return ended;
}

/**
 * Replaces the intentions to a service with compare-and-set. `changed` returns the same objects for
 * those that stay as they are.
 */
async function changeSources(
  entries: Entries,
  service: string,
  changed: (sources: readonly SourceIntention[]) => readonly SourceIntention[],
): Promise<void> {
  await change(entries, INTENTIONS, service, (row) => {
    const entry = intentionsIn(row, service);
    const before = entry.Sources ?? [];
    const after = changed(before);
    if (after.length === before.length && after.every((one, at) => one === before[at]))
      return undefined;
    // An entry must have a source.
    if (after.length === 0) return null;
    return encode(ServiceIntentions, { ...entry, Sources: withoutIds(after) });
  });
}

/** Exports the service to the peers that `callers` name. `entries` are those of its datacenter. */
export async function exportToPeerCallers(
  entries: Entries,
  service: string,
  callers: readonly string[],
) {
  const ofPeers = ofPeersIn(callers);
  if (ofPeers.length === 0) return;
  await change(entries, EXPORTED_SERVICES, EXPORTS_NAME, (row) =>
    withExport(row, service, ofPeers),
  );
}

/** `changed` returns the new body, `null` to delete the entry, or `undefined` to leave it. */
async function change(
  entries: Entries,
  kind: string,
  name: string,
  changed: (row: ConfigEntryRow | null) => Uint8Array | null | undefined,
): Promise<void> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const stored = await entries.read(kind, name, tries === 0 ? 'copy' : 'original');
    const body = changed(stored);
    if (body === undefined) return;
    const ModifyIndex = stored?.ModifyIndex ?? 0;
    const isDone =
      body === null
        ? stored === null || (await entries.remove(stored))
        : await entries.write({ ...configEntryRow(body), ModifyIndex });
    if (isDone) return;
  }
  throw contended(kind, name);
}

function contended(kind: string, name: string): RpcError {
  return new RpcError(`others keep changing the config entry ${kind}/${name}: try again`);
}

/** The stored intentions for exactly this spelling of the service. */
export async function readSources(entries: Entries, service: string) {
  const row = await entries.read(INTENTIONS, service, 'copy');
  if (describeOtherSpelling(row, service) !== null) return [];
  return intentionsIn(row, service).Sources ?? [];
}

function intentionsIn(row: ConfigEntryRow | null, service: string): ServiceIntentions {
  const refusal = describeOtherSpelling(row, service);
  if (refusal !== null) throw new RpcError(refusal);
  return row
    ? decodeKeeping(ServiceIntentions, row.body)
    : ServiceIntentions.of({ Kind: INTENTIONS, Name: service });
}

/** An entry cannot mix intentions that have an ID with others, so those lose it, as in any write by name. */
export function withoutIds(sources: readonly SourceIntention[]): readonly SourceIntention[] {
  const legacy = { LegacyID: '', LegacyMeta: null, LegacyCreateTime: null, LegacyUpdateTime: null };
  return sources.map((one) => ({ ...one, ...legacy }));
}

function withCallers(
  sources: readonly SourceIntention[],
  service: string,
  callers: Callers,
  { owner, isWholeList, isOfAllHosts }: Allowing,
): readonly SourceIntention[] {
  const added = callers.flatMap((caller) => {
    const known = sources.find((one) => isSameCaller(one, caller));
    if (known === undefined) return allowingSource(caller, owner);
    if (known.Action === 'allow') return [];
    throw new RpcError(otherIntentionText(caller, service));
  });
  const own = isWholeList && owner ? [owner] : [];
  const { left } = removeOwners(sources, isOfAllHosts ? listBlockOwners(sources) : own, callers);
  const isNamed = (source: SourceIntention) => callers.some((one) => isSameCaller(one, source));
  const allow = (one: SourceIntention) =>
    one.ExpiresAt ? allowingSource(one, owner) : addOwner(one, owner);
  return [...left.map((one) => (isNamed(one) ? allow(one) : one)), ...added];
}

function withExport(row: ConfigEntryRow | null, Name: string, callers: Callers) {
  const entry = row
    ? decodeKeeping(ExportedServicesEntry, row.body)
    : ExportedServicesEntry.of({ Kind: EXPORTED_SERVICES, Name: EXPORTS_NAME });
  const services = entry.Services ?? [];
  const known = services.find((one) => one.Name === Name);
  const before = known?.Consumers ?? [];
  const peers = new Set(callers.map(({ Peer }) => Peer));
  for (const { Peer } of before) peers.delete(Peer);
  if (peers.size === 0) return undefined;
  const own = {
    ...known,
    Name,
    Consumers: [...before, ...Array.from(peers, (Peer) => ({ Peer }))],
  };
  const Services = known ? services.map((one) => (one === known ? own : one)) : [...services, own];
  return encode(ExportedServicesEntry, { ...entry, Services });
}
