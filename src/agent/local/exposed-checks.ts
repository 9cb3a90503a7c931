/**
 * Checks of services that accept requests only through their proxy (`Expose.Checks`). For each
 * check, the proxy opens a listener on a separate port and forwards the agent's requests to the
 * service.
 */

import { sameValue } from '../../base/same-value.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import type { NodeService } from '../../model/catalog/catalog.ts';
import type { ExposePath } from '../../model/catalog/service-parts.ts';
import { effectiveService } from './central-settings.ts';
import type {
  CheckRun,
  ExposedCheck,
  ExposedChecks,
  LocalCheck,
  LocalView,
  PortRange,
  ProbeRun,
} from './definitions.ts';

export const NO_EXPOSED_CHECKS: ExposedChecks = new Map();

const LOCALHOST = '127.0.0.1';
const GRPC_HEALTH = '/grpc.health.v1.Health/Check';

/**
 * The ID of the instance of this agent that a proxy stands for, if there is one. A proxy's token has
 * shown its right only to the name of the destination, so an instance of another name does not count.
 */
function servedInstance(
  { Kind, Proxy: proxy }: NodeService,
  services: LocalView['services'],
): string | undefined {
  const instance = services.get(proxy.DestinationServiceID)?.service;
  const isServed = Kind === 'connect-proxy' && instance?.Service === proxy.DestinationServiceName;
  return isServed ? proxy.DestinationServiceID : undefined;
}

/** Checks keep their port from `before`. If nothing has changed, `before` itself is returned. */
export function exposedChecks(
  services: LocalView['services'],
  checks: readonly LocalCheck[],
  ports: PortRange,
  before: ExposedChecks,
): ExposedChecks {
  const proxies = new Map<string, string>();
  const taken = new Set<number>();
  for (const service of Array.from(services.values(), effectiveService)) {
    const { Port, Address, Proxy: proxy } = service;
    taken.add(Port);
    for (const { ListenerPort } of proxy.Expose.Paths ?? []) taken.add(ListenerPort);
    const served = proxy.Expose.Checks ? servedInstance(service, services) : undefined;
    if (served !== undefined) proxies.set(served, Address || LOCALHOST);
  }
  if (proxies.size === 0) return NO_EXPOSED_CHECKS;
  const wanted = checks.flatMap(({ definition: { id, serviceId, run } }) => {
    const address = proxies.get(serviceId);
    const target = address === undefined ? null : targetOf(run);
    return address === undefined || target === null ? [] : [{ id, serviceId, address, target }];
  });
  for (const { id } of wanted) taken.add(before.get(id)?.path.ListenerPort ?? 0);
  const exposed = new Map<string, ExposedCheck>();
  for (const { id, serviceId, address, target } of wanted) {
    const port = before.get(id)?.path.ListenerPort ?? freePort(ports, taken);
    // If no port is free, the check connects to the service directly.
    if (port === null) continue;
    taken.add(port);
    const path = { ...target.path, ListenerPort: port, ParsedFromCheck: true };
    const check = { serviceId, path, run: target.through(joinHostPort(address, port)) };
    const known = before.get(id);
    exposed.set(id, known !== undefined && sameValue(known, check) ? known : check);
  }
  const same =
    exposed.size === before.size && [...exposed].every(([id, one]) => one === before.get(id));
  return same ? before : exposed;
}

function freePort({ min, max }: PortRange, taken: ReadonlySet<number>): number | null {
  for (let port = min; port <= max; port++) if (!taken.has(port)) return port;
  return null;
}

const byService = new WeakMap<ExposedChecks, ReadonlyMap<string, readonly ExposePath[]>>();

/** The paths that the proxy `proxyId` exposes for the checks of its service. */
export function checkPaths(
  { services, exposed }: LocalView,
  proxyId: string,
): readonly ExposePath[] {
  const proxy = services.get(proxyId)?.service;
  const serviceId = proxy && servedInstance(proxy, services);
  if (serviceId === undefined) return [];
  const known = byService.get(exposed) ?? pathsByService(exposed);
  byService.set(exposed, known);
  return known.get(serviceId) ?? [];
}

function pathsByService(exposed: ExposedChecks): ReadonlyMap<string, readonly ExposePath[]> {
  const paths = new Map<string, ExposePath[]>();
  for (const { serviceId, path } of exposed.values()) {
    const known = paths.get(serviceId);
    if (known === undefined) paths.set(serviceId, [path]);
    else known.push(path);
  }
  return paths;
}

interface Target {
  readonly path: Pick<ExposePath, 'Path' | 'LocalPathPort' | 'Protocol'>;
  /** The same check with another address. */
  readonly through: (address: string) => ProbeRun;
}

/** `null` for checks that a proxy cannot forward. It has no TLS connection to its service. */
function targetOf(run: CheckRun): Target | null {
  if (run.kind === 'http') return httpTarget(run);
  if (run.kind !== 'grpc' || run.secure) return null;
  const [, port, service = ''] = /:(\d+)(\/.*)?$/.exec(run.address) ?? [];
  if (port === undefined) return null;
  return {
    path: { Path: GRPC_HEALTH, LocalPathPort: Number(port), Protocol: 'http2' },
    through: (address) => ({ ...run, address: address + service }),
  };
}

function httpTarget(run: Extract<ProbeRun, { kind: 'http' }>): Target | null {
  const url = URL.canParse(run.url) ? new URL(run.url) : null;
  if (url?.protocol !== 'http:') return null;
  return {
    path: { Path: url.pathname, LocalPathPort: Number(url.port || 80), Protocol: 'http' },
    through: (address) => ({ ...run, url: `http://${address}${url.pathname}${url.search}` }),
  };
}
