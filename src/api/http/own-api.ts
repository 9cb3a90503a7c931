/** Calls this agent's own API without a socket, so that no listener is needed. */

import {
  type HttpClient,
  type HttpRequest,
  UnexpectedStatusError,
} from '../../wire/http/client.ts';
import { WaitController } from '../../world/signals.ts';
import type { HttpContext } from './context.ts';
import type { HttpAnswer } from './message.ts';
import type { RouteTable } from './router.ts';
import { serveRequest } from './serve.ts';

export interface OwnAnswer {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export interface OwnApi {
  readonly table: RouteTable<HttpContext>;
  readonly context: HttpContext;
}

/** Never rejects. The body of the answer may still have to be read. */
export async function serveOwnApi(
  { table, context }: OwnApi,
  { method, path, body: content = '' }: HttpRequest,
  token: string,
  signal: AbortSignal,
): Promise<HttpAnswer> {
  const body = Buffer.from(content);
  return serveRequest(
    {
      method,
      target: path,
      headers: token === '' ? {} : { 'x-consul-token': token },
      remoteAddress: '',
      signal,
      closing: signal,
      contentLength: body.length,
      body: async () => body,
      chunks: async function* () {
        yield body;
      },
    },
    table,
    context,
    { aclDefaultPolicy: 'allow' },
  );
}

/** Rejects when the response cannot be completed. */
export async function askOwnApi(
  api: OwnApi,
  request: HttpRequest,
  token: string,
  signal: AbortSignal,
): Promise<OwnAnswer> {
  const answer = await serveOwnApi(api, request, token, signal);
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(answer.headers)) headers[name.toLowerCase()] = value;
  const { status, chunks, body } = answer;
  if (chunks === undefined) return { status, headers, body: Buffer.from(body ?? '') };
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return { status, headers, body: Buffer.concat(all) };
}

/** For code that is written as a client of an agent. */
export function ownApiClient(api: OwnApi, token: string): Pick<HttpClient, 'expectOk'> {
  const { clock } = api.context;
  return {
    expectOk: (request) =>
      new Promise((resolve, reject) => {
        const { signal, timeoutMs } = request;
        const over = new WaitController();
        const end = (why: string) => (): void => {
          reject(new Error(why));
          over.abort();
        };
        const cancel = end('the request was cancelled');
        if (signal?.aborted) return cancel();
        signal?.addEventListener('abort', cancel, { once: true });
        const late = end(`no answer in ${timeoutMs} ms`);
        const timer = timeoutMs === undefined ? undefined : clock.setTimeout(late, timeoutMs);
        askOwnApi(api, request, token, over.signal)
          .then((answer) => {
            if (answer.status >= 200 && answer.status <= 299) return resolve(answer);
            throw new UnexpectedStatusError(answer.status, answer.body.toString('utf8'));
          })
          .catch(reject)
          .finally(() => {
            if (timer !== undefined) clock.clearTimeout(timer);
            signal?.removeEventListener('abort', cancel);
          });
      }),
  };
}
