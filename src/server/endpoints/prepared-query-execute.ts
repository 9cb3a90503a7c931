/** Executes a prepared query: on local instances, nearest first, else in remote datacenters. */

import { textOf } from '../../base/errors/text.ts';
import { bytesText } from '../../base/text/bytes.ts';
import type { QuerySource } from '../../model/blocks.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { failoverTargets, withoutTargets } from '../../model/prepared-query/failover.ts';
import {
  type PreparedQuery,
  PreparedQueryExecuteRemoteRequest,
  type PreparedQueryExecuteRequest,
  type PreparedQueryExecuteResponse,
} from '../../model/prepared-query/prepared-query.ts';
import { RpcError, type RpcOrigin } from '../../rpc/method.ts';
import { PREPARED_QUERY_EXECUTE_REMOTE } from '../../rpc/methods/prepared-query.ts';
import { importRights } from '../../rpc/peer-reads.ts';
import { seesInstance } from '../../rpc/visible.ts';
import { listNodes } from '../../state/store/index.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { queryInstances } from '../../state/store/read/query-instances.ts';
import { objectBytes } from '../../state/store/size.ts';
import { heapBytesMax } from '../../world/heap.ts';
import { inTurns } from '../../world/turns.ts';
import type { Needs, ReadDeps } from './deps.ts';
import { sortNear } from './near.ts';
import { queryMeta } from './read.ts';

/** The requesting node is moved to the front only if it is among this many nearest instances. */
const OWN_NODE_DEPTH = 10;
/** What an answer may repeat of its nodes: so many bytes, or this part of the heap if that is more. */
const REPEATED_BYTES = 64 * 1024 * 1024;
const REPEATED_PART_OF_HEAP = 1 / 8;

interface Options {
  readonly Limit: number;
  readonly Connect: boolean;
  readonly Token: string;
}

export interface ExecuteDeps extends ReadDeps, Needs<'acls' | 'rpc' | 'log' | 'datacenters'> {
  /** Whether the link to a datacenter is down. */
  isCutOff(datacenter: string): boolean;
}

/** Instances of this datacenter in random order. */
export async function executeHere(
  deps: ExecuteDeps,
  query: PreparedQuery,
  options: Options,
): Promise<PreparedQueryExecuteResponse> {
  const { Limit } = options;
  const found = await visibleInstances(deps, query, options);
  return answered(deps, query, limited(shuffled(deps, found), Limit));
}

/** Instances that the query's token may see, or the caller's token if the query has none. */
async function visibleInstances(
  { acls, store, clock }: ExecuteDeps,
  query: PreparedQuery,
  { Connect, Token }: Options,
): Promise<readonly CheckServiceNode[]> {
  const { Peer } = query.Service;
  const found = queryInstances(catalogReader(store.view(), Peer), query.Service, Connect);
  const own = acls === null ? null : await acls.resolve(query.Token || Token);
  const may = own !== null && Peer !== '' ? importRights(own) : own;
  const visible = may === null ? found : found.filter((one) => seesInstance(may, one));
  return inTurns(visible.collect(), clock);
}

/** The same, sorted by distance. If there are no instances, the result of a remote datacenter. */
export async function executeWithFailover(
  deps: ExecuteDeps,
  query: PreparedQuery,
  request: PreparedQueryExecuteRequest,
  origin: RpcOrigin,
): Promise<PreparedQueryExecuteResponse> {
  const view = catalogReader(deps.store.view(), query.Service.Peer);
  const found = shuffled(deps, await visibleInstances(deps, query, request));
  const source = sortSource(deps, query, request);
  const near = await inTurns(sortNear(view, source, deps.datacenter, found, nodeOf), deps.clock);
  const isHere = source.Datacenter === deps.datacenter && query.Service.Peer === '';
  const own = isHere ? ownFirst(near, source.Node) : near;
  const here = answered(deps, query, limited(own, request.Limit));
  return own.length > 0 ? here : failedOver(deps, query, request, here, origin);
}

function answered(
  deps: ExecuteDeps,
  query: PreparedQuery,
  nodes: readonly CheckServiceNode[],
): PreparedQueryExecuteResponse {
  requireFewRepeats(nodes);
  return {
    Service: query.Service.Service,
    // In Go an empty list of checks is nil.
    Nodes: nodes.map((one) => (one.Checks?.length === 0 ? { ...one, Checks: null } : one)),
    DNS: query.DNS,
    Datacenter: query.Service.Peer === '' ? deps.datacenter : '',
    PeerName: query.Service.Peer,
    Failovers: 0,
    ...queryMeta(deps, 0),
  };
}

