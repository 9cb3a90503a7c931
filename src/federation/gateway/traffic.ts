/** Counts the calls through a built-in gateway or sidecar, and reports them to its agent. */

import { sameValue } from '../../base/same-value.ts';
import { SECOND_MS } from '../../base/time.ts';
import { type Calls, LIMIT_MARK, REPORTED_CALLS_MAX } from '../../model/catalog/traffic.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { ByteStream, Clock } from '../../world/world.ts';

const REPORT_MS = 5 * SECOND_MS;
/** Unchanged counts are sent again after this time, for a new leader and as a sign of life. */
const REPEAT_MS = 30 * SECOND_MS;
/**
 * The pause after an agent has answered that it takes no reports, as Consul does.
 */
const UNSUPPORTED_MS = 600 * SECOND_MS;
const TEXT_MAX = 255;

type Place = 'caller' | 'gateway' | 'service';

export type Tally = { -readonly [Name in keyof Calls]: Calls[Name] };

export class TrafficCounts {
  /** The counts, least recently used first. At the limit, the first is forgotten. */
  readonly #tallies = new Map<string, Tally>();

  /** `service` and `datacenter`: those of the other end; for a gateway, of the destination. */
  of(seenBy: Place, service: string, datacenter: string): Tally {
    const key = `${seenBy} ${datacenter} ${service}`;
    const tally = this.#tallies.get(key) ?? emptyTally(seenBy, service, datacenter);
    this.#tallies.delete(key);
    this.#tallies.set(key, tally);
    if (this.#tallies.size > REPORTED_CALLS_MAX) {
      const [oldest = key] = this.#tallies.keys();
      this.#tallies.delete(oldest);
    }
    return tally;
  }

  get all(): readonly Calls[] {
    return Array.from(this.#tallies.values(), (tally) => ({ ...tally }));
  }
}

function emptyTally(SeenBy: Place, service: string, datacenter: string): Tally {
  const other = [service.slice(0, TEXT_MAX), datacenter.slice(0, TEXT_MAX)] as const;
  const [Source, SourceDatacenter] = SeenBy === 'service' ? other : ['', ''];
  const [Destination, DestinationDatacenter] = SeenBy === 'service' ? ['', ''] : other;
  return {
    ...{ SeenBy, Source, SourceDatacenter, Destination, DestinationDatacenter },
    ...{ Connections: 0, Open: 0, Refused: 0, BytesSent: 0, BytesReceived: 0, Reason: '' },
  };
}

export function countConnection(tally: Tally): void {
  tally.Connections += 1;
  tally.Open += 1;
}

export function countRefusal(tally: Tally, reason: string): void {
  tally.Refused += 1;
  tally.Reason = reason.slice(0, TEXT_MAX);
}

/** The limit that keeps a proxy from taking `stream` beside its `open` ones, in words for `countLimit`. */
export function findReachedLimit(
  stream: ByteStream,
  open: number,
  most: number,
  unit: 'connections' | 'open calls',
): string | undefined {
  if (open >= most) return `${most} ${unit}`;
  const files = stream.findReachedFileLimit?.();
  return files === undefined ? undefined : `${files} open files`;
}

/** `limit` says what is limited, and to which number. */
export function countLimit(tally: Tally, limit: string): void {
  countRefusal(tally, `${LIMIT_MARK}${limit}`);
}

/**
 * Reports until the returned function is called; nothing while nothing is counted. A failure is not
 * logged: the proxy's other requests fail for the same cause, and calls do not depend on reports.
 */
export function reportTraffic(
  clock: Clock,
  counts: Pick<TrafficCounts, 'all'>,
  send: (calls: readonly Calls[]) => Promise<unknown>,
): () => void {
  const stopping = new AbortController();
  const { signal } = stopping;
  const run = async (): Promise<void> => {
    let last = { calls: [] as readonly Calls[], atMs: 0 };
    for (let pauseMs = REPORT_MS; ;) {
      await pauseUnless(signal, clock, pauseMs);
      if (signal.aborted) return;
      pauseMs = REPORT_MS;
      const now = { calls: counts.all, atMs: clock.monotonic() };
      const isKnown = now.atMs - last.atMs < REPEAT_MS && sameValue(now.calls, last.calls);
      if (now.calls.length === 0 || isKnown) continue;
      try {
        await send(now.calls);
        last = now;
      } catch (error) {
        const status = error instanceof UnexpectedStatusError ? error.status : 0;
        pauseMs = status === 404 || status === 501 ? UNSUPPORTED_MS : REPEAT_MS;
      }
    }
  };
  void run();
  return () => stopping.abort();
}
