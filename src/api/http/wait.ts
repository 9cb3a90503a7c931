/** Waits inside this process until the state that a request asks for has changed. */

import { WaitController } from '../../world/signals.ts';
import type { HttpContext } from './context.ts';
import type { HttpRequest } from './message.ts';

/**
 * Calls `wait` with a signal that is aborted when the client disconnects or the server is about to
 * close.
 */
export async function whileOpen<T>(
  http: Pick<HttpRequest, 'signal' | 'closing' | 'onDisconnect'>,
  wait: (over: AbortSignal) => Promise<T>,
): Promise<T> {
  const over = new WaitController();
  const stopWatching = onDisconnect(http, () => over.abort(new Error('client disconnected')));
  const stopWaiting = onClosing(http.closing, () => over.abort(http.closing.reason));
  try {
    return await wait(over.signal);
  } finally {
    stopWatching();
    stopWaiting();
  }
}

/** Calls `gone` when the client disconnects. Returns a function that cancels this. */
export function onDisconnect(
  http: Pick<HttpRequest, 'signal' | 'onDisconnect'>,
  gone: () => void,
): () => void {
  if (http.onDisconnect !== undefined) return http.onDisconnect(gone);
  const { signal } = http;
  if (signal.aborted) gone();
  signal.addEventListener('abort', gone, { once: true });
  return () => signal.removeEventListener('abort', gone);
}

/** Calls `end` when `closing` is aborted. Returns a function that cancels this. */
export function onClosing(closing: AbortSignal, end: () => void): () => void {
  if (closing.aborted) end();
  const waiting = waitingUntil(closing);
  waiting.add(end);
  return () => waiting.delete(end);
}

/** Callbacks of the requests that wait, by the signal that ends them all. */
const WAITING = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * The callbacks that are called when `closing` is aborted. They share one listener: thousands of
 * requests wait for the same signal, which compares each new listener with all others.
 */
function waitingUntil(closing: AbortSignal): Set<() => void> {
  let waiting = WAITING.get(closing);
  if (waiting === undefined) {
    const all = new Set<() => void>();
    const endAll = (): void => {
      for (const end of [...all]) end();
    };
    closing.addEventListener('abort', endAll, { once: true });
    WAITING.set(closing, all);
    waiting = all;
  }
  return waiting;
}

/**
 * Resolves when `isOther` returns `true`, on timeout, when the client disconnects or when the
 * server is about to close. `listen` must call back once, at the next change, and return a function
 * that cancels this.
 */
export function waitUntil(
  http: HttpRequest,
  { clock }: Pick<HttpContext, 'clock'>,
  timeoutMs: number,
  listen: (changed: () => void) => () => void,
  isOther: () => boolean,
): Promise<void> {
  return whileOpen(
    http,
    (over) =>
      new Promise((resolve) => {
        let stopListening = (): void => {};
        const end = (): void => {
          clock.clearTimeout(timer);
          stopListening();
          resolve();
        };
        const timer = clock.setTimeout(end, timeoutMs);
        over.addEventListener('abort', end, { once: true });
        const look = (): void => {
          if (isOther() || over.aborted) end();
          else stopListening = listen(look);
        };
        look();
      }),
  );
}
