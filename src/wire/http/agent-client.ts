/** The client of a program that runs beside its agent: a gateway or a sidecar. */

import { followQuery, type Mark, paced } from '../../world/follow-query.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';
import { type OperationKey, targetOf, type ValuesOf, type Verb, verbOf } from './api.ts';
import { CONNECTIONS_MAX, type HttpClient } from './client.ts';

const REQUEST_TIMEOUT_MS = 10_000;

/** Longest time a query may block: the value that Consul's clients use. */
const WAIT_S = 300;
/** Timeout of a query: the server adds up to a sixteenth to the wait; 10 s are for the network. */
const SILENCE_MAX_MS = (WAIT_S + WAIT_S / 16 + 10) * 1000;
/**
 * Pause after the first failure; it doubles with each further failure, up to the limit. The limit
 * is low because the agent is on this host or next to it, and its data is needed as soon as it
 * starts.
 */
const RETRY_FIRST_MS = 250;
const RETRY_MAX_MS = 1_000;
/** The first pause of a watch that has had no answer yet: its agent is probably just starting. */
const RETRY_AT_START_MS = 15;

/** The other connections stay free for watches, registrations and the check of intentions. */
const LOOKUPS_MAX = CONNECTIONS_MAX / 2;

export interface WatchPace {
  /** How long a query blocks. */
  readonly waitS: number;
  /** Time from an answer to the next query. */
  readonly pauseMs: number;
}

export interface Outages {
  failed(path: string, error: unknown): void;
  read(path: string): void;
}

export class AgentHttp {
  readonly #client: Pick<HttpClient, 'expectOk'>;
  readonly #clock: Clock;
  #lookups = 0;
  readonly #queued: (() => void)[] = [];

  constructor(client: Pick<HttpClient, 'expectOk'>, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Sends JSON, and resolves to the JSON of the answer; `null` if it has no body. */
  async #json(method: Verb, path: string, content?: unknown): Promise<unknown> {
    const body = content === undefined ? {} : { body: JSON.stringify(content) };
    const request = { method, path, timeoutMs: REQUEST_TIMEOUT_MS, ...body };
    return JSON.parse((await this.#client.expectOk(request)).body.toString('utf8') || 'null');
  }

  /** The answer has no type: the agent may be of another version, so callers check it. */
  send<Key extends OperationKey>(
    key: Key,
    values: ValuesOf<Key>,
    content?: object,
  ): Promise<unknown> {
    return this.#json(verbOf(key), targetOf(key, values), content);
  }

  /** A read of which there may be thousands at once: they take turns. With `content`, a POST. */
  async lookUp(path: string, content?: object): Promise<unknown> {
    if (this.#lookups < LOOKUPS_MAX) this.#lookups += 1;
    else await new Promise<void>((resolve) => this.#queued.push(resolve));
    try {
      return await this.#json(content === undefined ? 'GET' : 'POST', path, content);
    } finally {
      const next = this.#queued.shift();
      if (next === undefined) this.#lookups -= 1;
      else next();
    }
  }

  async register(registration: object): Promise<void> {
    await this.send('PUT /v1/agent/service/register', {}, registration);
  }

  async deregister(id: string): Promise<void> {
    await this.send('PUT /v1/agent/service/deregister/{id}', { id });
  }

  /**
   * Calls `changed` with the JSON at `path`, at once and after every change, until the returned
   * function is called. If `changed` throws, the read counts as failed.
   */
  watch(
    path: string,
    outages: Outages,
    changed: (body: unknown) => void,
    { waitS, pauseMs }: WatchPace = { waitS: WAIT_S, pauseMs: 0 },
  ): () => void {
    const stopping = new AbortController();
    const { signal } = stopping;
    let latest: string | undefined;
    void followQuery<Mark>(this.#clock, signal, {
      get retryMs() {
        return [latest === undefined ? RETRY_AT_START_MS : RETRY_FIRST_MS, RETRY_MAX_MS] as const;
      },
      ask: async (mark, failures) => {
        // After a failure the agent may be another one, with other indexes.
        const after = failures > 0 ? 0 : mark;
        const { body, headers } = await this.#client.expectOk({
          method: 'GET',
          path: blockingPath(path, after, waitS),
          signal,
          timeoutMs: SILENCE_MAX_MS,
        });
        const text = body.toString('utf8');
        if (text !== latest) changed(JSON.parse(text) as unknown);
        latest = text;
        outages.read(path);
        const index = Number(headers['x-consul-index'] ?? 0);
        // The resources of the agent itself have a content hash in place of an index.
        return headers['x-consul-contenthash'] || (Number.isSafeInteger(index) ? index : 0);
      },
      answered:
        pauseMs > 0 ? () => pauseUnless(signal, this.#clock, pauseMs) : paced(this.#clock, signal),
      failed: (error) => outages.failed(path, error),
    });
    return () => stopping.abort();
  }
}

/** Without a mark there is nothing to wait for, and the route may take no such parameters. */
function blockingPath(path: string, after: Mark, waitS: number): string {
  if (after === 0) return path;
  const by = typeof after === 'string' ? 'hash' : 'index';
  return `${path}${path.includes('?') ? '&' : '?'}${by}=${after}&wait=${waitS}s`;
}
