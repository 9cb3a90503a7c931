/**
 * Keeps the other ends of a gateway's tunnels up to date. Other gateways get the paths that this
 * gateway offers; local servers get its path reports and the hosts that it refuses as copies. Each
 * receiver gets a whole table once, and after that only the changes.
 */

import { sameValue } from '../../base/same-value.ts';
import { BATCH_MAX } from '../../wire/tunnel/limits.ts';
import type {
  CopyReport,
  LogProgress,
  PathReport,
  TunnelMessage,
} from '../../wire/tunnel/messages.ts';
import { hasNews } from '../lineage/seen.ts';
import { getsOffers, offerOf, type PathEntry, type PathTable } from './table.ts';
import type { Tunnel } from './tunnel.ts';

/** A table as it was last sent, with the keys that have changed since. */
class SentTable<Value> {
  readonly values = new Map<string, Value>();
  readonly #changed = new Set<string>();

  set(key: string, value: Value | undefined): void {
    if (JSON.stringify(this.values.get(key)) === JSON.stringify(value)) return;
    if (value === undefined) this.values.delete(key);
    else this.values.set(key, value);
    this.#changed.add(key);
  }

  takeChanged(): readonly string[] {
    const keys = [...this.#changed];
    this.#changed.clear();
    return keys;
  }

  batches(keys: readonly string[]): { set: [string, Value][]; gone: string[] }[] {
    return Array.from({ length: Math.ceil(keys.length / BATCH_MAX) }, (_, at) => {
      const some = keys.slice(at * BATCH_MAX, (at + 1) * BATCH_MAX);
      const kept = some.filter((key) => this.values.has(key));
      return {
        set: kept.map((key): [string, Value] => [key, this.values.get(key) as Value]),
        gone: some.filter((key) => !this.values.has(key)),
      };
    });
  }
}

/** Whether the log has grown only by entries whose loss would not matter. */
function isOnlyHousekeeping(before: LogProgress, after: LogProgress): boolean {
  return (
    before.stamp !== undefined && after.stamp !== undefined && !hasNews(before.stamp, after.stamp)
  );
}

export class Announcements {
  readonly #offers = new SentTable<readonly string[]>();
  readonly #reports = new SentTable<PathReport>();
  /** The tunnels that have got the whole table, and now get its changes. */
  readonly #following = new WeakSet<Tunnel>();
  #entries: ReadonlyMap<string, PathEntry> = new Map();
  #copies = { all: [] as readonly CopyReport[], sentTo: new WeakSet<Tunnel>() };
  readonly #progress = new WeakMap<Tunnel, LogProgress>();

  /**
   * Sends the other end of each tunnel the paths of `table`: all at first, and later only the
   * changes.
   */
  sendPaths(table: PathTable, tunnels: readonly Tunnel[]): void {
    this.#take(table);
    const [offers, reports] = [this.#offers, this.#reports];
    const ofOffers = (keys: readonly string[]): TunnelMessage[] =>
      offers.batches(keys).map((batch) => ({ type: 'offers', ...batch }));
    const ofReports = (keys: readonly string[]): TunnelMessage[] =>
      reports
        .batches(keys)
        .map(({ set, gone }) => ({ type: 'ways', set: set.map(([, report]) => report), gone }));
    const changedOffers = offers.takeChanged();
    const changes = { gateway: ofOffers(changedOffers), server: ofReports(reports.takeChanged()) };
    for (const tunnel of tunnels) {
      const { role } = tunnel.peer;
      const follows = role === 'server' || getsOffers(table, tunnel.datacenter);
      const hasFollowed = this.#following.has(tunnel);
      let messages = hasFollowed ? changes[role] : [];
      if (follows && !hasFollowed) {
        this.#following.add(tunnel);
        messages =
          role === 'server'
            ? ofReports([...reports.values.keys()])
            : ofOffers([...offers.values.keys()]);
      } else if (hasFollowed && !follows) {
        this.#following.delete(tunnel);
        messages = [{ type: 'offers', set: [], gone: [...changedOffers, ...offers.values.keys()] }];
      }
      for (const message of messages) tunnel.session.send(message);
    }
  }

  /**
   * Sends the list of the hosts refused as clones to each local server that does not have it yet. A
   * server begins with an empty list.
   */
  sendCopies(all: readonly CopyReport[], tunnels: readonly Tunnel[]): void {
    const isSame = sameValue(all, this.#copies.all);
    if (isSame && all.length === 0) return;
    if (!isSame) this.#copies = { all, sentTo: new WeakSet() };
    for (const tunnel of tunnels) {
      if (tunnel.peer.role !== 'server' || this.#copies.sentTo.has(tunnel)) continue;
      this.#copies.sentTo.add(tunnel);
      tunnel.session.send({ type: 'copies', all });
    }
  }

  /** Sends the progress of a spoke's log to each hub that does not have it yet. */
  sendProgress(progress: LogProgress, tunnels: readonly Tunnel[]): void {
    for (const tunnel of tunnels) {
      const sent = this.#progress.get(tunnel) ?? tunnel.own.host?.progress;
      if (tunnel.endpoint === undefined || sameValue(progress, sent)) continue;
      if (tunnel.session.mayRest && sent && isOnlyHousekeeping(sent, progress)) continue;
      this.#progress.set(tunnel, progress);
      tunnel.session.send({ type: 'progress', progress });
    }
  }

  #take({ id, paths }: PathTable): void {
    const entries = new Map(paths.entries());
    for (const to of new Set([...this.#entries.keys(), ...entries.keys()])) {
      const entry = entries.get(to);
      if (entry === this.#entries.get(to)) continue;
      this.#offers.set(to, entry && offerOf(id, entry));
      this.#reports.set(to, entry?.report);
    }
    this.#entries = entries;
  }
}
