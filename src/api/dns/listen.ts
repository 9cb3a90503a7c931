/** Listens for questions on one address, over UDP and TCP on the same port. */

import type {
  ByteStream,
  Clock,
  Endpoint,
  Listener,
  Network,
  UdpSocket,
} from '../../world/world.ts';
import type { Respond } from './responder.ts';
import { TcpConnection } from './tcp-connection.ts';

/** Questions that wait for the catalog or a recursor. Further ones are dropped; clients retry. */
const WAITING_MAX = 4096;
/** Open connections. Further ones are closed at once. */
export const CONNECTIONS_MAX = 1024;

export interface DnsListener {
  readonly endpoint: Endpoint;
  /** Stops accepting questions. Resolves when all accepted ones are answered. */
  drain(): Promise<void>;
  close(): Promise<void>;
}

export interface ListenDeps {
  readonly network: Network;
  readonly clock: Clock;
  readonly respond: Respond;
  /** Called when a connection is closed because of a limit: DNS cannot tell the client. */
  readonly refused?: (address: string, why: string) => void;
}

/** Port 0 picks a free one. Rejects when the address cannot be used. */
export async function listenDns(deps: ListenDeps, at: Endpoint): Promise<DnsListener> {
  const streams = new Streams(deps);
  const tcp = await deps.network.listenTcp(at, (stream) => streams.accept(stream));
  try {
    const datagrams = await Datagrams.bind(deps, tcp.endpoint);
    return new Both(tcp, streams, datagrams);
  } catch (error) {
    await tcp.close();
    throw error;
  }
}

class Both implements DnsListener {
  readonly endpoint: Endpoint;
  readonly #tcp: Listener;
  readonly #streams: Streams;
  readonly #datagrams: Datagrams;

  constructor(tcp: Listener, streams: Streams, datagrams: Datagrams) {
    this.endpoint = tcp.endpoint;
    this.#tcp = tcp;
    this.#streams = streams;
    this.#datagrams = datagrams;
  }

  async drain(): Promise<void> {
    await Promise.all([this.#tcp.close(), this.#streams.drain(), this.#datagrams.drain()]);
  }

  async close(): Promise<void> {
    this.#streams.close();
    await Promise.all([this.#tcp.close(), this.#datagrams.close()]);
  }
}

class Datagrams {
  readonly #respond: Respond;
  #socket: UdpSocket | null = null;
  #draining = false;
  readonly #waiting = new Set<Promise<void>>();

  static async bind({ network, respond }: ListenDeps, at: Endpoint): Promise<Datagrams> {
    const made = new Datagrams(respond);
    made.#socket = await network.bindUdp(at, {
      received: (datagram, from) => made.#receive(datagram, from),
    });
    return made;
  }

  private constructor(respond: Respond) {
    this.#respond = respond;
  }

  async drain(): Promise<void> {
    this.#draining = true;
    await Promise.all(this.#waiting);
  }

  async close(): Promise<void> {
    await this.#socket?.close();
  }

  #receive(datagram: Uint8Array, from: Endpoint): void {
    if (this.#draining || this.#waiting.size >= WAITING_MAX) return;
    const answer = this.#respond(datagram, { address: from.address, transport: 'udp' });
    if (!(answer instanceof Promise)) {
      if (answer !== null) this.#socket?.send(answer, from);
      return;
    }
    const sent = answer.then((late) => {
      if (late !== null) this.#socket?.send(late, from);
      this.#waiting.delete(sent);
    });
    this.#waiting.add(sent);
  }
}

class Streams {
  readonly #deps: ListenDeps;
  readonly #open = new Set<TcpConnection>();

  constructor(deps: ListenDeps) {
    this.#deps = deps;
  }

  accept(stream: ByteStream): void {
    if (this.#open.size >= CONNECTIONS_MAX) {
      this.#deps.refused?.(
        stream.remote.address,
        `${CONNECTIONS_MAX} connections are open already`,
      );
      stream.destroy();
      return;
    }
    const connection = new TcpConnection(this.#deps, stream, () => this.#open.delete(connection));
    this.#open.add(connection);
  }

  async drain(): Promise<void> {
    await Promise.all([...this.#open].map((connection) => connection.drain()));
  }

  close(): void {
    for (const connection of [...this.#open]) connection.close();
  }
}
