/**
 * The pool of watches: one `proxy-watch` for each proxy that has a stream, or has just had one. All
 * streams of a proxy share its configuration.
 */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import type { proxyWatchMachine } from '../../machines/mesh/proxy-watch.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { watchApiGateway } from '../../src/mesh/watch/api-gateway-watch.ts';
import { watchEnvoyGateway } from '../../src/mesh/watch/envoy-gateway.ts';
import { watchIngressGateway } from '../../src/mesh/watch/ingress-watch.ts';
import { watchSidecar } from '../../src/mesh/watch/sidecar-watch.ts';
import { watchTerminatingGateway } from '../../src/mesh/watch/terminating-watch.ts';
import type { MakeResources, ProxyWatch, WatchDeps } from '../../src/mesh/watch/watch.ts';
import { encodeResources, type ResourceSet } from '../../src/mesh/xds/encoded.ts';
import type { Omission } from '../../src/mesh/xds/envoy.ts';
import { servable } from '../../src/mesh/xds/servable.ts';
import type { NodeService } from '../../src/model/catalog/catalog.ts';
import type { ExposePath } from '../../src/model/catalog/service-parts.ts';
import type { Steps } from '../../src/world/turns.ts';
import type { TimerId } from '../../src/world/world.ts';
import type { NoteProblem } from './proxy-problems.ts';
import { createProxyWatchActor } from './proxy-watch.ts';

const WATCHES: ReadonlyMap<string, ProxyWatch> = new Map([
  ['mesh-gateway', watchEnvoyGateway],
  ['terminating-gateway', watchTerminatingGateway],
  ['ingress-gateway', watchIngressGateway],
  ['api-gateway', watchApiGateway],
  ['connect-proxy', watchSidecar],
]);

export function isServedKind(kind: string): boolean {
  return WATCHES.has(kind);
}

/** A proxy that connects again within this time finds its configuration and its certificate. */
export const KEPT_WITHOUT_STREAM_MS = 60_000;

const NOTHING: ReadonlySet<string> = new Set();

export interface ProxiesDeps extends Omit<WatchDeps, 'checkPaths' | 'reads' | 'rpc'> {
  /** Reads and calls that are made with the rights of a proxy. */
  readonly callsOf: (id: string) => Pick<WatchDeps, 'reads' | 'rpc' | 'certificates'>;
  /** The registration of a proxy, if there is one. */
  readonly registered: (id: string) => NodeService | undefined;
  /** The paths for the checks that reach a service through this proxy. */
  readonly checkPathsOf: (id: string) => readonly ExposePath[];
  /** Called when the watch of a proxy has ended. */
  readonly ended?: (id: string) => void;
  readonly noteProblem?: NoteProblem;
  /** The actor that the watches are children of. */
  readonly parent?: AnyActorRef;
}

type Follower = (resources: ResourceSet) => void;

interface Proxy {
  readonly actor: Actor<typeof proxyWatchMachine>;
  readonly followers: Set<Follower>;
  registration: NodeService | undefined;
  checkPaths: readonly ExposePath[];
  resources: ResourceSet | undefined;
  /** What its configuration lacks, as it was logged. */
  omitted: ReadonlySet<string>;
  /** Ends the watch; armed while there is no follower. */
  timer?: TimerId | undefined;
}

export class Proxies {
  readonly #deps: ProxiesDeps;
  readonly #logic: typeof proxyWatchMachine;
  readonly #proxies = new Map<string, Proxy>();

