/**
 * `/v1/operator/usage` and `/v1/internal/ui/catalog-overview` (since Consul 1.14): the numbers of
 * nodes, services and checks. They are counted from a read that servers of all versions support.
 */

import { DatacentersRequest, DCSpecificRequest } from '../../../model/blocks.ts';
import type { NodeInfo } from '../../../model/catalog.ts';
import { HEALTH_CRITICAL, HEALTH_PASSING, HEALTH_WARNING } from '../../../model/health-check.ts';
import { int, map, object, omit, sequence, str } from '../../../model/json/output.ts';
import { CATALOG_LIST_DATACENTERS } from '../../../rpc/methods/catalog.ts';
import { INTERNAL_NODE_DUMP } from '../../../rpc/methods/internal.ts';
import { sortedTexts } from '../../../world/sorted-texts.ts';
import { inTurns, type Steps } from '../../../world/turns.ts';
import type { HttpContext } from '../context.ts';
import { longAnswer } from '../long-list.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { querySource, type ReadOptions, refuseNamespace, requestToken } from '../options.ts';
import { answerRead } from '../read.ts';
import type { Route } from '../router.ts';

export const CATALOG_SUM_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/operator/usage', methods: ['GET'], handler: usage },
  { path: '/v1/internal/ui/catalog-overview', methods: ['GET'], handler: overview },
];

interface Usage {
  readonly Services: number;
  readonly ServiceInstances: number;
  /** By kind. */
  readonly ConnectServiceInstances: Readonly<Record<string, number>>;
  /** Instances that are neither proxies, gateways nor Consul's own servers. */
  readonly BillableServiceInstances: number;
  readonly Nodes: number;
}

/** The service of Consul's own servers. */
const SERVERS = 'consul';
const NATIVE = 'connect-native';
const MESH_KINDS = [
  'api-gateway',
  NATIVE,
  'connect-proxy',
  'ingress-gateway',
  'mesh-gateway',
  'terminating-gateway',
];

const usageJson = map(
  object<Usage>({
    Services: int,
    ServiceInstances: int,
    ConnectServiceInstances: map(int),
    BillableServiceInstances: int,
    Nodes: int,
  }),
);

async function usage(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const others = http.query.has('global') ? await usageElsewhere(http, context) : {};
  const own = http.query.get('dc') || context.agent.own.datacenter;
  return answerRead(http, context, {
    ...nodeDump(http, context),
    consistency: 'sent',
    answer: async (reply, headers, clock) => {
      const counted = await inTurns(usageOf(reply.Dump ?? []), clock, http.signal);
      const fields = [
        `"Usage":${usageJson.text({ ...others, [own]: counted })}`,
        `"Index":${reply.Index}`,
        `"LastContact":${reply.LastContact}`,
        `"KnownLeader":${reply.KnownLeader}`,
        `"ConsistencyLevel":${str.text(headers['X-Consul-Effective-Consistency'] ?? '')}`,
        '"NotModified":false,"Backend":0,"ResultsFilteredByACLs":false',
      ];
      return jsonAnswer(`{${fields.join(',')}}`, headers);
    },
  });
}

function nodeDump(http: HttpRequest, { agent }: HttpContext) {
  return {
    method: INTERNAL_NODE_DUMP,
    failedMeta: 'sent',
    cached: 'none',
    request: ({ datacenter, options }: ReadOptions) => ({
      ...options,
      Datacenter: datacenter,
      NodeMetaFilters: null,
      Source: querySource(http, agent.own),
    }),
  } as const;
}

/** A datacenter that does not answer is left out, as in Consul. */
async function usageElsewhere(
  http: HttpRequest,
  { rpc, agent, clock }: HttpContext,
): Promise<Readonly<Record<string, Usage>>> {
  const Token = requestToken(http) || agent.defaultToken();
  const names = await rpc.call(CATALOG_LIST_DATACENTERS, DatacentersRequest.of({}), http.signal);
  const found = await Promise.allSettled(
    names
      .filter((name) => name !== agent.own.datacenter)
      .map(async (Datacenter) => {
        const request = DCSpecificRequest.of({ Datacenter, Token, AllowStale: true });
        const { Dump } = await rpc.call(INTERNAL_NODE_DUMP, request, http.signal);
        return [Datacenter, await inTurns(usageOf(Dump ?? []), clock, http.signal)] as const;
      }),
  );
  return Object.fromEntries(
    found.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : [])),
  );
}

