/**
 * The listeners of a gateway at the addresses that it has left. Unlike its present ones, they close while
 * it runs, and one that cannot be opened does not stop the gateway. Open connections outlive them.
 */

import { textOf } from '../../base/errors/text.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import type { Log } from '../../world/log/log.ts';
import type { ByteStream, Listener, Network } from '../../world/world.ts';
import type { Address } from './instances.ts';

export class FormerPorts {
  readonly #network: Pick<Network, 'listenTcp'>;
  readonly #log: Log;
  readonly #accept: (stream: ByteStream) => void;
  readonly #listeners = new Map<string, Promise<Listener | undefined>>();

  constructor(network: Pick<Network, 'listenTcp'>, log: Log, accept: (one: ByteStream) => void) {
    this.#network = network;
    this.#log = log;
    this.#accept = accept;
  }

  /** Listens at these addresses, and at no others. */
  listenAt(addresses: readonly Address[]): void {
    const wanted = new Map(addresses.map((one) => [joinHostPort(one.host, one.port), one]));
    for (const [address, opened] of this.#listeners) {
      if (wanted.has(address)) continue;
      this.#listeners.delete(address);
      void opened.then((listener) => listener?.close());
    }
    for (const [address, at] of wanted) {
      if (!this.#listeners.has(address)) this.#listeners.set(address, this.#open(address, at));
    }
  }

  async #open(address: string, { host, port }: Address): Promise<Listener | undefined> {
    try {
      return await this.#network.listenTcp({ address: host, port }, this.#accept, 'join');
    } catch (error) {
      this.#log.warn('cannot listen at a former address', { address, error: textOf(error) });
      return undefined;
    }
  }
}
