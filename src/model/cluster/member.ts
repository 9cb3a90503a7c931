/**
 * Members of a gossip pool, as the rest of the program uses them. The pool's actor owns the table
 * and publishes an immutable view with every change; readers keep the latest view.
 */

/** Members that are only known from intents (serf's status `none`) are not in a view. */
export type MemberStatus = 'alive' | 'leaving' | 'left' | 'failed';

/** Supported and current protocol versions of a member: memberlist's and serf's ("delegate"). */
export interface MemberVersions {
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly protocolCur: number;
  readonly delegateMin: number;
  readonly delegateMax: number;
  readonly delegateCur: number;
}

export interface Member {
  /** `<node>` in the LAN pool, `<node>.<dc>` in the WAN pool. */
  readonly name: string;
  /** IP address, no brackets. In the WAN pool of a federation it may not be reachable. */
  readonly address: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  readonly status: MemberStatus;
  readonly versions: MemberVersions;
  /** When this node noticed the member's failure, on the monotonic clock. Absent if it is alive. */
  readonly failedMs?: number;
}

export type MemberChangeKind = 'join' | 'update' | 'leave' | 'failed' | 'reap';

export interface MemberChange {
  readonly kind: MemberChangeKind;
  /** The member after the change; for `reap`, its last state. */
  readonly member: Member;
}

export type PoolKind = 'lan' | 'wan';

/** A server that the pool has refused, because a member has its name or its node ID. */
export interface Duplicate extends Pick<Member, 'name' | 'address' | 'port'> {
  readonly id: string;
  /** On the monotonic clock. */
  readonly seenMs: number;
}

export interface MembersView {
  readonly pool: PoolKind;
  /** Name of the local node in the pool. */
  readonly self: string;
  /** Grows by one with each view. */
  readonly version: number;
  /** By name, with the local node, in any status. */
  readonly members: ReadonlyMap<string, Member>;
  /** Changes since the previous view, in order. */
  readonly changes: readonly MemberChange[];
  /** The latest few; absent if there has been none. */
  readonly duplicates?: readonly Duplicate[];
  /** By name, `ip:port` of the members that were alive when this node last ran; absent if none was. */
  readonly beforeRestart?: ReadonlyMap<string, string>;
  /** Absent in a small pool. */
  readonly digest?: PoolDigest;
}

/** A pool of up to this many members is read, sent and merged in one piece. */
export const SMALL_POOL_MAX = 256;

/** Spares the readers of a large pool a visit of all members for each change. */
export interface PoolDigest {
  /** The same array until a server changes. */
  readonly servers: readonly Member[];
  /** The latest changes, in order, also those of earlier views. */
  readonly recent: readonly MemberChange[];
}

export function hasServerRole({ tags }: Member): boolean {
  return tags['role'] === 'consul';
}

/** The members with the role of a server, in any status. */
export function serverMembers(view: MembersView | null | undefined): readonly Member[] {
  return view?.digest?.servers ?? [...(view?.members.values() ?? [])].filter(hasServerRole);
}

/** Names of the members that changed between two views; `undefined`: any of them may have. */
export function changedBetween(
  earlier: MembersView | undefined,
  later: MembersView | undefined,
): ReadonlySet<string> | undefined {
  const last = earlier?.digest?.recent.at(-1);
  const recent = later?.digest?.recent ?? [];
  const at = last === undefined ? -1 : recent.lastIndexOf(last);
  return at < 0 ? undefined : new Set(recent.slice(at + 1).map(({ member }) => member.name));
}

/** A serf user event, delivered at most once. */
export interface UserEvent {
  readonly name: string;
  readonly payload: Uint8Array;
  /** Lamport time of the pool's event clock. */
  readonly ltime: bigint;
  /** Whether listeners may merge the event with others of the same name. */
  readonly coalesce: boolean;
}

/** Network coordinate of a member, in seconds (Vivaldi with height and adjustment). */
export interface Coordinate {
  readonly Adjustment: number;
  readonly Error: number;
  readonly Height: number;
  readonly Vec: readonly number[];
}

/** The coordinates that a pool has of its members. Published at most once a second. */
export interface CoordinatesView {
  readonly pool: PoolKind;
  /** Name of the local node in the pool. */
  readonly self: string;
  readonly own: Coordinate;
  /** By name; only members that have sent their coordinate in a ping response. */
  readonly others: ReadonlyMap<string, Coordinate>;
}

/** The coordinate of a member; `null` if it is unknown. */
export function coordinateOf(view: CoordinatesView | undefined, name: string): Coordinate | null {
  if (view === undefined) return null;
  return name === view.self ? view.own : (view.others.get(name) ?? null);
}
