/** A session that is renewed in the background until its owner destroys it. */

import { parseGoDurationMs } from '../../base/go/duration.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';
import { type AskAgent, okText } from './kv-client.ts';

export interface SessionOptions {
  readonly Name: string;
  /** As a Go duration. */
  readonly TTL: string;
  /** What happens to held keys when the session ends. */
  readonly Behavior?: 'release' | 'delete';
  readonly Node?: string;
  readonly Checks?: readonly string[];
}

export interface Session {
  readonly id: string;
  /** Destroys the session. Never rejects: if the request fails, the session expires by its TTL. */
  end(): Promise<void>;
}

/** Pause after a failed renewal. */
const RETRY_MS = 1_000;

/** `failed` is called with the error of the first renewal that fails. */
export async function openSession(
  ask: AskAgent,
  clock: Clock,
  options: SessionOptions,
  failed: (error: unknown) => void = () => {},
): Promise<Session> {
  const path = '/v1/session/create';
  const text = okText(await ask({ method: 'PUT', path, body: JSON.stringify(options) }));
  const { ID: id } = JSON.parse(text) as { readonly ID: string };
  const over = new AbortController();
  void renew(ask, clock, { id, ttlMs: parseGoDurationMs(options.TTL) ?? 0 }, over.signal, failed);
  let ended: Promise<void> | undefined;
  const end = async (): Promise<void> => {
    over.abort();
    await ask({ method: 'PUT', path: `/v1/session/destroy/${encodeURIComponent(id)}` }).catch(
      () => {},
    );
  };
  return {
    id,
    end: () => {
      ended ??= end();
      return ended;
    },
  };
}

/** Renews after half of the TTL, and gives up when a whole TTL has passed without success. */
async function renew(
  ask: AskAgent,
  clock: Clock,
  { id, ttlMs }: { readonly id: string; readonly ttlMs: number },
  over: AbortSignal,
  failed: (error: unknown) => void,
): Promise<void> {
  let renewedAt = clock.monotonic();
  let waitMs = ttlMs / 2;
  let reported = false;
  while (clock.monotonic() - renewedAt <= ttlMs) {
    await pauseUnless(over, clock, waitMs);
    if (over.aborted) return;
    try {
      const answer = await ask({
        method: 'PUT',
        path: `/v1/session/renew/${encodeURIComponent(id)}`,
        signal: over,
      });
      if (answer.status === 404) return;
      okText(answer);
      renewedAt = clock.monotonic();
      waitMs = ttlMs / 2;
    } catch (error) {
      if (over.aborted) return;
      waitMs = RETRY_MS;
      if (!reported) failed(error);
      reported = true;
    }
  }
}
