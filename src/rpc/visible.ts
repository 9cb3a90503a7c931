/** Decides which rows of a response a token may see. */

import type { Authorizer } from '../acl/authorizer.ts';
import { HIDDEN_SECRET } from '../acl/builtin.ts';
import type {
  CheckServiceNode,
  GatewayService,
  IndexedNodeDump,
  NodeInfo,
  NodeService,
  NodeServiceList,
  NodeServices,
  ServiceInfo,
} from '../model/catalog/catalog.ts';
import type { HealthCheck } from '../model/catalog/health-check.ts';
import type { ServiceTopology } from '../model/catalog/topology.ts';
import type { DatacenterIndexedCheckServiceNodes } from '../model/federation/federation-state.ts';
import { NODE_INFO_FIELDS } from '../model/filter/fields.ts';
import { compileFilterInSteps } from '../model/filter/filter.ts';
import type { Intention } from '../model/intention/intention.ts';
import type { PreparedQuery } from '../model/prepared-query/prepared-query.ts';
import { Selection } from '../state/store/selection.ts';
import type { Steps } from '../world/turns.ts';
import { shownRows } from './needs.ts';

/** Anything that belongs to a node: its own row, a coordinate. */
export function seesNode(may: Authorizer, { Node }: { readonly Node: string }): boolean {
  return may.allows('node:read', Node);
}

/** Rows that belong to no service need no right to one. */
export function seesService(may: Authorizer, service: string): boolean {
  return service === '' || may.allows('service:read', service);
}

/** A service on a node, or one of its checks. Checks of the node need no right to a service. */
export function seesOnNode(
  may: Authorizer,
  row: { readonly Node: string; readonly ServiceName: string },
): boolean {
  return seesNode(may, row) && seesService(may, row.ServiceName);
}

export function seesInstance(may: Authorizer, { Node, Service }: CheckServiceNode): boolean {
  return may.allows('node:read', Node?.Node ?? '') && seesService(may, Service?.Service ?? '');
}

export function seesSession(may: Authorizer, { Node }: { readonly Node: string }): boolean {
  return may.allows('session:read', Node);
}

/** The right to the gateway was checked before, because the request names it. */
export function seesBehindGateway(may: Authorizer, { Service }: GatewayService): boolean {
  return may.allows('service:read', Service.Name);
}

export function seesServiceName(may: Authorizer, { Name }: { readonly Name: string }): boolean {
  return may.allows('service:read', Name);
}

export function seesServiceInfo(
  may: Authorizer,
  { GatewayService: link, Node }: ServiceInfo,
): boolean {
  const names = [link?.Gateway.Name ?? '', link?.Service.Name ?? ''];
  return names.every((name) => seesService(may, name)) && (Node === null || seesNode(may, Node));
}

/** The right to read intentions of the source or of the destination is enough. */
export function seesIntention(may: Authorizer, one: Intention): boolean {
  return [one.SourceName, one.DestinationName].some(
    (name) => name !== '' && may.allows('intention:read', name),
  );
}

/** One node with its services by ID. */
export function shownByIds(node: NodeServices | null, may: Authorizer): NodeServices | null {
  if (node === null || !seesNode(may, { Node: node.Node?.Node ?? '' })) return null;
  const services = Object.entries(node.Services ?? {}).filter(([, { Service }]) =>
    seesService(may, Service),
  );
  return { ...node, Services: Object.fromEntries(services) };
}

export function shownList(node: NodeServiceList, may: Authorizer): NodeServiceList {
  if (node.Node === null || !seesNode(may, node.Node)) return { Node: null, Services: null };
  return { ...node, Services: kept(node.Services, ({ Service }) => seesService(may, Service)) };
}

/**
 * The nodes, with the services and checks that the token may see. `filter` is applied to that: which
 * nodes pass would otherwise tell about hidden services.
 */
export function* shownDump(
  reply: IndexedNodeDump,
  may: Authorizer,
  filter = '',
): Steps<IndexedNodeDump> {
  const { passes } = yield* compileFilterInSteps<NodeInfo>(filter, NODE_INFO_FIELDS);
  const shown = Selection.of(reply.Dump ?? []).map((info) => shownNodeInfo(may, info) ?? undefined);
  return { ...reply, Dump: yield* shown.filter(passes).collect() };
}

/**
 * A node with the services and checks that the token may see; `null` if it may not see the node.
 */
function shownNodeInfo(may: Authorizer, info: NodeInfo): NodeInfo | null {
  if (!seesNode(may, info)) return null;
  return {
    ...info,
    Services: kept(info.Services, ({ Service }: NodeService) => seesService(may, Service)),
    Checks: kept(info.Checks, ({ ServiceName }: HealthCheck) => seesService(may, ServiceName)),
  };
}

/** Instances by datacenter, without datacenters of which the token may see none. */
export function* shownDatacenters(
  nodes: DatacenterIndexedCheckServiceNodes['DatacenterNodes'],
  may: Authorizer,
): Steps<DatacenterIndexedCheckServiceNodes['DatacenterNodes']> {
  const shown: Record<string, readonly CheckServiceNode[]> = {};
  for (const [name, instances] of Object.entries(nodes ?? {})) {
    const left = yield* shownRows(instances, (one) => seesInstance(may, one));
    if (left !== null && [...left].length > 0) shown[name] = [...left];
  }
  return shown;
}

export interface ShownTopology {
  readonly topology: ServiceTopology;
  /** Whether anything was left out. */
  readonly filtered: boolean;
}

export function shownTopology(may: Authorizer, topology: ServiceTopology): ShownTopology {
  const seen = (rows: ServiceTopology['Upstreams']): ServiceTopology['Upstreams'] =>
    rows?.filter((one) => seesInstance(may, one)) ?? rows;
  const [Upstreams, Downstreams] = [seen(topology.Upstreams), seen(topology.Downstreams)];
  const filtered =
    Upstreams?.length !== topology.Upstreams?.length ||
    Downstreams?.length !== topology.Downstreams?.length;
  return { topology: { ...topology, Upstreams, Downstreams }, filtered };
}

/** The name that rules apply to. Queries without one belong to their session. */
export function ruledName({ Name, Template }: PreparedQuery): string | undefined {
  return Name !== '' || Template.Type !== '' ? Name : undefined;
}

/** The query as the token may see it; `null` if it may not see it. */
export function shownQuery(
  may: Authorizer,
  query: PreparedQuery,
  nameless: 'shown' | 'hidden',
): PreparedQuery | null {
  if (may.allows('acl:write')) return query;
  const name = ruledName(query);
  const seen = name === undefined ? nameless === 'shown' : may.allows('query:read', name);
  if (!seen) return null;
  return query.Token === '' ? query : { ...query, Token: HIDDEN_SECRET };
}

function kept<Row>(rows: Iterable<Row> | null, passes: (row: Row) => boolean): Row[] | null {
  return rows === null ? null : [...rows].filter(passes);
}
