/**
 * Anti-entropy between the agent and the catalog's copy of its services and checks. The agent is
 * authoritative: it writes differences and removes entries that it does not have, except the
 * service `consul` and the check `serfHealth`, which the leader maintains.
 */

import { LayeredMap, type MapDraft } from '../../base/layered-map.ts';
import { sameValue } from '../../base/same-value.ts';
import { CONSUL_VERSION } from '../../base/version.ts';
import {
  DeregisterRequest,
  type Locality,
  type Node,
  type NodeService,
  RegisterRequest,
} from '../../model/catalog/catalog.ts';
import { type HealthCheck, SERF_HEALTH_CHECK_ID } from '../../model/catalog/health-check.ts';
import { isMaintenance } from '../../model/catalog/maintenance.ts';
import { isVirtualTag } from '../../model/catalog/virtual-ip.ts';
import { effectiveService } from './central-settings.ts';
import type { Obstacle } from './definitions.ts';
import { selectHeldOwners } from './held-removals.ts';
import { listSurvivors } from './letter-case.ts';
import {
  type CheckEntry,
  type LocalState,
  type ServiceEntry,
  selectUnwrittenChecks,
  selectUnwrittenServices,
} from './state.ts';

const CONSUL_SERVICE_ID = 'consul';

/** This node as it should be in the catalog. */
export interface CatalogIdentity {
  readonly datacenter: string;
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly taggedAddresses: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
  readonly locality?: Locality | undefined;
}

/** The catalog's entries for this node. */
export interface RemoteCopy {
  readonly node: Node | null;
  readonly services: readonly NodeService[];
  readonly checks: readonly HealthCheck[];
}

/**
 * Compares every entry with the catalog's copy. The copy may be older than this agent's last write,
 * so an entry with a pending change is still written, even if the copy looks the same.
 */
export function withRemote(
  state: LocalState,
  facts: CatalogIdentity,
  remote: RemoteCopy,
): LocalState {
  // What a former host has left under this name may be deleted by the leader at any moment.
  const isFormer = remote.node !== null && remote.node.ID !== '' && remote.node.ID !== facts.id;
  const own = isFormer
    ? { ...state, services: unwritten(state.services), checks: unwritten(state.checks) }
    : state;
  return {
    ...state,
    nodeSynced: isSameNode(facts, remote.node),
    services: comparedServices(own, remote.services),
    checks: comparedChecks(own, remote.checks),
  };
}

function unwritten<Entry extends ServiceEntry | CheckEntry>(
  entries: ReadonlyMap<string, Entry>,
): ReadonlyMap<string, Entry> {
  return new Map(
    [...entries].map(([id, entry]) => [id, entry.local ? { ...entry, sync: 'pending' } : entry]),
  );
}

/** Marks the node for a new write if its metadata has changed. */
export function withNodeMeta(
  state: LocalState,
  before: CatalogIdentity,
  meta: CatalogIdentity['meta'],
): LocalState {
  return sameValue(before.meta, meta) ? state : { ...state, nodeSynced: false };
}

function isSameNode(facts: CatalogIdentity, node: Node | null): boolean {
  return (
    node !== null &&
    node.ID === facts.id &&
    sameValue(node.TaggedAddresses, facts.taggedAddresses) &&
    sameValue(node.Meta, facts.meta) &&
    sameValue(node.Locality, facts.locality)
  );
}

function comparedServices(
  state: LocalState,
  remote: readonly NodeService[],
): ReadonlyMap<string, ServiceEntry> {
  const services = new Map<string, ServiceEntry>();
  for (const [id, entry] of state.services) {
    // Entries that are removed both here and in the catalog are dropped.
    if (entry.local !== null) services.set(id, { ...entry, sync: 'pending' });
  }
  for (const copy of remote) {
    const entry = state.services.get(copy.ID);
    if (entry?.local) services.set(copy.ID, comparedService(entry, copy));
    else if (copy.ID !== CONSUL_SERVICE_ID) {
      const token = state.services.get(copy.ID)?.token ?? '';
      services.set(copy.ID, { local: null, sync: 'removed', token });
    }
  }
  return services;
}

function comparedService(entry: ServiceEntry, copy: NodeService): ServiceEntry {
  const { local } = entry;
  if (local === null) return entry;
  const service = local.service.EnableTagOverride
    ? { ...local.service, Tags: copy.Tags }
    : local.service;
  const ofFile = local.origin === 'file' && {
    fileTags: local.fileTags ?? local.service.Tags ?? [],
  };
  const next = service === local.service ? local : { ...local, ...ofFile, service };
  const same =
    entry.sync !== 'pending' && sameValue(asCompared(effectiveService(next)), asCompared(copy));
  return { ...entry, local: next, sync: same ? 'synced' : 'pending' };
}

