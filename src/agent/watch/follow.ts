/** Follows one response of the API with blocking queries, and reports each one that differs. */

import { textOf } from '../../base/errors/text.ts';
import { followQuery, type Mark } from '../../world/follow-query.ts';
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
export function followWatch(options: FollowOptions, signal: AbortSignal): Promise<void> {
  const { watch, ask, clock } = options;
  const seen = new Seen(watch);
  const by = watch.type === 'agent_service' ? 'hash' : 'index';
  const blocking = `${watch.target}${watch.target.includes('?') ? '&' : '?'}${by}=`;
  let news: WatchNews | undefined;
  return followQuery<Mark>(clock, signal, {
    retryMs: [RETRY_FIRST_MS, RETRY_MAX_MS],
    ask: async (mark) => {
      const answer = await ask(mark === 0 ? watch.target : blocking + mark, watch.token, signal);
      const index =
        answer.headers['x-consul-index'] ?? answer.headers['x-consul-contenthash'] ?? '';
      news = seen.newsIn(answer, index, mark);
      // Events have a hash of 64 bits in place of an index.
      return /^\d{0,15}$/.test(index) ? Number(index) : index;
    },
    answered: async () => news && options.handle(news),
    failed: (error, _, retryMs) => options.failed(textOf(error), retryMs),
  });
}

/** What a watch has seen last: JSON and event. */
class Seen {
  readonly #watch: Watch;
  #json: string | undefined;
  #event = '';

  constructor(watch: Watch) {
    this.#watch = watch;
  }

  /** Throws for an error response. */
  newsIn({ status, body }: WatchAnswer, index: string, before: Mark): WatchNews | undefined {
    const text = Buffer.from(body).toString('utf8');
    const missing = status === 404 && this.#watch.target.startsWith('/v1/kv/');
    if (status !== 200 && !missing)
      throw new Error(`Unexpected response code: ${status} (${text})`);
    if (before !== 0 && String(before) === index) return undefined;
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
