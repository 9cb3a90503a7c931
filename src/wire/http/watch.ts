/**
 * Follows one resource of the agent's API with blocking queries: reports its content at once and
 * after every change, retries after failures, and runs until stopped.
 */

import { followQuery, type Mark, paced } from '../../world/follow-query.ts';
import type { Clock } from '../../world/world.ts';
import type { HttpClient } from './client.ts';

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

export interface Outages {
  failed(path: string, error: unknown): void;
  read(path: string): void;
}

export interface WatchOptions {
  readonly client: Pick<HttpClient, 'expectOk'>;
  readonly clock: Clock;
  /** Called after each read, failed or not. */
  readonly outages: Outages;
  /** Path, with or without a query; `index` and `wait` are added. */
  readonly path: string;
  /** Called with the parsed JSON. If it throws, the read counts as failed. */
  changed(body: unknown): void;
}

/** Starts watching; the returned function stops it. */
export function watchResource(options: WatchOptions): () => void {
  const stopping = new AbortController();
  const { signal } = stopping;
  const { client, clock, outages, path } = options;
  let latest: string | undefined;
  void followQuery<Mark>(clock, signal, {
    retryMs: [RETRY_FIRST_MS, RETRY_MAX_MS],
    ask: async (mark, failures) => {
      // After a failure the agent may be another one, with other indexes.
      const after = failures > 0 ? 0 : mark;
      const last = typeof after === 'string' ? `hash=${after}` : `index=${after}`;
      const { body, headers } = await client.expectOk({
        method: 'GET',
        path: `${path}${path.includes('?') ? '&' : '?'}${last}&wait=${WAIT_S}s`,
        signal,
        timeoutMs: SILENCE_MAX_MS,
      });
      const text = body.toString('utf8');
      if (text !== latest) options.changed(JSON.parse(text) as unknown);
      latest = text;
      outages.read(path);
      const index = Number(headers['x-consul-index'] ?? 0);
      // The resources of the agent itself have a content hash in place of an index.
      return headers['x-consul-contenthash'] || (Number.isSafeInteger(index) ? index : 0);
    },
    answered: paced(clock, signal),
    failed: (error) => outages.failed(path, error),
  });
  return () => stopping.abort();
}
