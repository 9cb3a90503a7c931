/** Calls this agent's own API without a socket, so that no listener is needed. */

import type { HttpContext } from './context.ts';
import { HTTP_ROUTE_TABLE } from './routes.ts';
import { serveRequest } from './serve.ts';

export interface OwnAnswer {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Sends a GET. Rejects when the response cannot be completed. */
export async function askOwnApi(
  context: HttpContext,
  target: string,
  token: string,
  signal: AbortSignal,
): Promise<OwnAnswer> {
  const answer = await serveRequest(
    {
      method: 'GET',
      target,
      headers: token === '' ? {} : { 'x-consul-token': token },
      remoteAddress: '',
      signal,
      closing: signal,
      contentLength: 0,
      body: async () => Buffer.alloc(0),
      chunks: async function* () {},
    },
    HTTP_ROUTE_TABLE,
    context,
    { aclDefaultPolicy: 'allow' },
  );
  const headers = Object.entries(answer.headers).map(([name, value]) => [
    name.toLowerCase(),
    value,
  ]);
  const chunks: Uint8Array[] = [];
  for await (const chunk of answer.chunks ?? [Buffer.from(answer.body ?? '')]) chunks.push(chunk);
  return {
    status: answer.status,
    headers: Object.fromEntries(headers) as Record<string, string>,
    body: Buffer.concat(chunks),
  };
}
