/** `/v1/internal/ui/…`: nodes as the UI lists them. No metrics are proxied. */

import type { NodeInfo } from '../../../model/catalog.ts';
import { sequence } from '../../../model/json/output.ts';
import { INTERNAL_NODE_DUMP, INTERNAL_NODE_INFO } from '../../../rpc/methods/internal.ts';
import type { HttpContext } from '../context.ts';
import { nodeInfoJson } from '../json/objects.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { querySource, refuseNamespace } from '../options.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import { rest } from './path.ts';

const NODE = '/v1/internal/ui/node/';
const UI_READ = { failedMeta: 'sent', consistency: 'none', cached: 'none' } as const;

const nodesJson = sequence(nodeInfoJson);

export const INTERNAL_UI_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/internal/ui/nodes', methods: ['GET'], handler: nodes },
  { path: NODE, methods: ['GET'], handler: node },
  { path: '/v1/internal/ui/metrics-proxy/', methods: ['GET'], handler: metricsProxy },
];

async function nodes(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  return answerRead(http, context, {
    ...UI_READ,
    method: INTERNAL_NODE_DUMP,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      NodeMetaFilters: null,
      Source: querySource(http, context.agent.own),
    }),
    answer: shown(nodesJson, ({ Dump }) => withVersions(Dump ?? [], http, context)),
  });
}

async function node(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const Node = rest(http.path, NODE);
  if (Node === '') throw badRequest('Missing node name');
  return answerRead(http, context, {
    ...UI_READ,
    method: INTERNAL_NODE_INFO,
    request: ({ datacenter, options }) => ({
      ...options,
      Filter: '',
      Datacenter: datacenter,
      Node,
    }),
    answer: ({ Dump }, headers) => {
      const [found] = withVersions(Dump ?? [], http, context);
      if (found === undefined) return emptyAnswer(404);
      return jsonAnswer(nodeInfoJson.text(found), headers);
    },
  });
}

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
    yield version ? { ...node, Meta: { 'consul-version': version, ...node.Meta } } : node;
  }
}

async function metricsProxy(): Promise<never> {
  throw new HttpError(404, 'UI is not enabled');
}
