/**
 * A blocking read of something that is made of the reports of several peers. Peers are asked only
 * while a client asks, so that an idle federation sends nothing for it.
 *
 * No log orders the changes of all datacenters. So the index has a digest of the content in its low
 * bits, and above them a number that grows. Any server can tell from it whether a client has the
 * present content.
 */

import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';

/** With the seconds since 1970 above it, an index stays below 2^53 until 2106. */
const DIGESTS = 2 ** 21;
/** How often the views of this server are read during a wait. */
const LOOK_MS = 250;
const RETRY_MS = SECOND_MS;

/** Measurements and wordings. They change all the time, and do not end a wait. */
const PASSING_FIELDS: ReadonlySet<string> = new Set([
  'Cause',
  'Index',
  'LagMs',
  'LastSuccess',
  'Remedy',
  'RemedyParts',
  'ReportedAt',
  'RoundTripMs',
  'Server',
  'Summary',
  'Time',
  'Via',
]);

export interface Indexed<Status> {
  readonly status: Status;
  readonly index: number;
}

export type GatheredPart<Part> = Indexed<Part> | { readonly error: string };

/** By peer. */
export type Gathered<Part> = ReadonlyMap<string, GatheredPart<Part>>;

export interface Gathering<Part, Whole> {
  readonly clock: Clock;
  /** How long a peer may take for its present report. */
  readonly limitMs: number;
  peers(): readonly string[];
  /** Waits for another report than that of `index`; with 0 it does not wait. */
  ask(peer: string, index: number, signal: AbortSignal): Promise<Indexed<Part>>;
  compose(parts: Gathered<Part>): Whole;
}

export interface Wait {
  /** 0: do not wait. */
  readonly index: number;
  readonly ms: number;
  readonly signal: AbortSignal;
}

type Parts<Part> = Map<string, GatheredPart<Part>>;

/** Never rejects because of a peer: its error is one of the parts. */
export async function gather<Part, Whole>(
  gathering: Gathering<Part, Whole>,
  wait: Wait,
): Promise<Indexed<Whole>> {
  const parts: Parts<Part> = new Map();
  const present = (): Indexed<Whole> => {
    const status = gathering.compose(parts);
    return { status, index: indexOf(status, wait.index, gathering.clock.now()) };
  };
  await refresh(gathering, parts, wait.signal);
  const first = present();
  if (first.index !== wait.index) return first;
  await follow(gathering, parts, wait, () => present().index !== wait.index);
  wait.signal.throwIfAborted();
  // A change in one place has consequences in others, and the measurements are old by now.
  await refresh(gathering, parts, wait.signal);
  return present();
}

function indexOf(status: unknown, known: number, nowMs: number): number {
  const text = JSON.stringify(status, (key, value) => (PASSING_FIELDS.has(key) ? 0 : value));
  const digest = createHash('sha256').update(text).digest().readUInt32BE() % DIGESTS;
  if (known > 0 && known % DIGESTS === digest) return known;
  const next = Math.max(Math.floor(nowMs / SECOND_MS), Math.floor(known / DIGESTS) + 1);
  const index = next * DIGESTS + digest;
  return Number.isSafeInteger(index) ? index : indexOf(status, 0, nowMs);
}

/** An aborter that also aborts with `signal`, and after `ms`. It must be aborted in the end. */
function limited(clock: Clock, signal: AbortSignal, ms: number): AbortController {
  const limit = new AbortController();
  const end = (): void => limit.abort();
  const timer = clock.setTimeout(end, signal.aborted ? 0 : ms);
  signal.addEventListener('abort', end);
  limit.signal.addEventListener('abort', () => {
    clock.clearTimeout(timer);
    signal.removeEventListener('abort', end);
  });
  return limit;
}

async function refresh<Part>(
  { clock, limitMs, peers, ask }: Gathering<Part, unknown>,
  parts: Parts<Part>,
  signal: AbortSignal,
): Promise<void> {
  const refreshOne = async (peer: string): Promise<void> => {
    const limit = limited(clock, signal, limitMs);
    // A dial does not end with the signal.
    const late = new Promise<{ error: string }>((resolve) => {
      const error = `no answer within ${limitMs / SECOND_MS} s`;
      limit.signal.addEventListener('abort', () => resolve({ error }));
    });
    const asked = ask(peer, 0, limit.signal).catch((error) => ({ error: textOf(error) }));
    parts.set(peer, await Promise.race([late, asked]));
    limit.abort();
  };
  setMaxListeners(0, signal);
  await Promise.all(peers().map(refreshOne));
}

/** Keeps the parts current until `changed` is true, or the wait is over. */
async function follow<Part>(
  { clock, peers, ask }: Gathering<Part, unknown>,
  parts: Parts<Part>,
  wait: Wait,
  changed: () => boolean,
): Promise<void> {
  const over = limited(clock, wait.signal, wait.ms);
  const { signal } = over;
  const followOne = async (peer: string): Promise<void> => {
    while (!signal.aborted) {
      const known = parts.get(peer) ?? { error: '' };
      if ('error' in known) {
        await pauseUnless(signal, clock, RETRY_MS);
        if (signal.aborted) return;
      }
      const asked = ask(peer, 'index' in known ? known.index : 0, signal);
      const part = await asked.catch((error) => ({ error: textOf(error) }));
      if (signal.aborted) return;
      parts.set(peer, part);
      if (changed()) over.abort();
    }
  };
  setMaxListeners(0, signal);
  for (const peer of peers()) void followOne(peer);
  while (!signal.aborted) {
    await pauseUnless(signal, clock, LOOK_MS);
    if (changed()) over.abort();
  }
}
