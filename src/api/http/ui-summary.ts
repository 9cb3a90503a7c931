/** Summaries of instances by service, as the UI lists them. */

import type {
  CheckServiceNode,
  GatewayService,
  Node,
  NodeService,
  ServiceInfo,
} from '../../model/catalog/catalog.ts';
import {
  HEALTH_CRITICAL,
  HEALTH_PASSING,
  HEALTH_WARNING,
  type HealthCheck,
} from '../../model/catalog/health-check.ts';
import { REACH_AS } from '../../model/catalog/own-sidecar.ts';
import { sortedTexts } from '../../world/sorted-texts.ts';
import type { Steps } from '../../world/turns.ts';

const CONNECT_PROXY = 'connect-proxy';
const INGRESS_GATEWAY = 'ingress-gateway';
const EXTERNAL_SOURCE = 'external-source';

export interface ServiceSummary {
  readonly Kind: string;
  readonly Name: string;
  readonly Datacenter: string;
  readonly Tags: readonly string[] | null;
  readonly Nodes: readonly string[] | null;
  readonly ExternalSources: readonly string[] | null;
  readonly InstanceCount: number;
  readonly ChecksPassing: number;
  readonly ChecksWarning: number;
  readonly ChecksCritical: number;
  readonly GatewayConfig: {
    readonly AssociatedServiceCount: number;
    readonly Addresses: readonly string[];
  };
  /** Whether an instance speaks Connect itself. */
  readonly ConnectNative: boolean;
}

const NONE: readonly string[] = [];

/** Data that only few services have. */
interface Rare {
  /** Sources outside of Consul that registered instances. */
  readonly sources: Set<string>;
  /** Addresses behind an ingress gateway. */
  readonly addresses: Set<string>;
  /** Nodes and instances whose checks are counted, once there are several. */
  readonly counted: Set<string>;
}

/**
 * The data collected for all services. Each field is a list with one item for each service. One
 * object for each service would be slow: the garbage collector would copy 50,000 of them, which
 * blocks everything else for tens of milliseconds.
 */
export class Summaries {
  /** In order; empty until `summarize` has ended. */
  names: readonly string[] = NONE;
  /** Services that have a proxy. */
  readonly proxied = new Set<string>();
  readonly #native = new Set<number>();
  readonly #at = new Map<string, number>();
  readonly #kinds: string[] = [];
  readonly #datacenters: string[] = [];
  readonly #instances: number[] = [];
  /** Nodes of the service's own instances; a text if there is only one. */
  readonly #nodes: (string | string[])[] = [];
  readonly #tags: (readonly string[] | Set<string>)[] = [];
  /** The first instance whose checks are counted, and its node; `null` before. */
  readonly #firstNodes: (string | null)[] = [];
  readonly #firstInstances: string[] = [];
  readonly #passing: number[] = [];
  readonly #warning: number[] = [];
  readonly #critical: number[] = [];
  readonly #rare = new Map<number, Rare>();

  has(name: string): boolean {
    return this.#at.has(name);
  }

  isProxied(name: string): boolean {
    return this.proxied.has(name);
  }

  *[Symbol.iterator](): IterableIterator<ServiceSummary> {
    for (const name of this.names) yield this.summary(name);
  }

  /** Names in the order in which they were added. */
  found(): Iterable<string> {
    return this.#at.keys();
  }

  /** Adds an instance of the service itself. */
  addInstance({ Node: node, Datacenter }: Node, service: NodeService): void {
    const at = this.#place(service.Service);
    const tags = service.Tags ?? NONE;
    const nodes = this.#nodes[at] as string | string[];
    const before = this.#instances[at] as number;
    // A port of `reach` has the name of a sidecar without its kind.
    const isReach = service.Kind === '' && service.Meta?.[REACH_AS] !== undefined;
    this.#kinds[at] = isReach ? CONNECT_PROXY : service.Kind;
    this.#datacenters[at] = Datacenter;
    this.#instances[at] = before + 1;
    if (before === 0) {
      this.#nodes[at] = node;
      this.#tags[at] = tags;
    } else {
      if (typeof nodes === 'string') this.#nodes[at] = [nodes, node];
      else nodes.push(node);
      this.#addTags(at, tags);
    }
    if (service.Connect.Native) this.#native.add(at);
    const source = service.Meta?.[EXTERNAL_SOURCE] ?? '';
    if (source !== '') this.#rareOf(at).sources.add(source);
  }

  /** Counts the checks of an instance. Node checks are counted once for all instances of a node. */
  count(name: string, node: string, instance: string, checks: readonly HealthCheck[]): void {
    const at = this.#place(name);
    const firstNode = this.#firstNodes[at] as string | null;
    if (firstNode === null) {
      this.#firstNodes[at] = node;
      this.#firstInstances[at] = instance;
      this.#addChecks(at, checks, true, true);
      return;
    }
    const { counted } = this.#rareOf(at);
    const firstInstance = this.#firstInstances[at] as string;
    if (counted.size === 0) counted.add(firstNode).add(instanceKey(firstNode, firstInstance));
    const key = instanceKey(node, instance);
    this.#addChecks(at, checks, !counted.has(node), !counted.has(key));
    counted.add(node).add(key);
  }

