/** `/v1/internal/ui/…`: services, gateways and the connections between them. */

import type {
  CheckServiceNode,
  GatewayService,
  ServiceSpecificRequest,
} from '../../../model/catalog.ts';
import { IntentionQueryRequest } from '../../../model/intention.ts';
import { intentionJson } from '../../../model/json/intention.ts';
import { sequence } from '../../../model/json/output.ts';
import { BY_REGISTRATION, IntentionDecisionSummary } from '../../../model/topology.ts';
import * as method from '../../../rpc/methods/internal.ts';
import { inTurns, type Steps } from '../../../world/turns.ts';
import type { HttpContext } from '../context.ts';
import {
  type LinkedService,
  type ListedService,
  listedServiceJson,
  serviceSummaryJson,
  topologyJson,
} from '../json/ui-summary.ts';
import { longAnswer } from '../long-list.ts';
import { badRequest, type HttpAnswer, type HttpRequest } from '../message.ts';
import { querySource, type ReadOptions, refuseNamespace } from '../options.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import { isShownInTopology, type Summaries, summarize } from '../ui-summary.ts';
import { rest } from './path.ts';

const GATEWAY_SERVICES = '/v1/internal/ui/gateway-services-nodes/';
const GATEWAY_INTENTIONS = '/v1/internal/ui/gateway-intentions/';
const TOPOLOGY = '/v1/internal/ui/service-topology/';
const UI_READ = { failedMeta: 'sent', consistency: 'none', cached: 'none' } as const;
const TOPOLOGY_KINDS = ['', 'ingress-gateway'];

const listedJson = sequence(listedServiceJson, 'null');
const summariesJson = sequence(serviceSummaryJson, 'null');
const intentionsJson = sequence(intentionJson);

export const INTERNAL_UI_SERVICE_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/internal/ui/services', methods: ['GET'], handler: services },
  { path: GATEWAY_SERVICES, methods: ['GET'], handler: gatewayServices },
  { path: GATEWAY_INTENTIONS, methods: ['GET'], handler: gatewayIntentions },
  { path: TOPOLOGY, methods: ['GET'], handler: topology },
];

async function services(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  return answerRead(http, context, {
    ...UI_READ,
    method: method.INTERNAL_SERVICE_DUMP,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      ServiceKind: '',
      UseServiceKind: false,
      NodesOnly: false,
      Source: querySource(http, context.agent.own),
    }),
    answer: async ({ Nodes, Gateways }, headers, clock) => {
      const summaries = await inTurns(summarize(Nodes ?? []), clock, http.signal);
      const listed = summaries.names.length === 0 ? null : listedOf(summaries, Gateways ?? []);
      return longAnswer(listedJson, listed, headers, clock);
    },
  });
}

/** A gateway without instances does not count, even if its config entry lists services. */
function* listedOf(
  summaries: Summaries,
  links: Iterable<GatewayService>,
): IterableIterator<ListedService> {
  const behind = new Map<string, number>();
  const withGateway = new Set<string>();
  for (const { Gateway, Service } of links) {
    behind.set(Gateway.Name, (behind.get(Gateway.Name) ?? 0) + 1);
    if (summaries.has(Gateway.Name)) withGateway.add(Service.Name);
  }
  for (const summary of summaries) {
    const { Name, InstanceCount, GatewayConfig } = summary;
    // Not `{ ...summary, … }`: V8 would create a hidden class for each of 50,000 copies.
    yield {
      Kind: summary.Kind,
      Name,
      Datacenter: summary.Datacenter,
      Tags: summary.Tags,
      Nodes: summary.Nodes,
      ExternalSources: summary.ExternalSources,
      InstanceCount,
      ChecksPassing: summary.ChecksPassing,
      ChecksWarning: summary.ChecksWarning,
      ChecksCritical: summary.ChecksCritical,
      GatewayConfig: {
        AssociatedServiceCount: behind.get(Name) ?? 0,
        Addresses: GatewayConfig.Addresses,
      },
      ConnectNative: summary.ConnectNative,
      ConnectedWithProxy: summaries.proxied.has(Name),
      ConnectedWithGateway: InstanceCount > 0 && withGateway.has(Name),
    };
  }
}

