/** The open listeners of a built-in proxy. They follow its settings one change at a time. */

import { textOf } from '../../base/errors/text.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import type { ByteStream, Endpoint, Listener, Network } from '../../world/world.ts';
import type { ListenerSettings } from './settings.ts';

export interface OpenedListeners {
  readonly open: readonly OpenListener[];
  /** Why listeners could not be opened, one text each. */
  readonly problems: readonly string[];
}

export interface OpenListener {
  readonly settings: ListenerSettings;
  readonly endpoint: Endpoint;
}

export class ProxyListeners {
  readonly #network: Pick<Network, 'listenTcp'>;
  readonly #accepted: (stream: ByteStream, settings: ListenerSettings) => void;
  /** By their settings as JSON: a changed listener is another one. */
  readonly #open = new Map<string, OpenListener & { readonly close: Listener['close'] }>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    network: Pick<Network, 'listenTcp'>,
    accepted: (stream: ByteStream, settings: ListenerSettings) => void,
  ) {
    this.#network = network;
    this.#accepted = accepted;
  }

  /** Closes all other listeners and opens missing ones. Never rejects. */
  set(wanted: readonly ListenerSettings[]): Promise<OpenedListeners> {
    const change = this.#last.then(() => this.#change(wanted));
    this.#last = change;
    return change;
  }

  async #change(wanted: readonly ListenerSettings[]): Promise<OpenedListeners> {
    const byKey = new Map(wanted.map((settings) => [JSON.stringify(settings), settings]));
    for (const [key, listener] of this.#open) {
      if (byKey.has(key)) continue;
      this.#open.delete(key);
      await listener.close();
    }
    const problems: string[] = [];
    for (const [key, settings] of byKey) {
      if (this.#open.has(key)) continue;
      const { host: address, port } = settings.at;
      try {
        const accept = (stream: ByteStream): void => this.#accepted(stream, settings);
        const listener = await this.#network.listenTcp({ address, port }, accept);
        const { endpoint } = listener;
        this.#open.set(key, { settings, endpoint, close: () => listener.close() });
      } catch (error) {
        problems.push(`${nameOf(settings)} at ${joinHostPort(address, port)}: ${textOf(error)}`);
      }
    }
    const open = [...this.#open.values()].map(({ endpoint, settings }) => ({ endpoint, settings }));
    return { open, problems };
  }
}

function nameOf(settings: ListenerSettings): string {
  return settings.kind === 'inbound' ? 'public listener' : `upstream ${settings.name}`;
}
