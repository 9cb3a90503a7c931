/**
 * Follows one resource of the agent's API with blocking queries: reports its content at once and
 * after every change, retries after failures, and runs until stopped.
 */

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
/** Pause after each response, so that a server that never blocks does not cause a busy loop. */
const PAUSE_MS = 50;
/** Pause when the answer has no index to block on. */
const POLL_MS = 2_000;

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
  void follow(options, stopping.signal);
  return () => stopping.abort();
}

async function follow(options: WatchOptions, signal: AbortSignal): Promise<void> {
  let index = 0;
  /** The content hash that resources of the agent itself have instead of an index. */
  let hash = '';
  let failures = 0;
  let latest: string | undefined;
  while (!signal.aborted) {
    try {
      const last = hash === '' ? `index=${index}` : `hash=${hash}`;
      const answer = await options.client.expectOk({
        method: 'GET',
        path: `${options.path}${options.path.includes('?') ? '&' : '?'}${last}&wait=${WAIT_S}s`,
        signal,
        timeoutMs: SILENCE_MAX_MS,
      });
      const text = answer.body.toString('utf8');
      if (text !== latest) options.changed(JSON.parse(text) as unknown);
      latest = text;
      options.outages.read(options.path);
      failures = 0;
      const next = Number(answer.headers['x-consul-index'] ?? 0);
      // An index that went back means that the server was restored: start again from index 0.
      index = next >= index && Number.isSafeInteger(next) ? next : 0;
      hash = answer.headers['x-consul-contenthash'] ?? '';
      await pause(options.clock, index === 0 && hash === '' ? POLL_MS : PAUSE_MS, signal);
    } catch (error) {
      if (signal.aborted) return;
      failures += 1;
      index = 0;
      hash = '';
      options.outages.failed(options.path, error);
      const wait = RETRY_FIRST_MS * 2 ** Math.min(failures - 1, 10);
      await pause(options.clock, Math.min(wait, RETRY_MAX_MS), signal);
    }
  }
}

function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const stop = (): void => {
      clock.clearTimeout(timer);
      resolve();
    };
    const timer = clock.setTimeout(() => {
      signal.removeEventListener('abort', stop);
      resolve();
    }, ms);
    signal.addEventListener('abort', stop, { once: true });
  });
}
