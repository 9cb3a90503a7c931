/**
 * What a mesh gateway must know, and the snapshot made from it. An Envoy's reads are calls inside
 * its agent (`envoy-gateway.ts`); the built-in gateway makes them over the agent's HTTP API.
 */

import type { AgentLocation } from '../../federation/gateway/answers.ts';
import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import {
  type GatewaySnapshot,
  type InstancesByDatacenter,
  NO_SERVICES,
} from '../../federation/gateway/snapshot.ts';
import type { Shape } from '../../model/federation/shape.ts';
import type { GatewayPeers } from '../xds/mesh-gateway/peers.ts';
import {
  type Follow,
  GatheredReads,
  type Waiting,
  type Watch,
  type WatchListener,
} from './gathered-reads.ts';

/** Only an Envoy follows `peers`. */
type WatchedGateway = GatewaySnapshot & { readonly peers?: GatewayPeers };

type Instances = readonly ServiceInstance[];

/** The reads of every gateway; those of servers and gateways only if it exposes servers. */
export interface GatewayReads {
  readonly watchAgent: Follow<AgentLocation>;
  readonly watchServers: Follow<Instances>;
  /** The gateways in the federation states. */
  readonly watchGateways: Follow<InstancesByDatacenter>;
}

/** The further reads of a gateway that carries the traffic of services. */
export interface MeshReads {
  readonly trustDomain: Follow<string>;
  readonly resolvers: Follow<GatewaySnapshot['resolvers']>;
  readonly serviceNames: Follow<readonly string[]>;
  readonly peers?: Follow<NonNullable<GatewaySnapshot['peerTargets']>>;
}

/** The reads for an Envoy, which needs all instances before the first connection. */
export interface ServiceReads extends MeshReads {
  readonly proxyDefaults: Follow<GatewaySnapshot['proxyDefaults']>;
  /** The instances that accept mesh traffic for a service. */
  readonly instancesOf: (service: string) => Follow<Instances>;
  readonly forPeers?: Follow<GatewayPeers>;
  readonly remoteDatacenters: Follow<readonly string[]>;
  /** The gateways of a remote datacenter, by a query to that datacenter. */
  readonly gatewaysOf: (datacenter: string) => Follow<Instances>;
}

export interface GatewayWatchOptions {
  readonly exposesServers: boolean;
  readonly reads: GatewayReads;
  /** The snapshot waits for these reads. */
  readonly services?: ServiceReads;
  /** The reads for services, given in place of `services` if the snapshot must not wait for them. */
  readonly mesh?: MeshReads;
  /** Only a gateway with tunnels needs it. */
  readonly shape?: Follow<Shape> | undefined;
  /** Only the gateway of `mobius start` has it. */
  readonly sites?: Follow<GatewaySnapshot['sites']> | undefined;
}

export function watchGateway(
  options: GatewayWatchOptions,
  listener: WatchListener<WatchedGateway>,
): Watch {
  return new GatewayWatch(options, listener).reads;
}

class GatewayWatch {
  readonly reads: GatheredReads;
  readonly #known: { -readonly [Part in keyof WatchedGateway]: WatchedGateway[Part] };
  readonly #services = new Map<string, Instances>();
  readonly #remoteGateways = new Map<string, Instances>();

  constructor(options: GatewayWatchOptions, listener: WatchListener<WatchedGateway>) {
    const { exposesServers, reads, services, mesh, shape, sites } = options;
    this.#known = {
      ...NO_SERVICES,
      datacenter: '',
      domain: '',
      exposesServers,
      servers: [],
      federationGateways: new Map(),
      remoteGateways: new Map(),
    };
    this.reads = new GatheredReads({
      waitsFor: (key) => this.#waitsFor(key),
      incomplete: (missing) => listener.incomplete(missing),
      complete: () =>
        listener.complete({
          ...this.#known,
          services: new Map(this.#services),
          remoteGateways: new Map(this.#remoteGateways),
        }),
    });
    this.reads.gather(() => {
      this.reads.begin('agent', reads.watchAgent, (facts) => Object.assign(this.#known, facts));
      if (services !== undefined) this.#followServices(services);
      if (mesh !== undefined) this.#followMesh(mesh);
      if (shape !== undefined) this.#followShape(shape);
      if (sites !== undefined) this.#follow('sites', sites);
      if (exposesServers) this.#follow('servers', reads.watchServers);
      if (exposesServers) this.#follow('federationGateways', reads.watchGateways);
      else if (mesh !== undefined) this.#followStates(reads);
    });
  }

  /** Remote datacenters may be reachable only through this gateway, so it must not wait for them. */
  #waitsFor(key: string): Waiting {
    if (key === 'peerTargets') return 'never';
    if (key === 'peers' || key.startsWith('mesh '))
      return this.#known.exposesServers ? 'never' : 'a while';
    const [, datacenter] = /^gateways (.*)/.exec(key) ?? [];
    if (datacenter === undefined) return 'always';
    return this.#known.federationGateways.has(datacenter) ? 'never' : 'a while';
  }

  #followServices(reads: ServiceReads): void {
    this.#follow('trustDomain', reads.trustDomain);
    this.#follow('resolvers', reads.resolvers);
    this.#follow('proxyDefaults', reads.proxyDefaults);
    if (reads.forPeers !== undefined) this.#follow('peers', reads.forPeers);
    this.reads.begin('services', reads.serviceNames, (names) =>
      this.#followEach('service', names, reads.instancesOf, this.#services),
    );
    this.reads.begin('datacenters', reads.remoteDatacenters, (names) =>
      this.#followEach('gateways', names, reads.gatewaysOf, this.#remoteGateways),
    );
  }

  /** Without the resolvers, a default subset would be ignored: the trust domain waits for them. */
  #followMesh(reads: MeshReads): void {
    this.reads.begin('mesh resolvers', reads.resolvers, (resolvers) => {
      this.#known.resolvers = resolvers;
      this.reads.begin('mesh roots', reads.trustDomain, (trustDomain) => {
        this.#known.trustDomain = trustDomain;
      });
    });
    this.reads.begin('mesh services', reads.serviceNames, (names) => {
      this.#known.serviceNames = names;
    });
    if (reads.peers !== undefined) this.#follow('peerTargets', reads.peers);
  }

  #followShape(follow: Follow<Shape>): void {
    this.reads.begin('mesh shape', follow, (shape) => {
      this.#known.shape = shape;
    });
  }

  #followStates(reads: GatewayReads): void {
    this.reads.begin('mesh gateways', reads.watchGateways, (gateways) => {
      this.#known.federationGateways = gateways;
    });
  }

  #follow<Part extends keyof WatchedGateway>(
    part: Part,
    follow: Follow<WatchedGateway[Part]>,
  ): void {
    this.reads.begin(part, follow, (value) => {
      this.#known[part] = value;
    });
  }

  /** A service or datacenter without instances is treated like an unknown one. */
  #followEach(
    kind: string,
    names: readonly string[],
    followOf: (name: string) => Follow<Instances>,
    groups: Map<string, Instances>,
  ): void {
    for (const gone of this.reads.keepOnly(kind, names)) groups.delete(gone);
    for (const name of names) {
      this.reads.begin(`${kind} ${name}`, followOf(name), (instances) => {
        if (instances.length > 0) groups.set(name, instances);
        else groups.delete(name);
      });
    }
  }
}
