/**
 * Keeps the upstreams of a sidecar or an ingress gateway: for each of them the targets of its
 * discovery chain, their instances, and the mesh gateways on the way.
 */

import { NS_PER_MS } from '../../base/time.ts';
import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import type { DCSpecificRequest, QueryMeta, QueryOptions } from '../../model/blocks.ts';
import { ServiceSpecificRequest, type Upstream } from '../../model/catalog.ts';
import {
  type CompiledDiscoveryChain,
  DiscoveryChainRequest,
  type DiscoveryTarget,
} from '../../model/discovery-chain.ts';
import { PreparedQueryExecuteRequest } from '../../model/prepared-query.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import { DISCOVERY_CHAIN_GET } from '../../rpc/methods/discovery-chain.ts';
import { HEALTH_SERVICE_NODES } from '../../rpc/methods/health.ts';
import { PREPARED_QUERY_EXECUTE } from '../../rpc/methods/prepared-query.ts';
import { Settings } from '../xds/settings.ts';
import { gatewayDatacenter } from '../xds/sidecar/endpoints.ts';
import type { QueryUpstream, UpstreamState } from '../xds/sidecar/state.ts';
import type { GatheredReads, Waiting } from './gathered-reads.ts';
import { instancesIn, localRead, meshGatewaysOf, type WatchDeps } from './watch.ts';

const PREPARED_QUERY = 'prepared_query';
/** How often prepared queries are executed; they do not support blocking queries. */
const QUERY_EVERY_MS = 5_000;
const NAMESPACE = 'default';

type Query = Pick<QueryUpstream, 'instances' | 'services'>;

/** An upstream that is unreachable or has an invalid chain must not delay the others. */
export function waitsForUpstreams(key: string): Waiting {
  return /^(chain|instances|gateways|query) /.test(key) ? 'a while' : 'always';
}

/** Whether the answer under this key leaves clusters, listeners and routes as they are. */
export function changesOnlyEndpoints(key: string): boolean {
  return /^(instances|gateways) /.test(key);
}

export class UpstreamsWatch {
  readonly #deps: WatchDeps;
  readonly #read: DCSpecificRequest;
  readonly #reads: GatheredReads;
  #upstreams: readonly Upstream[] = [];
  /** By the ID of the upstream. */
  readonly #chains = new Map<string, CompiledDiscoveryChain>();
  readonly #queries = new Map<string, Query>();
  /** By `instancesKey`. */
  readonly #instances = new Map<string, readonly ServiceInstance[]>();
  /** By datacenter. */
  readonly #gateways = new Map<string, readonly ServiceInstance[]>();

  /** `reads` also holds the other reads of the proxy. */
  constructor(deps: WatchDeps, reads: GatheredReads) {
    this.#deps = deps;
    this.#read = localRead(deps);
    this.#reads = reads;
  }

  /** Replaces the watched upstreams. */
  follow(upstreams: readonly Upstream[]): void {
    this.#upstreams = upstreams;
    const ids = new Set(upstreams.map(upstreamId));
    for (const id of this.#chains.keys()) if (!ids.has(id)) this.#chains.delete(id);
    const chains = this.#upstreams
      .filter(({ DestinationType }) => !isQuery(DestinationType))
      .map((upstream) => ({ id: upstreamId(upstream), request: this.#chainRequest(upstream) }));
    const keyOf = ({ id, request }: (typeof chains)[number]) => `${id} ${JSON.stringify(request)}`;
    this.#reads.keepOnly('chain', chains.map(keyOf));
    for (const chain of chains) {
      const key = `chain ${keyOf(chain)}`;
      this.#follow(key, DISCOVERY_CHAIN_GET, chain.request, ({ Chain }) => {
        if (Chain !== null) this.#chains.set(chain.id, Chain);
        this.#followTargets();
      });
    }
    this.#followTargets();
    for (const upstream of this.#upstreams) {
      if (isQuery(upstream.DestinationType)) this.#followQuery(upstream);
    }
  }

  /** Omits the upstreams whose chain has not arrived. */
  states(): readonly UpstreamState[] {
    return this.#upstreams.flatMap((upstream) => this.#upstreamState(upstream) ?? []);
  }

  #follow<Request extends QueryOptions, Reply extends QueryMeta>(
    key: string,
    method: RpcMethod<Request, Reply>,
    request: Request,
    take: (answer: Reply) => void,
  ): void {
    this.#reads.begin(key, (changed) => this.#deps.reads.follow(method, request, changed), take);
  }

  #chainRequest(upstream: Upstream): DiscoveryChainRequest {
    const { datacenter } = this.#deps;
    const settings = new Settings(upstream.Config);
    return {
      ...DiscoveryChainRequest.zero(),
      ...this.#read,
      Name: upstream.DestinationName,
      EvaluateInDatacenter: upstream.Datacenter || datacenter,
      EvaluateInNamespace: NAMESPACE,
      OverrideMeshGateway: upstream.MeshGateway,
      OverrideProtocol: settings.text('protocol'),
      OverrideConnectTimeout: settings.number('connect_timeout_ms') * NS_PER_MS,
    };
  }

