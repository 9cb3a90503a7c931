/** `Catalog.*` on a server. */

import type { DCSpecificRequest } from '../../model/blocks.ts';
import {
  DeregisterRequest,
  type Node,
  type NodeService,
  type NodeServices,
  RegisterRequest,
  type ServiceNode,
  type ServiceSpecificRequest,
} from '../../model/catalog/catalog.ts';
import {
  NODE_FIELDS,
  NODE_SERVICE_FIELDS,
  SERVICE_NODE_FIELDS,
} from '../../model/filter/fields.ts';
import type { OfPeer } from '../../model/peering/peer-name.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/catalog.ts';
import { seesNode, seesOnNode, seesService } from '../../rpc/visible.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { followedLists } from '../../state/store/followed-lists.ts';
import {
  gatewayServices,
  listNodes,
  listServices,
  nodeServiceList,
  nodeServices,
  Selection,
  type StoreReader,
  serviceNodes,
  serviceNodesAt,
} from '../../state/store/index.ts';
import { after } from '../../world/maybe-promise.ts';
import { sortedTexts } from '../../world/sorted-texts.ts';
import type { Steps } from '../../world/turns.ts';
import { applyFor } from '../history/authors.ts';
import { preparedRegistration, refusePeer, requireKnownCheck } from './catalog-write.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { answerList, collected, followed } from './list.ts';
import { inCatalogRow, inService, withMergedSettings } from './merged-settings.ts';
import { answerRead, questionOf, withSteps } from './read.ts';
import {
  type Filterable,
  NO_FILTER,
  prepareCatalogFilter,
  type ReadFilter,
} from './read-filter.ts';

type CatalogDeps = WriteDeps & Needs<'datacenters' | 'lanMembers'>;

export function catalogEndpoints(deps: CatalogDeps): readonly ServedMethod[] {
  return [...catalogWrites(deps), ...catalogLists(deps), ...catalogNodeReads(deps)];
}

function catalogWrites(deps: CatalogDeps): readonly ServedMethod[] {
  return [
    serve(method.CATALOG_REGISTER, async (request, origin) => {
      const prepared = preparedRegistration(request);
      for (const check of prepared.Checks ?? []) requireKnownCheck(deps, check);
      const raftApply = applyFor(deps, request, origin);
      await raftApply(COMMAND_TYPES.Register, RegisterRequest, prepared);
      return {};
    }),
    serve(method.CATALOG_DEREGISTER, async (request, origin) => {
      if (request.Node === '') throw new RpcError('Must provide node');
      refusePeer(request);
      const raftApply = applyFor(deps, request, origin);
      await raftApply(COMMAND_TYPES.Deregister, DeregisterRequest, request);
      return {};
    }),
  ];
}

/** Estimated size of a service name with its tags, bytes. */
const SERVICE_BYTES = 128;

function catalogLists(deps: CatalogDeps): readonly ServedMethod[] {
  return [
    serve(method.CATALOG_LIST_DATACENTERS, async () => deps.datacenters()),

    serve(method.CATALOG_LIST_NODES, (request, origin) =>
      answerList<'Nodes', Node>(deps, request, origin, {
        as: 'Nodes',
        fields: NODE_FIELDS,
        sees: seesNode,
        nodeOf: ({ Node }) => Node,
        question: questionOf('nodes', request.NodeMetaFilters),
        rows: (reader) => listNodes(reader, { nodeMeta: request.NodeMetaFilters }),
      }),
    ),

    serve(method.CATALOG_LIST_SERVICES, (request, origin) =>
      after(prepareCatalogFilter(deps, request, origin, NAMED_INSTANCES), (filter) => {
        const { question, names } = serviceNames(deps, request, filter);
        const read = (reader: StoreReader) => {
          const { index, result } = names(reader);
          return { index, result: tagsOf(result) };
        };
        return answerRead(deps, request, origin, read, {
          question,
          bytesOf: ({ Services }) => Services.size * SERVICE_BYTES,
        });
      }),
    ),

    serve(method.CATALOG_SERVICE_LIST, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = serviceNames(deps, request, NO_FILTER).names(reader);
        return { index, result: namesOf(result) };
      }),
    ),

    serve(method.CATALOG_SERVICE_NODES, (request, origin) => {
      if (request.ServiceName === '' && request.ServiceAddress === '') {
        throw new RpcError('Must provide service name');
      }
      return answerList<'ServiceNodes', ServiceNode>(deps, request, origin, {
        as: 'ServiceNodes',
        fields: SERVICE_NODE_FIELDS,
        sees: seesOnNode,
        nodeOf: ({ Node }) => Node,
        question: instancesQuestion('merged instances', request),
        rows: (reader) => {
          const found = instancesFor(reader, request);
          return request.MergeCentralConfig
            ? withMergedSettings(reader, found, inCatalogRow)
            : found;
        },
      });
    }),

    serve(method.CATALOG_GATEWAY_SERVICES, async (request, origin) => {
      if (request.ServiceName === '') throw new RpcError('Must provide gateway name');
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = gatewayServices(reader, request.ServiceName);
        return { index, result: { Services: result.length === 0 ? null : result } };
      });
    }),
  ];
}

/** The list of names needs no right to the nodes of their instances. */
const NAMED_INSTANCES: Filterable<ServiceNode> = {
  fields: SERVICE_NODE_FIELDS,
  sees: (may, { ServiceName }) => seesService(may, ServiceName),
};

