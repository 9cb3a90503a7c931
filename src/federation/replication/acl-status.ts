/** The status of ACL replication from the primary datacenter, as `acl/replication` returns it. */

import { ACLReplicationStatus } from '../../model/acl/rpc.ts';
import { type GoTime, goTimeFromUnixMs, ZERO_TIME } from '../../wire/msgpack/time.ts';
import type { Clock } from '../../world/world.ts';
import type { AclKindName } from './acl.ts';
import type { StopReason } from './copies.ts';

const INDEX_FIELDS = {
  policies: 'ReplicatedIndex',
  roles: 'ReplicatedRoleIndex',
  tokens: 'ReplicatedTokenIndex',
} as const;

export class AclReplicationState {
  readonly #clock: Clock;
  #status = ACLReplicationStatus.zero();
  #wasCurrent = false;
  readonly #holds = new Map<StopReason, string>();
  /** The kinds that may be outdated. */
  readonly #behind = new Set<AclKindName>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The status of ACL replication. It is current only on the leader of a secondary datacenter. */
  get status(): ACLReplicationStatus {
    const hold = this.#holds.get('identity') ?? this.#holds.get('consent');
    if (hold === undefined) return this.#status;
    return { ...this.#status, Running: false, LastErrorMessage: hold };
  }

  started(SourceDatacenter: string, ReplicationType: 'policies' | 'tokens'): void {
    const names = { SourceDatacenter, ReplicationType };
    this.#status = { ...ACLReplicationStatus.zero(), Enabled: true, Running: true, ...names };
  }

  /** Must be called when this server begins to replicate a kind. */
  begun(kind: AclKindName): void {
    this.#behind.add(kind);
  }

  /** Must be called when everything up to this index of the primary has been replicated. */
  replicated(kind: AclKindName, index: number): void {
    this.#behind.delete(kind);
    const LastSuccess = this.#seconds();
    this.#status = { ...this.#status, LastSuccess, [INDEX_FIELDS[kind]]: index };
    if (this.#behind.size > 0) return;
    // Errors before the first complete copy are those of the start.
    const LastError = this.#wasCurrent ? this.#status.LastError : ZERO_TIME;
    this.#wasCurrent = true;
    this.#status = { ...this.#status, LastError, LastErrorMessage: '' };
  }

  /** An error without a kind prevents all replication. */
  failed(LastErrorMessage: string, kind?: AclKindName): void {
    if (kind !== undefined) this.#behind.add(kind);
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

  #seconds(): GoTime {
    return goTimeFromUnixMs(Math.round(this.#clock.now() / 1000) * 1000);
  }
}
