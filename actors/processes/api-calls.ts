/**
 * Lets an actor in a child process use its agent's HTTP API by messages. The agent makes each
 * request, so that tokens stay there. A question cannot be withdrawn, so each request has a number
 * by which a second message cancels it.
 */

import type { Reply } from '../../machines/reply.ts';
import { toError } from '../../src/base/errors/text.ts';
import {
  type HttpAnswer,
  type HttpRequest,
  UnexpectedStatusError,
} from '../../src/wire/http/client.ts';
import { WaitController } from '../../src/world/signals.ts';
import { answer, refuse } from '../replies.ts';

/** For a request without a limit of its own. No blocking query waits longer than ten minutes. */
const REQUEST_LIMIT_MS = 900_000;
/** The agent applies a request's own limit, and may repeat the request with a new token. */
const SLACK_MS = 60_000;

export interface ApiCall {
  readonly call: number;
  readonly request: Omit<HttpRequest, 'signal' | 'token'>;
}

export interface CallMessages {
  ask(call: ApiCall, limit: { readonly timeoutMs: number }): Promise<HttpAnswer>;
  cancel(call: number): void;
}

/** The child's side. `call` must differ for each request of the process. */
export async function askAgent(
  messages: CallMessages,
  call: number,
  { signal, token: _, ...request }: HttpRequest,
): Promise<HttpAnswer> {
  if (signal?.aborted) throw new Error('the request was cancelled');
  const cancel = (): void => messages.cancel(call);
  signal?.addEventListener('abort', cancel, { once: true });
  const timeoutMs = (request.timeoutMs ?? REQUEST_LIMIT_MS) + SLACK_MS;
  try {
    return await messages.ask({ call, request }, { timeoutMs });
  } catch (error) {
    // An error loses its class between processes, and callers tell refusals by it.
    const { name, status = 0, body = '' } = error as Partial<UnexpectedStatusError>;
    throw name === 'UnexpectedStatusError' ? new UnexpectedStatusError(status, body) : error;
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}

/** The agent's side: the requests of one child that are not answered yet. */
export class OpenCalls {
  readonly #calls = new Map<number, AbortController>();

  serve(
    { call, request, reply }: ApiCall & { readonly reply: Reply<HttpAnswer> },
    make: (request: HttpRequest) => Promise<HttpAnswer>,
  ): void {
    const stop = new WaitController();
    this.#calls.set(call, stop);
    make({ signal: stop.signal, ...request })
      // The next process counts its calls from 1 again.
      .finally(() => this.#calls.get(call) === stop && this.#calls.delete(call))
      .then(
        (answered) => answer(reply, answered),
        (error) => refuse(reply, toError(error)),
      );
  }

  cancel(call: number): void {
    this.#calls.get(call)?.abort();
  }

  cancelAll(): void {
    for (const call of this.#calls.values()) call.abort();
    this.#calls.clear();
  }
}
