/**
 * The gRPC service that sends proxies their configuration: `AggregatedDiscoveryService` of xDS v3
 * in both forms. It converts calls to streams of requests and responses, which are handled
 * elsewhere.
 */

import { textOf } from '../../base/errors/text.ts';
import { framed, MessageReader } from '../../wire/grpc/frames.ts';
import { type GrpcCode, GrpcError, statusHeaders } from '../../wire/grpc/status.ts';
import type { Http2Exchange } from '../../world/world.ts';
import { typeOf } from './codec.ts';
import type { ExchangeForm, ProxyRequest, ProxyResponse } from './protocol.ts';

const SERVICE = '/envoy.service.discovery.v3.AggregatedDiscoveryService/';
const MESSAGES = 'envoy.service.discovery.v3.';
const METHODS: Readonly<Record<string, ExchangeForm>> = {
  [`${SERVICE}DeltaAggregatedResources`]: 'changes',
  [`${SERVICE}StreamAggregatedResources`]: 'whole state',
};
const ANSWER = { ':status': '200', 'content-type': 'application/grpc' };
/** Consul's limit. A proxy that connects again lists all resources that it has. */
const REQUEST_BYTES_MAX = 50 * 1024 * 1024;

/** The proxy that a request names. Some proxies name themselves only in their first request. */
export interface NamedProxy {
  readonly id: string;
}

export interface StreamListener {
  readonly request: (request: ProxyRequest, proxy: NamedProxy | undefined) => void;
  /** Called once, whichever side has ended the stream. */
  readonly ended: () => void;
}

/** One proxy's stream. */
export interface XdsStream {
  readonly form: ExchangeForm;
  /** The ACL token of the call, or ''. */
  readonly token: string;
  listen(listener: StreamListener): void;
  send(response: ProxyResponse): void;
  /** Ends the stream with a status that the proxy logs. The proxy connects again after a pause. */
  refuse(code: GrpcCode, text: string): void;
}

/** Answers a call, or passes it to `accept` as a stream. */
export function answerXds(call: Http2Exchange, accept: (stream: XdsStream) => void): void {
  const path = call.headers[':path'] ?? '';
  const form = Object.hasOwn(METHODS, path) ? METHODS[path] : undefined;
  if (form !== undefined) accept(new CallStream(call, form));
  else call.end({ ...ANSWER, ...statusHeaders('Unimplemented', `unknown method ${path}`) });
}

/** The fields that are read, of both kinds of requests. */
interface DecodedRequest {
  readonly node?: { readonly id: string } | null;
  readonly typeUrl: string;
  readonly responseNonce: string;
  readonly errorDetail?: { readonly message: string } | null;
  readonly resourceNames?: readonly string[];
  readonly resourceNamesSubscribe?: readonly string[];
  readonly resourceNamesUnsubscribe?: readonly string[];
  readonly initialResourceVersions?: Readonly<Record<string, string>>;
}

const REQUESTS: Readonly<Record<ExchangeForm, string>> = {
  changes: `${MESSAGES}DeltaDiscoveryRequest`,
  'whole state': `${MESSAGES}DiscoveryRequest`,
};

class CallStream implements XdsStream {
  readonly form: ExchangeForm;
  readonly token: string;
  readonly #exchange: Http2Exchange;
  readonly #reader = new MessageReader(REQUEST_BYTES_MAX);
  #listener: StreamListener | undefined;
  #begun = false;
  #over = false;

  constructor(exchange: Http2Exchange, form: ExchangeForm) {
    this.#exchange = exchange;
    this.form = form;
    this.token = exchange.headers['x-consul-token'] ?? '';
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    this.#exchange.listen({
      data: (chunk) => this.#read(chunk),
      end: () => this.#end('OK'),
      closed: () => this.#ended(),
    });
  }

  send(response: ProxyResponse): void {
    if (this.#over) return;
    if (!this.#begun) this.#exchange.respond(ANSWER);
    this.#begun = true;
    this.#exchange.write(this.form === 'changes' ? encodeDelta(response) : encodeWhole(response));
  }

  refuse(code: GrpcCode, text: string): void {
    this.#end(code, text);
  }

  #read(chunk: Uint8Array): void {
    if (this.#over) return;
    try {
      for (const message of this.#reader.feed(chunk)) {
        const request = typeOf(REQUESTS[this.form]).decode(message) as unknown as DecodedRequest;
        this.#listener?.request(requestOf(request), request.node ?? undefined);
      }
    } catch (error) {
      this.#end(error instanceof GrpcError ? error.code : 'Internal', textOf(error));
    }
  }

  #end(code: GrpcCode, text = ''): void {
    if (this.#over) return;
    const status = statusHeaders(code, text);
    this.#exchange.end(this.#begun ? status : { ...ANSWER, ...status });
    this.#ended();
  }

  #ended(): void {
    if (this.#over) return;
    this.#over = true;
    this.#listener?.ended();
  }
}

function requestOf(message: DecodedRequest): ProxyRequest {
  return {
    type: message.typeUrl,
    nonce: message.responseNonce,
    refusal: message.errorDetail ? message.errorDetail.message || 'no reason given' : '',
    names: message.resourceNamesSubscribe ?? message.resourceNames ?? [],
    unsubscribed: message.resourceNamesUnsubscribe ?? [],
    known: message.initialResourceVersions ?? {},
  };
}

function encodeDelta({ type, nonce, resources, removed }: ProxyResponse): Buffer {
  const response = typeOf(`${MESSAGES}DeltaDiscoveryResponse`);
  const message = response.create({
    typeUrl: type,
    nonce,
    removedResources: removed,
    resources: resources.map(({ name, version, bytes }) => ({
      name,
      version,
      resource: { type_url: type, value: bytes },
    })),
  });
  return framed(response.encode(message).finish());
}

function encodeWhole({ type, nonce, resources }: ProxyResponse): Buffer {
  const response = typeOf(`${MESSAGES}DiscoveryResponse`);
  const message = response.create({
    versionInfo: nonce,
    typeUrl: type,
    nonce,
    resources: resources.map(({ bytes }) => ({ type_url: type, value: bytes })),
  });
  return framed(response.encode(message).finish());
}
