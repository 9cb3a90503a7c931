/**
 * Service instances as the agent's HTTP API returns them: node, service, and the checks of both.
 * Only the fields that are needed for routing.
 */

export interface ServiceInstance {
  readonly Node: {
    readonly Node: string;
    readonly Address: string;
    readonly Datacenter?: string | undefined;
    readonly TaggedAddresses?: Readonly<Record<string, string>> | null | undefined;
  };
  readonly Service: {
    readonly Kind?: string | undefined;
    readonly ID: string;
    readonly Service: string;
    readonly Address: string;
    readonly Port: number;
    readonly Meta?: Readonly<Record<string, string>> | null | undefined;
    readonly TaggedAddresses?: Readonly<Record<string, TaggedAddress>> | null | undefined;
    readonly Weights?: { readonly Passing: number; readonly Warning: number } | null | undefined;
    readonly Proxy?:
      | {
          readonly DestinationServiceName?: string | undefined;
          readonly TransparentProxy?:
            | { readonly DialedDirectly?: boolean | undefined }
            | null
            | undefined;
        }
      | null
      | undefined;
    readonly Connect?: { readonly PeerMeta?: ExporterMeta | null | undefined } | null | undefined;
    readonly CreateIndex?: number | undefined;
    readonly ModifyIndex?: number | undefined;
  };
  readonly Checks?: readonly InstanceCheck[] | null | undefined;
}

/** For a service that is imported from a cluster peer: how that peer wants it to be called. */
export interface ExporterMeta {
  readonly SNI?: readonly string[] | null | undefined;
  readonly SpiffeID?: readonly string[] | null | undefined;
  readonly Protocol?: string | undefined;
}

export interface InstanceCheck {
  readonly Status: string;
  readonly ModifyIndex?: number | undefined;
}

export interface TaggedAddress {
  readonly Address: string;
  readonly Port: number;
}

/** A host name or IP address with a port. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/** The address inside the datacenter: that of the service, else that of its node. */
export function lanAddress({ Node, Service }: ServiceInstance): Address {
  return { host: Service.Address || Node.Address, port: Service.Port };
}

/**
 * The address for other datacenters: the service's tagged address `wan`, else its address, else the
 * node's tagged address `wan`, else its address. `wan_ipv4` is ignored, since Consul's agents set
 * it to the LAN address.
 */
export function wanAddress({ Node, Service }: ServiceInstance): Address {
  const tagged = Service.TaggedAddresses?.['wan'];
  if (tagged !== undefined && tagged.Address !== '') {
    return { host: tagged.Address, port: tagged.Port || Service.Port };
  }
  if (Service.Address !== '') return { host: Service.Address, port: Service.Port };
  return { host: Node.TaggedAddresses?.['wan'] || Node.Address, port: Service.Port };
}

/** The address at which a proxy in the datacenter `own` reaches the instance. */
export function addressFrom(own: string, one: ServiceInstance): Address {
  return (one.Node.Datacenter || own) === own ? lanAddress(one) : wanAddress(one);
}

/** The share of connections that an instance gets in its present state; 0 if it is unhealthy. */
export function weightOf(one: ServiceInstance, onlyPassing: boolean): number {
  const states = (one.Checks ?? []).map(({ Status }) => Status);
  if (states.includes('critical')) return 0;
  if (onlyPassing && states.some((status) => status !== 'passing')) return 0;
  const { Passing, Warning } = one.Service.Weights ?? { Passing: 1, Warning: 1 };
  return Math.max(states.includes('warning') ? Warning : Passing, 0);
}

/** Whether no check of the node or the service is critical. */
export function isHealthy(one: ServiceInstance): boolean {
  return !(one.Checks ?? []).some((check) => check.Status === 'critical');
}

/** Whether the gateway is marked for WAN federation. */
function carriesFederation(one: ServiceInstance): boolean {
  return one.Service.Meta?.['consul-wan-federation'] === '1';
}

/**
 * Returns the gateways marked for WAN federation, or all if none is. Unmarked gateways reset
 * connections to servers.
 */
export function preferFederating(gateways: readonly ServiceInstance[]): readonly ServiceInstance[] {
  const marked = gateways.filter(carriesFederation);
  return marked.length > 0 ? marked : gateways;
}

/** The highest modify index of the services and their checks; 0 if the list is empty. */
export function newestIndex(list: readonly ServiceInstance[]): number {
  const changes = list.flatMap(({ Service, Checks }) => [Service, ...(Checks ?? [])]);
  return changes.reduce((newest, { ModifyIndex = 0 }) => Math.max(newest, ModifyIndex), 0);
}
