/**
 * Over HTTP/1 a browser opens six connections to a host, for all its windows together. The windows
 * of the page tell each other which streams they want, and those that were used last get them.
 */

import { computed, effect, signal } from '@preact/signals';
import { type Claim, isGranted } from './claims.ts';

/** A window that has crashed takes nothing back, so claims end unless they are repeated. */
const REPEAT_MS = 5_000;
const CLAIM_MS = 3 * REPEAT_MS;

const id = Math.random();
const usedAt = signal(Date.now());
const others = signal<readonly (Claim & { readonly heardAt: number })[]>([]);
/** Besides the stream of watches, which each visible window has. */
const moreStreams = signal(0);

export const isVisible = signal(!document.hidden);

const own = computed<Claim>(() => ({
  id,
  usedAt: usedAt.value,
  streams: isVisible.value ? 1 + moreStreams.value : 0,
}));

/** Whether this window may keep its streams open. */
export const mayStream = computed(() => isVisible.value && isGranted(own.value, others.value));

/** Claims one more stream until the returned function is called. */
export function claimStream(): () => void {
  moreStreams.value += 1;
  return () => {
    moreStreams.value -= 1;
  };
}

export function noteUse(): void {
  usedAt.value = Date.now();
}

export function followWindows(): void {
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden) noteUse();
    isVisible.value = !document.hidden;
  });
  // These protocols carry all streams over one connection.
  const [load] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  if (/^h[23]/.test(load?.nextHopProtocol ?? '')) return;
  // Unlike locks, a channel also exists over plain HTTP.
  const channel = new BroadcastChannel('mobius.streams');
  const tell = (): void => channel.postMessage(own.peek());
  channel.onmessage = ({ data }: MessageEvent<Claim>) => {
    const rest = others.peek().filter((other) => other.id !== data.id);
    const isNew = rest.length === others.peek().length;
    others.value = [...rest, { ...data, heardAt: Date.now() }];
    if (isNew) tell();
  };
  effect(() => channel.postMessage(own.value));
  setInterval(() => {
    others.value = others.peek().filter(({ heardAt }) => Date.now() - heardAt < CLAIM_MS);
    if (isVisible.peek()) tell();
  }, REPEAT_MS);
  addEventListener('focus', noteUse);
  addEventListener('pagehide', () => channel.postMessage({ ...own.peek(), streams: 0 }));
}
