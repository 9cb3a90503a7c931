/** What the leader's actor `key-sharing` publishes, and how status and `kv shares` show it. */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { fault } from '../../federation/problems/found.ts';
import { finding, optionalTime, PASSING } from '../../federation/status/findings.ts';
import type { CopyStatus } from '../../model/federation/federation-status.ts';
import type { KeyReplicaStatus } from '../../model/kv/key-share.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Clock } from '../../world/world.ts';
import { hasSource, sourcesIn } from './records.ts';
import type { Outcome, Standing } from './replica.ts';

/** Replicas may be behind for this long without a fault: a transfer or an election is under way. */
const BRIEF_MS = 10 * SECOND_MS;
const LAG_CRITICAL_MS = MINUTE_MS;

/** How far this datacenter has followed one source. */
export interface Following {
  /** As of the latest complete round. */
  readonly outcomes: readonly Outcome[];
  /** Unix time of that round; `null` if this leader has had none. */
  readonly lastRoundMs: number | null;
  /** Since when some keys may be outdated, on the monotonic clock; `null` while none are. */
  readonly behindSinceMs: number | null;
  /** Why the source does not answer; empty if it does. */
  readonly error: string;
}

export interface SharingView {
  readonly sources: ReadonlyMap<string, Following>;
  /** Why these datacenters could not be told of their shares. */
  readonly unreached: ReadonlyMap<string, string>;
}

export const NO_SHARING: SharingView = { sources: new Map(), unreached: new Map() };

export interface SharingSources {
  readonly datacenter: string;
  readonly clock: Clock;
  readonly sharing: () => SharingView;
  /** Since when, in Unix time, the link to a datacenter, site or hub is down; `undefined` if it is not. */
  readonly downSinceMs: (name: string) => number | undefined;
}

/** Why the source cannot expect to hear from a replica; empty if it can. */
export function silenceCause({ sharing, downSinceMs }: SharingSources, replica: string): string {
  if (downSinceMs(replica) !== undefined) return `the link to ${replica} is down`;
  return sharing().unreached.get(replica) ?? '';
}

/** Says what a replica waits for, and what the operator of its source can do. */
export function consentText(
  hold: 'own-keys' | 'empty-source',
  { offer, ownKeys, localKeys }: Standing,
  { source, replica }: { readonly source: string; readonly replica: string },
): string {
  const keys = (count: number): string => `${count} ${count === 1 ? 'key' : 'keys'}`;
  const flags = hold === 'own-keys' ? { yes: true } : { 'allow-empty': true };
  const command = inSentence(mobius('kv share', flags, offer.Prefix, replica));
  return hold === 'own-keys'
    ? `${replica} has ${keys(ownKeys)} of its own under the prefix. To replace them, run ${command} in ${source}`
    : `the prefix is empty in ${source}, so ${replica} keeps its ${keys(localKeys)}. To delete them, run ${command} in ${source}`;
}

/** The link is consulted too, because a waiting call does not notice that no answer can arrive. */
function lagOf({ clock, downSinceMs }: SharingSources, source: string, following: Following) {
  const sinceMs = downSinceMs(source);
  const isDown = sinceMs !== undefined;
  const { behindSinceMs, error } = following;
  const ownMs = behindSinceMs === null ? 0 : clock.monotonic() - behindSinceMs;
  const lagMs = Math.round(Math.max(ownMs, isDown ? clock.now() - sinceMs : 0));
  return { lagMs, error: isDown ? `the link to ${source} is down` : error };
}

/** One row for each prefix that this datacenter gets, or is offered. */
export function receivedShares(
  sources: SharingSources,
  reader: StoreReader,
): readonly KeyReplicaStatus[] {
  return sourcesIn(reader).flatMap(({ source, claims }) => {
    const following = sources.sharing().sources.get(source);
    const { lagMs = 0, error = '' } = following ? lagOf(sources, source, following) : {};
    const outcomes = following?.outcomes ?? [];
    const prefixes = new Set([...claims, ...outcomes].map(({ prefix }) => prefix));
    return [...prefixes].sort().map((Prefix) => {
      const named = { Prefix, Source: source, Replica: sources.datacenter };
      const outcome = outcomes.find(({ prefix }) => prefix === Prefix);
      if (error !== '') return { ...named, State: 'failing', LagMs: lagMs, Problem: error };
      if (outcome === undefined) return { ...named, State: 'unknown', LagMs: null, Problem: '' };
      if (outcome.hold)
        return { ...named, State: outcome.hold, LagMs: lagMs, Problem: outcome.problem };
      const isBehind = lagMs > 0 && outcomes.every(({ hold }) => hold === '');
      const State = isBehind ? 'behind' : 'current';
      return { ...named, State, LagMs: isBehind ? lagMs : 0, Problem: '' };
    });
  });
}

/** One row for each source, beside the other things that a datacenter replicates. */
export function sharedKeyCopies(
  sources: SharingSources,
  reader: StoreReader,
): readonly CopyStatus[] {
  const { datacenter } = sources;
  // A site also asks a hub that shares nothing with it.
  const followed = [...sources.sharing().sources].filter(([source]) => hasSource(reader, source));
  return followed.map(([source, following]) => {
    const { lagMs, error } = lagOf(sources, source, following);
    const held = following.outcomes.find(({ hold }) => hold !== '');
    const isStopped = error === '' && held !== undefined && held.hold !== 'failing';
    const isFine = error === '' && held === undefined;
    const isCurrent = isFine && following.lastRoundMs !== null && lagMs < BRIEF_MS;
    const problem = error || (held ? `${JSON.stringify(held.prefix)}: ${held.problem}` : '');
    const hold =
      held === undefined || held.hold === '' || held.hold === 'failing' ? 'behind' : held.hold;
    const fields = { datacenter, source, error: problem };
    const found = fault(`copy.keys.${isStopped ? hold : 'behind'}`, fields);
    const health = !isStopped && lagMs >= LAG_CRITICAL_MS ? 'critical' : 'warning';
    const running = isCurrent ? 'current' : isFine ? 'starting' : 'failing';
    return {
      Kind: `keys of ${source}`,
      State: isStopped ? 'stopped' : running,
      Index: 0,
      LagMs: lagMs,
      LastSuccess: optionalTime(following.lastRoundMs),
      ...(isStopped || lagMs >= BRIEF_MS ? finding(health, found) : PASSING),
    };
  });
}
