/** The input for the configuration of a sidecar, as one immutable value. */

import type { ServiceInstance } from '../../../federation/gateway/instances.ts';
import type { AccessLogs } from '../../../model/config-entry/access-logs.ts';
import type { MeshEntry } from '../../../model/config-entry/mesh.ts';
import type {
  CompiledDiscoveryChain,
  DiscoveryTarget,
} from '../../../model/discovery-chain/discovery-chain.ts';
import type { ApartRule } from '../../../model/federation/shape.ts';
import type { ProvidedIntention } from '../../../model/intention/jwt.ts';
import type { PeerRoots } from '../../../model/peering/peering.ts';
import type { OpaqueSettings } from '../settings.ts';
import type { MeshCertificate, PeerTrust } from './tls.ts';

export interface SidecarState {
  readonly datacenter: string;
  readonly trustDomain: string;
  readonly proxy: SidecarProxy;
  readonly certificate: MeshCertificate;
  /** The peers that the service is exported to, with their roots. */
  readonly peers?: readonly PeerRoots[];
  /** All that match the service, in any order. */
  readonly intentions: readonly ProvidedIntention[];
  /** Applies if no intention matches. */
  readonly intentionsDefault: IntentionsDefault;
  /** The datacenters whose callers are refused, whatever the intentions say. */
  readonly apart?: readonly ApartRule[];
  /** Absent: the defaults apply. */
  readonly mesh?: MeshEntry | undefined;
  readonly upstreams: readonly UpstreamState[];
  /** Absent: the service reaches its upstreams only by their ports. */
  readonly transparent?: Transparency | undefined;
}

/** What a transparent proxy has besides upstreams without a port. */
export interface Transparency {
  readonly outboundPort: number;
  /** Whether the service may also be called without the mesh. */
  readonly isPermissive?: boolean;
  /** By service: its instances in this datacenter, whose tagged addresses stand for it. */
  readonly instances: ReadonlyMap<string, readonly ServiceInstance[]>;
  /** Sorted by name. */
  readonly outside: readonly OutsideService[];
}

/** `Destination` of `service-defaults`: host names or IP addresses. */
export interface OutsideAddresses {
  readonly addresses: readonly string[];
  readonly port: number;
}

export interface OutsideService extends OutsideAddresses {
  readonly name: string;
  readonly protocol: string;
  /** The terminating gateways that lead to it. */
  readonly gateways: readonly ServiceInstance[];
}

/** What the clusters and endpoints of upstreams are made from; ingress gateways have it too. */
export type CallerState = Pick<
  SidecarState,
  'datacenter' | 'trustDomain' | 'certificate' | 'mesh' | 'upstreams'
>;

export type IntentionsDefault = 'allow' | 'deny';

/** The registration of the proxy, merged with the central configuration. */
export interface SidecarProxy {
  readonly address: string;
  readonly port: number;
  readonly localServiceAddress: string;
  readonly localServicePort: number;
  /** A unix socket in place of address and port. */
  readonly localServiceSocket?: string;
  readonly config: OpaqueSettings;
  readonly exposedPaths: readonly ExposedPath[];
  readonly accessLogs: AccessLogs | null;
}

/** A path of the service that is exposed outside the mesh, for health checks and metrics. */
export interface ExposedPath {
  readonly path: string;
  readonly listenerPort: number;
  readonly localPathPort: number;
  readonly protocol: string;
  /** Addresses that may connect in addition to the same host; absent: all. */
  readonly callers?: readonly string[];
}

export type UpstreamState = ServiceUpstream | QueryUpstream;

interface Upstream {
  /**
   * Used in the names of listeners and statistics: `api`, `api?dc=dc2`, `prepared_query:nearest`.
   */
  readonly id: string;
  /** Where the service connects to the upstream; port 0 = no listener. */
  readonly bind: { readonly address: string; readonly port: number };
  /** A unix socket in place of `bind`. `mode` is octal, or ''. */
  readonly socket?: { readonly path: string; readonly mode: string };
  readonly config: OpaqueSettings;
}

export interface ServiceUpstream extends Upstream {
  readonly kind: 'service';
  readonly chain: CompiledDiscoveryChain;
  /** By the target's ID. Absent if the remote datacenter has not responded yet. */
  readonly instances: ReadonlyMap<string, readonly ServiceInstance[]>;
  /** IDs of the targets in datacenters whose link is down. Their instances are the last known. */
  readonly cutOff?: ReadonlySet<string>;
  /** By the IDs of the targets in peers. A target that is absent cannot be called. */
  readonly peers?: ReadonlyMap<string, PeerTrust>;
  /** The mesh gateways that the chain needs, by datacenter. */
  readonly gateways: ReadonlyMap<string, readonly ServiceInstance[]>;
}

export interface QueryUpstream extends Upstream {
  readonly kind: 'prepared query';
  readonly query: string;
  readonly datacenter: string;
  /** Instances that accept mesh traffic. */
  readonly instances: readonly ServiceInstance[];
  /** Set if they are in another datacenter, and the mode of their service is a gateway. */
  readonly remote?: {
    readonly target: DiscoveryTarget;
    /** Absent if the query selects among the healthy instances, which a gateway cannot do. */
    readonly gateways?: readonly ServiceInstance[];
  };
  /** The services behind these instances, without duplicates. */
  readonly services: readonly { readonly datacenter: string; readonly name: string }[];
}