async function gatewayServices(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const name = rest(http.path, GATEWAY_SERVICES);
  if (name === '') throw badRequest('Missing gateway name');
  return answerRead(http, context, {
    ...UI_READ,
    method: method.INTERNAL_GATEWAY_SERVICE_DUMP,
    request: (read) => serviceRequest(http, context, read, name, ''),
    answer: async ({ Dump }, headers, clock) => {
      const datacenter = http.query.get('dc') || context.agent.own.datacenter;
      const domains = context.agent.domains.map((domain) => `${datacenter}.${domain}`);
      const found = await inTurns(summarize(Dump ?? [], domains), clock, http.signal);
      return longAnswer(summariesJson, found.names.length === 0 ? null : found, headers, clock);
    },
  });
}

async function gatewayIntentions(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const name = rest(http.path, GATEWAY_INTENTIONS);
  if (name === '') throw badRequest('Missing gateway name');
  return answerRead(http, context, {
    ...UI_READ,
    method: method.INTERNAL_GATEWAY_INTENTIONS,
    request: ({ datacenter, options }) =>
      IntentionQueryRequest.of({
        ...options,
        Filter: '',
        Datacenter: datacenter,
        Match: { Type: 'destination', Entries: [{ Namespace: '', Name: name }] },
      }),
    answer: shown(intentionsJson, ({ Intentions }) => Intentions ?? []),
  });
}

async function topology(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const name = rest(http.path, TOPOLOGY);
  if (name === '') throw badRequest('Missing service name');
  if (!http.query.has('kind')) throw badRequest('Missing service kind');
  const kind = http.query.get('kind');
  if (!TOPOLOGY_KINDS.includes(kind)) {
    throw badRequest(`Unsupported service kind ${JSON.stringify(kind)}`);
  }
  return answerRead(http, context, {
    ...UI_READ,
    method: method.INTERNAL_SERVICE_TOPOLOGY,
    request: (read) => serviceRequest(http, context, read, name, kind),
    answer: async ({ ServiceTopology: found, FilteredByACLs }, headers, clock) => {
      const linked = (...side: Parameters<typeof linkedOf>) =>
        inTurns(linkedOf(...side), clock, http.signal);
      const services = {
        Protocol: found?.MetricsProtocol ?? '',
        TransparentProxy: found?.TransparentProxy ?? false,
        Upstreams: await linked(found?.Upstreams, found?.UpstreamDecisions, found?.UpstreamSources),
        Downstreams: await linked(
          found?.Downstreams,
          found?.DownstreamDecisions,
          found?.DownstreamSources,
        ),
        FilteredByACLs,
      };
      return longAnswer(topologyJson, services, headers, clock);
    },
  });
}

function* linkedOf(
  nodes: readonly CheckServiceNode[] | null | undefined,
  decisions: Readonly<Record<string, IntentionDecisionSummary>> | null | undefined,
  sources: Readonly<Record<string, string>> | null | undefined,
): Steps<readonly LinkedService[]> {
  return [...(yield* summarize(nodes ?? []))].filter(isShownInTopology).map((summary) => ({
    ...summary,
    // Servers before Consul 1.10 send none, and know no other.
    Source: sources?.[summary.Name] ?? BY_REGISTRATION,
    Intention: decisions?.[summary.Name] ?? IntentionDecisionSummary.zero(),
  }));
}

function serviceRequest(
  http: HttpRequest,
  context: HttpContext,
  { datacenter, options }: ReadOptions,
  ServiceName: string,
  ServiceKind: string,
): ServiceSpecificRequest {
  return {
    ...options,
    Filter: '',
    Datacenter: datacenter,
    NodeMetaFilters: null,
    ServiceName,
    ServiceKind,
    ServiceTag: '',
    ServiceTags: null,
    ServiceAddress: '',
    TagFilter: false,
    Source: querySource(http, context.agent.own),
    Connect: false,
    Ingress: false,
    HealthFilterType: 0,
    MergeCentralConfig: false,
  };
}
