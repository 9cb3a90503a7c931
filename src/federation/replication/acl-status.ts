/** The status of ACL replication from the primary datacenter, as `acl/replication` returns it. */

import { ACLReplicationStatus } from '../../model/acl-rpc.ts';
import { type GoTime, goTimeFromUnixMs, ZERO_TIME } from '../../wire/msgpack/time.ts';
import type { Clock } from '../../world/world.ts';
import type { AclKindName } from './acl.ts';
import type { ReplicationHealth } from './check.ts';
import type { StopReason } from './copies.ts';

const INDEX_FIELDS = {
  policies: 'ReplicatedIndex',
  roles: 'ReplicatedRoleIndex',
  tokens: 'ReplicatedTokenIndex',
} as const;

/** A copy that is outdated for longer counts as failing. Five rounds have failed by then. */
const FAILING_AFTER_MS = 30_000;

export class AclReplicationState {
  readonly #clock: Clock;
  #status = ACLReplicationStatus.zero();
  #wasCurrent = false;
  readonly #holds = new Map<StopReason, string>();
  /**
   * Since when the copy of a kind may be outdated, on the monotonic clock; `null` if it is up to
   * date.
   */
  readonly #behindSinceMs = new Map<AclKindName, number | null>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** It is current only on the leader of a secondary datacenter. */
  get status(): ACLReplicationStatus {
    const hold = this.#hold;
    if (hold === undefined) return this.#status;
    return { ...this.#status, Running: false, LastErrorMessage: hold };
  }

  started(SourceDatacenter: string, ReplicationType: 'policies' | 'tokens'): void {
    const names = { SourceDatacenter, ReplicationType };
    this.#status = { ...ACLReplicationStatus.zero(), Enabled: true, Running: true, ...names };
  }

  /** Must be called when this server begins to replicate a kind. */
  begun(kind: AclKindName): void {
    this.#behindSinceMs.set(kind, this.#clock.monotonic());
  }

  /** Must be called when everything up to this index of the primary has been replicated. */
  replicated(kind: AclKindName, index: number): void {
    this.#behindSinceMs.set(kind, null);
    const LastSuccess = this.#seconds();
    this.#status = { ...this.#status, LastSuccess, [INDEX_FIELDS[kind]]: index };
    if ([...this.#behindSinceMs.values()].some((sinceMs) => sinceMs !== null)) return;
    // Errors before the first complete copy are those of the start.
    const LastError = this.#wasCurrent ? this.#status.LastError : ZERO_TIME;
    this.#wasCurrent = true;
    this.#status = { ...this.#status, LastError, LastErrorMessage: '' };
  }

  /** An error without a kind prevents all replication. */
  failed(LastErrorMessage: string, kind?: AclKindName): void {
    if (kind !== undefined) {
      this.#behindSinceMs.set(kind, this.#behindSinceMs.get(kind) ?? this.#clock.monotonic());
    }
    this.#status = { ...this.#status, LastError: this.#seconds(), LastErrorMessage };
  }

  /** Replication is paused until an operator approves it. */
  held(reason: StopReason, why: string): void {
    this.#holds.set(reason, why);
    this.failed(why);
  }

  goesOn(reason: StopReason): void {
    if (this.#holds.delete(reason)) this.#status = { ...this.#status, LastErrorMessage: '' };
  }

  get #hold(): string | undefined {
    return this.#holds.get('identity') ?? this.#holds.get('consent');
  }

  /** `undefined` while it is too early to decide. */
  get health(): ReplicationHealth | undefined {
    if (this.#hold !== undefined) return { state: 'fails', text: `Stopped: ${this.#hold}` };
    const { SourceDatacenter: primary, LastErrorMessage } = this.#status;
    const nowMs = this.#clock.monotonic();
    const behind = [...this.#behindSinceMs].flatMap(([kind, sinceMs]) =>
      sinceMs === null ? [] : [{ kind, forMs: nowMs - sinceMs }],
    );
    if (this.#behindSinceMs.size > 0 && behind.length === 0) {
      const kinds = [...this.#behindSinceMs.keys()].join(', ');
      return { state: 'replicates', text: `Up to date with ${primary}: ${kinds}` };
    }
    const late = behind.filter(({ forMs }) => forMs >= FAILING_AFTER_MS);
    if (late.length === 0) return undefined;
    const mostMs = Math.max(...late.map(({ forMs }) => forMs));
    const since = new Date(this.#clock.now() - mostMs).toISOString();
    const kinds = late.map(({ kind }) => kind).join(', ');
    const error = LastErrorMessage || 'no response yet';
    const text = `Behind ${primary} since ${since}: ${kinds}. Last error: ${error}`;
    return { state: 'fails', text };
  }

  #seconds(): GoTime {
    return goTimeFromUnixMs(Math.round(this.#clock.now() / 1000) * 1000);
  }
}
