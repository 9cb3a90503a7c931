/** A built-in sidecar proxy: its listeners, their connections, and the identity that they use. */

import type { ProxyIdentity } from './agent-client.ts';
import { type ConnectionsOptions, ProxyConnections } from './connections.ts';
import { type DialerOptions, UpstreamDialer } from './dialer.ts';
import { type OpenedListeners, ProxyListeners } from './listeners.ts';
import type { ProxySettings } from './settings.ts';

export class ConnectProxy {
  readonly #connections: ProxyConnections;
  readonly #dialer: UpstreamDialer;
  readonly #listeners: ProxyListeners;
  #identity: ProxyIdentity | undefined;
  #service = '';

  constructor(options: Omit<ConnectionsOptions, 'dialer'> & DialerOptions) {
    this.#dialer = new UpstreamDialer(options);
    this.#connections = new ProxyConnections({ ...options, dialer: this.#dialer });
    this.#listeners = new ProxyListeners(options.world.network, (stream, listener) => {
      const identity = this.#identity;
      if (identity === undefined) stream.destroy();
      else void this.#connections.accept(stream, { service: this.#service, identity, listener });
    });
  }

  /** Sets certificate and roots for new connections. Open ones are not affected. */
  use(identity: ProxyIdentity): void {
    this.#identity = identity;
  }

  /** Opens and closes listeners until they are those of the settings. */
  async follow({ service, listeners }: ProxySettings): Promise<OpenedListeners> {
    this.#service = service;
    const opened = await this.#listeners.set(listeners);
    const identity = this.#identity;
    // Upstreams are read at once, so that they can be reached even if the agent stops.
    for (const { settings } of opened.open) {
      if (identity && settings.kind === 'upstream') this.#dialer.upstream(settings, identity);
    }
    return opened;
  }

  /** Closes all listeners and connections, and forgets the identity. */
  close(): void {
    this.#identity = undefined;
    this.#connections.destroy();
    void this.#listeners.set([]);
  }
}
