/** The agent's HTTP API without sockets: an `AgentClient` for an agent that may crash. */

import { setMaxListeners } from 'node:events';
import type { HttpContext } from '../../../src/api/http/context.ts';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';
import { serveRequest } from '../../../src/api/http/serve.ts';
import type { AgentClientOptions } from '../../../src/federation/gateway/agent-client.ts';
import { UnexpectedStatusError } from '../../../src/wire/http/client.ts';
import type { Clock } from '../../../src/world/world.ts';
import { once } from '../store/store-harness.ts';

export type AgentClient = AgentClientOptions['client'];
type Request = Parameters<AgentClient['request']>[0];
type Answer = Awaited<ReturnType<AgentClient['request']>>;

/** A running agent as its clients see it. */
export interface AgentAtWork {
  readonly context: HttpContext;
  /** Aborted when the agent ends. */
  readonly gone: AbortSignal;
}

const TRIP_MS = 0.2;

/** `agent` returns the running agent. Without one, requests are refused; open ones fail. */
export function createSimulatedClient(
  agent: () => AgentAtWork | undefined,
  clock: Clock,
  token = '',
  /** Whether a body that is made while it is sent, such as a snapshot, is read too. */
  { readsChunks = false } = {},
): AgentClient {
  const request = async (asked: Request): Promise<Answer> => {
    await trip(clock);
    const at = agent();
    if (at === undefined) throw new Error('connect ECONNREFUSED');
    const { signal, end } = limited(at.gone, asked, clock);
    try {
      const answer = await Promise.race([
        answerOf(at.context, { token, readsChunks, ...asked }, signal),
        failed(signal),
      ]);
      await trip(clock);
      return answer;
    } finally {
      end();
    }
  };
  return {
    request,
    expectOk: async (asked) => {
      const answer = await request(asked);
      if (answer.status >= 200 && answer.status <= 299) return answer;
      throw new UnexpectedStatusError(answer.status, answer.body.toString('utf8'));
    },
  };
}

async function answerOf(
  context: HttpContext,
  asked: Request & { readonly token: string; readonly readsChunks: boolean },
  signal: AbortSignal,
): Promise<Answer> {
  const body = Buffer.from(asked.body ?? '');
  const answer = await serveRequest(
    {
      method: asked.method,
      target: asked.path,
      headers: asked.token === '' ? {} : { 'x-consul-token': asked.token },
      remoteAddress: '127.0.0.1',
      signal,
      closing: new AbortController().signal,
      contentLength: body.length,
      body: async () => body,
      chunks: () => once(body),
    },
    HTTP_ROUTE_TABLE,
    context,
    { aclDefaultPolicy: 'allow' },
  );
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(answer.headers)) headers[name.toLowerCase()] = value;
  const chunks: Uint8Array[] = [Buffer.from(answer.body ?? '')];
  if (asked.readsChunks) for await (const chunk of answer.chunks ?? []) chunks.push(chunk);
  return { status: answer.status, headers, body: Buffer.concat(chunks) };
}

/** Beyond this number, Node warns of a leak. */
const OPEN_REQUESTS_MAX = 10_000;

function limited(gone: AbortSignal, asked: Request, clock: Clock) {
  const limit = new AbortController();
  const give = (why: string) => (): void => limit.abort(new Error(why));
  const reset = give('read ECONNRESET');
  const given = give('aborted');
  // Each open request listens, and a gateway alone has more than Node's default of ten.
  setMaxListeners(OPEN_REQUESTS_MAX, gone);
  gone.addEventListener('abort', reset, { once: true });
  asked.signal?.addEventListener('abort', given, { once: true });
  const timer = clock.setTimeout(give('no answer in time'), asked.timeoutMs ?? 600_000);
  return {
    signal: limit.signal,
    end: () => {
      gone.removeEventListener('abort', reset);
      asked.signal?.removeEventListener('abort', given);
      clock.clearTimeout(timer);
    },
  };
}

function failed(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}

function trip(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    clock.setTimeout(() => resolve(), TRIP_MS);
  });
}