function comparedChecks(
  state: LocalState,
  remote: readonly HealthCheck[],
): ReadonlyMap<string, CheckEntry> {
  const checks = new Map<string, CheckEntry>();
  for (const [id, entry] of state.checks) {
    if (entry.local !== null) checks.set(id, { ...entry, sync: 'pending' });
  }
  for (const copy of remote) {
    const entry = state.checks.get(copy.CheckID);
    if (entry?.local) checks.set(copy.CheckID, comparedCheck(entry, copy));
    else if (copy.CheckID !== SERF_HEALTH_CHECK_ID) {
      const removed = { local: null, sync: 'removed', formerOwner: copy.ServiceID } as const;
      checks.set(copy.CheckID, { token: '', ...entry, ...removed });
    }
  }
  return checks;
}

/** While the write of an output is delayed, outputs are not compared. */
function comparedCheck(entry: CheckEntry, copy: HealthCheck): CheckEntry {
  const check = entry.local?.check;
  if (check !== undefined && check.ServiceID !== copy.ServiceID) {
    return { ...entry, sync: 'pending', moved: true };
  }
  if (check === undefined || entry.sync === 'pending') return entry;
  const waits = entry.sync === 'output waits';
  // Servers of Consul 1.9 drop the durations, and later ones do not store a change of them.
  const { Interval, Timeout, Output } = check;
  const shown = { ...copy, Interval, Timeout, ...(waits && { Output }) };
  if (!sameValue(withoutIndexes(check), withoutIndexes(shown))) {
    return { ...entry, sync: 'pending' };
  }
  const { isRefused: _outdated, ...found } = entry;
  return { ...found, sync: waits ? 'output waits' : 'synced' };
}

/** The catalog does not store which services are sidecars of others, and adds virtual addresses. */
function asCompared(service: NodeService): object {
  const own = Object.entries(service.TaggedAddresses ?? {}).filter(([tag]) => !isVirtualTag(tag));
  const TaggedAddresses = Object.fromEntries(own);
  return { ...withoutIndexes(service), TaggedAddresses, LocallyRegisteredAsSidecar: false };
}

function withoutIndexes<T extends object>(row: T): object {
  return { ...row, CreateIndex: 0, ModifyIndex: 0 };
}

/** One write to the catalog, with the entries that it contains. */
export type SyncWrite =
  | {
      readonly kind: 'register';
      readonly request: RegisterRequest;
      readonly node: boolean;
      readonly service: { readonly id: string; readonly entry: ServiceEntry } | null;
      readonly checks: readonly { readonly id: string; readonly entry: CheckEntry }[];
    }
  | {
      readonly kind: 'deregister service' | 'deregister check';
      readonly id: string;
      readonly request: DeregisterRequest;
      /** The owner of a removed check. A refused check of that owner can hold the removal back. */
      readonly owner?: string | undefined;
    };

type Removal = Exclude<SyncWrite, { readonly kind: 'register' }>;

/** A write that the servers have answered. One with a `refusal` waits for the next full comparison. */
export type TriedWrite = SyncWrite & { readonly refusal?: Obstacle };

/**
 * The pending writes in order: the node, removals that make room for what follows, services with
 * their checks, other checks, and the other removals.
 */
export function pendingWrites(state: LocalState, facts: CatalogIdentity): readonly SyncWrite[] {
  const writes: SyncWrite[] = [];
  const left = new Map(
    [...selectUnwrittenChecks(state.checks)].filter(([, entry]) => entry.sync === 'pending'),
  );
  const register = registrar(state, facts);
  if (!state.nodeSynced) writes.push(register(null, []));
  const respelled = new Set(
    listSurvivors(state).map((one) => `deregister ${one.kind} ${one.removedId}`),
  );
  const last: Removal[] = [];
  for (const removal of removals(state, facts)) {
    (respelled.has(`${removal.kind} ${removal.id}`) ? writes : last).push(removal);
  }
  for (const [id, { moved }] of left) {
    if (moved !== true) continue;
    const where = { Datacenter: facts.datacenter, Node: facts.name, CheckID: id };
    writes.push({ kind: 'deregister check', id, request: DeregisterRequest.of(where) });
  }
  for (const [id, entry] of selectUnwrittenServices(state.services)) {
    if (entry.sync !== 'pending' || entry.local === null) continue;
    const own = [...left].filter(
      ([, check]) => check.local?.definition.serviceId === id && check.token === entry.token,
    );
    for (const [checkId] of own) left.delete(checkId);
    writes.push(register({ id, entry }, own));
  }
  for (const check of left) writes.push(register(null, [check]));
  const held = selectHeldOwners(state, new Set(last.flatMap(({ owner }) => owner ?? [])));
  return [...writes, ...last.filter(({ owner }) => owner === undefined || !held.has(owner))];
}

