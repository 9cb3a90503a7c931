/**
 * What a pool of shared connections and its chart, `machines/mesh/connection-pool.ts`, know of each other.
 * The pool reports what its dials find. A call sends no event: it only reads the view.
 */

export type PoolEvent =
  /** A dial has offered to share its connection, and the other sidecar has not taken that up. */
  | { readonly type: 'offer.declined' }
  /** The transfers of a connection overload one of its ends. */
  | { readonly type: 'connection.crowded' }
  /**
   * A dial has found an instance. `isKnown`: the pool had a connection to it already. `isComplete`: the
   * pool now has one to each.
   */
  | { readonly type: 'instance.greeted'; readonly isKnown: boolean; readonly isComplete: boolean }
  /** The number of healthy instances has changed. */
  | { readonly type: 'instances.counted'; readonly count: number }
  /** A dial has failed, and a known instance has taken its call. */
  | { readonly type: 'search.failed' }
  /** The dial for a connection that was to replace an old one has failed. */
  | { readonly type: 'replacement.failed' }
  | { readonly type: 'close' };

export interface PoolView {
  /** Whether calls take shared connections. Otherwise each dials one of its own. */
  readonly shares: boolean;
  /** Whether the turn of an instance without a connection is a dial. */
  readonly searches: boolean;
  /** Whether a call may dial to replace an old connection. */
  readonly replaces: boolean;
  /** Whether an offer was declined since the pool last had a connection to each instance. */
  readonly wasDeclined: boolean;
  /** Whether a new pool in its place would soon repeat an offer that was declined. */
  readonly isWorthKeeping: boolean;
  /** The number of instances that was reported last. */
  readonly count: number;
}

export interface Pauses {
  readonly view: PoolView;
  tell(event: PoolEvent): void;
}
