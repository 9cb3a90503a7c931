/** Services whose calls have one request message, and any number of response messages. */

import { textOf } from '../../base/errors/text.ts';
import type { Endpoint } from '../../world/world.ts';
import type { AnswerCall, GrpcStream } from './server.ts';
import { GrpcError } from './status.ts';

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

/** Called with the path of each call. Throws to reject it, because the server has too many. */
export type AdmitCall = (path: string, remote: Endpoint) => void;

export function answerWith(services: GrpcServices, admit?: AdmitCall): AnswerCall {
  const answer = async (call: GrpcCall): Promise<void> => {
    const path = call.headers[':path'] ?? '';
    const handler = handlerOf(services, path);
    try {
      admit?.(path, call.remote);
    } catch (error) {
      throw new GrpcError('ResourceExhausted', textOf(error), { cause: error });
    }
    await handler(call);
  };
  return (call) => {
    let request: Uint8Array | undefined;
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
