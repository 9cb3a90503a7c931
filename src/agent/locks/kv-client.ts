/** KV operations over the agent's HTTP API, for locks and remote execution. */

import { JsonNumber, type JsonValue, parseJson } from '../../base/json/parse.ts';
import { DAY_MS, MINUTE_MS } from '../../base/time.ts';
import {
  type HttpAnswer,
  type HttpRequest,
  UnexpectedStatusError,
} from '../../wire/http/client.ts';

export type AskQuery = Readonly<Record<string, string | boolean | undefined>>;

/** Sends a request to the agent. Resolves for any response status; rejects on I/O errors. */
export type AskAgent = (
  request: HttpRequest & { readonly query?: AskQuery },
) => Promise<HttpAnswer>;

export interface Pair {
  readonly key: string;
  readonly value: Buffer;
  /** A 64-bit number as text. */
  readonly flags: string;
  /** `''` when no session holds it. */
  readonly session: string;
  /** Modify index; `0` stands for a key that does not exist. */
  readonly index: string;
}

export interface ReadOptions {
  /** Wait until the answer is newer than this index. */
  readonly index?: string;
  readonly waitMs?: number;
  readonly consistent?: boolean;
  readonly signal?: AbortSignal;
}

export interface Found<T> {
  readonly found: T;
  /** Pass it to the next read to wait for a newer result. */
  readonly index: string;
}

type Write = 'acquire' | 'release' | 'cas';

/** How long an agent may stay silent, beyond the wait of a blocking query. */
export const ANSWER_MS = 30_000;
/** The wait of the blocking queries of a caller that names none. */
const WAIT_MS = 5 * MINUTE_MS;
/** The servers add up to a sixteenth to a wait. */
const WAIT_FACTOR = 17 / 16;

export class KvClient {
  readonly #ask: AskAgent;

  constructor(ask: AskAgent) {
    this.#ask = (request) => ask({ timeoutMs: ANSWER_MS, ...request });
  }

  async get(key: string, options: ReadOptions = {}): Promise<Found<Pair | undefined>> {
    const { found, index } = await this.#read(key, {}, options);
    const [entry] = found;
    return { found: entry === undefined ? undefined : pairOf(entry), index };
  }

  async list(prefix: string, options: ReadOptions = {}): Promise<Found<readonly Pair[]>> {
    const { found, index } = await this.#read(prefix, { recurse: true }, options);
    return { found: found.map(pairOf), index };
  }

  async keys(prefix: string, options: ReadOptions = {}): Promise<Found<readonly string[]>> {
    const { found, index } = await this.#read(prefix, { keys: true }, options);
    return { found: found.map(String), index };
  }

  /**
   * Resolves to whether the key was written. `acquire` fails when another session holds the key,
   * `cas` when the key has changed since `index`.
   */
  async write(how: Write, pair: Omit<Pair, 'index'> & { readonly index?: string }) {
    const by = how === 'cas' ? (pair.index ?? '0') : pair.session;
    const answer = await this.#ask({
      method: 'PUT',
      path: pathOf(pair.key),
      query: { flags: pair.flags, [how]: by },
      body: pair.value,
    });
    return okText(answer).trim() === 'true';
  }

  /** Deletes a key; with an index, only if it is unchanged since. Resolves to whether it did. */
  async delete(key: string, index?: string): Promise<boolean> {
    const request = { method: 'DELETE', path: pathOf(key), query: { cas: index } } as const;
    return okText(await this.#ask(request)).trim() === 'true';
  }

  async deleteTree(prefix: string): Promise<void> {
    okText(await this.#ask({ method: 'DELETE', path: pathOf(prefix), query: { recurse: true } }));
  }

  async #read(
    key: string,
    form: AskQuery,
    { index, waitMs = WAIT_MS, consistent, signal }: ReadOptions,
  ): Promise<Found<readonly JsonValue[]>> {
    const blocksMs = index === undefined ? 0 : waitMs;
    const answer = await this.#ask({
      method: 'GET',
      timeoutMs: ANSWER_MS + Math.ceil(Math.min(blocksMs, DAY_MS) * WAIT_FACTOR),
      path: pathOf(key),
      query: {
        ...form,
        index,
        wait: index === undefined ? undefined : `${Math.max(Math.ceil(waitMs), 1)}ms`,
        consistent,
      },
      ...(signal && { signal }),
    });
    const text = answer.status === 404 ? '[]' : okText(answer);
    return {
      found: parseJson(text) as readonly JsonValue[],
      index: answer.headers['x-consul-index'] ?? '0',
    };
  }
}

/** The body of a response with status 2xx; throws for any other status. */
export function okText({ status, body }: HttpAnswer): string {
  const text = body.toString('utf8');
  if (status < 200 || status > 299) throw new UnexpectedStatusError(status, text);
  return text;
}

function pathOf(key: string): string {
  return `/v1/kv/${key.split('/').map(encodeURIComponent).join('/')}`;
}

function pairOf(entry: JsonValue): Pair {
  const field = (name: string): string => {
    const value = (entry as ReadonlyMap<string, JsonValue>).get(name) ?? '';
    return value instanceof JsonNumber ? value.text : String(value);
  };
  return {
    key: field('Key'),
    value: Buffer.from(field('Value'), 'base64'),
    flags: field('Flags'),
    session: field('Session'),
    index: field('ModifyIndex'),
  };
}

/** Joins parts of a key with single slashes, and without one at either end. */
export function joinKey(...parts: readonly string[]): string {
  return parts
    .flatMap((part) => part.split('/'))
    .filter((part) => part !== '')
    .join('/');
}
