/**
 * The source's side of one shared prefix, in the leader's memory and common to all replicas. It keeps
 * a journal of the keys that have changed, and remembers where in the journal each digest stood that
 * it has sent out. A replica with such a digest gets the keys that follow in the journal. Any other
 * gets the keys of the buckets that differ, and then those that have changed in the meantime.
 *
 * Pages always have the present values, so the source keeps no old state for a slow replica. Only
 * with the last page do the pages add up to one state of the prefix.
 */

import {
  type PageRequest,
  type ShareCursor,
  type SharedKey,
  SharePage,
} from '../../model/kv/key-share.ts';
import { inTurns, type Steps } from '../../world/turns.ts';
import type { Random, TimerId } from '../../world/world.ts';
import {
  ALL_BUCKETS,
  differingBuckets,
  EMPTY_DIGEST,
  isInBuckets,
  sizeOfKey,
  type Tally,
} from './tally.ts';
import { PrefixTracker, type TrackerDeps } from './tracker.ts';

/** A page ends with the key that fills it. It takes a few seconds on a line of 1 Mbit/s. */
const PAGE_BYTES = 256 * 1024;
/** What a key takes on the wire and in the journal, besides its name and value. */
const KEY_OVERHEAD = 32;
/** Beyond this size the older half of the journal is dropped. */
const JOURNAL_BYTES_MAX = 4 * 1024 * 1024;
const DIGESTS_MAX = 10_000;
/** Written keys are summed up after this time even if no replica asks, to free their old values. */
const UPKEEP_MS = 1000;

export interface FeedDeps extends TrackerDeps {
  readonly random: Random;
}

export interface FeedOwner {
  /** Something under the prefix was written. It must return quickly. */
  written(): void;
  /** Called a while after a write. The owner stops a feed that it no longer needs. */
  review(): void;
}

interface Sent {
  readonly position: number;
  /** When the prefix changed after this state, on the monotonic clock; `null` until it does. */
  outdatedAtMs: number | null;
}

export class Feed {
  readonly #deps: FeedDeps;
  readonly #prefix: string;
  readonly #tracker: PrefixTracker;
  readonly #sent = new Map<string, Sent>();
  #tally: Tally | undefined;
  #name = '';
  #journal: string[] = [];
  #journalBytes = 0;
  /** The last position of each key in the journal. Only there is the key sent. */
  readonly #latest = new Map<string, number>();
  /** The position of the journal's first key. */
  #first = 0;
  #beganAtMs: number;
  #upkeep: TimerId | undefined;
  #isStopped = false;

  constructor(deps: FeedDeps, prefix: string, owner: FeedOwner) {
    this.#deps = deps;
    this.#prefix = prefix;
    this.#beganAtMs = deps.clock.monotonic();
    this.#tracker = new PrefixTracker(deps, prefix, {
      advanced: (tally, changed) => this.#record(tally, changed),
      written: () => {
        this.#upkeep ??= deps.clock.setTimeout(() => {
          this.#upkeep = undefined;
          owner.review();
          if (!this.#isStopped) void this.#tracker.current();
        }, UPKEEP_MS);
        owner.written();
      },
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#tracker.stop();
    if (this.#upkeep !== undefined) this.#deps.clock.clearTimeout(this.#upkeep);
  }

