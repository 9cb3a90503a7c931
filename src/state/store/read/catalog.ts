/** Reads of nodes and services. */

import {
  type Node,
  type NodeServiceList,
  type NodeServices,
  type ServiceNode,
  serviceNode,
} from '../../../model/catalog/catalog.ts';
import type { Indexed } from '../blocking-query.ts';
import {
  kindRowName,
  type MissingServiceTables,
  maxIndex,
  onNode,
  SERVICE_LAST_EXTINCTION,
  serviceIndex,
  serviceRowName,
} from '../index-rows.ts';
import { allByNode, foundByNode, rowsOfPart } from '../parts.ts';
import { Selection } from '../selection.ts';
import { compoundKey, nameKey } from '../table.ts';
import { connectNames, nodesTable, type ServiceRow, servicesTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';
import { gatewaysBefore, TERMINATING_GATEWAY } from './gateways.ts';

type TextMap = Readonly<Record<string, string>>;

/** A shorter prefix of a node ID is never looked up. */
const NODE_ID_PREFIX_MIN = 2;

/** A request may want thousands of pairs, which must not be listed again for each row. */
const WANTED_PAIRS = new WeakMap<TextMap, readonly (readonly [string, string])[]>();

/** Whether `meta` has all the pairs of `wanted`. */
export function hasMeta(meta: TextMap | null, wanted: TextMap | null | undefined): boolean {
  if (wanted === null || wanted === undefined) return true;
  let pairs = WANTED_PAIRS.get(wanted);
  if (pairs === undefined) {
    pairs = Object.entries(wanted);
    WANTED_PAIRS.set(wanted, pairs);
  }
  return pairs.every(
    ([key, value]) => meta !== null && Object.hasOwn(meta, key) && meta[key] === value,
  );
}

/** Whether `tags` has all of `wanted` in any case. Those must be in lower case. */
function hasTags(tags: readonly string[] | null, wanted: readonly string[]): boolean {
  const lower = (tags ?? []).map((tag) => tag.toLowerCase());
  return wanted.every((tag) => lower.includes(tag));
}

/** The node of this name. */
export function nodeByName(reader: StoreReader, name: string): Node | undefined {
  return reader.first(nodesTable, nameKey(name));
}

/** The node with this ID. */
export function nodeById(reader: StoreReader, id: string): Node | undefined {
  return reader.lookup(nodesTable.by.uuid, nameKey(id))[0];
}

/** All nodes, or those with the given meta pairs, read lazily. */
export function listNodes(
  reader: StoreReader,
  options: { readonly nodeMeta?: TextMap | null } = {},
): Indexed<Selection<Node>> {
  const index = maxIndex(reader, nodesTable.name);
  const quiet = reader.unwatched;
  const nodes = Selection.byNode(quiet.rows(nodesTable), {
    changesWith: [nodesTable.name],
    on(key) {
      const node = quiet.first(nodesTable, key);
      return [...(node === undefined ? [] : [node]), ...rowsOfPart(quiet, nodesTable, key)];
    },
  });
  return { index, result: nodes.filter((node) => hasMeta(node.Meta, options.nodeMeta)) };
}

/** Returns a check for the given meta pairs by node name. Each node is looked up only once. */
export function onNodesWith(
  reader: StoreReader,
  nodeMeta: TextMap | null | undefined,
): (node: string) => boolean {
  if (!nodeMeta || Object.keys(nodeMeta).length === 0) return () => true;
  const known = new Map<string, boolean>();
  return (node) => {
    const before = known.get(node);
    if (before !== undefined) return before;
    const has = hasMeta(nodeByName(reader, node)?.Meta ?? null, nodeMeta);
    known.set(node, has);
    return has;
  };
}

export interface ServiceNodesOptions {
  readonly service: string;
  /** All must match; case is ignored. */
  readonly tags?: readonly string[] | null;
  /** Returns proxies of the service and Connect-native instances. */
  readonly connect?: boolean;
  /** Only on nodes with these meta pairs. */
  readonly nodeMeta?: TextMap | null;
}

/** Instances of a service, merged with their nodes lazily. */
export function serviceNodes(
  reader: StoreReader,
  options: ServiceNodesOptions,
): Indexed<Selection<ServiceNode>> {
  const { index, rows } = serviceRows(reader, options, 'catalog');
  return { index, result: merged(reader.unwatched, rows, options.nodeMeta) };
}

/** Instances of all services that have this address, or have it as a tagged address. */
export function serviceNodesAt(
  reader: StoreReader,
  address: string,
  nodeMeta?: TextMap | null,
): Indexed<Selection<ServiceNode>> {
  const changesWith = [servicesTable.name, nodesTable.name];
  const rows = allByNode(reader, servicesTable, changesWith).filter((row) => isAt(row, address));
  // Evicts a cached answer when a node changes.
  reader.unwatched.indexRow(nodesTable.name);
  // Consul returns no index here, so clients cannot block on this query.
  return { index: 0, result: merged(reader.unwatched, rows, nodeMeta) };
}

function isAt({ service }: ServiceRow, address: string): boolean {
  if (service.Address === address) return true;
  return Object.values(service.TaggedAddresses ?? {}).some((one) => one.Address === address);
}

function merged(
  reader: StoreReader,
  rows: Selection<ServiceRow>,
  nodeMeta: TextMap | null | undefined,
): Selection<ServiceNode> {
  return rows.map((row) => {
    const node = nodeByName(reader, row.node);
    if (node === undefined || !hasMeta(node.Meta, nodeMeta)) return undefined;
    return serviceNode(node, row.service);
  });
}

interface ServiceRows {
  readonly index: number;
  readonly rows: Selection<ServiceRow>;
}

/**
 * The rows of a service and the index of the answer. Whether the service exists is decided before
 * tags are applied, and proxies are not filtered by tags: Consul does the same.
 */
export function serviceRows(
  reader: StoreReader,
  options: ServiceNodesOptions,
  tables: MissingServiceTables,
): ServiceRows {
  if (options.connect === true) return connectRows(reader, options.service, tables);
  const quiet = reader.unwatched;
  const key = nameKey(options.service);
  const exists = quiet.hasUnder(servicesTable.by.name, compoundKey(key, ''));
  const rows = foundByNode(quiet, servicesTable.by.name, key, [serviceRowName(key)]);
  // Each only once: a request may repeat a tag a hundred thousand times.
  const tags = options.tags?.length
    ? [...new Set(options.tags.map((tag) => tag.toLowerCase()))]
    : [];
  return {
    index: serviceIndex(reader, options.service, exists, tables),
    rows: tags.length === 0 ? rows : rows.filter((row) => hasTags(row.service.Tags, tags)),
  };
}

/** The index depends on the names of all proxies. */
function connectRows(
  reader: StoreReader,
  service: string,
  tables: MissingServiceTables,
): ServiceRows {
  // In the mesh, terminating gateways take the place of the services behind them.
  const gateways = gatewaysBefore(reader, service, TERMINATING_GATEWAY, tables);
  const key = nameKey(service);
  const names = new Set(gateways.rows.map((row) => row.service.Service));
  const proxies = reader.scan(connectNames, compoundKey(key, ''));
  for (const { value } of proxies) names.add(value);
  let index = gateways.index;
  for (const name of names) index = Math.max(index, serviceIndex(reader, name, true, tables));
  if (names.size === 0) {
    // The scan above already watches for a first proxy.
    index = Math.max(index, serviceIndex(reader.unwatched, service, false, tables));
  } else if (proxies.length === 0) {
    // Only gateways are left, whose indexes do not show when the last proxy went.
    index = Math.max(index, maxIndex(reader.unwatched, SERVICE_LAST_EXTINCTION));
  }
  const { connect } = servicesTable.by;
  if (gateways.rows.length > 0) {
    return {
      index,
      rows: Selection.of(reader.unwatched.lookup(connect, key).concat(gateways.rows)),
    };
  }
  // Proxies may have any name, and native instances have that of the service.
  const changesWith = [kindRowName('connect-proxy'), serviceRowName(service)];
  return { index, rows: foundByNode(reader.unwatched, connect, key, changesWith) };
}

/** A node and its instances; `nameOrId` may also be a prefix that exactly one node ID has. */
export function nodeServiceList(reader: StoreReader, nameOrId: string): Indexed<NodeServiceList> {
  const node = nodeByName(reader, nameOrId) ?? nodeByIdPrefix(reader, nameOrId);
  if (node === undefined) {
    // Consul returns no index here, and a client that watches a node misses its removal.
    const index = maxIndex(reader.unwatched, nodesTable.name);
    return { index, result: { Node: null, Services: null } };
  }
  const rows = reader.scan(servicesTable, onNode(node.Node));
  // Watches the node's row by its own key: when `nameOrId` is an ID, another key was watched above.
  reader.first(nodesTable, nameKey(node.Node));
  const index = maxIndex(reader.unwatched, nodesTable.name, servicesTable.name);
  return { index, result: { Node: node, Services: rows.map((row) => row.service) } };
}

/** Like `nodeServiceList`, as a map by instance ID; null for an unknown node. */
export function nodeServices(reader: StoreReader, nameOrId: string): Indexed<NodeServices | null> {
  const { index, result } = nodeServiceList(reader, nameOrId);
  if (result.Node === null) return { index, result: null };
  const Services = Object.fromEntries([...(result.Services ?? [])].map((s) => [s.ID, s]));
  return { index, result: { Node: result.Node, Services } };
}

function nodeByIdPrefix(reader: StoreReader, prefix: string): Node | undefined {
  if (prefix.length < NODE_ID_PREFIX_MIN || !/^[0-9a-f-]+$/i.test(prefix)) return undefined;
  // Consul compares bytes, two digits each. It drops the last character of a prefix with an odd
  // length, dashes included, and finds nothing if half a byte is left then.
  const even = prefix.slice(0, prefix.length - (prefix.length % 2));
  if (even.replaceAll('-', '').length % 2 === 1) return undefined;
  const [found, second] = reader.rows(nodesTable.by.uuid, nameKey(even));
  return second === undefined ? found : undefined;
}
