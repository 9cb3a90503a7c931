/**
 * The steps with which a replica's leader follows one source. The chart `key-replicator` decides
 * their order. They only find out facts and carry out writes.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { NS_PER_MS } from '../../base/time.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { hubIn } from '../../federation/sites/records.ts';
import {
  type Hold,
  PullReply,
  PullRequest,
  type ReplicaReport,
  SHARE_BYTES_MAX,
  SHARE_KEYS_MAX,
  SHARES_MAX,
  type ShareOffer,
} from '../../model/kv/key-share.ts';
import { type TxnOp, TxnRequest, type TxnResponse } from '../../model/kv/txn.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import type { StoreSize } from '../../state/store/size.ts';
import { kvsTable, sessionsTable } from '../../state/store/tables.ts';
import { inTurns } from '../../world/turns.ts';
import type { RaftApply } from '../endpoints/deps.ts';
import { ENTRY_BYTES } from '../quota/growth.ts';
import type { GroupLimit } from '../quota/limit.ts';
import type { RequestChange } from '../record-change.ts';
import { Draft, deletionOp, keyOp, memoryRefusal } from './draft.ts';
import { claimRefusal, type ShareChanges } from './owner.ts';
import { type Claim, hasSource, sourceIn } from './records.ts';
import type { Tally } from './tally.ts';
import { PrefixTracker, type TrackerDeps } from './tracker.ts';

/** Why the history of a source does not continue the one from which the local keys came. */
export type SourceGap = 'went-back' | 'another';

type JudgedReply = PullReply & { readonly gap?: SourceGap | undefined };

/** The one call of a replica, to the source with this name. It has a time limit. */
export type PullFrom = (
  source: string,
  request: PullRequest,
  signal: AbortSignal,
) => Promise<JudgedReply>;

export interface ReplicaDeps extends TrackerDeps {
  readonly datacenter: string;
  readonly pull: PullFrom;
  readonly raftApply: RaftApply;
  /** The memory that the smallest voters have for data. */
  readonly room: () => GroupLimit;
  /** Throws if the quota would refuse a write that adds so much. */
  readonly requireRoom: (growth: StoreSize) => void;
  readonly barrier: () => Promise<void>;
  /** Whether the disk refuses the writes of the Raft log, as when it is full. */
  readonly isDiskFailing: () => boolean;
  /** Whether raft has taken a snapshot that is about to replace the store. */
  readonly isRestoring: () => boolean;
  readonly change: RequestChange<ShareChanges>;
  /** The local servers that would accept writes to a replica if they became the leader. */
  readonly olderServers: () => readonly string[];
}

/** An offer, and how the local keys compare with it. */
export interface Standing {
  readonly offer: ShareOffer;
  readonly claim: 'none' | 'tentative' | 'settled';
  readonly isEqual: boolean;
  readonly localKeys: number;
  /** The local keys that are no replica, unless they equal the source's and hold no locks. */
  readonly ownKeys: number;
  /** Why the prefix cannot be replicated here, whatever an operator agrees to; empty if it can. */
  readonly obstacle: string;
}

export interface Offers {
  readonly version: string;
  readonly standings: readonly Standing[];
  readonly claims: readonly Claim[];
}

/** How a round has left one prefix. */
export interface Outcome {
  readonly prefix: string;
  readonly hold: Hold | '';
  readonly problem: string;
}

export interface Watching {
  readonly seen: string;
  readonly outcomes: readonly Outcome[];
  readonly waitMs: number;
}

/** `keys`: how many the source had at the last page. */
export type Fetched = { readonly isLast: false } | { readonly isLast: true; readonly keys: number };

export class KeyReplica {
  readonly #deps: ReplicaDeps;
  readonly #source: string;
  readonly #trackers = new Map<string, PrefixTracker>();
  /** A draft outlasts failed calls, so that a large transfer ends even on a line that keeps breaking. */
  readonly #drafts = new Map<string, Draft>();
  #offers: readonly ShareOffer[] = [];
  /** The verdict that came with the latest offers. */
  #gap: SourceGap | undefined;

  constructor(deps: ReplicaDeps, source: string) {
    this.#deps = deps;
    this.#source = source;
  }

  stop(): void {
    this.#keepOnly([]);
  }

