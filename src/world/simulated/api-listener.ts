/** The sockets of the HTTP API in the simulation: simulated streams in the shape of Node's. */

import { Duplex } from 'node:stream';
import type { ApiAcceptor, ApiSocket, ApiStream } from '../api-sockets.ts';
import { systemError } from '../errors.ts';
import type {
  ApiListener,
  ApiListenOptions,
  ByteStream,
  Clock,
  Http2Headers,
  TimerId,
  World,
} from '../world.ts';
import { type Channel, Session } from './http2-session.ts';

type Deps = Pick<World, 'clock' | 'network'>;
type Done = (error?: Error | null) => void;

export async function listenApi(
  deps: Deps,
  options: ApiListenOptions,
  acceptor: ApiAcceptor,
): Promise<ApiListener> {
  const { at } = options;
  if ('path' in at) throw systemError('ENOTSUP', `listen unix ${at.path}`);
  const open = new Set<Promise<void>>();
  const listener = await deps.network.listenTcp(at, (stream) => {
    const socket = new SimulatedSocket(deps.clock, stream);
    const closed = new Promise<void>((resolve) => socket.once('close', resolve));
    open.add(closed);
    void closed.then(() => open.delete(closed));
    acceptor.connected(socket);
    if (socket.destroyed) return;
    if (options.tls === undefined) acceptor.http1(socket.over(stream));
    else void secure(deps, options, acceptor, { socket, stream });
  });
  return {
    endpoint: listener.endpoint,
    close: async () => {
      await listener.close();
      await Promise.all(open);
    },
  };
}

async function secure(
  { network }: Deps,
  { tls, streamsMax }: ApiListenOptions,
  acceptor: ApiAcceptor,
  { socket, stream }: { readonly socket: SimulatedSocket; readonly stream: ByteStream },
): Promise<void> {
  const settings = tls?.();
  const alpn = ['h2', 'http/1.1'];
  // As with Node's server, only the client learns why a handshake has failed.
  const secured =
    settings && (await network.tlsServer(stream, { ...settings, alpn }).catch(() => {}));
  if (secured === undefined || socket.destroyed) {
    socket.destroy();
  } else if (secured.tls?.alpn === 'h2') {
    const session = new Session(secured, {
      streamsMax,
      accepted: (channel, headers) => accept(new SimulatedApiStream(channel, headers), headers),
    });
    const accept = acceptor.http2(socket, session);
    void session.closed.then(() => socket.destroy());
  } else {
    socket.allowHalfOpen = false;
    acceptor.http1(socket.over(secured));
  }
}

class SimulatedSocket extends Duplex implements ApiSocket {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly #clock: Clock;
  #stream: ByteStream;
  #drained: Done | undefined;
  #silenceMs = 0;
  #timer: TimerId | undefined;

  constructor(clock: Clock, stream: ByteStream) {
    super({ allowHalfOpen: true });
    this.#clock = clock;
    this.#stream = stream;
    this.remoteAddress = stream.remote.address;
    this.remotePort = stream.remote.port;
  }

  /** Begins to carry the bytes of `stream`: the connection itself, or TLS over it. */
  over(stream: ByteStream): this {
    this.#stream = stream;
    stream.listen({
      data: (chunk) => {
        this.#active();
        if (!this.push(chunk)) stream.pause();
      },
      end: () => this.push(null),
      drain: () => {
        const drained = this.#drained;
        this.#drained = undefined;
        drained?.();
      },
      closed: () => this.destroy(),
    });
    return this;
  }

  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once('finish', () => this.destroy());
  }

  setTimeout(ms: number, timedOut?: () => void): this {
    this.#silenceMs = ms;
    if (timedOut !== undefined) this.once('timeout', timedOut);
    this.#active();
    return this;
  }

  override _read(): void {
    this.#stream.resume();
  }

  override _write(chunk: Buffer, _encoding: string, written: Done): void {
    this.#active();
    if (this.#stream.write(new Uint8Array(chunk))) written();
    else this.#drained = written;
  }

  /** Node's socket finishes when the system has all bytes: a `destroy` then loses none. */
  override _final(ended: Done): void {
    if (this.#stream.bufferedBytes > 0) {
      this.#clock.setTimeout(() => this.destroyed || this._final(ended), 10);
      return;
    }
    this.#stream.end();
    ended();
  }

  override _destroy(error: Error | null, destroyed: Done): void {
    this.setTimeout(0);
    this.#stream.destroy();
    destroyed(error);
  }

  #active(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    if (this.#silenceMs === 0) return;
    this.#timer = this.#clock.setTimeout(() => this.emit('timeout'), this.#silenceMs);
  }
}

class SimulatedApiStream extends Duplex implements ApiStream {
  readonly #channel: Channel;
  readonly #isHead: boolean;
  #drained: Done | undefined;

  constructor(channel: Channel, headers: Http2Headers) {
    super({ autoDestroy: false });
    this.#channel = channel;
    this.#isHead = headers[':method'] === 'HEAD';
    channel.listen({
      data: (chunk) => {
        if (!this.push(chunk)) channel.pause();
      },
      end: () => this.push(null),
      drain: () => {
        const drained = this.#drained;
        this.#drained = undefined;
        drained?.();
      },
      closed: () => {
        if (!this.writableEnded) this.emit('aborted');
        this.destroy();
      },
    });
  }

  respond(headers: Http2Headers, options?: { readonly endStream: boolean }): void {
    this.#channel.send({ kind: 'headers', headers });
    if (this.#isHead || options?.endStream === true) this.end();
  }

  close(): void {
    this.end(() => this.destroy());
  }

  additionalHeaders(headers: Http2Headers): void {
    this.#channel.send({ kind: 'headers', headers });
  }

  override _read(): void {
    this.#channel.resume();
  }

  override _write(chunk: Buffer, _encoding: string, written: Done): void {
    if (this.#channel.send({ kind: 'data', bytes: chunk })) written();
    else this.#drained = written;
  }

  override _final(ended: Done): void {
    this.#channel.send({ kind: 'end', headers: {} });
    ended();
  }

  override _destroy(error: Error | null, destroyed: Done): void {
    this.#channel.reset(error === null ? 'CANCEL' : 'INTERNAL_ERROR');
    destroyed(error);
  }
}
