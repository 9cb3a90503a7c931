/**
 * Keeps the state of a mesh gateway: watches everything that its configuration is made from, and
 * reports the whole state when it is complete and after each change.
 */

import { NS_PER_MS } from '../../base/time.ts';
import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import type { InstancesByDatacenter } from '../../federation/gateway/snapshot.ts';
import { DatacentersRequest, DCSpecificRequest } from '../../model/blocks.ts';
import {
  type CheckServiceNode,
  type NodeService,
  ServiceDumpRequest,
  ServiceSpecificRequest,
} from '../../model/catalog.ts';
import { type ConfigEntryRow, configEntryFields } from '../../model/config-entry.ts';
import { ConfigEntryQuery, ServiceConfigRequest } from '../../model/config-entry-rpc.ts';
import { CATALOG_LIST_DATACENTERS, CATALOG_SERVICE_LIST } from '../../rpc/methods/catalog.ts';
import {
  CONFIG_ENTRY_LIST,
  CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG,
} from '../../rpc/methods/config-entry.ts';
import { CONNECT_CA_ROOTS } from '../../rpc/methods/connect-ca.ts';
import { FEDERATION_STATE_LIST_MESH_GATEWAYS } from '../../rpc/methods/federation-state.ts';
import { HEALTH_SERVICE_NODES } from '../../rpc/methods/health.ts';
import { INTERNAL_SERVICE_DUMP } from '../../rpc/methods/internal.ts';
import type { Sequence } from '../../wire/msgpack/sequence.ts';
import { meshGatewayResources } from '../xds/mesh-gateway/resources.ts';
import type { MeshGatewayState, Resolver } from '../xds/mesh-gateway/state.ts';
import { GatheredReads, type Waiting } from './gathered-reads.ts';
import { instancesIn, type ProxyWatch, type WatchDeps } from './watch.ts';

/** How often the list of datacenters is requested; it does not support blocking queries. */
const DATACENTERS_EVERY_MS = 5_000;

export const watchMeshGateway: ProxyWatch = (gateway, deps, changed) => {
  const watch = new MeshGatewayWatch(gateway, deps, (state) =>
    changed(() => meshGatewayResources(state)),
  );
  watch.start();
  return () => watch.stop();
};

class MeshGatewayWatch {
  readonly #gateway: NodeService;
  readonly #deps: WatchDeps;
  readonly #changed: (state: MeshGatewayState) => void;
  readonly #exposesServers: boolean;

  #trustDomain = '';
  #proxyDefaults: Readonly<Record<string, unknown>> = {};
  #resolvers: ReadonlyMap<string, Resolver> = new Map();
  #servers: readonly ServiceInstance[] = [];
  #federationGateways: InstancesByDatacenter = new Map();
  readonly #services = new Map<string, readonly ServiceInstance[]>();
  readonly #remoteGateways = new Map<string, readonly ServiceInstance[]>();

  readonly #reads: GatheredReads;