  /** Reports the outcomes to the source, and waits until it has something new. */
  async watch({ seen, outcomes, waitMs }: Watching, signal: AbortSignal): Promise<Offers> {
    const { datacenter, store, pull } = this.#deps;
    const source = this.#source;
    const Reports = await Promise.all(outcomes.map((outcome) => this.#report(outcome)));
    const wait = { MinQueryIndex: 1, MaxQueryTime: waitMs * NS_PER_MS };
    const request = PullRequest.of({ Replica: datacenter, Seen: seen, Reports, ...wait });
    const reply: JudgedReply = this.#isSourceGone()
      ? PullReply.zero()
      : await pull(source, request, signal);
    signal.throwIfAborted();
    if (reply.Offers.length > SHARES_MAX || reply.Offers.some(({ Prefix }) => Prefix === '')) {
      throw new Error(`${source} offers more than a datacenter may share`);
    }
    // A site asks its hub without having been told to.
    if (reply.Offers.length > 0 && !hasSource(store.view(), source)) {
      await this.#deps.change('follow', { source });
    }
    this.#offers = reply.Offers;
    this.#keepOnly(reply.Offers.map(({ Prefix }) => Prefix));
    this.#gap = reply.gap;
    const standings = await Promise.all(reply.Offers.map((offer) => this.#standing(offer)));
    return { version: reply.Version, standings, claims: this.#claims() };
  }

  /** Makes the prefix read-only, and looks again when all writes that came before are applied. */
  async claim(offer: ShareOffer, signal: AbortSignal): Promise<Standing> {
    await this.#store({ prefix: offer.Prefix, isSettled: false });
    await this.#deps.barrier();
    signal.throwIfAborted();
    return this.#standing(offer);
  }

  /** Ends the local locks under the prefix, whose sessions could delete keys, and settles the claim. */
  async settle(offer: ShareOffer, signal: AbortSignal): Promise<Standing> {
    const locked = this.#locked(offer.Prefix);
    await this.#write(locked.flatMap((entry) => [deletionOp(entry.Key), keyOp('set', entry)]));
    await this.#store({ prefix: offer.Prefix, isSettled: true });
    signal.throwIfAborted();
    return this.#standing(offer);
  }

  async fetch(prefix: string, signal: AbortSignal): Promise<Fetched> {
    const { datacenter, pull, isDiskFailing, barrier } = this.#deps;
    // A page that cannot be stored would cross the line at each attempt. The barrier fails in its
    // place, and with the disk's error, which the next call reports to the source.
    if (isDiskFailing()) await barrier();
    const base = await this.#tally(prefix);
    this.#makeRoom(prefix, base);
    const kept = this.#drafts.get(prefix);
    const draft = kept?.base.digest === base.digest ? kept : new Draft(prefix, base);
    const request = PullRequest.of({ Replica: datacenter, Page: draft.nextRequest() });
    const { Page: page, gap } = await pull(this.#source, request, signal);
    this.#drafts.delete(prefix);
    if (gap !== undefined) throw new Error(this.#describeGap(prefix));
    if (page === null) throw new Error(`${this.#source} has sent no page`);
    if (page.Kind === 'expired') return { isLast: false };
    draft.take(page);
    this.#drafts.set(prefix, draft);
    return page.Kind === 'last' ? { isLast: true, keys: page.Keys } : { isLast: false };
  }

  /** Writes the finished draft in one transaction. */
  async apply(prefix: string, signal: AbortSignal): Promise<void> {
    const draft = this.#drafts.get(prefix);
    if (draft === undefined) return;
    this.#drafts.delete(prefix);
    const ops = await inTurns(draft.operations(), this.#deps.clock, signal);
    const { digest } = await this.#tally(prefix);
    signal.throwIfAborted();
    if (digest !== draft.base.digest || this.#deps.isRestoring() || !this.#isClaimed(prefix)) {
      throw new Error('the local keys have changed meanwhile');
    }
    // If the store has no room, the next attempt needs only what has changed since.
    this.#drafts.set(prefix, draft);
    await this.#write(ops);
    this.#drafts.delete(prefix);
  }

  async release(offered: readonly string[]): Promise<void> {
    // The image may be older than a share, which nobody has ended.
    if (this.#gap === 'went-back') return;
    return this.#deps.change('release', { source: this.#source, offered });
  }

  /**
   * Drafts are outside the quota. So nothing is fetched for which the store has no room, and of the
   * unfinished drafts of other prefixes only the oldest stays.
   */
  #makeRoom(prefix: string, { keys, bytes }: Tally): void {
    const others = [...this.#drafts.keys()].filter((other) => other !== prefix);
    for (const other of others.slice(1)) this.#drafts.delete(other);
    const offer = this.#offers.find(({ Prefix }) => Prefix === prefix);
    const totalBytes = offer ? offer.Bytes - bytes + ENTRY_BYTES * (offer.Keys - keys) : 0;
    this.#deps.requireRoom({ heapBytes: 0, totalBytes });
  }

  /** A site gets keys only from its present hub. It has a new one if the former was removed. */
  #isSourceGone(): boolean {
    const [{ datacenter, store }, source] = [this.#deps, this.#source];
    const hub = hubIn(store.view());
    if (hub !== null) return hub.name !== source;
    return source === datacenter || charterIn(store.view()).Removed.includes(source);
  }

  async #store(claim: Claim): Promise<void> {
    const refusal = await this.#deps.change('claim', { source: this.#source, ...claim });
    if (refusal !== '') throw new Error(refusal);
  }

  async #write(Ops: readonly TxnOp[]): Promise<void> {
    if (Ops.length === 0) return;
    const { datacenter: Datacenter, raftApply } = this.#deps;
    const request = TxnRequest.of({ Datacenter, Ops });
    const { Errors } = (await raftApply(COMMAND_TYPES.Txn, TxnRequest, request)) as TxnResponse;
    if (Errors?.[0] !== undefined) throw new Error(Errors[0].What);
  }

  #claims(): readonly Claim[] {
    return sourceIn(this.#deps.store.view(), this.#source)?.claims ?? [];
  }

  #isClaimed(prefix: string): boolean {
    return this.#claims().some((claim) => claim.prefix === prefix && claim.isSettled);
  }

  #tally(prefix: string): Promise<Tally> {
    const tracker = this.#trackers.get(prefix) ?? new PrefixTracker(this.#deps, prefix);
    this.#trackers.set(prefix, tracker);
    return tracker.current();
  }

  #keepOnly(prefixes: readonly string[]): void {
    for (const [prefix, tracker] of this.#trackers) {
      if (prefixes.includes(prefix)) continue;
      tracker.stop();
      this.#trackers.delete(prefix);
      this.#drafts.delete(prefix);
    }
  }

  #locked(prefix: string) {
    const view = this.#deps.store.view();
    const held = view
      .scan(sessionsTable, '')
      .flatMap(({ ID }) => view.lookup(kvsTable.by.session, ID));
    return held.filter(({ Key }) => Key.startsWith(prefix));
  }

  async #report({ prefix, hold, problem }: Outcome): Promise<ReplicaReport> {
    const Claimed = this.#isClaimed(prefix);
    // The digest of keys that are no replica is not the source's business.
    const Digest = Claimed ? (await this.#tally(prefix)).digest : '';
    return { Prefix: prefix, Digest, Claimed, Hold: hold, Problem: problem };
  }

  async #standing(offer: ShareOffer): Promise<Standing> {
    const tally = await this.#tally(offer.Prefix);
    const own = this.#claims().find(({ prefix }) => prefix === offer.Prefix);
    const claim = own === undefined ? 'none' : own.isSettled ? 'settled' : 'tentative';
    const isEqual = tally.digest === offer.Digest;
    if (isEqual) this.#drafts.delete(offer.Prefix);
    const ownKeys = claim === 'settled' ? 0 : this.#ownKeys(offer, tally);
    const obstacle =
      sizeRefusal(offer) ||
      (this.#gap && !isEqual ? this.#describeGap(offer.Prefix) : '') ||
      (isEqual ? '' : memoryRefusal(offer, tally, this.#deps.room())) ||
      (claim === 'settled' ? '' : this.#obstacle(offer.Prefix));
    return { offer, claim, isEqual, localKeys: tally.keys, ownKeys, obstacle };
  }

  /** A share may take the place of a longer or a shorter prefix of the same source. */
  #ownKeys({ Prefix, Digest }: ShareOffer, { rows, keys, digest }: Tally): number {
    if (digest === Digest) return this.#locked(Prefix).length;
    const settled = this.#claims().flatMap(({ prefix, isSettled }) => (isSettled ? prefix : []));
    if (settled.some((prefix) => Prefix.startsWith(prefix))) return 0;
    const isOutermost = (prefix: string): boolean =>
      !settled.some((other) => other !== prefix && prefix.startsWith(other));
    return settled
      .filter((prefix) => prefix.startsWith(Prefix) && isOutermost(prefix))
      .reduce((left, prefix) => left - rows.range(prefix).length, keys);
  }

  #describeGap(prefix: string): string {
    const save = inSentence(mobius('kv export', {}, prefix));
    return `${this.#source} lacks writes that ${this.#deps.datacenter} has replicated, so its keys may be the older ones. Save those of ${this.#deps.datacenter} there with ${save}, and then follow the remedy that ${inSentence(mobius('status'))} gives for ${this.#source}`;
  }

  #obstacle(prefix: string): string {
    const { datacenter, store, olderServers } = this.#deps;
    const older = olderServers();
    if (older.length > 0) {
      return `these servers of ${datacenter} do not know shared keys: ${older.join(', ')}. Upgrade or remove them first`;
    }
    return claimRefusal(store.view(), datacenter, { source: this.#source, prefix });
  }
}

/** Why a prefix of this size is not replicated; empty if it is. */
export function sizeRefusal({ Keys, Bytes }: Pick<ShareOffer, 'Keys' | 'Bytes'>): string {
  if (Keys <= SHARE_KEYS_MAX && Bytes <= SHARE_BYTES_MAX) return '';
  const mib = (bytes: number): number => Math.ceil(bytes / 2 ** 20);
  return `the prefix has ${Keys} keys with ${mib(Bytes)} MiB, and a share may have ${SHARE_KEYS_MAX} keys with ${mib(SHARE_BYTES_MAX)} MiB: share several longer prefixes in its place`;
}
