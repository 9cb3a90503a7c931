/**
 * Derives the topology of a federation from the catalog and the shape: at which endpoints each
 * datacenter accepts connections, which datacenters only dial out, and which may relay. A gateway
 * knows this before it has dialed anything, and dials by it.
 */

import { printable } from '../../base/text/printable.ts';
import {
  DEFAULT_SHAPE,
  isDeclaredRelay,
  mayConnect,
  type Shape,
} from '../../model/federation/shape.ts';
import {
  type Address,
  lanAddress,
  type ServiceInstance,
  wanAddress,
} from '../gateway/instances.ts';
import { addressText } from '../gateway/routes.ts';
import type { GatewaySnapshot } from '../gateway/snapshot.ts';
import { STARTED_META } from '../gateway-addresses.ts';
import { Destinations, type Locality } from './destinations.ts';
import { dialsOut, takesTunnels } from './marks.ts';

/** An address at which gateways of a datacenter accept connections. */
export interface GatewayEndpoint {
  readonly datacenter: string;
  readonly address: Address;
  /** `host:port`. */
  readonly text: string;
  /**
   * Whether a tunnel can be opened there. It cannot to an Envoy, or to a
   * gateway without a certificate.
   */
  readonly takesTunnels: boolean;
}

export interface Site {
  /** Whether one of its gateways only dials out. */
  readonly dialsOut: boolean;
  readonly endpoints: readonly GatewayEndpoint[];
  /** Why published addresses of the datacenter may not be dialed, by `host:port`. */
  readonly refused?: ReadonlyMap<string, string>;
  /**
   * The nodes of its gateways, in lower case; `undefined` unless all are run by `start`.
   */
  readonly startedNodes?: ReadonlySet<string> | undefined;
}

export interface Topology {
  readonly datacenter: string;
  readonly domain: string;
  /** The primary datacenter as the agent was configured; '' if it is unknown. */
  readonly primary: string;
  readonly shape: Shape;
  /** All datacenters that have a gateway. */
  readonly sites: ReadonlyMap<string, Site>;
  /** The other gateways of the local datacenter that take tunnels, at their LAN addresses. */
  readonly siblings: readonly GatewayEndpoint[];
  /**
   * Whether gateways open tunnels. They do not while every datacenter accepts connections and the
   * operator has set no rules for relays or separation; they then dial each other as in Consul.
   */
  readonly usesTunnels: boolean;
}

/**
 * The rules for traffic between datacenters that apply until the stored ones have been read: no
 * datacenter relays.
 */
const UNREAD_SHAPE: Shape = { ...DEFAULT_SHAPE, relays: [] };

export interface OwnPlace {
  readonly own: readonly Address[];
  readonly dialsOut: boolean;
}

type Known = Pick<
  GatewaySnapshot,
  'datacenter' | 'domain' | 'primary' | 'shape' | 'federationGateways'
> &
  Locality;

export function topologyOf(snapshot: Known, place: OwnPlace): Topology {
  const { datacenter, domain, primary = '', shape = UNREAD_SHAPE, federationGateways } = snapshot;
  const sites = new Map<string, Site>();
  const destinations = new Destinations(snapshot, place.own);
  for (const [name, gateways] of federationGateways) {
    const accepting = gateways.filter((one) => !dialsOut(one.Service));
    const refused = new Map<string, string>();
    for (const one of name === datacenter ? [] : accepting) {
      const violation = destinations.violation(one, gateways);
      const text = addressText(wanAddress(one));
      if (violation)
        refused.set(
          text,
          `${registrationText(one)} publishes ${printable(text)}, which ${violation}`,
        );
    }
    const endpoints = endpointsOf(name, accepting, wanAddress).filter(
      ({ text }) => !refused.has(text),
    );
    const startedNodes = gateways.every(({ Service }) => Service.Meta?.[STARTED_META] === '1')
      ? new Set(gateways.map(({ Node }) => Node.Node.toLowerCase()))
      : undefined;
    if (gateways.length > 0)
      sites.set(name, {
        dialsOut: accepting.length < gateways.length,
        endpoints,
        refused,
        startedNodes,
      });
  }
  if (place.dialsOut) {
    sites.set(datacenter, { dialsOut: true, endpoints: sites.get(datacenter)?.endpoints ?? [] });
  }
  const own = new Set(place.own.map(addressText));
  const siblings = endpointsOf(datacenter, federationGateways.get(datacenter) ?? [], lanAddress);
  return {
    datacenter,
    domain,
    primary,
    shape,
    sites,
    siblings: siblings.filter((one) => one.takesTunnels && !own.has(one.text)),
    usesTunnels: hasRules(shape) || [...sites.values()].some((site) => site.dialsOut),
  };
}

export function registrationText({ Node, Service }: ServiceInstance): string {
  return printable(`${Service.ID} on ${Node.Node}`);
}

function hasRules({ relays = [], through, apart }: Shape): boolean {
  return relays.length + through.length + apart.length > 0;
}

function endpointsOf(
  datacenter: string,
  gateways: readonly ServiceInstance[],
  addressOf: (gateway: ServiceInstance) => Address,
): readonly GatewayEndpoint[] {
  const found = new Map<string, GatewayEndpoint>();
  for (const gateway of gateways) {
    const address = addressOf(gateway);
    const text = addressText(address);
    // Gateways that share an address are behind a load balancer, and any of them may get a
    // connection. So the address takes tunnels only if all of them do.
    const all = takesTunnels(gateway.Service) && found.get(text)?.takesTunnels !== false;
    if (address.host !== '' && address.port > 0) {
      found.set(text, { datacenter, address, text, takesTunnels: all });
    }
  }
  return [...found.values()];
}

/**
 * The endpoints to which the gateway keeps a tunnel, or which it dials at intervals if they take
 * none.
 */
export function endpointsToDial(topology: Topology): readonly GatewayEndpoint[] {
  const { datacenter, shape, sites, siblings, usesTunnels } = topology;
  if (!usesTunnels) return [];
  const remote = [...sites].flatMap(([name, { endpoints }]) =>
    name !== datacenter && mayConnect(shape, datacenter, name) ? endpoints : [],
  );
  return [...remote, ...siblings];
}

/** The published addresses of a datacenter that may be dialed. */
export function openAddresses(
  { sites }: Topology,
  to: string,
  published: readonly Address[],
): readonly Address[] {
  const refused = sites.get(to)?.refused;
  return refused?.size ? published.filter((one) => !refused.has(addressText(one))) : published;
}

export function isRelay({ shape, sites }: Topology, name: string): boolean {
  if (shape.relays !== undefined) return isDeclaredRelay(shape, name);
  return (sites.get(name)?.endpoints.length ?? 0) > 0;
}

/**
 * Whether traffic between these two datacenters may go through a third one. Unless the operator has
 * named relays, that is so only if one of the two accepts no connections and only dials out.
 */
export function mayBeRelayed({ shape, sites }: Topology, from: string, to: string): boolean {
  return shape.relays !== undefined || [from, to].some((name) => sites.get(name)?.dialsOut);
}
