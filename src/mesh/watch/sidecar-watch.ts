/**
 * Keeps the state of a sidecar: the certificate and intentions of its service, and for each
 * upstream the targets of its discovery chain with their instances.
 */

import { centralRequest, withCentralSettings } from '../../agent/local/central-settings.ts';
import { NS_PER_MS } from '../../base/time.ts';
import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import type { AccessLogs } from '../../model/access-logs.ts';
import type { DCSpecificRequest, QueryMeta, QueryOptions } from '../../model/blocks.ts';
import { type NodeService, ServiceSpecificRequest, type Upstream } from '../../model/catalog.ts';
import type { MeshEntry } from '../../model/config-entry-mesh.ts';
import type { IssuedCert } from '../../model/connect-ca.ts';
import {
  type CompiledDiscoveryChain,
  DiscoveryChainRequest,
  type DiscoveryTarget,
} from '../../model/discovery-chain.ts';
import { type Intention, IntentionQueryRequest } from '../../model/intention.ts';
import { unknownConditions } from '../../model/intention-enforced.ts';
import { PreparedQueryExecuteRequest } from '../../model/prepared-query.ts';
import type { ExposePath } from '../../model/service-parts.ts';
import type { RpcMethod } from '../../rpc/method.ts';
import { CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG } from '../../rpc/methods/config-entry.ts';
import { CONNECT_CA_ROOTS } from '../../rpc/methods/connect-ca.ts';
import { DISCOVERY_CHAIN_GET } from '../../rpc/methods/discovery-chain.ts';
import { HEALTH_SERVICE_NODES } from '../../rpc/methods/health.ts';
import { INTENTION_MATCH } from '../../rpc/methods/intention.ts';
import { PREPARED_QUERY_EXECUTE } from '../../rpc/methods/prepared-query.ts';
import { Settings } from '../xds/settings.ts';
import { gatewayDatacenter } from '../xds/sidecar/endpoints.ts';
import {
  type LastingResources,
  lastingResources,
  sidecarResources,
} from '../xds/sidecar/resources.ts';
import type {
  ExposedPath,
  QueryUpstream,
  SidecarState,
  UpstreamState,
} from '../xds/sidecar/state.ts';
import { keepCertificate } from './certificate.ts';
import { GatheredReads, type Watch, type WatchListener } from './gathered-reads.ts';
import { meshEntry } from './mesh-entry.ts';
import {
  instancesIn,
  localRead,
  type MakeResources,
  meshGatewaysOf,
  type ProxyWatch,
  type WatchDeps,
} from './watch.ts';

const PREPARED_QUERY = 'prepared_query';
/** How often prepared queries are executed; they do not support blocking queries. */
const QUERY_EVERY_MS = 5_000;
const NAMESPACE = 'default';
const EXPOSED_PROTOCOL = 'http';

export const watchSidecar: ProxyWatch = (sidecar, deps, listener) =>
  new SidecarWatch(sidecar, deps, listener).start();

type Query = Pick<QueryUpstream, 'instances' | 'services'>;

class SidecarWatch {
  readonly #sidecar: NodeService;
  readonly #deps: WatchDeps;
  readonly #listener: WatchListener<MakeResources>;
  readonly #read: DCSpecificRequest;
  readonly #reads: GatheredReads;

  /**
   * The resources that do not depend on instances and gateways. Any other answer replaces the
   * holder, so that a configuration which is still due from an older state does not fill it.
   */
  #lasting: { resources?: LastingResources } = {};
  #trustDomain = '';
  #rootsPem = '';
  #certificate: IssuedCert | undefined;
  #intentions: readonly Intention[] = [];
  /** The unknown fields of intentions that were logged last. */
  #unknown = '';
  #mesh: MeshEntry | undefined;
  /** The registration merged with the central configuration; `undefined` until that has arrived. */
  #merged: NodeService['Proxy'] | undefined;
  #accessLogs: AccessLogs | null = null;
  /** By the ID of the upstream. */
  readonly #chains = new Map<string, CompiledDiscoveryChain>();
  readonly #queries = new Map<string, Query>();
  /** By `instancesKey`. */
  readonly #instances = new Map<string, readonly ServiceInstance[]>();
  /** By datacenter. */
  readonly #gateways = new Map<string, readonly ServiceInstance[]>();

