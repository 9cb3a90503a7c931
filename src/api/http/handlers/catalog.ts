/** `/v1/catalog/…` */

import type { NodeServiceList, NodeServices } from '../../../model/catalog/catalog.ts';
import { instanceViolation } from '../../../model/envoy/instances.ts';
import {
  list,
  longMap,
  nullable,
  object,
  sequence,
  str,
  textMap,
} from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/catalog.ts';
import type { HttpContext } from '../context.ts';
import { deregisterInput, registerInput } from '../json/bodies.ts';
import {
  catalogServiceJson,
  gatewayServiceJson,
  nodeJson,
  nodeServiceJson,
} from '../json/objects.ts';
import { HttpError, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import {
  datacenterOf,
  nodeMetaFilters,
  peerField,
  querySource,
  readOptions,
  refuseNamespace,
  requestToken,
} from '../options.ts';
import { CACHED, flag, LIST_FILTER, NEAR, PEER, texts } from '../parameters.ts';
import { type Asked, call, given, read, TRUE } from '../plain-operations.ts';
import { cacheHeaders, withDefaultToken } from '../read.ts';
import { isAbroad, reachable, wanNode, wanService, wanServiceNode } from '../wan-addresses.ts';

const gatewayServicesJson = sequence(gatewayServiceJson, 'null');
const datacentersJson = list(str);
const nodesJson = sequence(nodeJson);
const servicesJson = textMap(list(str), '{}');
const catalogServicesJson = sequence(catalogServiceJson);
const nodeServicesJson = nullable(
  object<NodeServices>({ Node: nullable(nodeJson), Services: longMap(nodeServiceJson, '{}') }),
);
const nodeServiceListJson = object<NodeServiceList>({
  Node: nullable(nodeJson),
  Services: sequence(nodeServiceJson, 'null'),
});

const MERGE = 'merge-central-config';
const CATALOG_READ = { failedMeta: 'sent', consistency: 'sent' } as const;

export const OF_NODE = { ...LIST_FILTER, ...PEER };
export const BY_NODE = { ...OF_NODE, 'node-meta': texts('Only nodes with this `key:value`.') };
const MERGED = { [MERGE]: flag('Add the defaults from config entries.') };
export const INSTANCES = {
  ...BY_NODE,
  ...NEAR,
  tag: texts('Only instances with this tag.'),
  ...MERGED,
};

export const CATALOG_ROUTES = [
  ...routesOf({
    'PUT /v1/catalog/register': call({
      says: 'Writes a node, with a service and checks, to the catalog.',
      rpc: method.CATALOG_REGISTER,
      body: registerInput,
      fields: (asked) => {
        const refused = asked.body.Service && instanceViolation(asked.body.Service);
        if (refused !== null) throw new HttpError(400, `Invalid service: ${refused}`);
        return completedBody(asked);
      },
      reply: TRUE,
    }),
    'PUT /v1/catalog/deregister': call({
      says: 'Removes a node, a service or a check from the catalog.',
      rpc: method.CATALOG_DEREGISTER,
      body: deregisterInput,
      fields: (asked) => {
        if (!asked.body.PeerName) return completedBody(asked);
        throw new HttpError(400, 'Only a peer removes what it exports: leave PeerName empty');
      },
      reply: TRUE,
    }),
    'GET /v1/catalog/datacenters': {
      says: 'Lists the datacenters, the nearest first.',
      parameters: CACHED,
      rpc: method.CATALOG_LIST_DATACENTERS,
      reply: datacentersJson,
      handler: datacenters,
    },
    'GET /v1/catalog/nodes': read({
      ...CATALOG_READ,
      says: 'Lists the nodes.',
      parameters: { ...BY_NODE, ...NEAR },
      rpc: method.CATALOG_LIST_NODES,
      fields: nodeFields,
      reply: nodesJson,
      shows: ({ Nodes }, http, context) => reachable(http, context, Nodes, wanNode),
    }),
  }),
  ...routesOf(
    {
      'GET /v1/catalog/services': read({
        ...CATALOG_READ,
        says: 'Lists the names of the services, with their tags.',
        parameters: { ...BY_NODE, 'names-only': flag('Leave out the tags.') },
        cached: 'offered',
        rpc: method.CATALOG_LIST_SERVICES,
        fields: nodeFields,
        reply: servicesJson,
        shows: ({ Services }, { query }) =>
          Services && query.has('names-only')
            ? new Map(Array.from(Services.keys(), (name) => [name, []]))
            : Services,
      }),
      'GET /v1/catalog/service/{service}': instances('plain', 'Lists the instances of a service.'),
      'GET /v1/catalog/connect/{service}': instances(
        'connect',
        'Lists the instances by which the mesh reaches a service.',
      ),
      'GET /v1/catalog/node/{node}': read({
        ...CATALOG_READ,
        says: 'Shows a node with its services by ID; `null` if there is none.',
        parameters: OF_NODE,
        rpc: method.CATALOG_NODE_SERVICES,
        fields: ({ name, http }) => ({ Node: given(name, 'node name'), ...peerField(http) }),
        reply: nodeServicesJson,
        shows: ({ NodeServices: found }, http, context) => {
          if (found === null || !isAbroad(http, context)) return found;
          const services = Object.entries(found.Services ?? {}).map(([id, one]) => [
            id,
            wanService(one),
          ]);
          return {
            Node: found.Node && wanNode(found.Node),
            Services: Object.fromEntries(services) as NodeServices['Services'],
          };
        },
      }),
      'GET /v1/catalog/node-services/{node}': read({
        ...CATALOG_READ,
        says: 'Shows a node with the list of its services.',
        parameters: { ...OF_NODE, ...MERGED },
        rpc: method.CATALOG_NODE_SERVICE_LIST,
        fields: ({ name, http }) => ({
          Node: given(name, 'node name'),
          MergeCentralConfig: http.query.has(MERGE),
          ...peerField(http),
        }),
        reply: nodeServiceListJson,
        shows: ({ NodeServices: found }, http, context) => ({
          Node: found.Node && isAbroad(http, context) ? wanNode(found.Node) : found.Node,
          Services: reachable(http, context, found.Services, wanService),
        }),
      }),
      'GET /v1/catalog/gateway-services/{gateway}': read({
        ...CATALOG_READ,
        says: 'Lists the services that are bound to a gateway; `null` if there are none.',
        rpc: method.CATALOG_GATEWAY_SERVICES,
        fields: ({ http, context, name }) =>
          serviceFields(http, context, given(name, 'gateway name'), 'plain'),
        reply: gatewayServicesJson,
        shows: ({ Services }) => Services,
      }),
    },
    { check: refuseNamespace },
  ),
];

async function datacenters(http: HttpRequest, context: HttpContext) {
  const read = withDefaultToken(readOptions(http, context.agent.own), context);
  const fetch = async (_minIndex: number, signal: AbortSignal) => ({
    value: await context.rpc.call(method.CATALOG_LIST_DATACENTERS, read.options, signal),
    index: 0,
  });
  if (read.cache === null || context.reads?.cache === 'unused') {
    const { value } = await fetch(0, http.signal);
    return jsonAnswer(datacentersJson.text(value));
  }
  const cached = await context.cache.get(
    {
      key: method.CATALOG_LIST_DATACENTERS.name,
      options: read.cache,
      minIndex: 0,
      timeoutMs: 0,
      refresh: 'none',
      signal: http.signal,
    },
    fetch,
  );
  return jsonAnswer(datacentersJson.text(cached.value), cacheHeaders(cached));
}

/** The body may name the datacenter, and the token if the request has none. */
function completedBody<Body extends { Datacenter: string; Token: string }>({
  http,
  context: { agent },
  body,
}: Asked<Body>): Body {
  return {
    ...body,
    Datacenter: body.Datacenter || datacenterOf(http, agent),
    Token: requestToken(http) || body.Token || agent.defaultToken(),
  };
}

export function nodeFields({ http, context }: Asked) {
  return {
    NodeMetaFilters: nodeMetaFilters(http),
    Source: querySource(http, context.agent.own),
    ...peerField(http),
  };
}

function instances(kind: 'plain' | 'connect', says: string) {
  return read({
    ...CATALOG_READ,
    says,
    parameters: INSTANCES,
    cached: 'offered',
    rpc: method.CATALOG_SERVICE_NODES,
    fields: ({ http, context, name }) =>
      serviceFields(http, context, given(name, 'service name'), kind),
    reply: catalogServicesJson,
    shows: ({ ServiceNodes }, http, context) =>
      reachable(http, context, ServiceNodes, wanServiceNode),
  });
}

/** Of the request for the instances of a service, for the catalog and health routes. */
export function serviceFields(
  http: HttpRequest,
  context: HttpContext,
  name: string,
  kind: 'plain' | 'connect' | 'ingress',
) {
  const tags = http.query.all('tag');
  return {
    NodeMetaFilters: nodeMetaFilters(http),
    ServiceName: name,
    ServiceKind: '',
    ServiceTag: '',
    ServiceTags: tags.length === 0 ? null : tags,
    ServiceAddress: '',
    TagFilter: tags.length > 0,
    Source: querySource(http, context.agent.own),
    Connect: kind === 'connect',
    Ingress: kind === 'ingress',
    HealthFilterType: 0,
    MergeCentralConfig: http.query.has(MERGE),
    PeerName: http.query.get('peer'),
  };
}