  constructor(deps: ProxiesDeps) {
    this.#deps = deps;
    this.#logic = createProxyWatchActor<MakeResources>({
      clock: deps.clock,
      log: deps.log,
      watch: (id, listener) => {
        const { registration, checkPaths = [] } = this.#proxies.get(id) ?? {};
        const watch = WATCHES.get(registration?.Kind ?? '');
        if (registration === undefined || watch === undefined) throw new Error(`no proxy ${id}`);
        return watch(registration, { ...deps, ...deps.callsOf(id), checkPaths }, listener);
      },
      publish: { inSteps: (id, make) => this.#publish(id, make) },
    });
  }

  /** Calls `changed` when there is a configuration, and with each new one. */
  follow(id: string, changed: Follower): () => void {
    const proxy = this.#proxies.get(id) ?? this.#start(id);
    const follower: Follower = (resources) => changed(resources);
    this.#disarm(proxy);
    proxy.followers.add(follower);
    if (proxy.resources !== undefined) changed(proxy.resources);
    return () => {
      if (!proxy.followers.delete(follower) || proxy.followers.size > 0) return;
      if (this.#proxies.get(id) !== proxy) return;
      const end = (): void => this.#end(id, proxy);
      // Any client can name any ID, so only registered proxies are kept.
      if (proxy.registration === undefined) end();
      else proxy.timer = this.#deps.clock.setTimeout(end, KEPT_WITHOUT_STREAM_MS);
    };
  }

  /** Must be called when services were registered or deregistered with this agent. */
  registrationsChanged(): void {
    for (const [id, proxy] of this.#proxies) this.#readRegistration(id, proxy);
  }

  registrationChanged(id: string): void {
    const proxy = this.#proxies.get(id);
    if (proxy !== undefined) this.#readRegistration(id, proxy);
  }

  close(): void {
    for (const [id, proxy] of this.#proxies) this.#end(id, proxy);
  }

  *#publish(id: string, make: MakeResources): Steps<void> {
    const proxy = this.#proxies.get(id);
    if (proxy === undefined) return;
    const resources = yield* this.#made(id, proxy, make);
    proxy.resources = resources;
    for (const follower of [...proxy.followers]) follower(resources);
  }

  *#made(id: string, proxy: Proxy, make: MakeResources): Steps<ResourceSet> {
    try {
      const made = servable(make());
      const resources = yield* encodeResources(made, proxy.resources);
      this.#logOmissions(id, proxy, made.omissions);
      this.#deps.noteProblem?.(id, proxy, '');
      return resources;
    } catch (error) {
      const problem = `No configuration can be made, so the proxy keeps what it had: ${textOf(error)}`;
      this.#deps.noteProblem?.(id, proxy, problem);
      throw error;
    }
  }

  /** Each is logged once while it lasts. */
  #logOmissions(id: string, proxy: Proxy, omissions: readonly Omission[]): void {
    if (omissions.length === 0 && proxy.omitted.size === 0) return;
    const all = new Map(omissions.map((one) => [`${one.part} ${one.reason}`, one]));
    for (const [key, omission] of all) {
      if (proxy.omitted.has(key)) continue;
      const text = 'left out of the configuration of a proxy, since Envoy would refuse it';
      this.#deps.log.warn(text, { proxy: id, ...omission });
    }
    proxy.omitted = new Set(all.keys());
  }

  #end(id: string, proxy: Proxy): void {
    this.#deps.noteProblem?.(id, proxy, '');
    this.#disarm(proxy);
    this.#proxies.delete(id);
    proxy.actor.send({ type: 'shutdown' });
    this.#deps.ended?.(id);
  }

  #disarm(proxy: Proxy): void {
    if (proxy.timer !== undefined) this.#deps.clock.clearTimeout(proxy.timer);
    proxy.timer = undefined;
  }

  #start(id: string): Proxy {
    const { parent } = this.#deps;
    const input = { proxy: id, kind: '' };
    const proxy: Proxy = {
      actor: createActor(this.#logic, {
        input,
        id: `proxy-watch ${id}`,
        ...(parent && { parent }),
      }),
      followers: new Set(),
      registration: undefined,
      checkPaths: [],
      resources: undefined,
      omitted: NOTHING,
    };
    this.#proxies.set(id, proxy);
    proxy.actor.start();
    this.#readRegistration(id, proxy);
    return proxy;
  }

  #readRegistration(id: string, proxy: Proxy): void {
    const registration = this.#deps.registered(id);
    const paths = this.#deps.checkPathsOf(id);
    if (registration === proxy.registration && sameValue(paths, proxy.checkPaths)) return;
    // Rights are checked by the registration, so the key of another service must not be handed out.
    if (identityOf(registration) !== identityOf(proxy.registration)) proxy.resources = undefined;
    // A proxy that starts after a change of its registration must not get the earlier listeners.
    if (proxy.followers.size === 0) proxy.resources = undefined;
    proxy.registration = registration;
    proxy.checkPaths = paths;
    const kind =
      registration !== undefined && WATCHES.has(registration.Kind) ? registration.Kind : '';
    proxy.actor.send({ type: 'registration.changed', kind });
  }
}

function identityOf(registration: NodeService | undefined): string {
  return JSON.stringify([
    registration?.Kind,
    registration?.Service,
    registration?.Proxy.DestinationServiceName,
  ]);
}
