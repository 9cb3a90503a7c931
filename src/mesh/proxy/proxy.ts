/**
 * Puts the built-in sidecar proxy together: its listeners, their connections, and the certificate
 * that they use.
 */

import { TrafficCounts } from '../../federation/gateway/traffic.ts';
import type { Clock } from '../../world/world.ts';
import type { ProxyIdentity } from './agent-client.ts';
import { type ConnectionsOptions, ProxyConnections } from './connections.ts';
import { type DialerOptions, UpstreamDialer } from './dialer.ts';
import { type OpenedListeners, ProxyListeners } from './listeners.ts';
import { OpenCalls, type OpenCallsDeps } from './open-calls.ts';
import type { ProxyRights } from './rights.ts';
import type { ProxySettings } from './settings.ts';
import { type CallersDeps, SharedCallers } from './shared/callers.ts';
import { ConnectionPools } from './shared/pools.ts';

const STOPS = 'the sidecar stops';

type ProxyOptions = Omit<ConnectionsOptions, 'dialer' | 'traffic' | 'callers' | 'calls'> &
  Omit<OpenCallsDeps, 'clock'> &
  Omit<DialerOptions, 'pools'> &
  CallersDeps;

export class ConnectProxy {
  readonly traffic = new TrafficCounts();
  readonly #connections: ProxyConnections;
  readonly #calls: OpenCalls;
  readonly #dialer: UpstreamDialer;
  readonly #listeners: ProxyListeners;
  readonly #pools: ConnectionPools;
  readonly #callers: SharedCallers;
  #identity: ProxyIdentity | undefined;
  #service = '';

  constructor(options: ProxyOptions) {
    this.#calls = new OpenCalls({ ...options, clock: options.world.clock });
    this.#pools = new ConnectionPools(options);
    this.#callers = new SharedCallers(options);
    this.#dialer = new UpstreamDialer({ ...options, pools: this.#pools });
    this.#connections = new ProxyConnections({
      ...options,
      dialer: this.#dialer,
      traffic: this.traffic,
      callers: this.#callers,
      calls: this.#calls,
    });
    this.#listeners = new ProxyListeners(options.world.network, (stream, listener) => {
      const identity = this.#identity;
      if (identity === undefined) stream.reset();
      else void this.#connections.accept(stream, { service: this.#service, identity, listener });
    });
  }

  /** Sets certificate and roots for new calls. Open ones end only if their peer has gone. */
  use(identity: ProxyIdentity): void {
    if (identity.peers !== undefined) this.#calls.usePeers(identity.peers);
    this.#identity = identity;
    this.#callers.use(identity);
  }

  /** Replaces the view of the rights, and ends the open calls that have lost theirs. */
  useRights(rights: ProxyRights): void {
    this.#calls.useRights(rights);
  }

  /** Opens and closes listeners until they are those of the settings. */
  async follow({ service, listeners }: ProxySettings): Promise<OpenedListeners> {
    this.#service = service;
    const opened = await this.#listeners.set(listeners);
    if (opened.open.length > 0) this.#dialer.noteOpened();
    this.#callers.follow(opened.open.map(({ settings }) => settings));
    const identity = this.#identity;
    // Upstreams are read at once, so that they can be reached even if the agent stops.
    for (const { settings } of opened.open) {
      if (identity === undefined || settings.kind !== 'upstream') continue;
      if (!settings.nearest) this.#dialer.upstream(settings, identity);
      // The catalog does not list the upstreams of `reach`. They are known by their traffic counts,
      // so those must exist before the first call.
      if (settings.nearest !== undefined)
        this.traffic.of('caller', settings.name, settings.datacenter);
    }
    return opened;
  }

  /** As `ProxyListeners.watchSockets`. */
  watchSockets(clock: Clock, lost: () => void): () => void {
    return this.#listeners.watchSockets(clock, lost);
  }

  /** Closes all listeners and connections, and forgets the identity. */
  close(): void {
    this.#identity = undefined;
    this.#connections.destroy();
    this.#pools.close(STOPS);
    this.#callers.close(STOPS);
    void this.#listeners.set([]);
  }
}
