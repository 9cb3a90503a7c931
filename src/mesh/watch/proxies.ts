/**
 * Keeps the configuration of each followed proxy up to date from the moment the proxy is registered
 * with this agent. All followers of a proxy share it.
 */

import type { ExposedChecks } from '../../agent/local/definitions.ts';
import { checkPaths } from '../../agent/local/exposed-checks.ts';
import { sameValue } from '../../base/same-value.ts';
import type { NodeService } from '../../model/catalog.ts';
import type { ExposePath } from '../../model/service-parts.ts';
import type { TimerId } from '../../world/world.ts';
import { encodeResources, type ResourceSet } from '../xds/encoded.ts';
import { watchMeshGateway } from './mesh-gateway-watch.ts';
import { watchSidecar } from './sidecar-watch.ts';
import type { MakeResources, ProxyWatch, WatchDeps } from './watch.ts';

/**
 * Minimum time between two configurations of a proxy, as in Consul. Changes until then are
 * combined.
 */
export const COALESCE_MS = 200;
/** The answers that belong to one change arrive slightly apart; this delay combines them. */
const GATHER_MS = 20;

const WATCHES: ReadonlyMap<string, ProxyWatch> = new Map([
  ['mesh-gateway', watchMeshGateway],
  ['connect-proxy', watchSidecar],
]);

export interface ProxiesDeps extends Omit<WatchDeps, 'checkPaths' | 'reads' | 'rpc'> {
  /** Reads and calls that are made with the rights of a proxy. */
  readonly callsOf: (id: string) => Pick<WatchDeps, 'reads' | 'rpc'>;
  /** The registration of a proxy with this agent, if there is one. */
  readonly registered: (id: string) => NodeService | undefined;
  /** The checks of this agent that reach services through proxies. */
  readonly exposedChecks: () => ExposedChecks;
}

type Follower = (resources: ResourceSet) => void;

interface Proxy {
  registration: NodeService | undefined;
  checkPaths: readonly ExposePath[];
  end: () => void;
  latest: MakeResources | undefined;
  resources: ResourceSet | undefined;
  timer: TimerId | undefined;
  /** When the last configuration was made; monotonic. */
  madeAtMs: number;
  readonly followers: Set<Follower>;
}

export class Proxies {
  readonly #deps: ProxiesDeps;
  readonly #proxies = new Map<string, Proxy>();

  constructor(deps: ProxiesDeps) {
    this.#deps = deps;
  }

  /** Calls `changed` when there is a configuration, and with each new one. */
  follow(id: string, changed: Follower): () => void {
    const proxy = this.#proxies.get(id) ?? this.#start(id);
    const follower: Follower = (resources) => changed(resources);
    proxy.followers.add(follower);
    if (proxy.resources !== undefined) changed(proxy.resources);
    return () => {
      proxy.followers.delete(follower);
      if (proxy.followers.size > 0) return;
      this.#end(proxy);
      this.#proxies.delete(id);
    };
  }

  /** Must be called when services were registered or deregistered with this agent. */
  registrationsChanged(): void {
    for (const [id, proxy] of this.#proxies) this.#watch(id, proxy);
  }

  close(): void {
    for (const proxy of this.#proxies.values()) this.#end(proxy);
    this.#proxies.clear();
  }

  #start(id: string): Proxy {
    const proxy: Proxy = {
      registration: undefined,
      checkPaths: [],
      end: () => {},
      latest: undefined,
      resources: undefined,
      timer: undefined,
      madeAtMs: 0,
      followers: new Set(),
    };
    this.#proxies.set(id, proxy);
    this.#watch(id, proxy);
    return proxy;
  }

  /**
   * Starts a new watch when the registration has changed. The proxy keeps its old configuration
   * until the new watch is complete.
   */
  #watch(id: string, proxy: Proxy): void {
    const registration = this.#deps.registered(id);
    const opened = registration?.Proxy.DestinationServiceID ?? '';
    const paths = checkPaths(this.#deps.exposedChecks(), opened);
    const same = registration === proxy.registration && sameValue(paths, proxy.checkPaths);
    proxy.checkPaths = paths;
    if (same) return;
    const endBefore = proxy.end;
    proxy.registration = registration;
    const watch = WATCHES.get(registration?.Kind ?? '');
    proxy.end =
      registration === undefined || watch === undefined
        ? () => {}
        : watch(
            registration,
            { ...this.#deps, ...this.#deps.callsOf(id), checkPaths: paths },
            (make) => this.#changed(id, proxy, make),
          );
    // Ended last, so that the queries which both watches share continue.
    endBefore();
  }

  #changed(id: string, proxy: Proxy, make: MakeResources): void {
    proxy.latest = make;
    if (proxy.timer !== undefined) return;
    // The first configuration is made without delay, as soon as all answers at hand were processed.
    const { clock } = this.#deps;
    const dueMs = proxy.madeAtMs + COALESCE_MS - clock.monotonic();
    const delayMs = proxy.resources === undefined ? 0 : Math.max(dueMs, GATHER_MS);
    proxy.timer = clock.setTimeout(() => this.#publish(id, proxy), delayMs);
  }

  /** If no new configuration can be made, the proxy keeps the one it has. */
  #publish(id: string, proxy: Proxy): void {
    proxy.timer = undefined;
    proxy.madeAtMs = this.#deps.clock.monotonic();
    if (proxy.latest === undefined) return;
    try {
      proxy.resources = encodeResources(proxy.latest(), proxy.resources);
    } catch (error) {
      this.#deps.log.error('proxy keeps its configuration: no new one can be made', {
        proxy: id,
        error,
      });
      return;
    }
    for (const follower of [...proxy.followers]) follower(proxy.resources);
  }

  #end(proxy: Proxy): void {
    proxy.end();
    if (proxy.timer !== undefined) this.#deps.clock.clearTimeout(proxy.timer);
  }
}
