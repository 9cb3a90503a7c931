/**
 * The call with which a leader compares histories with one neighbour. One call checks both sides:
 *
 *     caller                              neighbour
 *     the epochs that it has seen   -->
 *                                   <--   its stamp, and what it has seen of the caller
 *
 * The caller judges whether the neighbour has gone back (`judgeNeighbour`), and whether it has gone
 * back itself (`judgeOwnHistory`). It stores both results in its record of that neighbour. The
 * neighbour stores nothing from the call; `answering.ts` says how it learns the caller's stamp.
 *
 * A verdict is always about a stamp that was made after the point with which it is compared. An old
 * answer that arrives late therefore never looks like a revert.
 */

import { checkedJson } from '../../base/json/checked.ts';
import { sameValue } from '../../base/same-value.ts';
import { judgeHistory } from '../../federation/lineage/judge.ts';
import { type Neighbour, readNeighbour } from '../../federation/lineage/records.ts';
import {
  findLastCommonMs,
  followStamp,
  hasNews,
  listSeenEpochs,
  noteGap,
} from '../../federation/lineage/seen.ts';
import { findNeighbourKind } from '../../federation/sites/places.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import type { LineageAnswer, LineageQuestion } from '../../rpc/methods/lineage.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { SeenHistory, Stamp } from '../../wire/lineage-stamp.ts';
import type { Clock } from '../../world/world.ts';
import type { ChangesCharter } from '../primary/changes.ts';
import { hasSource } from '../shares/records.ts';

export interface CompareDeps extends ChangesCharter {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly clock: Clock;
  /**
   * Resolves with a stamp that has all acknowledged writes, and lists these epochs too; `undefined` if
   * this place cannot keep a lineage yet. Rejects unless this server leads.
   */
  readonly makeStamp: (asked: readonly string[]) => Promise<Stamp | undefined>;
  readonly ask: (question: LineageQuestion, signal: AbortSignal) => Promise<LineageAnswer>;
}

/**
 * Makes our stamp for one neighbour. If that neighbour misses changes that an operator has since
 * given up, the stamp lists the missed point as part of our history. The neighbour then follows,
 * even if a wrong clock makes the operator's consent look older than the revert.
 */
export async function makeStampFor(deps: CompareDeps, name: string, epochs: readonly string[]) {
  const stamp = await deps.makeStamp(epochs);
  const { missed } = readNeighbour(deps.store.view(), name);
  if (!stamp || !missed || missed.chosenAtMs >= stamp.chosenAtMs) return stamp;
  const givenUp = [missed.point.epoch, missed.point.changeIndex] as const;
  return { ...stamp, earlier: [givenUp, ...stamp.earlier] };
}

/**
 * Compares histories with one neighbour, and stores the results. `news` is our present stamp if the
 * neighbour may lack it. Resolves with true if each side has the other's present stamp and neither
 * has gone back, and with false if the comparison should be repeated soon.
 */
export async function compareWith(
  deps: CompareDeps,
  name: string,
  signal: AbortSignal,
  news?: Stamp,
): Promise<boolean> {
  const before = readNeighbour(deps.store.view(), name);
  const question = {
    Datacenter: name,
    From: deps.datacenter,
    Epochs: listSeenEpochs(before.seen),
    HasNews: news !== undefined,
  };
  const answer = await deps.ask(question, signal);
  const stamp = parseStamp(answer.Stamp, name);
  const ofUs =
    answer.Seen === '' ? undefined : checkedJson(SeenHistory, answer.Seen, `the answer of ${name}`);
  const missed = ofUs && (await judgeOwnHistory(deps, before, ofUs));
  const seen = stamp === undefined ? before.seen : judgeNeighbour(deps, before, stamp);
  signal.throwIfAborted();
  const results = await Promise.all([
    storePart(deps, before, 'seen', seen),
    storePart(deps, before, 'missed', missed),
  ]);
  const isTold =
    !stamp || (ofUs !== undefined && !ofUs.gap && !(news && hasNews(ofUs.stamp, news)));
  return results.every(Boolean) && isTold && !seen?.gap && !missed;
}

/** `undefined` for the empty text of a sender that has no stamp. */
export function parseStamp(json: string, sender: string): Stamp | undefined {
  return json === '' ? undefined : checkedJson(Stamp, json, `the stamp of ${sender}`);
}

/**
 * Replaces one part of a neighbour's record, unless that part has changed since `before` was read.
 * Resolves with whether the record has the value now.
 */
export async function storePart<Part extends 'seen' | 'missed'>(
  { changeCharter }: ChangesCharter,
  before: Neighbour,
  part: Part,
  value: Neighbour[Part],
): Promise<boolean> {
  if (sameValue(before[part], value)) return true;
  return changeCharter('store-neighbour', { part, before, after: { ...before, [part]: value } });
}

/** What we must remember of the neighbour after this stamp: the stamp itself, or a gap. */
function judgeNeighbour(deps: CompareDeps, { name, seen }: Neighbour, stamp: Stamp): SeenHistory {
  if (seen === undefined) return followStamp(seen, stamp);
  const verdict = judgeHistory(seen.stamp, stamp, 'current');
  if (verdict === 'undecided') return seen;
  if (verdict === 'continues') return followStamp(seen, stamp);
  const view = deps.store.view();
  // A lost datacenter may be built again under its name, and is followed unless we replicate keys
  // from it. A site or hub with the same key cannot be new, so there an unknown history is a gap.
  const mayBeNew = PLACE_KINDS[findNeighbourKind(view, name)].way === 'federation';
  if (verdict === 'another' && mayBeNew && !hasSource(view, name)) return followStamp(seen, stamp);
  return noteGap(seen, stamp, { verdict, noticedAtMs: Math.floor(deps.clock.now()) });
}

/** The point that the neighbour has seen of us and that we lack; `undefined` if we lack nothing. */
async function judgeOwnHistory(
  deps: CompareDeps,
  { name, missed }: Neighbour,
  seen: SeenHistory,
): Promise<Neighbour['missed']> {
  const { epoch, changeIndex, atMs } = seen.stamp;
  const point = { epoch, changeIndex, atMs };
  // The record stays until the neighbour has a newer stamp: `makeStampFor` needs it for a consent.
  if (sameValue(point, missed?.point)) return missed;
  const own = await makeStampFor(deps, name, listSeenEpochs(seen));
  if (own === undefined) return missed;
  const verdict = judgeHistory(seen.stamp, own, 'current');
  if (verdict === 'continues' || (verdict === 'another' && !seen.gap)) return undefined;
  return { point, sinceMs: findLastCommonMs(seen, own), chosenAtMs: own.chosenAtMs };
}