  constructor(gateway: NodeService, deps: WatchDeps, changed: (state: MeshGatewayState) => void) {
    this.#gateway = gateway;
    this.#deps = deps;
    this.#changed = changed;
    this.#exposesServers = gateway.Meta?.['consul-wan-federation'] === '1';
    this.#reads = new GatheredReads({
      reads: deps.reads,
      clock: deps.clock,
      waitsFor: (key) => this.#waitsFor(key),
      complete: () => this.#publish(),
    });
  }

  start(): void {
    this.#reads.gather(() => {
      this.#followConfiguration();
      this.#followServices();
      this.#followDatacenters();
      if (this.#exposesServers) this.#followFederation();
    });
  }

  stop(): void {
    this.#reads.stop();
  }

  /**
   * Remote datacenters may be reachable only through this gateway, so it must not wait for them.
   */
  #waitsFor(key: string): Waiting {
    const [, datacenter] = /^gateways (.*)/.exec(key) ?? [];
    if (datacenter === undefined) return 'always';
    return this.#federationGateways.has(datacenter) ? 'never' : 'a while';
  }

  /** The base of all reads. Stale answers are allowed, since each change arrives soon after. */
  get #read(): DCSpecificRequest {
    return { ...DCSpecificRequest.zero(), Datacenter: this.#deps.datacenter, AllowStale: true };
  }

  #followConfiguration(): void {
    const read = this.#read;
    this.#reads.follow('roots', CONNECT_CA_ROOTS, read, ({ TrustDomain }) => {
      this.#trustDomain = TrustDomain;
    });
    const resolvers = { ...ConfigEntryQuery.zero(), ...read, Kind: 'service-resolver' };
    this.#reads.follow('resolvers', CONFIG_ENTRY_LIST, resolvers, ({ Entries }) => {
      this.#resolvers = new Map(Entries.map((row) => [row.Name, resolverOf(row)]));
    });
    const defaults = { ...ServiceConfigRequest.zero(), ...read, Name: this.#gateway.Service };
    this.#reads.follow(
      'proxy-defaults',
      CONFIG_ENTRY_RESOLVE_SERVICE_CONFIG,
      defaults,
      ({ ProxyConfig }) => {
        this.#proxyDefaults = ProxyConfig ?? {};
      },
    );
  }

  #followServices(): void {
    const read = { ...ServiceSpecificRequest.zero(), ...this.#read, Connect: true };
    this.#reads.follow('service-list', CATALOG_SERVICE_LIST, this.#read, ({ Services }) => {
      const names = Array.from(Services ?? [], ({ Name }) => Name);
      for (const gone of this.#reads.keepOnly('service', names)) this.#services.delete(gone);
      for (const name of names) {
        const request = { ...read, ServiceName: name };
        this.#reads.follow(`service ${name}`, HEALTH_SERVICE_NODES, request, ({ Nodes }) =>
          setGroup(this.#services, name, Nodes),
        );
      }
    });
  }

  /** Watches the gateways of the remote datacenters, by queries to those datacenters. */
  #followDatacenters(): void {
    const { reads, datacenter } = this.#deps;
    const read = { ...ServiceDumpRequest.zero(), AllowStale: true };
    const gateways = { ...read, ServiceKind: 'mesh-gateway', UseServiceKind: true };
    const take = (names: readonly string[]): void => {
      const others = names.filter((name) => name !== datacenter);
      for (const gone of this.#reads.keepOnly('gateways', others))
        this.#remoteGateways.delete(gone);
      for (const name of others) {
        const request = { ...gateways, Datacenter: name };
        this.#reads.follow(`gateways ${name}`, INTERNAL_SERVICE_DUMP, request, ({ Nodes }) =>
          setGroup(this.#remoteGateways, name, Nodes),
        );
      }
    };
    this.#reads.begin('datacenters', take, (changed) =>
      reads.poll(
        CATALOG_LIST_DATACENTERS,
        DatacentersRequest.zero(),
        DATACENTERS_EVERY_MS,
        changed,
      ),
    );
  }

  #followFederation(): void {
    const read = this.#read;
    const servers = { ...ServiceSpecificRequest.zero(), ...read, ServiceName: 'consul' };
    this.#reads.follow('servers', HEALTH_SERVICE_NODES, servers, ({ Nodes }) => {
      const byNode = (a: ServiceInstance, b: ServiceInstance) =>
        a.Node.Node < b.Node.Node ? -1 : 1;
      this.#servers = [...instancesIn(Nodes)].sort(byNode);
    });
    this.#reads.follow('federation', FEDERATION_STATE_LIST_MESH_GATEWAYS, read, (answer) => {
      const groups = Object.entries(answer.DatacenterNodes ?? {});
      this.#federationGateways = new Map(groups.map(([dc, nodes]) => [dc, instancesIn(nodes)]));
    });
  }

  #publish(): void {
    const serverless = this.#exposesServers && this.#servers.length === 0;
    if (this.#trustDomain === '' || serverless) return;
    const { Address, Port, TaggedAddresses, Proxy: own } = this.#gateway;
    this.#changed({
      datacenter: this.#deps.datacenter,
      domain: this.#deps.domain,
      trustDomain: this.#trustDomain,
      exposesServers: this.#exposesServers,
      proxy: {
        address: Address,
        port: Port,
        taggedAddresses: TaggedAddresses ?? {},
        config: { ...this.#proxyDefaults, ...own.Config },
      },
      servers: this.#servers,
      services: new Map(this.#services),
      resolvers: this.#resolvers,
      federationGateways: this.#federationGateways,
      remoteGateways: new Map(this.#remoteGateways),
    });
  }
}

/** A service or datacenter without instances is treated like an unknown one. */
function setGroup(
  groups: Map<string, readonly ServiceInstance[]>,
  name: string,
  nodes: Sequence<CheckServiceNode> | null,
): void {
  const instances = instancesIn(nodes);
  if (instances.length > 0) groups.set(name, instances);
  else groups.delete(name);
}

function resolverOf(row: ConfigEntryRow): Resolver {
  const fields = configEntryFields(row);
  const subsets = Object.entries(record(fields['Subsets'])).map(([name, subset]) => {
    const { Filter, OnlyPassing } = record(subset);
    return [name, { filter: String(Filter ?? ''), onlyPassing: OnlyPassing === true }] as const;
  });
  const { Policy, LeastRequestConfig } = record(fields['LoadBalancer']);
  return {
    defaultSubset: String(fields['DefaultSubset'] ?? ''),
    subsets: Object.fromEntries(subsets),
    connectTimeoutMs: Number(fields['ConnectTimeout'] ?? 0) / NS_PER_MS,
    loadBalancer: {
      policy: String(Policy ?? ''),
      choiceCount: Number(record(LeastRequestConfig)['ChoiceCount'] ?? 0),
    },
  };
}

function record(value: unknown): Readonly<Record<string, unknown>> {
  return value !== null && typeof value === 'object'
    ? (value as Readonly<Record<string, unknown>>)
    : {};
}