  /** The present state. Its digest is remembered, since a replica may come back with it. */
  async current(): Promise<Tally> {
    return (await this.#snapshot()).tally;
  }

  /**
   * For how long a replica with this digest has been outdated; 0 if it is not. For a digest that this
   * leader does not know, it is at least as long as its journal reaches back.
   */
  lagMs(digest: string): number {
    if (digest === this.#tally?.digest) return 0;
    const sinceMs = this.#sent.get(digest)?.outdatedAtMs ?? this.#beganAtMs;
    return Math.max(1, Math.round(this.#deps.clock.monotonic() - sinceMs));
  }

  async page({ Digest, Sums, Cursor }: PageRequest, signal: AbortSignal): Promise<SharePage> {
    const { tally, head } = await this.#snapshot();
    if (Cursor?.Buckets) return this.#listed(tally, Cursor, null, signal);
    if (Cursor !== null) return this.#changes(Cursor);
    const known = this.#sent.get(Digest);
    if (known !== undefined) return this.#changes({ ...head, Position: known.position });
    // Sending a small prefix takes less than comparing it.
    const isWhole = Digest === EMPTY_DIGEST || tally.bytes <= tally.sums.length;
    if (!isWhole && !Sums) return SharePage.of({ Kind: 'compare' });
    const Buckets = Sums ? differingBuckets(tally.sums, Sums) : ALL_BUCKETS;
    return this.#listed(tally, { ...head, Buckets }, Buckets, signal);
  }

  /** A tally together with the end of the journal that belongs to it. */
  async #snapshot(): Promise<{ readonly tally: Tally; readonly head: ShareCursor }> {
    const awaited = await this.#tracker.current();
    const tally = this.#tracker.settled ?? this.#tally ?? awaited;
    this.#remember(tally.digest);
    return { tally, head: { Journal: this.#name, Position: this.#end, Buckets: null, From: '' } };
  }

  get #end(): number {
    return this.#first + this.#journal.length;
  }

  async #listed(
    tally: Tally,
    cursor: ShareCursor,
    Replaced: Uint8Array | null,
    signal: AbortSignal,
  ): Promise<SharePage> {
    if (!this.#knows(cursor)) return SharePage.of({ Kind: 'expired' });
    const steps = keysInBuckets(tally, this.#prefix, cursor);
    const { found, next } = await inTurns(steps, this.#deps.clock, signal);
    const Cursor = { ...cursor, ...(next === null ? { Buckets: null, From: '' } : { From: next }) };
    return SharePage.of({ Kind: 'part', Replaced, Set: found, Cursor });
  }

  #knows({ Journal, Position }: ShareCursor): boolean {
    return Journal === this.#name && Position >= this.#first && Position <= this.#end;
  }

  /** Runs without a pause, so that the tally and the journal belong together. */
  #changes(cursor: ShareCursor): SharePage {
    const tally = this.#tracker.settled ?? this.#tally;
    if (tally === undefined || !this.#knows(cursor)) return SharePage.of({ Kind: 'expired' });
    const [set, Deleted]: [SharedKey[], string[]] = [[], []];
    let [Position, size] = [cursor.Position, 0];
    for (; Position < this.#end && size < PAGE_BYTES; Position++) {
      const key = this.#journal[Position - this.#first] ?? '';
      if (this.#latest.get(key) !== Position) continue;
      const entry = tally.rows.get(key);
      if (entry === undefined) Deleted.push(key);
      else set.push(entry);
      size += KEY_OVERHEAD + (entry === undefined ? key.length : sizeOfKey(entry));
    }
    const page = { Set: set, Deleted, Cursor: { ...cursor, Position } };
    if (Position < this.#end) return SharePage.of({ Kind: 'part', ...page });
    this.#remember(tally.digest);
    return SharePage.of({ Kind: 'last', Digest: tally.digest, Keys: tally.keys, ...page });
  }

  #remember(digest: string): void {
    if (this.#sent.get(digest)?.position === this.#end) return;
    this.#sent.delete(digest);
    this.#sent.set(digest, { position: this.#end, outdatedAtMs: null });
    if (this.#sent.size > DIGESTS_MAX) this.#sent.delete(this.#sent.keys().next().value ?? '');
  }

  #record(tally: Tally, changed: readonly string[] | null): void {
    const { clock, random } = this.#deps;
    const before = this.#sent.get(this.#tally?.digest ?? '');
    if (before !== undefined && changed?.length) before.outdatedAtMs ??= clock.monotonic();
    this.#tally = tally;
    if (changed === null) {
      this.#name = `${random.uint32().toString(36)}.${random.uint32().toString(36)}`;
      this.#beganAtMs = clock.monotonic();
      this.#drop(this.#journal.length);
      this.#sent.clear();
    }
    for (const key of changed ?? []) {
      this.#latest.set(key, this.#end);
      this.#journal.push(key);
      this.#journalBytes += KEY_OVERHEAD + key.length;
    }
    while (this.#journalBytes > JOURNAL_BYTES_MAX) this.#drop(Math.ceil(this.#journal.length / 2));
  }

  #drop(count: number): void {
    for (const key of this.#journal.splice(0, count)) {
      this.#journalBytes -= KEY_OVERHEAD + key.length;
      if (this.#latest.get(key) === this.#first) this.#latest.delete(key);
      this.#first += 1;
    }
    for (const [digest, { position }] of this.#sent) {
      if (position < this.#first) this.#sent.delete(digest);
    }
  }
}

/** One page of the keys in the cursor's buckets. `next` is `null` if there are no more. */
function* keysInBuckets(
  { rows }: Tally,
  prefix: string,
  { Buckets, From }: ShareCursor,
): Steps<{ readonly found: readonly SharedKey[]; readonly next: string | null }> {
  const found: SharedKey[] = [];
  let size = 0;
  for (const key of rows.range(prefix).keys(From)) {
    // The cursor comes from the replica, and may point behind the prefix.
    if (!key.startsWith(prefix)) break;
    if (size >= PAGE_BYTES) return { found, next: key };
    const entry = Buckets && isInBuckets(Buckets, key) ? rows.get(key) : undefined;
    if (entry !== undefined) {
      found.push(entry);
      size += KEY_OVERHEAD + sizeOfKey(entry);
    }
    yield;
  }
  return { found, next: null };
}
