/** The input for the configuration of an ingress gateway, and what follows from its entry. */

import type { AccessLogs } from '../../../model/access-logs.ts';
import type { GatewayService } from '../../../model/catalog.ts';
import type { CompiledDiscoveryChain } from '../../../model/discovery-chain.ts';
import type {
  GatewayTls,
  IngressGatewayEntry,
  IngressService,
} from '../../../model/gateway-entries.ts';
import { listenerTls, serviceTls } from '../../../model/ingress-tls.ts';
import type { GatewayProxy } from '../gateway/options.ts';
import type { CallerState } from '../sidecar/state.ts';

/** Each service of any port is one upstream, whose ID is its name. */
export interface IngressState extends CallerState {
  readonly proxy: GatewayProxy;
  readonly accessLogs: AccessLogs | null;
  readonly ports: readonly IngressPort[];
}

export interface IngressPort<Service = PublishedService> {
  readonly port: number;
  readonly protocol: string;
  readonly tls: GatewayTls;
  readonly services: readonly Service[];
}

export interface PublishedService {
  readonly name: string;
  /** Its own item in the listener, or else that of `*`. */
  readonly settings: IngressService;
  /** `null`: it has no certificate of its own. */
  readonly tls: GatewayTls | null;
}

export interface RoutedService extends PublishedService {
  readonly chain: CompiledDiscoveryChain;
}

/**
 * The listeners of the entry. `links` says which services `*` matches, and omits those that the
 * gateway's token may not read.
 */
export function portsOf(
  entry: IngressGatewayEntry,
  links: readonly GatewayService[],
): readonly IngressPort[] {
  return (entry.Listeners ?? []).map((listener) => {
    const { Port: port, Protocol: protocol } = listener;
    const tls = listenerTls(entry.TLS, listener);
    const linked = links.filter((link) => link.Port === port && link.Protocol === protocol);
    const names = new Set(linked.map(({ Service }) => Service.Name));
    const matched = new Set(names);
    for (const { Name } of listener.Services ?? []) matched.delete(Name);
    const services = (listener.Services ?? []).flatMap((settings) =>
      (settings.Name === '*' ? [...matched] : [settings.Name])
        .filter((name) => names.has(name))
        .map((name) => ({ name, settings, tls: serviceTls(tls, settings) })),
    );
    // The order of the servers, which is also that of Consul's virtual hosts.
    services.sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
    return { port, protocol, tls, services };
  });
}

/** The ports with the services whose chains are known. A port without any stays closed. */
export function routedPorts(state: IngressState): readonly IngressPort<RoutedService>[] {
  const chains = new Map(
    state.upstreams.flatMap((one) => (one.kind === 'service' ? [[one.id, one.chain]] : [])),
  );
  return state.ports.flatMap((port) => {
    const services = port.services.flatMap((service) => {
      const chain = chains.get(service.name);
      return chain === undefined ? [] : [{ ...service, chain }];
    });
    return services.length === 0 ? [] : [{ ...port, services }];
  });
}

/** The name of the routes of a port, or of those for a service with its own certificate. */
export function routesName(port: number, service?: PublishedService): string {
  return service?.tls ? `${port}_${service.name}` : String(port);
}

/** The hosts of a service as TLS names them: without ports, and without `*`. */
export function serverNamesOf({ settings }: PublishedService): readonly string[] {
  const names = (settings.Hosts ?? []).map((host) => host.replace(/:\d+$/, '').toLowerCase());
  return [...new Set(names)].filter((name) => name !== '*');
}