function* usageOf(nodes: Iterable<NodeInfo>): Steps<Usage> {
  const services = new Set<string>();
  const kinds = new Map(MESH_KINDS.map((kind) => [kind, 0]));
  const counts = { ServiceInstances: 0, BillableServiceInstances: 0, Nodes: 0 };
  for (const { Services } of nodes) {
    counts.Nodes += 1;
    for (const { Service, Kind, Connect } of Services ?? []) {
      services.add(Service);
      counts.ServiceInstances += 1;
      if (Kind === '' && Service !== SERVERS) counts.BillableServiceInstances += 1;
      const kind = Connect.Native ? NATIVE : Kind;
      if (kind !== '') kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
      yield;
    }
  }
  return { Services: services.size, ...counts, ConnectServiceInstances: Object.fromEntries(kinds) };
}

/** The number of items with the same name, in total and by health status. */
interface HealthSum {
  readonly Name: string;
  Total: number;
  Passing: number;
  Warning: number;
  Critical: number;
}

const sumsJson = sequence(
  object<HealthSum>({ Name: omit(str), Total: int, Passing: int, Warning: int, Critical: int }),
  'null',
);

interface Overview {
  readonly Nodes: readonly HealthSum[];
  readonly Services: readonly HealthSum[];
  readonly Checks: readonly HealthSum[];
}

const overviewJson = object<Overview>({ Nodes: sumsJson, Services: sumsJson, Checks: sumsJson });

async function overview(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...nodeDump(http, context),
    consistency: 'none',
    answer: async ({ Dump }, _, clock) => {
      const sums = await inTurns(overviewOf(Dump ?? []), clock, http.signal);
      return longAnswer(overviewJson, sums, {}, clock);
    },
  });
}

/** The status of a node or an instance is the worst status of its checks. */
function* overviewOf(nodes: Iterable<NodeInfo>): Steps<Overview> {
  const [all, services, checks] = [new Sums(), new Sums(), new Sums()];
  for (const { Services, Checks } of nodes) {
    // The key is the ID of the instance, or `''` for checks of the node itself.
    const statuses = new Map<string, string>();
    for (const { Name, ServiceID, Status } of Checks ?? []) {
      checks.add(Name, Status);
      statuses.set(ServiceID, worse(statuses.get(ServiceID), Status));
      yield;
    }
    const ofNode = worse(statuses.get(''), HEALTH_PASSING);
    all.add('', ofNode);
    for (const { ID, Service } of Services ?? []) {
      services.add(Service, worse(statuses.get(ID), ofNode));
      yield;
    }
  }
  return {
    Nodes: yield* all.sorted(),
    Services: yield* services.sorted(),
    Checks: yield* checks.sorted(),
  };
}

/** The worse one of two statuses. Unknown ones count as passing. */
function worse(a: string | undefined, b: string): string {
  if (a === HEALTH_CRITICAL || b === HEALTH_CRITICAL) return HEALTH_CRITICAL;
  return a === HEALTH_WARNING || b === HEALTH_WARNING ? HEALTH_WARNING : HEALTH_PASSING;
}

class Sums {
  readonly #byName = new Map<string, HealthSum>();

  add(Name: string, status: string): void {
    const sum = this.#byName.get(Name) ?? { Name, Total: 0, Passing: 0, Warning: 0, Critical: 0 };
    this.#byName.set(Name, sum);
    sum.Total += 1;
    if (status === 'passing') sum.Passing += 1;
    if (status === 'warning') sum.Warning += 1;
    if (status === 'critical') sum.Critical += 1;
  }

  *sorted(): Steps<readonly HealthSum[]> {
    const names = yield* sortedTexts(this.#byName.keys());
    return names.map((name) => this.#byName.get(name) as HealthSum);
  }
}
