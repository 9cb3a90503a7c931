/** Follows one response of the API with blocking queries, and reports each one that differs. */

import { textOf } from '../../base/errors/text.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';
import type { Watch } from './definition.ts';
import { handlerJson } from './records.ts';

export interface WatchAnswer {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Sends a GET to the API; rejects when there is no response. */
export type AskApi = (target: string, token: string, signal: AbortSignal) => Promise<WatchAnswer>;

/** A change that a watch reports. */
export interface WatchNews {
  /** Index or content hash of the response, as the API sent it. */
  readonly index: string;
  /** JSON; `null` for a key that does not exist. */
  readonly json: string;
}

export interface FollowOptions {
  readonly watch: Watch;
  readonly ask: AskApi;
  readonly clock: Clock;
  /** Called for one change at a time. Changes during a call are reported after it, as one. */
  readonly handle: (news: WatchNews) => Promise<void>;
  readonly failed: (reason: string, retryMs: number) => void;
}

const RETRY_FIRST_MS = 1_000;
const RETRY_MAX_MS = 180_000;

/** Ends when `signal` is aborted; rejects with what `handle` throws. */
export async function followWatch(options: FollowOptions, signal: AbortSignal): Promise<void> {
  const { watch, ask, clock } = options;
  const seen = new Seen(watch);
  let retryMs = RETRY_FIRST_MS;
  while (!signal.aborted) {
    let news: WatchNews | undefined;
    try {
      const answer = await ask(seen.target(), watch.token, signal);
      news = seen.newsIn(answer);
      retryMs = RETRY_FIRST_MS;
    } catch (error) {
      if (signal.aborted) return;
      options.failed(textOf(error), retryMs);
      await pauseUnless(signal, clock, retryMs);
      retryMs = Math.min(2 * retryMs, RETRY_MAX_MS);
    }
    if (news !== undefined && !signal.aborted) await options.handle(news);
  }
}

/** What a watch has seen last: index, JSON and event. */
class Seen {
  readonly #watch: Watch;
  #index = '';
  #json: string | undefined;
  #event = '';

  constructor(watch: Watch) {
    this.#watch = watch;
  }

  /** Path of the next request, which blocks until the response differs from the last one. */
  target(): string {
    const { target, type } = this.#watch;
    if (this.#index === '') return target;
    const by = type === 'agent_service' ? 'hash' : 'index';
    return `${target}${target.includes('?') ? '&' : '?'}${by}=${this.#index}`;
  }

  /** Throws for an error response. */
  newsIn({ status, headers, body }: WatchAnswer): WatchNews | undefined {
    const text = Buffer.from(body).toString('utf8');
    const missing = status === 404 && this.#watch.target.startsWith('/v1/kv/');
    if (status !== 200 && !missing)
      throw new Error(`Unexpected response code: ${status} (${text})`);
    const index = headers['x-consul-index'] ?? headers['x-consul-contenthash'] ?? '';
    // An index that went back means that the server was restored: start again without an index.
    const before = this.#index;
    this.#index = /^\d{1,15}$/.test(index) && Number(index) < Number(before) ? '' : index;
    if (before !== '' && before === index) return undefined;
    const json = missing ? 'null' : this.#shapeOf(text);
    if (json === this.#json) return undefined;
    this.#json = json;
    return { index, json };
  }

  #shapeOf(text: string): string {
    const { type } = this.#watch;
    const all = handlerJson(type, type === 'event' ? this.#newEvents(text) : text);
    // The API sends a list with one entry.
    return type === 'key' ? all.slice(1, -1) : all;
  }

  /** The events after the last one that was handled, of those that the agent still has. */
  #newEvents(text: string): string {
    const events = JSON.parse(text) as readonly { readonly ID: string }[];
    const known = events.findIndex(({ ID }) => ID === this.#event);
    this.#event = events.at(-1)?.ID ?? '';
    return JSON.stringify(events.slice(known + 1));
  }
}
