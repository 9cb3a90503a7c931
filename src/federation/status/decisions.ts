/** Reads what the operator has decided from the store and the views of one server, for `problems/decisions.ts`. */

import {
  type DeclaredCall,
  declaredCall,
  FILE_ORIGIN,
  followedGroup,
  ORIGIN_META,
} from '../../model/catalog/own-sidecar.ts';
import type { Finding } from '../../model/federation/federation-status.ts';
import { GROUPS_PREFIX, parsePortList } from '../../model/fleet/keys.ts';
import { objectKey } from '../../model/fleet/objects.ts';
import { listSuspended } from '../../model/fleet/suspensions.ts';
import { kvList } from '../../state/store/read/kv.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { compoundKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { charterIn } from '../charter/charter.ts';
import type { Decisions, PortOwner } from '../problems/decisions.ts';
import { heed } from '../problems/found.ts';
import { qualifyService, SUSPENDED } from '../sites/calls.ts';
import { listCalledServices, readInventory } from '../sites/fleet.ts';
import { hubIn, siteNamed } from '../sites/records.ts';
import type { SiteLinksView } from '../sites/view.ts';
import { faultStatus } from './findings.ts';

export interface DecisionSources {
  readonly datacenter: string;
  readonly store: StoreSource;
  /** See `isLeftOut`. Absent: no server is. */
  isLeftOut?(node: string): boolean;
}

/** The decisions, and what the rows of the status need of them. */
export interface ReadDecisions extends Decisions {
  /** Whether a suspension is in force between this datacenter and `peer`, which is its site or its hub. */
  hasSuspension(peer: string): boolean;
  /** The ports of `reach` that are for this call. */
  listPorts(call: PortCall): readonly ReachPort[];
}

type PortCall = Omit<DeclaredCall, 'isPeer'>;

interface ReachPort {
  readonly node: string;
  readonly owner: PortOwner;
}

/** Nothing is read before it is needed, since most reports have no problem. Only a leader has `links`. */
export function readDecisions(
  { datacenter, store, isLeftOut }: DecisionSources,
  links: SiteLinksView = new Map(),
): ReadDecisions {
  const reader = store.view();
  const hub = once(() => hubIn(reader)?.name);
  const ports = once(() => indexPorts(reader));
  const called = once(() => listCalledServices(reader, datacenter));
  const isInFleet = once(() => hasPortList(reader));
  const file = once(() => {
    const inventory = hub() === undefined ? readInventory(reader) : undefined;
    return {
      sites: new Set(inventory?.Sites),
      suspended: new Set(inventory && listSuspended(inventory)),
      objects: new Set(inventory?.Objects.map(([key]) => key)),
    };
  });
  // A site learns of its suspension from its hub, as the reason why a call is refused.
  const listRefused = (peer: string) =>
    (peer === hub() ? (links.get(peer)?.told?.Details?.Calls ?? []) : []).filter(
      ({ Refusal }) => Refusal === SUSPENDED,
    );
  const listPorts = (call: PortCall) => ports().get(portKey(call)) ?? [];
  return {
    suspends: ({ datacenter: from, source, service, place }) =>
      file().suspended.has(from)
        ? place === datacenter || siteNamed(reader, place) !== undefined
        : listRefused(hub() ?? '').some(
            (one) =>
              one.Source === source &&
              one.Service === (place === hub() ? service : qualifyService(service, place)),
          ),
    hasSuspension: (peer) => file().suspended.has(peer) || listRefused(peer).length > 0,
    hasRemoved: (place) =>
      siteNamed(reader, place)?.removed === true ||
      charterIn(reader).Removed.includes(place) ||
      links.get(place)?.fault?.id === 'site.removed',
    leavesOut: (node) => isLeftOut?.(node) === true,
    hasRulesInFile: (service, place = '') =>
      ['', datacenter].includes(place)
        ? file().objects.has(objectKey({ kind: 'intentions', name: service.toLowerCase() }))
        : place === hub() && isInFleet(),
    hasSiteInFile: (site) => file().sites.has(site),
    findPortOwner(call) {
      if (call.datacenter === datacenter) return listPorts(call)[0]?.owner ?? 'command';
      return called().get(call.datacenter)?.includes(call.service) ? 'fleet-file' : 'command';
    },
    listPorts,
  };
}

/** A finding of `federation status` in the light of the decisions. It keeps its health. */
export function heedFinding<Part extends Finding>(part: Part, decided: Decisions): Part {
  const { Fault } = part;
  const heeded = Fault?.Fields && heed({ id: Fault.ID, fields: Fault.Fields }, decided);
  if (!Fault || !heeded) return part;
  const { ID, Cause, Remedy, RemedyParts, Fields } = faultStatus({
    hop: 'upkeep',
    datacenter: Fault.Datacenter,
    ...heeded,
  });
  return { ...part, Fault: { ...Fault, ID, Cause, Remedy, RemedyParts, Fields } };
}

function once<Value>(read: () => Value): () => Value {
  let known: { readonly value: Value } | undefined;
  return () => {
    known ??= { value: read() };
    return known.value;
  };
}

function portKey({ source, service, place }: PortCall): string {
  return `${source} ${service} ${place}`;
}

function indexPorts(reader: StoreReader): ReadonlyMap<string, readonly ReachPort[]> {
  const all = new Map<string, ReachPort[]>();
  for (const { node, service } of reader.rows(servicesTable.by.kind, compoundKey('', ''))) {
    const call = declaredCall(service);
    if (call === undefined) continue;
    const origin = service.Meta?.[ORIGIN_META] ?? '';
    const ofHost = origin === FILE_ORIGIN ? 'host-file' : 'command';
    const port: ReachPort = { node, owner: followedGroup(origin) ? 'fleet-file' : ofHost };
    if (!all.get(portKey(call))?.push(port)) all.set(portKey(call), [port]);
  }
  return all;
}

/** At a site: whether its hub has applied a file. Every site of the file gets such a list, also a suspended one. */
function hasPortList(reader: StoreReader): boolean {
  for (const { Value } of kvList(reader, GROUPS_PREFIX).result) {
    if (parsePortList(Buffer.from(Value ?? []).toString('utf8')) !== undefined) return true;
  }
  return false;
}
