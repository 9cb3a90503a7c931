/** Reads of checks, and of instances with their checks. */

import {
  type CheckServiceNode,
  CONSUL_SERVICE,
  type Node,
  type NodeInfo,
} from '../../../model/catalog/catalog.ts';
import {
  FEDERATION_CHECK,
  HEALTH_ANY,
  type HealthCheck,
} from '../../../model/catalog/health-check.ts';
import type { Indexed } from '../blocking-query.ts';
import { kindRowName, maxIndex, onNode, serviceIndex } from '../index-rows.ts';
import { allByNode, foundByNode, rowsOfPart } from '../parts.ts';
import { Selection } from '../selection.ts';
import { compoundKey, nameKey } from '../table.ts';
import { checksTable, nodesTable, type ServiceRow, servicesTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';
import {
  hasMeta,
  nodeByName,
  onNodesWith,
  type ServiceNodesOptions,
  serviceRows,
} from './catalog.ts';
import { gatewaysBefore, INGRESS_GATEWAY } from './gateways.ts';

type TextMap = Readonly<Record<string, string>>;

/** Instances of a service, each with its node and the checks of both. */
export function checkServiceNodes(
  reader: StoreReader,
  options: ServiceNodesOptions,
): Indexed<readonly CheckServiceNode[]> {
  const { index, result } = serviceInstances(reader, options);
  return { index, result: [...result] };
}

/** The same, joined lazily. */
export function serviceInstances(
  reader: StoreReader,
  options: ServiceNodesOptions,
): Indexed<Selection<CheckServiceNode>> {
  const { index, rows } = serviceRows(reader, options, 'health');
  return { index, result: joined(reader.unwatched, rows, options.nodeMeta) };
}

/** Instances of the ingress gateways that lead to a service. */
export function ingressInstances(
  reader: StoreReader,
  service: string,
  nodeMeta?: TextMap | null,
): Indexed<Selection<CheckServiceNode>> {
  const { index, rows } = gatewaysBefore(reader, service, INGRESS_GATEWAY, 'health');
  return { index, result: joined(reader.unwatched, rows, nodeMeta) };
}

/** Instances of the gateways of one kind that lead to a service. */
export function gatewayInstances(
  reader: StoreReader,
  service: string,
  kind: string,
): Indexed<Selection<CheckServiceNode>> {
  const { index, rows } = gatewaysBefore(reader, service, kind, 'health');
  return { index, result: joined(reader.unwatched, rows) };
}

/** Rows with their nodes and checks: checks of the node first, then those of the instance. */
function joined(
  reader: StoreReader,
  rows: Iterable<ServiceRow>,
  nodeMeta?: TextMap | null,
): Selection<CheckServiceNode> {
  let name: string | undefined;
  let node: Node | undefined;
  let nodeChecks: readonly HealthCheck[] = [];
  return Selection.of(rows).map((row) => {
    // The instances of a node follow each other in the table.
    if (row.node !== name) {
      name = row.node;
      node = nodeByName(reader, name);
      nodeChecks = checksOf(reader, name, '');
    }
    if (node === undefined || !hasMeta(node.Meta, nodeMeta)) return undefined;
    const own = checksOf(reader, row.node, row.service.ID);
    const isServer = row.service.ID === CONSUL_SERVICE;
    const checks = isServer ? own.filter(({ Type }) => Type !== FEDERATION_CHECK) : own;
    if (nodeChecks.length > COPIED_CHECKS_MAX)
      return sharing(node, row.service, nodeChecks, checks);
    const all = nodeChecks.length === 0 ? checks : [...nodeChecks, ...checks];
    return { Node: node, Service: row.service, Checks: all };
  });
}

/** The most checks of a node that each of its instances keeps in a list of its own. */
const COPIED_CHECKS_MAX = 64;

/** Joins the checks only while they are read: a list may keep thousands of instances of the node. */
function sharing(
  node: Node,
  service: ServiceRow['service'],
  ofNode: readonly HealthCheck[],
  own: readonly HealthCheck[],
): CheckServiceNode {
  return {
    Node: node,
    Service: service,
    get Checks() {
      return ofNode.concat(own);
    },
  };
}

/** Checks of one instance, or of the node itself when `serviceId` is empty. */
export function checksOf(reader: StoreReader, node: string, serviceId: string): HealthCheck[] {
  const key = compoundKey(nameKey(node), nameKey(serviceId));
  return reader.lookup(checksTable.by.nodeService, key);
}

/** All checks on a node, its services' included. */
export function nodeChecks(reader: StoreReader, node: string): Indexed<readonly HealthCheck[]> {
  const result = reader.scan(checksTable, onNode(node));
  return { index: maxIndex(reader.unwatched, checksTable.name), result };
}

/** What a list of checks changes with, without and with a filter by the meta pairs of nodes. */
const CHECKS = [checksTable.name];
const CHECKS_AND_NODES = [checksTable.name, nodesTable.name];

/** Checks of a service's instances, read lazily. */
export function serviceChecks(
  reader: StoreReader,
  service: string,
  options: { readonly nodeMeta?: TextMap | null } = {},
): Indexed<Iterable<HealthCheck>> {
  const filtered = options.nodeMeta && Object.keys(options.nodeMeta).length > 0;
  const changesWith = filtered ? CHECKS_AND_NODES : CHECKS;
  const checks = foundByNode(reader, checksTable.by.service, nameKey(service), changesWith);
  if (!filtered) return { index: maxIndex(reader.unwatched, checksTable.name), result: checks };
  // Evicts a cached answer: a check keeps the former name of its instance, whose index may stay.
  reader.unwatched.indexRow(nodesTable.name);
  const index = serviceIndex(reader, service, true, 'health');
  return { index, result: ofNodesWith(reader.unwatched, checks, options.nodeMeta) };
}

/** Checks with this status, read lazily; `any` matches all. */
export function checksInState(
  reader: StoreReader,
  state: string,
  options: { readonly nodeMeta?: TextMap | null } = {},
): Indexed<Iterable<HealthCheck>> {
  const filtered = options.nodeMeta && Object.keys(options.nodeMeta).length > 0;
  const changesWith = filtered ? CHECKS_AND_NODES : CHECKS;
  const checks =
    state === HEALTH_ANY
      ? allByNode(reader, checksTable, changesWith)
      : foundByNode(reader, checksTable.by.status, state, changesWith);
  if (!filtered) return { index: maxIndex(reader.unwatched, checksTable.name), result: checks };
  const index = Math.max(
    maxIndex(reader.unwatched, checksTable.name),
    maxIndex(reader, nodesTable.name),
  );
  return { index, result: ofNodesWith(reader.unwatched, checks, options.nodeMeta) };
}

/** A node with its services and checks; empty for an unknown node. */
export function nodeInfo(reader: StoreReader, node: string): Indexed<readonly NodeInfo[]> {
  const row = nodeByName(reader, node);
  const index = maxIndex(reader.unwatched, nodesTable.name, servicesTable.name, checksTable.name);
  return { index, result: row === undefined ? [] : [infoOf(reader, row.Node)] };
}

/** All nodes with their services and checks, joined lazily. */
export function nodeDump(reader: StoreReader): Indexed<Iterable<NodeInfo>> {
  const index = maxIndex(reader, nodesTable.name, servicesTable.name, checksTable.name);
  const quiet = reader.unwatched;
  const nodes = Selection.of(quiet.rows(nodesTable));
  return { index, result: nodes.map(({ Node }) => infoOf(quiet, Node)) };
}

function infoOf(reader: StoreReader, name: string): NodeInfo {
  const node = nodeByName(reader, name);
  return {
    ID: node?.ID ?? '',
    Node: node?.Node ?? name,
    Address: node?.Address ?? '',
    PeerName: node?.PeerName ?? '',
    TaggedAddresses: node?.TaggedAddresses ?? null,
    Meta: node?.Meta ?? null,
    Services: reader.scan(servicesTable, onNode(name)).map((row) => row.service),
    Checks: reader.scan(checksTable, onNode(name)),
  };
}

/** Every instance with its node and checks. They are joined during each iteration. */
export function serviceDump(reader: StoreReader): Indexed<Iterable<CheckServiceNode>> {
  const changesWith = [nodesTable.name, servicesTable.name, checksTable.name];
  const quiet = reader.unwatched;
  const rows = Selection.byNode(
    { [Symbol.iterator]: () => quiet.rows(servicesTable)[Symbol.iterator]() },
    { changesWith, on: (node) => rowsOfPart(quiet, servicesTable, node) },
  );
  return { index: maxIndex(reader, ...changesWith), result: joined(quiet, rows) };
}

/** Every instance of a kind (`''` is a typical service) with its node and checks. */
export function serviceDumpByKind(
  reader: StoreReader,
  kind: string,
): Indexed<readonly CheckServiceNode[]> {
  const { index, result } = instancesOfKind(reader, kind);
  return { index, result: [...result] };
}

/** The same, joined lazily. */
export function instancesOfKind(
  reader: StoreReader,
  kind: string,
): Indexed<Selection<CheckServiceNode>> {
  const index = maxIndex(reader, kindRowName(kind));
  const rows = foundByNode(reader.unwatched, servicesTable.by.kind, kind, [kindRowName(kind)]);
  return { index, result: joined(reader.unwatched, rows) };
}

function ofNodesWith(
  reader: StoreReader,
  checks: Iterable<HealthCheck>,
  nodeMeta: TextMap | null | undefined,
): Selection<HealthCheck> {
  const isWanted = onNodesWith(reader, nodeMeta);
  return Selection.of(checks).filter((check) => isWanted(check.Node));
}
