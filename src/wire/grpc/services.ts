/** Services whose calls have one request message, and any number of response messages. */

import { textOf } from '../../base/errors/text.ts';
import { framed } from './frames.ts';
import type { AnswerCall, GrpcStream } from './server.ts';
import { GrpcError } from './status.ts';

/** The longest request is a DNS message of 65,535 bytes. A port may allow more for its streams. */
const REQUEST_BYTES_MAX = 128 * 1024;
/** Each field becomes an object, and may have only two bytes. */
export const REQUEST_FIELDS_MAX = 1_024;

export interface GrpcCall extends GrpcStream {
  readonly request: Uint8Array;
}

/**
 * Answers a call. The handler ends the call itself, or rejects: a `GrpcError` then sets the status
 * code, any other error is reported as `Unknown`.
 */
export type GrpcHandler = (call: GrpcCall) => Promise<void>;

/** Handlers by service and method. */
export type GrpcServices = Readonly<Record<string, Readonly<Record<string, GrpcHandler>>>>;

export function answerWith(services: GrpcServices): AnswerCall {
  const answer = async (call: GrpcCall): Promise<void> => {
    await handlerOf(services, call.headers[':path'] ?? '')(call);
  };
  return (call) => {
    let request: Uint8Array | undefined;
    call.limitMessages(REQUEST_BYTES_MAX);
    call.received = (message) => {
      request ??= message;
    };
    call.requestsEnded = () => {
      if (request === undefined)
        return call.end('Internal', 'the request ended before its message');
      answer(Object.assign(call, { request })).catch((error) =>
        call.end(error instanceof GrpcError ? error.code : 'Unknown', textOf(error)),
      );
    };
  };
}

function handlerOf(services: GrpcServices, path: string): GrpcHandler {
  const [, service = '', method = ''] = path.split('/');
  const methods = Object.hasOwn(services, service) ? services[service] : undefined;
  if (methods === undefined) throw new GrpcError('Unimplemented', `unknown service ${service}`);
  const handler = Object.hasOwn(methods, method) ? methods[method] : undefined;
  if (handler !== undefined) return handler;
  throw new GrpcError('Unimplemented', `unknown method ${method} for service ${service}`);
}

/** Throws a `GrpcError` for bytes that are not such a message. */
export function requestOf<Request>(
  described: { decode(bytes: Uint8Array, fieldsMax: number): Request },
  call: GrpcCall,
): Request {
  try {
    return described.decode(call.request, REQUEST_FIELDS_MAX);
  } catch (cause) {
    throw new GrpcError('Internal', `the request cannot be read: ${textOf(cause)}`, { cause });
  }
}

/** A method with one response. */
export function unary<Request, Reply>(
  request: { decode(bytes: Uint8Array, fieldsMax: number): Request },
  reply: { encode(value: Reply): Uint8Array },
  answer: (asked: Request, call: GrpcCall) => Promise<Reply>,
): GrpcHandler {
  return async (call) => {
    call.send(framed(reply.encode(await answer(requestOf(request, call), call))));
    call.end('OK');
  };
}
