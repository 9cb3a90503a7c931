/**
 * Forwards gRPC calls to another datacenter. Each call goes unchanged to one of its servers, and
 * the response is passed back. All calls to one server share a connection.
 */

import { textOf } from '../../base/errors/text.ts';
import type { Dialer } from '../../rpc/dialer.ts';
import { NO_PATH_TO_DATACENTER, NO_REMOTE_SERVER } from '../../rpc/errors.ts';
import type { RouterView, RpcServerEntry } from '../../rpc/router-view.ts';
import { framed } from '../../wire/grpc/frames.ts';
import type { GrpcCall } from '../../wire/grpc/services.ts';
import { GrpcError, statusOf } from '../../wire/grpc/status.ts';
import { endpointText } from '../../world/errors.ts';
import { pause } from '../../world/pause.ts';
import type { Clock, Http2Client, Network } from '../../world/world.ts';

/** Maximum number of remote servers that are tried for one call. */
const ATTEMPTS_MAX = 3;
/** How often the remote server is pinged, and how long it may take to respond. */
const KEEPALIVE_MS = 30_000;
const SILENCE_MAX_MS = 10_000;

export interface RemoteCallsOptions {
  readonly dialer: Dialer;
  readonly network: Pick<Network, 'http2Client'>;
  readonly clock: Clock;
  readonly view: () => RouterView;
}

interface Connection {
  readonly client: Http2Client;
  calls: number;
}

export class RemoteCalls {
  readonly #options: RemoteCallsOptions;
  readonly #connections = new Map<string, Promise<Connection>>();

  constructor(options: RemoteCallsOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the call was sent to a server; the response is passed back later. Rejects with a
   * `GrpcError`.
   */
  async forward(call: GrpcCall, datacenter: string): Promise<void> {
    const { datacenters, down } = this.#options.view();
    const known = datacenters.find(({ name }) => name === datacenter);
    if (known === undefined) throw new GrpcError('NotFound', NO_PATH_TO_DATACENTER);
    const cause = down?.get(datacenter);
    if (cause !== undefined) throw new GrpcError('Unavailable', `${NO_REMOTE_SERVER}: ${cause}`);
    let failure = new GrpcError('Unavailable', NO_REMOTE_SERVER);
    for (const server of known.servers.slice(0, ATTEMPTS_MAX)) {
      try {
        passOn(call, await this.#connectionTo(server));
        return;
      } catch (error) {
        failure = new GrpcError('Unavailable', textOf(error), { cause: error });
      }
    }
    throw failure;
  }

  async #connectionTo(server: RpcServerEntry): Promise<Connection> {
    const key = `${server.datacenter}/${server.node}:${endpointText(server.address)}`;
    const known = this.#connections.get(key);
    if (known !== undefined) {
      const connection = await known.catch(() => undefined);
      if (connection?.client.usable) return connection;
      if (this.#connections.get(key) === known) this.#connections.delete(key);
      else return this.#connectionTo(server);
    }
    const dialing = this.#dial(server);
    this.#connections.set(key, dialing);
    const forget = (): void => {
      if (this.#connections.get(key) === dialing) this.#connections.delete(key);
    };
    dialing.then((connection) => this.#watch(connection).then(forget), forget);
    return dialing;
  }

  async #dial(server: RpcServerEntry): Promise<Connection> {
    const { dialer, network } = this.#options;
    const stream = await dialer.dial({ ...server, kind: 'grpc' });
    return { client: await network.http2Client(stream), calls: 0 };
  }

  /**
   * Closes the connection when it has no calls or does not respond to a ping, and then resolves.
   */
  async #watch(connection: Connection): Promise<void> {
    const { clock } = this.#options;
    const { client } = connection;
    while (client.usable) {
      await pause(clock, KEEPALIVE_MS);
      if (connection.calls === 0) break;
      const silent = pause(clock, SILENCE_MAX_MS).then(() => 'silent');
      const heard = client.ping().catch(() => 'silent');
      if ((await Promise.race([silent, heard])) === 'silent') break;
    }
    client.close();
  }
}

function passOn(call: GrpcCall, connection: Connection): void {
  const { client } = connection;
  let status: ReturnType<typeof statusOf> = null;
  const { ':path': path = '', ...rest } = call.headers;
  const own = Object.entries(rest).filter(([name]) => !name.startsWith(':'));
  const headers = { ':method': 'POST', ':path': path, ...Object.fromEntries(own) };
  const passed = client.open(headers, framed(call.request), {
    headers: (answer) => {
      status = statusOf(answer);
      if (status === null) call.begin();
    },
    // Chunks are forwarded as they are: they need not match the frames of messages.
    data: (chunk) => {
      if (!call.send(chunk)) passed.pause();
    },
    ended: (trailers, error) => {
      connection.calls -= 1;
      const { code, text } = statusOf(trailers) ??
        status ?? { code: 'Unavailable', text: error === undefined ? 'EOF' : textOf(error) };
      call.end(code, text);
    },
  });
  connection.calls += 1;
  call.drained = () => passed.resume();
  call.signal.addEventListener('abort', () => passed.cancel(), { once: true });
}