  /** Watches the instances of all targets, and the mesh gateways on the way to them. */
  #followTargets(): void {
    const { datacenter } = this.#deps;
    const targets = [...this.#chains.values()].flatMap(({ Targets }) =>
      Object.values(Targets ?? {}),
    );
    const instances = new Map(targets.map((target) => [instancesKey(target), target]));
    for (const gone of this.#reads.keepOnly('instances', instances.keys())) {
      this.#instances.delete(gone);
    }
    for (const [key, { Service, Datacenter, Subset }] of instances) {
      const request = {
        ...ServiceSpecificRequest.zero(),
        ...this.#read,
        Datacenter,
        Filter: Subset.Filter,
        ServiceName: Service,
        Connect: true,
      };
      this.#follow(`instances ${key}`, HEALTH_SERVICE_NODES, request, ({ Nodes }) => {
        this.#instances.set(key, instancesIn(Nodes));
      });
    }
    this.#followGateways(
      new Set(targets.flatMap((target) => gatewayDatacenter(target, datacenter) ?? [])),
    );
  }

  #followGateways(datacenters: ReadonlySet<string>): void {
    for (const gone of this.#reads.keepOnly('gateways', datacenters)) this.#gateways.delete(gone);
    for (const name of datacenters) {
      this.#reads.begin(`gateways ${name}`, meshGatewaysOf(this.#deps, name), (gateways) => {
        this.#gateways.set(name, gateways);
      });
    }
  }

  #followQuery(upstream: Upstream): void {
    const { reads, datacenter } = this.#deps;
    const id = upstreamId(upstream);
    const request = {
      ...PreparedQueryExecuteRequest.zero(),
      AllowStale: true,
      Datacenter: upstream.Datacenter || datacenter,
      QueryIDOrName: upstream.DestinationName,
      Connect: true,
    };
    const take = ({ Nodes }: { readonly Nodes: Parameters<typeof instancesIn>[0] }): void => {
      this.#queries.set(id, queryAnswer(instancesIn(Nodes), datacenter));
    };
    this.#reads.begin(
      `query ${id}`,
      (changed) => reads.poll(PREPARED_QUERY_EXECUTE, request, QUERY_EVERY_MS, changed),
      take,
    );
  }

  #upstreamState(upstream: Upstream): UpstreamState | undefined {
    const id = upstreamId(upstream);
    const common = {
      id,
      bind: { address: upstream.LocalBindAddress, port: upstream.LocalBindPort },
      config: upstream.Config ?? {},
    };
    if (isQuery(upstream.DestinationType)) {
      const query = this.#queries.get(id) ?? { instances: [], services: [] };
      const datacenter = upstream.Datacenter || this.#deps.datacenter;
      return {
        ...common,
        kind: 'prepared query',
        query: upstream.DestinationName,
        datacenter,
        ...query,
      };
    }
    const chain = this.#chains.get(id);
    if (chain === undefined) return undefined;
    const instances = new Map<string, readonly ServiceInstance[]>();
    for (const [targetId, target] of Object.entries(chain.Targets ?? {})) {
      const known = this.#instances.get(instancesKey(target));
      if (known !== undefined) instances.set(targetId, known);
    }
    return { ...common, kind: 'service', chain, instances, gateways: new Map(this.#gateways) };
  }
}

function isQuery(destinationType: string): boolean {
  return destinationType === PREPARED_QUERY;
}

/** The ID of an upstream in the names of Envoy's listeners and statistics. */
function upstreamId({ DestinationType, DestinationName, Datacenter }: Upstream): string {
  const name = Datacenter === '' ? DestinationName : `${DestinationName}?dc=${Datacenter}`;
  return isQuery(DestinationType) ? `${PREPARED_QUERY}:${name}` : name;
}

function instancesKey({ Service, Datacenter, Subset }: DiscoveryTarget): string {
  return JSON.stringify([Service, Datacenter, Subset.Filter]);
}

function queryAnswer(instances: ReturnType<typeof instancesIn>, own: string): Query {
  const services = new Map<string, Query['services'][number]>();
  for (const { Node, Service } of instances) {
    const name = Service.Proxy.DestinationServiceName || Service.Service;
    const service = { datacenter: Node.Datacenter || own, name };
    services.set(`${service.datacenter} ${name}`, service);
  }
  const sorted = [...services.entries()].sort(([a], [b]) => (a < b ? -1 : 1));
  // Servers shuffle each answer; in that order, the same endpoints would be sent again and again.
  const keyOf = ({ Node, Service }: ServiceInstance): string => `${Node.Node}/${Service.ID}`;
  const ordered = instances.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
  return { instances: ordered, services: sorted.map(([, service]) => service) };
}