  constructor(sidecar: NodeService, deps: WatchDeps, listener: WatchListener<MakeResources>) {
    this.#sidecar = sidecar;
    this.#deps = deps;
    this.#listener = listener;
    this.#read = localRead(deps);
    this.#reads = new GatheredReads({
      // An upstream that is unreachable or has an invalid chain must not delay the others.
      waitsFor: (key) => (/^(chain|instances|gateways|query) /.test(key) ? 'a while' : 'always'),
      answered: (key) => {
        if (!/^(instances|gateways) /.test(key)) this.#lasting = {};
      },
      incomplete: (missing) => listener.incomplete(missing),
      complete: () => this.#publish(),
    });
  }

  start(): Watch {
    this.#reads.gather(() => {
      this.#followIdentity();
      this.#followIntentions();
      this.#followDefaults();
      this.#reads.begin('mesh', meshEntry(this.#deps), (mesh) => {
        this.#mesh = mesh;
      });
    });
    return this.#reads;
  }

  /** The service behind the sidecar. */
  get #service(): string {
    return this.#sidecar.Proxy.DestinationServiceName;
  }

  #follow<Request extends QueryOptions, Reply extends QueryMeta>(
    key: string,
    method: RpcMethod<Request, Reply>,
    request: Request,
    take: (answer: Reply) => void,
  ): void {
    this.#reads.begin(key, (changed) => this.#deps.reads.follow(method, request, changed), take);
  }

  #followIdentity(): void {
    const { reads } = this.#deps;
    this.#follow('roots', CONNECT_CA_ROOTS, this.#read, (answer) => {
      this.#trustDomain = answer.TrustDomain;
      this.#rootsPem = (answer.Roots ?? []).map(({ RootCert }) => withNewline(RootCert)).join('');
      // A new datacenter has no certificate authority for a while.
      if (answer.ActiveRootID === '') return;
      const take = (certificate: IssuedCert): void => {
        this.#certificate = certificate;
      };
      const keep = keepCertificate(this.#deps, this.#service);
      const key = `certificate ${this.#service}`;
      this.#reads.begin('certificate', (changed) => reads.share(key, changed, keep), take);
    });
  }

  #followIntentions(): void {
    const Entries = [{ Namespace: NAMESPACE, Name: this.#service }];
    const request = {
      ...IntentionQueryRequest.zero(),
      ...this.#read,
      Match: { Type: 'destination', Entries },
    };
    this.#follow('intentions', INTENTION_MATCH, request, ({ Matches }) => {
      this.#intentions = Matches?.[0] ?? [];
      const fields = unknownConditions(this.#intentions);
      if (fields.length > 0 && fields.join() !== this.#unknown) {
        const text = 'intentions with unsupported fields deny: remove the fields to allow calls';
        this.#deps.log.warn(text, { proxy: this.#sidecar.ID, fields });
      }
      this.#unknown = fields.join();
    });
  }

  /** Upstreams are watched once the defaults that apply to all of them have arrived. */
  #followDefaults(): void {
    const request = centralRequest(this.#sidecar, this.#deps.datacenter);
    if (request === null) return;
    this.#follow('defaults', CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG, request, (answer) => {
      this.#merged = withCentralSettings(this.#sidecar, answer).Proxy;
      this.#accessLogs = answer.AccessLogs;
      this.#followUpstreams();
    });
  }

  get #upstreams(): readonly Upstream[] {
    return this.#merged?.Upstreams ?? [];
  }

  #followUpstreams(): void {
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
    for (const upstream of this.#upstreams) {
      if (isQuery(upstream.DestinationType)) this.#followQuery(upstream);
    }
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

  #publish(): void {
    const state = this.#state();
    if (state === undefined) {
      this.#listener.incomplete({ needed: ['certificate'], slow: [] });
      return;
    }
    const lasting = this.#lasting;
    this.#listener.complete(() => {
      lasting.resources ??= lastingResources(state);
      return sidecarResources(state, lasting.resources);
    });
  }

  #state(): SidecarState | undefined {
    const { datacenter, intentionsDefault, agentAddress, checkPaths } = this.#deps;
    const { Address, Port } = this.#sidecar;
    const proxy = this.#merged;
    if (this.#certificate === undefined || proxy === undefined) return undefined;
    const { CertPEM, PrivateKeyPEM } = this.#certificate;
    return {
      datacenter,
      trustDomain: this.#trustDomain,
      proxy: {
        address: Address,
        port: Port,
        localServiceAddress: proxy.LocalServiceAddress,
        localServicePort: proxy.LocalServicePort,
        config: proxy.Config ?? {},
        accessLogs: this.#accessLogs,
        exposedPaths: [
          ...(proxy.Expose.Paths ?? []).map(exposedPath),
          ...checkPaths.map((path) => ({ ...exposedPath(path), callers: [agentAddress] })),
        ],
      },
      certificate: {
        chainPem: withNewline(CertPEM),
        keyPem: withNewline(PrivateKeyPEM),
        rootsPem: this.#rootsPem,
      },
      intentions: this.#intentions,
      intentionsDefault,
      mesh: this.#mesh,
      upstreams: this.#upstreams.flatMap((upstream) => this.#upstreamState(upstream) ?? []),
    };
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

function exposedPath(path: ExposePath): ExposedPath {
  return {
    path: path.Path,
    listenerPort: path.ListenerPort,
    localPathPort: path.LocalPathPort,
    protocol: path.Protocol || EXPOSED_PROTOCOL,
  };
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

function withNewline(pem: string): string {
  return pem === '' || pem.endsWith('\n') ? pem : `${pem}\n`;
}
