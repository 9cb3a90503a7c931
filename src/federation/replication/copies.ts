/**
 * The state of each kind of record that a secondary datacenter copies from its primary. The
 * replicators of the leader send their reports to the actor `copies`, which applies them with these
 * functions. Checks, metrics and commands read the view that it publishes.
 */

import type { Fault } from '../problems/found.ts';
import { withoutFullStop } from '../problems/words.ts';
import { conflictText } from './conflict.ts';

export type CopyKind =
  'federation states' | 'config entries' | 'policies' | 'roles' | 'tokens' | 'CA roots';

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

export type CopyReport =
  /** This server begins, or ceases, to copy a kind. */
  | { readonly what: 'begun' | 'ended'; readonly kind: CopyKind }
  /** Everything up to this index of the primary is copied. */
  | { readonly what: 'succeeded'; readonly kind: CopyKind; readonly index: number }
  | { readonly what: 'failed'; readonly kind: CopyKind; readonly error: string }
  /** The comparison with the primary has failed, for which most kinds wait. */
  | { readonly what: 'join failed'; readonly error: string }
  | { readonly what: 'stopped'; readonly stop: Stop }
  /** The reason does not apply, whether it did before or not. */
  | { readonly what: 'released'; readonly reason: StopReason };

/** The time of a report, on the monotonic clock and as Unix time. */
export interface ReportTime {
  readonly nowMs: number;
  readonly wallMs: number;
}

interface Progress {
  readonly lastSuccessMs: number | null;
  /** On the monotonic clock; `null` while the copy is current. */
  readonly behindSinceMs: number | null;
  readonly index: number;
  readonly error: string;
}

/** The last error of any kind of ACL object, as `/v1/acl/replication` shows it. */
interface AclError {
  /** Unix time. It outlasts the error, unless that came before the first complete copy. */
  readonly atMs: number | null;
  readonly text: string;
  readonly wasCurrent: boolean;
}

export interface Copies {
  /** Empty unless this server leads a secondary datacenter. */
  readonly kinds: ReadonlyMap<CopyKind, Progress>;
  readonly stops: ReadonlyMap<StopReason, Stop & { readonly sinceMs: number }>;
  readonly aclError: AclError;
}

export const NO_COPIES: Copies = {
  kinds: new Map(),
  stops: new Map(),
  aclError: { atMs: null, text: '', wasCurrent: false },
};

export const ACL_KINDS: readonly CopyKind[] = ['policies', 'roles', 'tokens'];

/** In order of precedence. */
const STOP_REASONS: readonly StopReason[] = ['identity', 'token', 'consent'];

/** The path to the primary and the mesh's certificates depend on these. */
const WITHOUT_CONSENT: readonly CopyKind[] = ['federation states', 'CA roots'];

/** The state of each kind at `nowMs`, on the monotonic clock. */
export function listCopies({ kinds, stops }: Copies, nowMs: number): readonly CopyStatus[] {
  return [...kinds].map(([kind, { lastSuccessMs, behindSinceMs, index, error }]) => {
    const reasons = WITHOUT_CONSENT.includes(kind) ? (['identity'] as const) : STOP_REASONS;
    const stop = reasons.map((reason) => stops.get(reason)).find((one) => one !== undefined);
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

/** Whether the report ends a stop for which the replicators wait. A new token wakes them itself. */
export function endsStop({ stops }: Copies, report: CopyReport): boolean {
  return report.what === 'released' && report.reason !== 'token' && stops.has(report.reason);
}

export function applyCopyReport(before: Copies, report: CopyReport, at: ReportTime): Copies {
  const kinds = kindsAfter(before.kinds, report, at);
  // The leadership has ended, or the primary has moved. The next replicators begin afresh.
  if (report.what === 'ended' && kinds.size === 0) return NO_COPIES;
  const stops = new Map(before.stops);
  if (report.what === 'released') stops.delete(report.reason);
  if (report.what === 'stopped') {
    const { stop } = report;
    stops.set(stop.reason, { ...stop, sinceMs: stops.get(stop.reason)?.sinceMs ?? at.nowMs });
  }
  const { aclError } = before;
  if (endsStop(before, report)) return { kinds, stops, aclError: { ...aclError, text: '' } };
  return { kinds, stops, aclError: aclErrorAfter(aclError, kinds, report, at) };
}

function kindsAfter(before: Copies['kinds'], report: CopyReport, at: ReportTime): Copies['kinds'] {
  const kinds = new Map(before);
  const fail = (kind: CopyKind, error: string): void => {
    const was = kinds.get(kind);
    if (was) kinds.set(kind, { ...was, behindSinceMs: was.behindSinceMs ?? at.nowMs, error });
  };
  if (report.what === 'begun') {
    kinds.set(report.kind, { lastSuccessMs: null, behindSinceMs: at.nowMs, index: 0, error: '' });
  } else if (report.what === 'ended') {
    kinds.delete(report.kind);
  } else if (report.what === 'succeeded') {
    const { kind, index } = report;
    kinds.set(kind, { lastSuccessMs: at.wallMs, behindSinceMs: null, index, error: '' });
  } else if (report.what === 'failed') {
    fail(report.kind, report.error);
  } else if (report.what === 'join failed') {
    for (const [kind, { behindSinceMs }] of before) {
      if (!WITHOUT_CONSENT.includes(kind) && behindSinceMs !== null) fail(kind, report.error);
    }
  }
  return kinds;
}

function aclErrorAfter(
  before: AclError,
  kinds: Copies['kinds'],
  report: CopyReport,
  at: ReportTime,
): AclError {
  if ('kind' in report && !ACL_KINDS.includes(report.kind)) return before;
  if ('error' in report) return { ...before, atMs: at.wallMs, text: report.error };
  if (report.what === 'stopped') return { ...before, atMs: at.wallMs, text: stopText(report.stop) };
  const isBehind = ACL_KINDS.some((kind) => typeof kinds.get(kind)?.behindSinceMs === 'number');
  if (report.what !== 'succeeded' || isBehind) return before;
  return { atMs: before.wasCurrent ? before.atMs : null, text: '', wasCurrent: true };
}