function registrar(state: LocalState, facts: CatalogIdentity) {
  let nodeWritten = state.nodeSynced;
  return (
    service: { readonly id: string; readonly entry: ServiceEntry } | null,
    checks: readonly (readonly [string, CheckEntry])[],
  ): SyncWrite => {
    const node = !nodeWritten;
    nodeWritten = true;
    const rows = checks.flatMap(([, entry]) => (entry.local === null ? [] : [entry.local.check]));
    return {
      kind: 'register',
      node,
      service,
      checks: checks.map(([id, entry]) => ({ id, entry })),
      request: RegisterRequest.of({
        Datacenter: facts.datacenter,
        ID: facts.id,
        Node: facts.name,
        Address: facts.address,
        TaggedAddresses: facts.taggedAddresses,
        NodeMeta: facts.meta,
        Locality: facts.locality ?? null,
        Service: service?.entry.local ? effectiveService(service.entry.local) : null,
        Check: rows.length === 1 ? (rows[0] ?? null) : null,
        Checks: rows.length > 1 ? rows : null,
        SkipNodeUpdate: !node,
        Token: service?.entry.token ?? checks[0]?.[1].token ?? '',
      }),
    };
  };
}

function removals(state: LocalState, facts: CatalogIdentity): Removal[] {
  const writes: Removal[] = [];
  const base = { Datacenter: facts.datacenter, Node: facts.name };
  for (const [id, { sync, token }] of selectUnwrittenServices(state.services)) {
    if (sync !== 'removed') continue;
    const request = DeregisterRequest.of({ ...base, ServiceID: id, Token: token });
    writes.push({ kind: 'deregister service', id, request });
  }
  for (const [id, { sync, token, formerOwner, isDeregistered }] of selectUnwrittenChecks(
    state.checks,
  )) {
    if (sync !== 'removed') continue;
    const request = DeregisterRequest.of({ ...base, CheckID: id, Token: token });
    // Only a check that another may have replaced can be held back.
    const owner = isDeregistered || isMaintenance(id) ? undefined : formerOwner;
    writes.push({ kind: 'deregister check', id, request, owner });
  }
  return writes;
}

/** Marks the written entries as synced, except those that have changed since. */
export function withWritten(
  state: LocalState,
  facts: CatalogIdentity,
  writes: readonly TriedWrite[],
): LocalState {
  const services = LayeredMap.over(state.services);
  const checks = LayeredMap.over(state.checks);
  let { nodeSynced } = state;
  for (const write of writes) {
    if (write.kind === 'register') {
      nodeSynced ||= write.node && sameValue(write.request.NodeMeta, facts.meta);
      const { service } = write;
      if (service !== null) markSynced(services, service);
      const verdict = write.refusal && { isRefused: true };
      for (const check of write.checks) markSynced(checks, check, verdict);
    } else {
      const entries: MapDraft<string, ServiceEntry | CheckEntry> =
        write.kind === 'deregister service' ? services : checks;
      if (entries.get(write.id)?.local === null) entries.delete(write.id);
    }
  }
  return { ...state, services, checks, nodeSynced };
}

/** Compares by value: a write is part of an event, which may be a copy. */
function markSynced<Entry extends ServiceEntry | CheckEntry>(
  entries: MapDraft<string, Entry>,
  written: { readonly id: string; readonly entry: Entry },
  verdict: Pick<CheckEntry, 'isRefused'> = {},
): void {
  const present = entries.get(written.id);
  if (present === undefined || !sameValue(present, written.entry)) return;
  const { moved: _settled, isRefused: _outdated, ...rest } = present as CheckEntry;
  entries.set(written.id, { ...rest, ...verdict, sync: 'synced' } as Entry);
}

/** The node's metadata in the catalog. Consul's agents add the first key even without a segment. */
export function catalogMeta(configured: Readonly<Record<string, string>>): Record<string, string> {
  return { ...configured, 'consul-network-segment': '', 'consul-version': CONSUL_VERSION };
}
