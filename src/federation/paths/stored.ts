/**
 * Reads the shape and the topology of the federation from a server's store. It also says which
 * operations they forbid: an invalid shape, a call from a datacenter that is kept apart, the
 * promotion of a spoke, and the removal of the last relay.
 */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { type ConfigEntryRow, configEntryFields } from '../../model/config-entry/config-entry.ts';
import {
  areApart,
  DEFAULT_SHAPE,
  isInPair,
  isShapeEntry,
  type ReadShape,
  readShape,
  SHAPE_KIND,
  SHAPE_NAME,
  type Shape,
} from '../../model/federation/shape.ts';
import { checkServiceNodes, serviceDumpByKind } from '../../state/store/read/health.ts';
import { configEntry, federationStates } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { TlsHandshake } from '../../world/world.ts';
import type { RefusalDeps } from '../charter/refusal.ts';
import type { ServiceInstance } from '../gateway/instances.ts';
import { GATEWAY_KIND } from '../gateway-addresses.ts';
import { apartText } from '../problems/words.ts';
import type { Locality } from './destinations.ts';
import { isRelay, type Topology, topologyOf } from './topology.ts';

const READ = new WeakMap<ConfigEntryRow, ReadShape>();

function shapeOfRow(row: ConfigEntryRow): ReadShape {
  const read = READ.get(row) ?? readShape({ ...(configEntryFields(row)['Meta'] as object) });
  READ.set(row, read);
  return read;
}

function shapeIn(reader: StoreReader): Shape {
  const row = configEntry(reader, SHAPE_KIND, SHAPE_NAME).result;
  return row === null ? DEFAULT_SHAPE : shapeOfRow(row).shape;
}

/**
 * Finds the shape, the operator's rules for which datacenters connect or relay, in a list of config
 * entries. Without its entry, the default shape applies.
 */
export function shapeAmong(entries: readonly ConfigEntryRow[]): Shape {
  const row = entries.find(isShapeEntry);
  return row === undefined ? DEFAULT_SHAPE : shapeOfRow(row).shape;
}

function instances(all: Iterable<CheckServiceNode> | null): readonly ServiceInstance[] {
  return [...(all ?? [])].flatMap(({ Node, Service }) =>
    Node && Service ? [{ Node, Service }] : [],
  );
}

/**
 * Reads the addresses of the local servers and of all gateways, so that a server can judge which
 * published addresses may be dialed just as its gateways do.
 */
export function localityIn(reader: StoreReader, datacenter: string, primary: string): Locality {
  const ownGateways = serviceDumpByKind(reader, GATEWAY_KIND).result;
  const federationGateways = gatewaysIn(reader).set(datacenter, instances(ownGateways));
  const servers = instances(checkServiceNodes(reader, { service: 'consul' }).result);
  return { datacenter, primary, federationGateways, servers };
}

function gatewaysIn(reader: StoreReader): Map<string, readonly ServiceInstance[]> {
  return new Map(
    federationStates(reader).result.map(({ Datacenter, MeshGateways }) => [
      Datacenter.toLowerCase(),
      instances(MeshGateways),
    ]),
  );
}

/**
 * Reads the topology. `ownGateways`, from the catalog, replace those of the local federation state,
 * which may be older.
 */
export function topologyIn(
  reader: StoreReader,
  names: Pick<Topology, 'datacenter' | 'domain'>,
  ownGateways?: readonly CheckServiceNode[],
): Topology {
  const federationGateways = gatewaysIn(reader);
  if (ownGateways !== undefined) federationGateways.set(names.datacenter, instances(ownGateways));
  return topologyOf(
    { ...names, federationGateways, shape: shapeIn(reader) },
    { own: [], dialsOut: false },
  );
}

/**
 * Validates a config entry with the federation's shape, the rules for which datacenters connect or
 * relay. Returns why the primary must refuse it; `undefined` if it is valid.
 */
export function shapeViolation(row: ConfigEntryRow, primary: string): string | undefined {
  const { shape, violations } = shapeOfRow(row);
  if (violations.length > 0) return violations.join('; ');
  const pair = shape.apart.find((ends) => ends.some((end) => isInPair(shape, end, primary)));
  if (pair !== undefined) {
    return `${pair.join(':')} would keep the primary ${primary} apart from a datacenter that replicates it`;
  }
  if (shape.through.length === 0 || (shape.relays ?? []).length > 0) return undefined;
  return 'a pair goes through a relay only if the shape names one';
}

/**
 * Returns the reason to refuse a TLS peer that is a server of a datacenter with which the
 * federation's rules forbid all traffic; otherwise `undefined`.
 */
export function apartRefusal(deps: RefusalDeps, tls: TlsHandshake | undefined): string | undefined {
  const shape = tls && shapeIn(deps.stored());
  if (tls === undefined || !shape?.apart.length) return undefined;
  const other = (tls.peer?.dnsNames ?? [])
    .flatMap((name) => /^server\.([^.]+)\./.exec(name.toLowerCase())?.[1] ?? [])
    .find((name) => areApart(shape, deps.datacenter, name) && deps.isServerOf(tls, name));
  if (other === undefined || deps.isServerOf(tls, deps.datacenter)) return undefined;
  return apartText(other, deps.datacenter);
}

export function promotionRefusals(reader: StoreReader, datacenter: string): readonly string[] {
  const { shape, sites } = topologyIn(reader, { datacenter, domain: '' });
  const site = sites.get(datacenter);
  const pair = shape.apart.find((ends) => ends.some((end) => isInPair(shape, end, datacenter)));
  const reunite = mobius('federation shape', { direct: [pair?.join(':') ?? ''] });
  return [
    ...(site?.dialsOut && site.endpoints.length === 0
      ? [
          `${datacenter} only dials out, and new datacenters must be able to dial the primary. Give one of its gateways a -wan-address first.`,
        ]
      : []),
    ...(pair === undefined
      ? []
      : [
          `The shape keeps ${pair.join(' and ')} apart, and all datacenters must replicate the primary. Run ${inSentence(reunite)} first.`,
        ]),
  ];
}

export function removalRefusals(reader: StoreReader, datacenter: string): readonly string[] {
  const topology = topologyIn(reader, { datacenter, domain: '' });
  const others = [...topology.sites].filter(([name]) => name !== datacenter);
  const isLast = isRelay(topology, datacenter) && !others.some(([name]) => isRelay(topology, name));
  const spokes = others.filter(([, { endpoints }]) => endpoints.length === 0);
  if (!isLast || (spokes.length < 2 && topology.shape.through.length === 0)) return [];
  const name = mobius('federation shape', { relays: blank('NAME') });
  return [
    `${datacenter} is the only relay, and others reach each other through it. Name another with ${inSentence(name)} first.`,
  ];
}
