/** The routes of an ingress gateway: the host selects a service, whose discovery chain follows. */

import type { RouteConfiguration, VirtualHost } from '../envoy.ts';
import { headerOptions } from '../header-changes.ts';
import { isHttp } from '../sidecar/options.ts';
import { routesOf } from '../sidecar/routes.ts';
import { type IngressPort, type RoutedService, routesName } from './state.ts';

export function ingressRoutes({
  port,
  protocol,
  services,
}: IngressPort<RoutedService>): readonly RouteConfiguration[] {
  if (!isHttp(protocol)) return [];
  // Envoy refuses all routes if a domain occurs twice, in any case. A host that is written with its
  // port takes precedence over the same host of another service, to which the port is added.
  const written = new Set(services.flatMap(hostsOf).map((host) => host.toLowerCase()));
  const taken = new Set<string>();
  const isNew = (domain: string): boolean => taken.size < taken.add(domain.toLowerCase()).size;
  const hostsByRoutes = new Map<string, VirtualHost[]>();
  for (const service of services) {
    const hosts = hostsOf(service);
    const withPort = hosts
      .filter((host) => !/:\d+$/.test(host))
      .map((host) => `${host}:${port}`)
      .filter((host) => !written.has(host.toLowerCase()));
    const domains = [...hosts, ...withPort].filter(isNew);
    const name = routesName(port, service);
    const list = hostsByRoutes.get(name) ?? [];
    if (domains.length > 0) list.push(virtualHost(service, domains));
    hostsByRoutes.set(name, list);
  }
  return Array.from(hostsByRoutes, ([name, virtualHosts]) => ({
    name,
    virtualHosts,
    validateClusters: { value: true },
  }));
}

/** Without hosts, a service has the names that DNS gives it, in any domain. */
function hostsOf({ name, settings: { Hosts } }: RoutedService): readonly string[] {
  return Hosts?.length ? Hosts : [`${name}.ingress.*`];
}

function virtualHost(service: RoutedService, domains: readonly string[]): VirtualHost {
  return {
    name: service.name,
    domains,
    routes: routesOf(service.chain),
    ...headerOptions(service.settings),
  };
}
