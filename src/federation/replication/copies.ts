/**
 * The state of each kind of record that a secondary datacenter copies from its primary. The
 * replicators of the leader report here; checks, metrics and commands read it.
 */

import type { Clock } from '../../world/world.ts';
import type { Fault } from '../problems/found.ts';
import { withoutFullStop } from '../problems/words.ts';
import { conflictText } from './conflict.ts';

export type CopyKind =
  | 'federation states'
  | 'config entries'
  | 'policies'
  | 'roles'
  | 'tokens'
  | 'CA roots';

/**
 * Why nothing is copied until an operator acts: the primary is not the known one, the datacenter
 * has data of its own that would be lost, or it has no replication token.
 */
export type StopReason = 'identity' | 'consent' | 'token';

export interface Stop {
  readonly reason: StopReason;
  /** A problem of the kind `copy.stopped.REASON`. */
  readonly fault: Fault;
}

/** Cause and remedy in one text, for the log and for health checks. The cause of `consent` names its command. */
export function stopText({ reason, fault }: Stop): string {
  return reason === 'consent' ? withoutFullStop(fault.cause) : conflictText(fault);
}

export interface CopyStatus {
  readonly kind: CopyKind;
  /** `starting`: the first round of this leader has not ended yet. */
  readonly state: 'starting' | 'current' | 'failing' | 'stopped';
  /** Unix time of the last complete round; `null` if this leader has had none. */
  readonly lastSuccessMs: number | null;
  /** For how long the copy may have been outdated; 0 while it is current. */
  readonly lagMs: number;
  /** Index of the primary up to which the copy is complete. */
  readonly index: number;
  /** Empty while the copy is current. While it is stopped: cause and remedy. */
  readonly lastError: string;
  /** `null` unless the copy is stopped. */
  readonly stoppedBy: StopReason | null;
  /** The problem that stops it; absent unless it is stopped. */
  readonly stop?: Fault;
}

interface Progress {
  readonly lastSuccessMs: number | null;
  /** On the monotonic clock; `null` while the copy is current. */
  readonly behindSinceMs: number | null;
  readonly index: number;
  readonly error: string;
}

/** In order of precedence. */
const STOP_REASONS: readonly StopReason[] = ['identity', 'token', 'consent'];

/** The path to the primary and the mesh's certificates depend on these. */
const WITHOUT_CONSENT: readonly CopyKind[] = ['federation states', 'CA roots'];

export class Copies {
  readonly #clock: Clock;
  readonly #kinds = new Map<CopyKind, Progress>();
  readonly #stops = new Map<StopReason, Stop & { readonly sinceMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Empty unless this server leads a secondary datacenter. */
  view(): readonly CopyStatus[] {
    const nowMs = this.#clock.monotonic();
    return [...this.#kinds].map(([kind, { lastSuccessMs, behindSinceMs, index, error }]) => {
      const stop = this.#stopOf(kind);
      const sinceMs = Math.min(behindSinceMs ?? nowMs, stop?.sinceMs ?? nowMs);
      const behind = error === '' ? 'starting' : 'failing';
      const running = behindSinceMs === null ? 'current' : behind;
      return {
        kind,
        state: stop === undefined ? running : 'stopped',
        lastSuccessMs,
        lagMs: Math.round(nowMs - sinceMs),
        index,
        lastError: stop ? stopText(stop) : error,
        stoppedBy: stop?.reason ?? null,
        ...(stop && { stop: stop.fault }),
      };
    });
  }

  #stopOf(kind: CopyKind) {
    const reasons = WITHOUT_CONSENT.includes(kind) ? (['identity'] as const) : STOP_REASONS;
    return reasons.map((reason) => this.#stops.get(reason)).find((stop) => stop !== undefined);
  }

  /** Must be called when this server begins to copy a kind. */
  begun(kind: CopyKind): void {
    const behindSinceMs = this.#clock.monotonic();
    this.#kinds.set(kind, { lastSuccessMs: null, behindSinceMs, index: 0, error: '' });
  }

  ended(kind: CopyKind): void {
    this.#kinds.delete(kind);
    if (this.#kinds.size === 0) this.#stops.clear();
  }

  succeeded(kind: CopyKind, index: number): void {
    if (!this.#kinds.has(kind)) return;
    const lastSuccessMs = this.#clock.now();
    this.#kinds.set(kind, { lastSuccessMs, behindSinceMs: null, index, error: '' });
  }

  failed(kind: CopyKind, error: string): void {
    const before = this.#kinds.get(kind);
    if (before === undefined) return;
    const behindSinceMs = before.behindSinceMs ?? this.#clock.monotonic();
    this.#kinds.set(kind, { ...before, behindSinceMs, error });
  }

  stopped(stop: Stop): void {
    const sinceMs = this.#stops.get(stop.reason)?.sinceMs ?? this.#clock.monotonic();
    this.#stops.set(stop.reason, { ...stop, sinceMs });
  }

  /** The reason no longer applies. Returns whether it did until now. */
  released(reason: StopReason): boolean {
    return this.#stops.delete(reason);
  }
}
