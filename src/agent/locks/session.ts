/** A session that is renewed in the background until its owner destroys it. */

import { parseGoDurationMs } from '../../base/go/duration.ts';
import { pauseUnless } from '../../world/pause.ts';
import { anySignal } from '../../world/signals.ts';
import type { Clock } from '../../world/world.ts';
import { ANSWER_MS, type AskAgent, okText } from './kv-client.ts';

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
  /**
   * Resolves when the session may be over: the servers do not know it, or no renewal has succeeded
   * for a whole TTL, counted from this call at the earliest. It also resolves when `signal` is
   * aborted. It needs no answer, since a host that is cut off gets none.
   */
  mayBeOver(signal: AbortSignal): Promise<void>;
  /** Destroys the session. Never rejects: if the request fails, the session expires by its TTL. */
  end(): Promise<void>;
}

/** Pause after a failed renewal. */
const RETRY_MS = 1_000;
/** Frequent renewals leave most of the TTL for an election among the servers. */
const RENEWALS_PER_TTL = 5;

/** `failed` is called with the error of the first renewal that fails. */
export async function openSession(
  ask: AskAgent,
  clock: Clock,
  options: SessionOptions,
  failed: (error: unknown) => void = () => {},
): Promise<Session> {
  const body = JSON.stringify(options);
  const answer = await ask({
    method: 'PUT',
    path: '/v1/session/create',
    body,
    timeoutMs: ANSWER_MS,
  });
  const { ID: id } = JSON.parse(okText(answer)) as { readonly ID: string };
  const session = new RenewedSession(ask, clock, id, parseGoDurationMs(options.TTL) ?? 0);
  void session.renew(failed);
  return session;
}

class RenewedSession implements Session {
  readonly id: string;
  readonly #ask: AskAgent;
  readonly #clock: Clock;
  readonly #ttlMs: number;
  /** Aborted when the session is destroyed, or the servers do not know it. */
  readonly #over = new AbortController();
  /** When the last successful renewal was sent: the servers count the TTL from a later time. */
  #renewedAt: number;
  #ended: Promise<unknown> | undefined;

  constructor(ask: AskAgent, clock: Clock, id: string, ttlMs: number) {
    this.id = id;
    this.#ask = ask;
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#renewedAt = clock.monotonic();
  }

  async mayBeOver(signal: AbortSignal): Promise<void> {
    const stop = anySignal(signal, this.#over.signal);
    for (let leftMs = this.#ttlMs; leftMs > 0 && !stop.aborted;) {
      await pauseUnless(stop, this.#clock, leftMs);
      leftMs = this.#renewedAt + this.#ttlMs - this.#clock.monotonic();
    }
  }

  async end(): Promise<void> {
    this.#over.abort();
    this.#ended ??= this.#put('destroy').catch(() => {});
    await this.#ended;
  }

  /** Renews the session until it is over. */
  async renew(failed: (error: unknown) => void): Promise<void> {
    const { signal } = this.#over;
    let reported = false;
    for (let leastMs = 0; ; leastMs = RETRY_MS) {
      const dueMs = this.#renewedAt + this.#ttlMs / RENEWALS_PER_TTL - this.#clock.monotonic();
      await pauseUnless(signal, this.#clock, Math.max(dueMs, leastMs));
      if (signal.aborted) return;
      const sentAt = this.#clock.monotonic();
      try {
        const answer = await this.#put('renew', signal);
        if (answer.status === 404) return this.#over.abort();
        okText(answer);
        this.#renewedAt = sentAt;
      } catch (error) {
        if (signal.aborted) return;
        if (!reported) failed(error);
        reported = true;
      }
    }
  }

  #put(verb: 'renew' | 'destroy', signal?: AbortSignal): ReturnType<AskAgent> {
    const path = `/v1/session/${verb}/${encodeURIComponent(this.id)}`;
    return this.#ask({ method: 'PUT', path, timeoutMs: ANSWER_MS, ...(signal && { signal }) });
  }
}
