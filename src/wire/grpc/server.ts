/**
 * Answers gRPC calls on connections that were accepted elsewhere. All services here take one
 * request message and respond with a stream, even if it has only one message.
 */

import { textOf } from '../../base/errors/text.ts';
import type {
  ByteStream,
  Endpoint,
  Http2Exchange,
  Http2Headers,
  Network,
} from '../../world/world.ts';
import { RequestReader } from './frames.ts';
import { type GrpcCode, GrpcError, statusHeaders } from './status.ts';

/** Requests contain little more than a subject and a token, and are far smaller than this. */
const REQUEST_BYTES_MAX = 65_536;
const ANSWER = { ':status': '200', 'content-type': 'application/grpc' };

/** A call in progress. */
export interface GrpcCall {
  readonly headers: Http2Headers;
  /** The request message without its frame header. */
  readonly request: Uint8Array;
  /** Aborted when the call is over, whichever side has ended it. */
  readonly signal: AbortSignal;
  /** Called each time that the peer can receive more data after `send` has returned false. */
  drained: () => void;
  /** Sends the response headers. `send` does this too if it has not been done. */
  begin(headers?: Http2Headers): void;
  /** Sends framed messages. Returns false when the peer does not keep up. */
  send(frames: Uint8Array): boolean;
  end(code: GrpcCode, text?: string): void;
}

/**
 * Answers a call. The handler ends the call itself, or rejects: a `GrpcError` then sets the status
 * code, any other error is reported as `Unknown`.
 */
export type GrpcHandler = (call: GrpcCall) => Promise<void>;

/** Handlers by service and method. */
export type GrpcServices = Readonly<Record<string, Readonly<Record<string, GrpcHandler>>>>;

/** Called with the path of each call. Throws to reject it, because the server has too many. */
export type AdmitCall = (path: string, remote: Endpoint) => void;

export class GrpcServer {
  readonly #network: Pick<Network, 'http2Server'>;
  readonly #services: GrpcServices;
  readonly #admit: AdmitCall;

  constructor(
    network: Pick<Network, 'http2Server'>,
    services: GrpcServices,
    admit: AdmitCall = () => {},
  ) {
    this.#network = network;
    this.#services = services;
    this.#admit = admit;
  }

  /** Answers all calls on this connection. Resolves when it has closed. */
  serve(stream: ByteStream): Promise<void> {
    return this.#network.http2Server(stream, (exchange) => {
      this.#accept(exchange, stream.remote);
    });
  }

  #accept(exchange: Http2Exchange, remote: Endpoint): void {
    const over = new AbortController();
    const reader = new RequestReader(REQUEST_BYTES_MAX);
    let call: OpenCall | undefined;
    exchange.listen({
      data: (chunk) => {
        if (call !== undefined || over.signal.aborted) return;
        try {
          reader.feed(chunk);
        } catch (error) {
          refuse(exchange, error);
          over.abort();
        }
      },
      end: () => {
        if (call !== undefined || over.signal.aborted) return;
        const request = reader.message();
        if (request === null) {
          refuse(exchange, new GrpcError('Internal', 'the request ended before its message'));
          return;
        }
        call = new OpenCall(exchange, request, over);
        void this.#answer(call, remote);
      },
      drain: () => call?.drained(),
      closed: () => over.abort(),
    });
  }

  async #answer(call: OpenCall, remote: Endpoint): Promise<void> {
    const path = call.headers[':path'] ?? '';
    try {
      const handler = this.#handlerOf(path);
      this.#checkRate(path, remote);
      await handler(call);
    } catch (error) {
      call.fail(error);
    }
  }

  #checkRate(path: string, remote: Endpoint): void {
    try {
      this.#admit(path, remote);
    } catch (error) {
      throw new GrpcError('ResourceExhausted', textOf(error), { cause: error });
    }
  }

  #handlerOf(path: string): GrpcHandler {
    const [, service = '', method = ''] = path.split('/');
    const methods = Object.hasOwn(this.#services, service) ? this.#services[service] : undefined;
    if (methods === undefined) {
      throw new GrpcError('Unimplemented', `unknown service ${service}`);
    }
    const handler = Object.hasOwn(methods, method) ? methods[method] : undefined;
    if (handler === undefined) {
      const text = `unknown method ${method} for service ${service}`;
      throw new GrpcError('Unimplemented', text);
    }
    return handler;
  }
}

function refuse(exchange: Http2Exchange, error: unknown): void {
  const code = error instanceof GrpcError ? error.code : 'Unknown';
  exchange.end({ ...ANSWER, ...statusHeaders(code, textOf(error)) });
}

class OpenCall implements GrpcCall {
  readonly request: Uint8Array;
  drained = (): void => {};
  readonly #exchange: Http2Exchange;
  readonly #over: AbortController;
  #begun = false;

  constructor(exchange: Http2Exchange, request: Uint8Array, over: AbortController) {
    this.#exchange = exchange;
    this.request = request;
    this.#over = over;
  }

  get headers(): Http2Headers {
    return this.#exchange.headers;
  }

  get signal(): AbortSignal {
    return this.#over.signal;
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

  fail(error: unknown): void {
    this.end(error instanceof GrpcError ? error.code : 'Unknown', textOf(error));
  }
}
