/** Follows one route for a stream: with blocking queries if it has them, else by polling. */

import { doubledPauseMs } from '../../../base/time.ts';
import { pauseUnless } from '../../../world/pause.ts';
import { inTurns } from '../../../world/turns.ts';
import type { Clock } from '../../../world/world.ts';
import { bodyOf, failureFrom, failureOf, type InnerRead } from '../inner-read.ts';
import type { HttpAnswer } from '../message.ts';
import type { WatchLines } from './lines.ts';
import type { Outbox } from './outbox.ts';

/** A read that takes longer than this beyond its wait is reported as not answered. */
const LATE_MS = 5_000;
/** A late read is given up after this. */
const GIVE_UP_MS = 30_000;
const POLL_MS = 2_000;
/** For the routes that send a query to every member or server, or dial other datacenters. */
const COSTLY_POLL_MS = 30_000;
const COSTLY = /^\/v1\/(operator\/(keyring|federation\/(lines|round-trips))|federation\/explain)/;
const RETRY_MS = [500, 4_000] as const;
/** The pause after a change: this, or a multiple of the time that its line took. */
const PAUSE_MS_MIN = 50;
const PAUSE_PER_WORK = 4;
const PAUSE_MS_MAX = 5_000;
/** A search may read a million keys for a short answer. */
const SEARCH_PAUSE_MS = 1_000;
const SEARCH = /^\/v1\/kv-search\?.*\bcontains=[^&]/;
/** Shorter answers do not wait behind long ones. */
const SHORT_LENGTH_MAX = 64 * 1024;

export interface FollowedRoute {
  /** Path and query, which ends in `?` or `&`. */
  readonly target: string;
  /** How long a blocking query waits. */
  readonly waitMs: number;
}

export interface FollowDeps {
  readonly clock: Clock;
  readonly read: InnerRead;
  readonly outbox: Outbox;
  readonly lines: WatchLines;
}

/** Resolves when `signal` is aborted. The first read does not block. */
export async function follow(
  route: FollowedRoute,
  deps: FollowDeps,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = deps;
  const pollMs = COSTLY.test(route.target) ? COSTLY_POLL_MS : POLL_MS;
  const restMs = SEARCH.test(route.target) ? SEARCH_PAUSE_MS : PAUSE_MS_MIN;
  let [index, failures] = [0, 0];
  while (!signal.aborted) {
    const askedAt = clock.monotonic();
    const answer = await readOnce(route, index, deps, signal);
    const answeredAt = clock.monotonic();
    const workMs = answer === null ? null : await report(answer, deps, signal);
    const isRead = workMs !== null && (answer?.status === 200 || answer?.status === 404);
    const next = isRead ? Number(answer.headers['X-Consul-Index'] ?? 0) : 0;
    failures = isRead ? 0 : failures + 1;
    // Some routes have an index and do not block.
    const hasBlocked = next > 0 && (next !== index || answeredAt - askedAt >= route.waitMs / 2);
    const pauseMs = isRead
      ? Math.max(hasBlocked ? restMs : pollMs, Math.min(workMs * PAUSE_PER_WORK, PAUSE_MS_MAX))
      : Math.max(doubledPauseMs(failures, ...RETRY_MS), pollMs - POLL_MS);
    // A lower index means that the store was restored.
    index = next < index ? 0 : next;
    await pauseUnless(signal, clock, pauseMs);
  }
}

/** `null` if the read was given up, or `signal` is aborted. */
function readOnce(
  { target, waitMs }: FollowedRoute,
  index: number,
  { clock, read, outbox, lines }: FollowDeps,
  signal: AbortSignal,
): Promise<HttpAnswer | null> {
  return new Promise((resolve) => {
    const over = new AbortController();
    const end = (answer: HttpAnswer | null): void => {
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', giveUp);
      resolve(answer);
    };
    const giveUp = (): void => {
      over.abort();
      end(null);
    };
    const late = (): void => {
      void outbox.send(lines.failed({ Status: 504, Message: `no answer for ${LATE_MS / 1000}s` }));
      timer = clock.setTimeout(giveUp, index === 0 ? GIVE_UP_MS : LATE_MS);
    };
    // Servers add up to a sixteenth to the wait.
    let timer = clock.setTimeout(late, (index === 0 ? 0 : (waitMs * 17) / 16) + LATE_MS);
    signal.addEventListener('abort', giveUp, { once: true });
    void read(`${target}index=${index}&wait=${waitMs}ms`, over.signal).then(end);
  });
}

/** Sends the line for an answer. Resolves to the time for making it; `null` if that has failed. */
function report(answer: HttpAnswer, deps: FollowDeps, signal: AbortSignal): Promise<number | null> {
  const { clock, outbox, lines } = deps;
  const send = async (): Promise<number | null> => {
    const beganAt = clock.monotonic();
    try {
      signal.throwIfAborted();
      const failure = failureOf(answer);
      const line =
        failure === null
          ? await inTurns(lines.answered(await bodyOf(answer, signal)), clock, signal)
          : lines.failed(failure);
      const workMs = clock.monotonic() - beganAt;
      await outbox.send(line);
      return workMs;
    } catch (error) {
      if (!signal.aborted) await outbox.send(lines.failed(failureFrom(error)));
      return null;
    }
  };
  const isShort = answer.chunks === undefined && (answer.body?.length ?? 0) <= SHORT_LENGTH_MAX;
  return isShort ? send() : outbox.inOrder(send);
}
