/** A built-in sidecar proxy: its listeners, their connections, and the identity that they use. */

import type { ProxyIdentity } from './agent-client.ts';
import { type ConnectionsOptions, ProxyConnections } from './connections.ts';
import { type OpenedListeners, ProxyListeners } from './listeners.ts';
import type { ProxySettings } from './settings.ts';

export class ConnectProxy {
  readonly #connections: ProxyConnections;
  readonly #listeners: ProxyListeners;
  #identity: ProxyIdentity | undefined;
  #service = '';

  constructor(options: ConnectionsOptions) {
    this.#connections = new ProxyConnections(options);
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
  follow({ service, listeners }: ProxySettings): Promise<OpenedListeners> {
    this.#service = service;
    return this.#listeners.set(listeners);
  }

  /** Closes all listeners and connections, and forgets the identity. */
  close(): void {
    this.#identity = undefined;
    this.#connections.destroy();
    void this.#listeners.set([]);
  }
}
