/** Serves gRPC on connections that were accepted elsewhere: the server port and the xDS ports. */

import { textOf } from '../../base/errors/text.ts';
import type {
  ByteStream,
  Endpoint,
  Http2Exchange,
  Http2Headers,
  Network,
} from '../../world/world.ts';
import { MessageReader } from './frames.ts';
import { type GrpcCode, GrpcError, statusHeaders } from './status.ts';

const ANSWER = { ':status': '200', 'content-type': 'application/grpc' };

export interface GrpcLimits {
  readonly messageBytesMax: number;
}

/** A call in progress, with any number of messages in each direction. */
export interface GrpcStream {
  readonly headers: Http2Headers;
  readonly remote: Endpoint;
  /** Aborted when the call is over, whichever side has ended it. */
  readonly signal: AbortSignal;
  /** Gets each message without its frame header. An error that it throws ends the call. */
  received: (message: Uint8Array) => void;
  /** Called when the peer has sent its last message. */
  requestsEnded: () => void;
  /** Called each time that the peer can receive more data after `send` has returned false. */
  drained: () => void;
  /** Sends the response headers. `send` does this too if it has not been done. */
  begin(headers?: Http2Headers): void;
  /** Sends framed messages. Returns false when the peer does not keep up. */
  send(frames: Uint8Array): boolean;
  end(code: GrpcCode, text?: string): void;
}

/** Takes a new call. It sets `received` before it returns, or loses messages. */
export type AnswerCall = (call: GrpcStream) => void;

export interface GrpcServerOptions {
  readonly network: Pick<Network, 'http2Server'>;
  readonly limits: GrpcLimits;
  /** Called for each connection. Resolves to the function that answers its calls. */
  readonly answering: () => Promise<AnswerCall>;
  /** The TLS handshake of a connection, if it is still to be done. */
  readonly secured?: (connection: ByteStream) => Promise<ByteStream>;
}

export class GrpcServer {
  readonly #options: GrpcServerOptions;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
  }

  /** Answers all calls on this connection. Resolves when it has closed. */
  async serve(connection: ByteStream): Promise<void> {
    const { network, limits, answering, secured } = this.#options;
    const { remote } = connection;
    const stream = (await secured?.(connection)) ?? connection;
    const answer = await answering();
    await network.http2Server(stream, (exchange) => answer(new OpenCall(exchange, remote, limits)));
  }
}

class OpenCall implements GrpcStream {
  readonly remote: Endpoint;
  readonly headers: Http2Headers;
  received = (_: Uint8Array): void => {};
  requestsEnded = (): void => {};
  drained = (): void => {};
  readonly #exchange: Http2Exchange;
  readonly #reader: MessageReader;
  readonly #over = new AbortController();
  readonly signal = this.#over.signal;
  #begun = false;

  constructor(exchange: Http2Exchange, remote: Endpoint, limits: GrpcLimits) {
    this.#exchange = exchange;
    this.remote = remote;
    this.headers = exchange.headers;
    this.#reader = new MessageReader(limits.messageBytesMax);
    exchange.listen({
      data: (chunk) => this.#read(chunk),
      end: () => {
        if (!this.signal.aborted) this.requestsEnded();
      },
      drain: () => this.drained(),
      closed: () => this.#over.abort(),
    });
  }

  begin(headers: Http2Headers = {}): void {
    if (this.#begun || this.signal.aborted) return;
    this.#begun = true;
    this.#exchange.respond({ ...ANSWER, ...headers });
  }

  send(frames: Uint8Array): boolean {
    this.begin();
    return !this.signal.aborted && this.#exchange.write(frames);
  }

  end(code: GrpcCode, text = ''): void {
    if (this.signal.aborted) return;
    const status = statusHeaders(code, text);
    this.#exchange.end(this.#begun ? status : { ...ANSWER, ...status });
    this.#over.abort();
  }

  #read(chunk: Uint8Array): void {
    if (this.signal.aborted) return;
    try {
      for (const message of this.#reader.feed(chunk)) {
        if (!this.signal.aborted) this.received(message);
      }
    } catch (error) {
      this.end(error instanceof GrpcError ? error.code : 'Internal', textOf(error));
    }
  }
}