  /** Adds a service that may have no instances. */
  add(name: string): void {
    this.#place(name);
  }

  addAddress(name: string, address: string): void {
    this.#rareOf(this.#place(name)).addresses.add(address);
  }

  /** Position of a service, which is added if it is new. */
  #place(name: string): number {
    const known = this.#at.get(name);
    if (known !== undefined) return known;
    const at = this.#at.size;
    this.#at.set(name, at);
    this.#kinds.push('');
    this.#datacenters.push('');
    this.#instances.push(0);
    this.#nodes.push('');
    this.#tags.push(NONE);
    this.#firstNodes.push(null);
    this.#firstInstances.push('');
    this.#passing.push(0);
    this.#warning.push(0);
    this.#critical.push(0);
    return at;
  }

  #rareOf(at: number): Rare {
    let rare = this.#rare.get(at);
    if (rare === undefined) {
      rare = { sources: new Set(), addresses: new Set(), counted: new Set() };
      this.#rare.set(at, rare);
    }
    return rare;
  }

  #addTags(at: number, more: readonly string[]): void {
    const known = this.#tags[at] as readonly string[] | Set<string>;
    const tags = known instanceof Set ? known : new Set(known);
    this.#tags[at] = tags;
    for (const tag of more) tags.add(tag);
  }

  #addChecks(
    at: number,
    checks: readonly HealthCheck[],
    isNewNode: boolean,
    isNewInstance: boolean,
  ): void {
    for (const { ServiceID, Status } of checks) {
      const isNew = ServiceID === '' ? isNewNode : isNewInstance;
      const counts = this.#countsOf(Status);
      if (isNew && counts !== null) counts[at] = (counts[at] as number) + 1;
    }
  }

  #countsOf(status: string): number[] | null {
    if (status === HEALTH_PASSING) return this.#passing;
    if (status === HEALTH_WARNING) return this.#warning;
    return status === HEALTH_CRITICAL ? this.#critical : null;
  }

  /** `Name` must be one of `names`. */
  summary(Name: string): ServiceSummary {
    const at = this.#at.get(Name) as number;
    const InstanceCount = this.#instances[at] as number;
    const nodes = this.#nodes[at] as string | string[];
    const tags = [...new Set(this.#tags[at])].sort();
    const rare = this.#rare.get(at);
    return {
      Kind: this.#kinds[at] as string,
      Name,
      Datacenter: this.#datacenters[at] as string,
      Tags: tags.length === 0 ? null : tags,
      Nodes: InstanceCount === 0 ? null : typeof nodes === 'string' ? [nodes] : nodes.toSorted(),
      ExternalSources: rare === undefined || rare.sources.size === 0 ? null : [...rare.sources],
      InstanceCount,
      ChecksPassing: this.#passing[at] as number,
      ChecksWarning: this.#warning[at] as number,
      ChecksCritical: this.#critical[at] as number,
      GatewayConfig: { AssociatedServiceCount: 0, Addresses: [...(rare?.addresses ?? [])] },
      ConnectNative: this.#native.has(at),
    };
  }
}

function instanceKey(node: string, instance: string): string {
  return `${node}\0${instance}`;
}

/**
 * Summarizes instances; the checks of a proxy also count for its service. `domains`: DNS domains
 * for the addresses of services behind an ingress gateway that names no hosts.
 */
export function* summarize(
  dump: Iterable<ServiceInfo | CheckServiceNode>,
  domains: readonly string[] = [],
): Steps<Summaries> {
  const found = new Summaries();
  for (const entry of dump) {
    yield;
    const link = 'GatewayService' in entry ? entry.GatewayService : null;
    if (link !== null) addAddresses(found, link, domains);
    const { Node, Service, Checks } = entry;
    if (Node === null || Service === null) continue;
    found.addInstance(Node, Service);
    found.count(Service.Service, Node.Node, Service.ID, Checks ?? []);
    const destination = destinationOf(Service);
    if (destination === null) continue;
    found.proxied.add(destination);
    found.count(destination, Node.Node, Service.ID, Checks ?? []);
  }
  found.names = yield* sortedTexts(found.found());
  return found;
}

/** The service for which the checks of a proxy also count; `null` for other instances. */
export function destinationOf({ Kind, Proxy: proxy }: NodeService): string | null {
  return Kind === CONNECT_PROXY ? proxy.DestinationServiceName : null;
}

/** Whether the topology view shows a service as an item of its own. */
export function isShownInTopology({ Kind }: ServiceSummary): boolean {
  return Kind === '' || Kind === INGRESS_GATEWAY;
}

/** Adds a service behind a gateway. Without a port, it has no addresses, but it is listed. */
function addAddresses(found: Summaries, link: GatewayService, domains: readonly string[]): void {
  const { Name } = link.Service;
  found.add(Name);
  if (link.Port === 0) return;
  const named = link.Hosts ?? [];
  const hosts = named.length > 0 ? named : domains.map((domain) => `${Name}.ingress.${domain}`);
  for (const host of hosts)
    found.addAddress(Name, `${host.replace(/(?<!\.)\.+$/, '')}:${link.Port}`);
}