/** Each instance repeats its node and the checks of that, and this answer is encoded at once. */
function requireFewRepeats(instances: readonly CheckServiceNode[]): void {
  /** The size of each node that has appeared; 0 until it is repeated. */
  const sizes = new Map<CheckServiceNode['Node'], number>();
  let repeated = 0;
  for (const one of instances) {
    let bytes = sizes.get(one.Node);
    if (bytes === 0)
      bytes = objectBytes([one.Node, one.Checks?.filter(({ ServiceID }) => ServiceID === '')]);
    sizes.set(one.Node, bytes ?? 0);
    repeated += bytes ?? 0;
  }
  if (repeated <= REPEATED_BYTES) return;
  const max = Math.max(REPEATED_BYTES, heapBytesMax() * REPEATED_PART_OF_HEAP);
  if (repeated <= max) return;
  throw new RpcError(
    `the answer of this query is too large: its instances repeat more than ${bytesText(max)} of their nodes and the checks of those. Ask for fewer with ?limit, or give the nodes fewer checks`,
  );
}

function nodeOf(entry: CheckServiceNode): string {
  return entry.Node?.Node ?? '';
}

function limited<T>(rows: readonly T[], limit: number): readonly T[] {
  return limit > 0 ? rows.slice(0, limit) : rows;
}

/** Fisher–Yates shuffle, which spreads the load over the instances. */
function shuffled<T>({ random }: ExecuteDeps, rows: readonly T[]): readonly T[] {
  const order = [...rows];
  for (let at = order.length - 1; at > 0; at--) {
    const other = Math.floor(random.float() * (at + 1));
    [order[at], order[other]] = [order[other] as T, order[at] as T];
  }
  return order;
}

/** Where distances are measured from: the source in the request, else `Near` of the query. */
function sortSource(
  deps: ExecuteDeps,
  query: PreparedQuery,
  { Source, Agent }: PreparedQueryExecuteRequest,
): QuerySource {
  const node = Source.Node || query.Service.Near;
  return {
    ...Source,
    Datacenter: Source.Datacenter || Agent.Datacenter,
    Node: node === '_agent' ? Agent.Node : node === '_ip' ? nodeAt(deps, Source.Ip) : node,
  };
}

/** The node with this address; `''` when none has it. */
function nodeAt(deps: ExecuteDeps, address: string): string {
  if (address === '') return '';
  for (const node of listNodes(deps.store.view()).result) {
    if (node.Address === address) return node.Node;
  }
  return '';
}

/**
 * Puts the requesting node first if it is among the nearest, because distances are only estimates.
 */
function ownFirst(near: readonly CheckServiceNode[], node: string): readonly CheckServiceNode[] {
  const at = node === '' ? -1 : near.findIndex((entry) => nodeOf(entry) === node);
  if (at <= 0 || at >= OWN_NODE_DEPTH) return near;
  const order = [...near];
  [order[0], order[at]] = [order[at] as CheckServiceNode, order[0] as CheckServiceNode];
  return order;
}

/** Queries one datacenter or peer after the other until one has instances. */
async function failedOver(
  deps: ExecuteDeps,
  query: PreparedQuery,
  request: PreparedQueryExecuteRequest,
  here: PreparedQueryExecuteResponse,
  origin: RpcOrigin,
): Promise<PreparedQueryExecuteResponse> {
  // One that is cut off must not take a place among the nearest. Its link has logged why.
  const others = deps
    .datacenters()
    .filter((name) => name !== deps.datacenter && !deps.isCutOff(name));
  let reply = here;
  let failovers = 0;
  const Failover = withoutTargets(query.Service.Failover);
  for (const { Peer, Datacenter: datacenter } of failoverTargets(query.Service.Failover, others)) {
    failovers += 1;
    const Service = { ...query.Service, Failover, Peer };
    if (Peer !== '') {
      reply = await executeHere(deps, { ...query, Service }, request);
      if ((reply.Nodes ?? []).length > 0) break;
      continue;
    }
    const remote = PreparedQueryExecuteRemoteRequest.of({
      ...request,
      Datacenter: datacenter,
      // Older servers refuse `Targets`.
      Query: { ...query, Service },
    });
    try {
      reply = await deps.rpc.call(PREPARED_QUERY_EXECUTE_REMOTE, remote, origin.signal);
    } catch (error) {
      deps.log.warn('a datacenter could not be asked for the instances of a prepared query', {
        datacenter,
        service: query.Service.Service,
        error: textOf(error),
      });
      continue;
    }
    if ((reply.Nodes ?? []).length > 0) break;
  }
  return { ...reply, Failovers: failovers };
}
