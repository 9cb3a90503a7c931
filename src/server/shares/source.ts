/**
 * Answers the replicas of this datacenter's shares, on its leader. `pull` is the one call that a
 * replica makes. The caller of `pull` has proven the replica's name; all else in the request is
 * treated as a stranger's input, and the reply has only the prefixes that are shared with that name.
 */

import { createHash } from 'node:crypto';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { shortened } from '../../base/text/detached.ts';
import { printable } from '../../base/text/printable.ts';
import { MINUTE_MS, NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import {
  HOLDS,
  type KeyReplicaStatus,
  type KeyShareStatus,
  type PageRequest,
  PullReply,
  type PullRequest,
  type ReplicaReport,
  type ShareOffer,
} from '../../model/kv/key-share.ts';
import { NO_LEADER, RpcError } from '../../rpc/errors.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import { wakeQueue } from '../../state/store/wake-turns.ts';
import { WatchSet } from '../../state/store/watch.ts';
import type { Stamp } from '../../wire/lineage-stamp.ts';
import { pauseUnless } from '../../world/pause.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import type { RequestChange } from '../record-change.ts';
import { Feed, type FeedDeps } from './feed.ts';
import type { ShareChanges } from './owner.ts';
import { covers, readableShares, type Share, sharesFor, sharesIn } from './records.ts';

/** The longest that a replica waits for news. The connection notices a lost end long before. */
const PULL_WAIT_MS = 30 * MINUTE_MS;
/** A waiting call is not woken when this server stops leading, so it looks this often. */
const LOOK_EVERY_MS = 5 * SECOND_MS;
/** A replica that has had no call under way for this long is told again that it has shares. */
const SILENT_MS = 15 * SECOND_MS;
/** One replica needs one call at a time. Those of its former leaders may linger. */
const CALLS_MAX = 8;
const REST_FOR_EACH_MS = 3;
const REST_MAX_MS = 2 * SECOND_MS;
const PROBLEM_LENGTH_MAX = 400;
const DIGEST_LENGTH_MAX = 64;

export interface SourceDeps extends FeedDeps {
  readonly datacenter: string;
  readonly leading: () => boolean;
  /** Resolves when this server leads and has all acknowledged writes; rejects otherwise. */
  readonly confirmLeader: () => Promise<void>;
  /** The other datacenters and the untrusted sites that may be replicas. */
  readonly others: () => readonly string[];
  /** Why this replica has not pulled; empty if no cause is known. */
  readonly silenceCause: (replica: string) => string;
  readonly change: RequestChange<ShareChanges>;
  /** Says where this datacenter stands in its history, if it keeps a lineage. */
  readonly stampFor?: (replica: string) => Promise<Stamp | undefined>;
}

interface Contact {
  calls: number;
  /** When its latest call began or ended, on the monotonic clock. */
  heardAtMs: number;
  nextPageAtMs: number;
  reports: ReadonlyMap<string, ReplicaReport>;
}

const NO_REPORTS: Contact['reports'] = new Map();

export class ShareSource {
  readonly #deps: SourceDeps;
  readonly #feeds = new Map<string, { feed: Feed; waiting: Set<() => void> }>();
  readonly #contacts = new Map<string, Contact>();

  constructor(deps: SourceDeps) {
    this.#deps = deps;
  }

  async pull(replica: string, request: PullRequest, signal: AbortSignal): Promise<PullReply> {
    const reply = await this.#answer(replica, request, signal);
    if (reply.Page !== null && reply.Page.Kind !== 'last') return reply;
    // The stamp is made last, so that it covers every key of the reply.
    const stamp = await this.#deps.stampFor?.(replica);
    return stamp === undefined ? reply : { ...reply, Stamp: JSON.stringify(stamp) };
  }

  async #answer(replica: string, request: PullRequest, signal: AbortSignal): Promise<PullReply> {
    const { clock } = this.#deps;
    const contact = this.#contacts.get(replica) ?? {
      calls: 0,
      heardAtMs: 0,
      nextPageAtMs: 0,
      reports: new Map(),
    };
    if (contact.calls >= CALLS_MAX) throw new RpcError(`${replica} has too many calls under way`);
    this.#contacts.set(replica, contact);
    contact.calls += 1;
    contact.heardAtMs = clock.monotonic();
    try {
      await this.#confirm();
      if (request.Page === null) return await this.#awaitOffers(replica, contact, request, signal);
      const { Prefix } = request.Page;
      if (!this.#sharesFor(replica).some(({ prefix }) => prefix === Prefix)) {
        throw new RpcError(`the prefix is not shared with ${replica}`);
      }
      return PullReply.of({ Page: await this.#page(contact, request.Page, signal) });
    } finally {
      contact.calls -= 1;
      contact.heardAtMs = clock.monotonic();
      if (contact.calls === 0 && this.#sharesFor(replica).length === 0) {
        this.#contacts.delete(replica);
      }
    }
  }

  /** The datacenters that have shares, and do not ask for them. */
  silent(): readonly string[] {
    const { clock, others } = this.#deps;
    return others().filter((name) => {
      const { calls = 0, heardAtMs = -Infinity } = this.#contacts.get(name) ?? {};
      const isSilent = calls === 0 && clock.monotonic() - heardAtMs > SILENT_MS;
      return isSilent && this.#sharesFor(name).length > 0;
    });
  }

  async list(): Promise<readonly KeyShareStatus[]> {
    await this.#confirm();
    this.#review();
    const shares = sharesIn(this.#deps.store.view());
    const tallies = await Promise.all(
      shares.map(({ prefix }) => this.#feedOf(prefix).feed.current()),
    );
    return shares.map((share, at) => ({
      Prefix: share.prefix,
      To: share.to,
      Keys: tallies[at]?.keys ?? 0,
      Replicas: this.replicasOf(share),
    }));
  }

  /** How far each replica of a share is, by what it has reported to this leader. */
  replicasOf(share: Share): readonly KeyReplicaStatus[] {
    const { datacenter: Source, others, store } = this.#deps;
    const known = new Set(others());
    const names = new Set([...known, ...share.to.filter((name) => !name.includes('*'))]);
    const replicas = [...names].filter((name) => covers(store.view(), share, name)).sort();
    return replicas.map((Replica) => {
      const reports = this.#contacts.get(Replica)?.reports ?? NO_REPORTS;
      const offered = offeredAmong(this.#sharesFor(Replica), reports);
      const within = offered.find(({ prefix }) => share.prefix.startsWith(prefix));
      const report = reports.get(within?.prefix ?? '');
      const feed = this.#feeds.get(within?.prefix ?? '')?.feed;
      const named = { Prefix: share.prefix, Source, Replica };
      const Problem = this.#deps.silenceCause(Replica);
      if (!known.has(Replica) && Problem === '') {
        const unshare = inSentence(mobius('kv unshare', {}, share.prefix, Replica));
        const gone = `${Source} knows no ${Replica} any more. If it was removed, run ${unshare}`;
        return { ...named, State: 'unknown', LagMs: null, Problem: gone };
      }
      if (!report || !feed) return { ...named, State: 'unknown', LagMs: null, Problem };
      const LagMs = report.Claimed ? feed.lagMs(report.Digest) : null;
      const State = report.Hold || (LagMs === 0 ? 'current' : 'behind');
      return { ...named, State, LagMs, Problem: report.Problem || Problem };
    });
  }

  /** A page may cost a search of the whole prefix, so each replica gets only a part of the time. */
  async #page(contact: Contact, request: PageRequest, signal: AbortSignal) {
    const { clock } = this.#deps;
    const waitMs = contact.nextPageAtMs - clock.monotonic();
    if (waitMs >= 1) await pauseUnless(signal, clock, waitMs);
    signal.throwIfAborted();
    const beganMs = clock.monotonic();
    try {
      return await this.#feedOf(request.Prefix).feed.page(request, signal);
    } finally {
      const nowMs = clock.monotonic();
      const restMs = Math.min(REST_FOR_EACH_MS * (nowMs - beganMs), REST_MAX_MS);
      contact.nextPageAtMs = Math.max(contact.nextPageAtMs, nowMs) + restMs;
    }
  }

  async #confirm(): Promise<void> {
    if (!this.#deps.leading()) throw new RpcError(NO_LEADER);
    await this.#deps.confirmLeader();
  }

  #sharesFor(replica: string): readonly Share[] {
    return sharesFor(this.#deps.store.view(), replica);
  }

  async #awaitOffers(
    replica: string,
    contact: Contact,
    { Seen, Reports, MinQueryIndex, MaxQueryTime }: PullRequest,
    signal: AbortSignal,
  ): Promise<PullReply> {
    const { clock } = this.#deps;
    const waitMs = MinQueryIndex > 0 ? Math.min(MaxQueryTime / NS_PER_MS, PULL_WAIT_MS) : 0;
    const endMs = clock.monotonic() + waitMs;
    const reports = acceptedReports(this.#sharesFor(replica), Reports);
    contact.reports = reports;
    await this.#spendConsents(replica, reports);
    for (;;) {
      const shares = offeredAmong(this.#sharesFor(replica), reports);
      // The watch begins first, so that a write during the next step is not missed.
      const watch = this.#watch(shares, Math.min(endMs - clock.monotonic(), LOOK_EVERY_MS), signal);
      try {
        const Offers = await Promise.all(shares.map((share) => this.#offer(share, replica)));
        const Version = createHash('sha256').update(JSON.stringify(Offers)).digest('base64');
        const isNews = Version !== Seen || Offers.some((offer) => isOutdated(reports, offer));
        if (isNews || clock.monotonic() >= endMs) return PullReply.of({ Version, Offers });
        await watch.woken;
      } finally {
        watch.cancel();
      }
      signal.throwIfAborted();
      await this.#confirm();
    }
  }

  async #offer({ prefix, overwrite, mayEmpty }: Share, replica: string): Promise<ShareOffer> {
    const { digest, keys, bytes } = await this.#feedOf(prefix).feed.current();
    const consents = { Overwrite: overwrite.includes(replica), MayEmpty: mayEmpty };
    return { Prefix: prefix, Digest: digest, Keys: keys, Bytes: bytes, ...consents };
  }

  /** A yes is for what the operator saw at the time, and must not cover a later accident. */
  async #spendConsents(replica: string, reports: Contact['reports']): Promise<void> {
    const claimed = [...reports.values()].flatMap((one) => (one.Claimed ? one.Prefix : []));
    for (const { prefix, ...share } of this.#sharesFor(replica)) {
      const isUsed =
        share.overwrite.includes(replica) && claimed.some((one) => prefix.startsWith(one));
      const mayEmpty = share.mayEmpty && (await this.#feedOf(prefix).feed.current()).keys > 0;
      if (!isUsed && !mayEmpty) continue;
      await this.#deps.change('spend', { prefix, overwrite: isUsed ? replica : null, mayEmpty });
    }
  }

  /** `woken` resolves at a write to one of the prefixes or to the shares, or after `ms`. */
  #watch(shares: readonly Share[], ms: number, signal: AbortSignal) {
    const { clock, store } = this.#deps;
    const queue = wakeQueue(clock);
    let wake = (): void => {};
    const woken = new Promise<void>((resolve) => {
      wake = () => resolve();
    });
    const job = findFairQueue(clock).current;
    const wakeInTurn = (): void => queue.inTurn(wake, job);
    const lists = shares.map(({ prefix }) => this.#feedOf(prefix).waiting.add(wakeInTurn));
    const watches = new WatchSet();
    watches.key(systemMetadataTable.slot, ROWS.shares.name);
    const unwatch = store.watch(watches, wakeInTurn);
    const timer = clock.setTimeout(wake, Math.max(ms, 1));
    signal.addEventListener('abort', wake);
    const cancel = (): void => {
      for (const waiting of lists) waiting.delete(wakeInTurn);
      unwatch();
      queue.cancel(wake);
      clock.clearTimeout(timer);
      signal.removeEventListener('abort', wake);
    };
    return { woken, cancel };
  }

  #feedOf(prefix: string) {
    const known = this.#feeds.get(prefix);
    if (known !== undefined) return known;
    const waiting = new Set<() => void>();
    const written = (): void => {
      for (const wake of waiting) wake();
      waiting.clear();
    };
    const feed = new Feed(this.#deps, prefix, { written, review: () => this.#review() });
    this.#feeds.set(prefix, { feed, waiting });
    return { feed, waiting };
  }

  /** Stops the feeds of prefixes that are no longer shared, and all of them on a follower. */
  #review(): void {
    const { leading, store } = this.#deps;
    const shares = leading() ? (readableShares(store.view()) ?? []) : [];
    for (const [prefix, { feed }] of this.#feeds) {
      if (shares.some((share) => share.prefix === prefix)) continue;
      feed.stop();
      this.#feeds.delete(prefix);
    }
    if (shares.length === 0) this.#contacts.clear();
  }
}

/**
 * The shares that a replica is offered. One within another is left out only while the replica follows
 * the wider one: as long as that waits for a yes, is refused or fails, the narrower one goes on.
 */
function offeredAmong(shares: readonly Share[], reports: Contact['reports']): readonly Share[] {
  const followed = shares.filter(({ prefix }) => {
    const report = reports.get(prefix);
    return report?.Claimed === true && report.Hold === '';
  });
  return shares.filter(
    (share) => !followed.some((other) => other !== share && share.prefix.startsWith(other.prefix)),
  );
}

/** The prefix may have changed and changed back while the replica took the state in between. */
function isOutdated(reports: Contact['reports'], { Prefix, Digest }: ShareOffer): boolean {
  const report = reports.get(Prefix);
  return report?.Hold === '' && report.Digest !== Digest;
}

/** Only reports of the replica's own shares are kept, and only a little of each. */
function acceptedReports(shares: readonly Share[], given: readonly ReplicaReport[]) {
  const reports = new Map<string, ReplicaReport>();
  for (const { prefix: Prefix } of shares) {
    const report = given.find((one) => one.Prefix === Prefix);
    if (report === undefined) continue;
    reports.set(Prefix, {
      Prefix,
      Claimed: report.Claimed,
      Digest: shortened(report.Digest, DIGEST_LENGTH_MAX),
      Hold: report.Hold && (HOLDS.find((hold) => hold === report.Hold) ?? 'failing'),
      Problem: printable(shortened(report.Problem, PROBLEM_LENGTH_MAX)),
    });
  }
  return reports;
}
