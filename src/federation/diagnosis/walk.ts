/**
 * Opens the new connections with which `federation explain` tests a path. All connections of one
 * such test, a walk, share a deadline, and are closed at its end.
 */

import { splitHostPort } from '../../base/text/host-port.ts';
import { CallStream, decodedAnswer } from '../../rpc/client/call-stream.ts';
import { DIAL_KINDS } from '../../rpc/dialer.ts';
import { unknownMethodText } from '../../rpc/errors.ts';
import { RpcError, type RpcMethod } from '../../rpc/method.ts';
import { encode } from '../../wire/msgpack/schema.ts';
import { encodeRequest } from '../../wire/rpc/headers.ts';
import { EXPLAIN_ALPN, type TlsConfigurator } from '../../wire/tls/configurator.ts';
import type { ByteStream, TimerId, TlsClientOptions, World } from '../../world/world.ts';

/**
 * The time limit of a TCP connection. It allows for two lost packets, since the third is sent after
 * 3 s.
 */
const CONNECT_TIMEOUT_MS = 3_500;

/**
 * The time limit of a TLS handshake. It is below the 5 s after which a gateway closes, so that a
 * timeout is not taken for a refusal.
 */
const HANDSHAKE_TIMEOUT_MS = 4_500;

export interface WalkDeps {
  readonly world: Pick<World, 'clock' | 'network' | 'random'>;
  readonly tls: Pick<TlsConfigurator, 'outgoingAlpn' | 'serverName'>;
}

export class OutOfTime extends Error {
  override readonly name = 'OutOfTime';
}

/** Calls on one connection, one after the other. Errors of the server are `RpcError`s. */
export type Call = <Request, Reply>(
  method: RpcMethod<Request, Reply>,
  request: Request,
) => Promise<Reply>;

export class Walk {
  readonly deps: WalkDeps;
  readonly #streams = new Set<ByteStream>();
  readonly #over: Promise<never>;
  readonly #timer: TimerId;
  #reject: ((error: Error) => void) | undefined;

  constructor(deps: WalkDeps, limitMs: number) {
    this.deps = deps;
    this.#over = new Promise((_, reject) => {
      this.#reject = reject;
    });
    // Marks the rejection as handled: no step may be waiting at the end.
    this.#over.catch(() => {});
    this.#timer = deps.world.clock.setTimeout(() => this.end(), limitMs);
  }

  /** Rejects with `OutOfTime` when the walk ends first. */
  within<T>(step: Promise<T>): Promise<T> {
    return Promise.race([step, this.#over]);
  }

  end(): void {
    this.deps.world.clock.clearTimeout(this.#timer);
    this.#reject?.(new OutOfTime('no answer in time'));
    this.#reject = undefined;
    for (const stream of this.#streams) stream.destroy();
    this.#streams.clear();
  }

  /** Closes the stream at the end of the walk, also if it opens only later. */
  keep(opening: Promise<ByteStream>): Promise<ByteStream> {
    return this.within(
      opening.then((stream) => {
        if (this.#reject === undefined) stream.destroy();
        else this.#streams.add(stream);
        return stream;
      }),
    );
  }

  async connect(via: string): Promise<ByteStream> {
    const to = { ...splitHostPort(via), timeoutMs: CONNECT_TIMEOUT_MS };
    return this.keep(this.deps.world.network.connectTcp(to));
  }

  /**
   * Makes the TLS handshake with a server of the datacenter. `node` names that server, or is '' for
   * any.
   */
  async secure(
    stream: ByteStream,
    datacenter: string,
    node: string,
    alpn: string,
    more: Pick<TlsClientOptions, 'smallHello'> = {},
  ) {
    const target = { datacenter, node: node || '*', alpn };
    const settings = { ...this.deps.tls.outgoingAlpn(target, HANDSHAKE_TIMEOUT_MS), ...more };
    // Before a join there are no tags; the server's choice of protocol shows what it can be asked.
    const offered = alpn === DIAL_KINDS['rpc-single'].alpn ? [EXPLAIN_ALPN, alpn] : [alpn];
    return this.keep(this.deps.world.network.tlsClient(stream, { ...settings, alpn: offered }));
  }

  /** A connection to any server of the datacenter. */
  async open(via: string, datacenter: string, alpn: string): Promise<ByteStream> {
    return this.secure(await this.connect(via), datacenter, '', alpn);
  }

  /**
   * Makes calls on a connection. `explains` says whether the server has the methods of `federation
   * explain`; if not, none of them is sent.
   */
  callsOn(connection: ByteStream, explains = connection.tls?.alpn === EXPLAIN_ALPN): Call {
    const stream = new CallStream(connection);
    let sequence = 0;
    return async (method, request) => {
      if (method.sinceProtocol && !explains) throw new RpcError(unknownMethodText(method.name));
      sequence += 1;
      const header = { ServiceMethod: method.name, Seq: sequence };
      const sent = encodeRequest(header, encode(method.request, request));
      const answer = await this.within(stream.exchange(sent));
      if (answer.error !== '') throw new RpcError(answer.error);
      return decodedAnswer(method.reply, answer, this.deps.world.clock);
    };
  }
}
