/** `/v1/internal/ui/…`: nodes as the UI lists them. No metrics are proxied. */

import type { NodeInfo } from '../../../model/catalog/catalog.ts';
import { sequence } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { INTERNAL_NODE_DUMP, INTERNAL_NODE_INFO } from '../../../rpc/methods/internal.ts';
import type { HttpContext } from '../context.ts';
import { nodeInfoJson } from '../json/objects.ts';
import { HttpError, type HttpRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { peerField, refuseNamespace, wholeDatacenter } from '../options.ts';
import { LIST_FILTER, PEER } from '../parameters.ts';
import { read } from '../plain-operations.ts';
import { everywhere } from '../rights.ts';

const UI_READ = { failedMeta: 'sent' } as const;

const nodesJson = sequence(nodeInfoJson);

export const INTERNAL_UI_ROUTES = [
  ...routesOf(
    {
      'GET /v1/internal/ui/nodes': read({
        ...UI_READ,
        says: 'Lists the nodes with their services and checks.',
        parameters: { ...LIST_FILTER, ...PEER },
        rpc: INTERNAL_NODE_DUMP,
        fields: ({ http, context }) => ({ ...wholeDatacenter(http, context), ...peerField(http) }),
        reply: nodesJson,
        shows: ({ Dump }, http, context) => withVersions(Dump ?? [], http, context),
      }),
      'GET /v1/internal/ui/node/{node}': read({
        ...UI_READ,
        says: 'Shows a node with its services and checks.',
        unnamed: 'Missing node name',
        parameters: PEER,
        rpc: INTERNAL_NODE_INFO,
        fields: ({ name, http }) => ({ Node: name, ...peerField(http) }),
        reply: nodeInfoJson,
        shows: ({ Dump }, http, context) => [...withVersions(Dump ?? [], http, context)][0],
      }),
    },
    { check: refuseNamespace },
  ),
  ...routesOf({
    'GET /v1/internal/ui/metrics-proxy/{path}': {
      says: 'No metrics are proxied.',
      lacking: true,
      effect: ONLY_READS,
      rights: everywhere('node:read-all', 'service:read-all'),
      handler: metricsProxy,
    },
  }),
];

/** As in Consul, a node that has not registered its version gets the one that gossip knows. */
function* withVersions(
  nodes: Iterable<NodeInfo>,
  { query }: HttpRequest,
  { agent }: HttpContext,
): IterableIterator<NodeInfo> {
  const datacenter = query.get('dc') || agent.own.datacenter;
  const isLocal = datacenter === agent.own.datacenter;
  const members = agent.members(isLocal ? 'lan' : 'wan');
  const builds = new Map(members.map(({ name, tags }) => [name, tags['build']]));
  for (const node of nodes) {
    const version = builds.get(isLocal ? node.Node : `${node.Node}.${datacenter}`)?.split(':')[0];
    yield version && !node.PeerName
      ? { ...node, Meta: { 'consul-version': version, ...node.Meta } }
      : node;
  }
}

async function metricsProxy(): Promise<never> {
  throw new HttpError(404, 'UI is not enabled');
}