const SERVICES_OF_NODE: Filterable<NodeService> = {
  fields: NODE_SERVICE_FIELDS,
  sees: (may, { Service }) => seesService(may, Service),
};

type NamesWithTags = Steps<readonly (readonly [string, readonly string[]])[]>;

function serviceNames(
  deps: CatalogDeps,
  request: OfPeer<DCSpecificRequest>,
  { passes, key }: ReadFilter<ServiceNode>,
) {
  const { NodeMetaFilters: nodeMeta, PeerName: peer = '' } = request;
  const question = questionOf('services', nodeMeta, key);
  const names = (reader: StoreReader) => {
    const view = deps.store.view();
    const { index, result: list } = listServices(reader, {
      nodeMeta,
      passes,
      follow: (name, rows) =>
        followed(
          deps,
          { question: questionOf('counted instances', question, name), peer, view },
          { rows, passes: null, nodeOf: ({ node }) => node },
        ),
    });
    return { index, result: followedLists(deps.store).read({ question, peer, view, list }) };
  };
  return { question, names };
}

/** Names that are added to a map in one step. */
const NAMES_IN_STEP = 256;

function* tagsOf(services: NamesWithTags) {
  const Services = new Map<string, readonly string[]>();
  for (const [name, tags] of yield* services) {
    if (Services.set(name, tags).size % NAMES_IN_STEP === 0) yield;
  }
  return { Services };
}

function* namesOf(services: NamesWithTags) {
  const names = yield* sortedTexts((yield* services).map(([name]) => name));
  const named = Selection.of(names).map((Name) => ({ Name }));
  return { Services: yield* named.collect() };
}

/** An address takes precedence over the service name, except for Connect. */
function instancesFor(reader: StoreReader, request: ServiceSpecificRequest) {
  const { ServiceName: service, ServiceAddress: address, Connect: connect } = request;
  const { NodeMetaFilters: nodeMeta } = request;
  if (address !== '' && !connect) return serviceNodesAt(reader, address, nodeMeta);
  return serviceNodes(reader, { service, tags: wantedTags(request), connect, nodeMeta });
}

/** The guard removes all services of such a node, so they need no filter. Imports have one right for both. */
function isHiddenNode(
  { PeerName }: OfPeer<object>,
  { rights }: RpcOrigin,
  node: Node | null,
): boolean {
  return rights !== undefined && node !== null && !PeerName && !seesNode(rights, node);
}

function catalogNodeReads(deps: CatalogDeps): readonly ServedMethod[] {
  return [
    serve(method.CATALOG_NODE_SERVICES, async (request, origin) => {
      if (request.Node === '') throw new RpcError('Must provide node');
      const { passes } = await prepareCatalogFilter(deps, request, origin, SERVICES_OF_NODE);
      type Found = { readonly NodeServices: NodeServices | null };
      return answerRead<Found>(deps, request, origin, (reader) => {
        const { index, result } = nodeServices(reader, request.Node);
        if (result === null) return { index, result: { NodeServices: null } };
        const found = collected(
          Object.entries(result.Services ?? {}),
          passes && !isHiddenNode(request, origin, result.Node) ? ([, one]) => passes(one) : null,
        );
        return {
          index,
          result: withSteps(found, (kept) => ({
            NodeServices: { Node: result.Node, Services: Object.fromEntries(kept) },
          })),
        };
      });
    }),

    serve(method.CATALOG_NODE_SERVICE_LIST, async (request, origin) => {
      if (request.Node === '') throw new RpcError('Must provide node');
      const { passes } = await prepareCatalogFilter(deps, request, origin, SERVICES_OF_NODE);
      return answerRead(deps, request, origin, (reader) => {
        const { index: own, result } = nodeServiceList(reader, request.Node);
        const found = { index: own, result: result.Services ?? [] };
        const { index, result: all } = request.MergeCentralConfig
          ? withMergedSettings(reader, found, inService)
          : found;
        const tested = isHiddenNode(request, origin, result.Node) ? null : passes;
        const reply = withSteps(collected([...all], tested), (kept) => {
          // In Go an empty result is nil, unless a filter has created a new list.
          const Services = kept.length === 0 && request.Filter === '' ? null : kept;
          return { NodeServices: { Node: result.Node, Services } };
        });
        return { index, result: reply };
      });
    }),
  ];
}

/** The cache key of a list of instances: `list`, and all in the request that it depends on. */
export function instancesQuestion(
  list: 'instances' | 'merged instances',
  request: ServiceSpecificRequest,
): string {
  const { ServiceName, ServiceAddress, NodeMetaFilters, Connect, Ingress, TagFilter } = request;
  const { HealthFilterType: health, MergeCentralConfig: merged } = request;
  const plain = !Connect && !Ingress && !TagFilter && !merged;
  // Most requests give only a name. JSON would take a tenth of the time of their responses.
  if (ServiceAddress === '' && NodeMetaFilters === null && plain) {
    return `${list} ${health} ${ServiceName}`;
  }
  const kinds = [Connect, Ingress, TagFilter, health, merged];
  return questionOf(list, ServiceName, ServiceAddress, NodeMetaFilters, kinds, wantedTags(request));
}

/** Tags that must all match. Clients before 1.3 send a single one. */
export function wantedTags(request: ServiceSpecificRequest): readonly string[] | null {
  if (!request.TagFilter) return null;
  if (request.ServiceTags !== null && request.ServiceTags.length > 0) return request.ServiceTags;
  return request.ServiceTag === '' ? null : [request.ServiceTag];
}
