/** Requests to the agent's API. The token travels in a header, never in an address. */

import { signal } from '@preact/signals';
import {
  type BodyOf,
  type OperationKey,
  type ReplyOf,
  type Target,
  targetOf,
  type ValuesOf,
  type Verb,
  verbOf,
} from '../../../../wire/http/api.ts';

/** The token that requests carry; empty for none. Only `login.ts` sets it. */
export const token = signal('');

/** Counts the changes of the token's rights, after which views read again. Only `stream.ts` sets it. */
export const rightsVersion = signal(0);

/** What stands before `/v1/`, such as `/consul` behind a proxy. Only `main.tsx` sets it. */
export const apiPrefix = signal('');

export interface Asked {
  readonly method: Verb;
  readonly path: string;
  readonly body?: string | undefined;
}

/** A request that failed. `status` is 0 if the agent did not answer. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: number;
  /** Lets the page ask which rule a refused request lacks. */
  readonly asked: Asked;

  constructor(status: number, message: string, asked: Asked, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
    this.asked = asked;
  }
}

export interface RequestOptions<Json = unknown> {
  /** Sent as JSON. */
  readonly json?: Json;
  /** Sent as it is. */
  readonly body?: BodyInit;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  /** In place of the page's token. */
  readonly token?: string;
}

/** Resolves for a status of 2xx, and rejects with an `ApiError` otherwise. */
export async function request(
  method: Verb,
  path: string,
  options: RequestOptions = {},
): Promise<Response> {
  const body = options.json === undefined ? options.body : JSON.stringify(options.json);
  const asked = { method, path, body: typeof body === 'string' ? body : undefined };
  const secret = options.token ?? token.peek();
  const response = await fetch(apiPrefix.peek() + path, {
    method,
    headers: { ...options.headers, ...(secret !== '' && { 'X-Consul-Token': secret }) },
    body: body ?? null,
    signal: options.signal ?? null,
    cache: 'no-store',
  }).catch((cause: unknown) => {
    throw new ApiError(0, 'The agent does not answer.', asked, { cause });
  });
  if (response.ok) return response;
  const text = (await response.text().catch(() => '')).trim();
  throw new ApiError(response.status, text || `Status ${response.status}`, asked);
}

/** The JSON of the answer; `null` if it has no body. */
export async function call<Answer>(
  method: Verb,
  path: Target<Answer>,
  options: RequestOptions = {},
): Promise<Answer> {
  return JSON.parse((await (await request(method, path, options)).text()) || 'null');
}

/** As `call`, with the types of the operation's description. */
export function send<Key extends OperationKey>(
  key: Key,
  values: ValuesOf<Key>,
  options?: RequestOptions<BodyOf<Key>>,
): Promise<ReplyOf<Key>> {
  return call(verbOf(key), targetOf(key, values), options);
}

export function isRefusal(error: unknown): boolean {
  return error instanceof ApiError && error.status === 403;
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
