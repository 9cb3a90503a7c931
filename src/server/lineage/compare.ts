/**
 * The call with which a leader compares histories with one neighbour:
 *
 *     caller                              neighbour
 *     the epochs that it has seen   -->
 *                                   <--   its stamp, and what it has seen of the caller
 *
 * The caller judges both histories, and stores the results. The neighbour believes nothing of the call,
 * but asks back if the caller has news.
 *
 * So each verdict is about a stamp that was made after the point with which it is compared.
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
 * The stamp for one neighbour. If an operator has given up what that neighbour misses, the stamp lists
 * that point as its own, so that the consent holds whatever the clocks have said.
 */
export async function makeStampFor(deps: CompareDeps, name: string, epochs: readonly string[]) {
  const stamp = await deps.makeStamp(epochs);
  const { missed } = readNeighbour(deps.store.view(), name);
  if (!stamp || !missed || missed.chosenAtMs >= stamp.chosenAtMs) return stamp;
  const givenUp = [missed.point.epoch, missed.point.changeIndex] as const;
  return { ...stamp, earlier: [givenUp, ...stamp.earlier] };
}

/** Resolves with whether nothing is left to do: both have the other's present stamp, and there is no gap. */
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

/** `undefined` for the empty text that an earlier release sends. */
export function parseStamp(json: string, sender: string): Stamp | undefined {
  return json === '' ? undefined : checkedJson(Stamp, json, `the stamp of ${sender}`);
}

/** Replaces one part of a neighbour's record, and resolves with false if it has changed since `before`. */
export async function storePart<Part extends 'seen' | 'missed'>(
  { changeCharter }: ChangesCharter,
  before: Neighbour,
  part: Part,
  value: Neighbour[Part],
): Promise<boolean> {
  if (sameValue(before[part], value)) return true;
  return changeCharter('store-neighbour', { part, before, after: { ...before, [part]: value } });
}

function judgeNeighbour(deps: CompareDeps, { name, seen }: Neighbour, stamp: Stamp): SeenHistory {
  if (seen === undefined) return followStamp(seen, stamp);
  const verdict = judgeHistory(seen.stamp, stamp, 'current');
  if (verdict === 'undecided') return seen;
  if (verdict === 'continues') return followStamp(seen, stamp);
  const view = deps.store.view();
  // A lost datacenter may be built again under its name. The key of a link proves that it is not new.
  const mayBeNew = PLACE_KINDS[findNeighbourKind(view, name)].way === 'federation';
  if (verdict === 'another' && mayBeNew && !hasSource(view, name)) return followStamp(seen, stamp);
  return noteGap(seen, stamp, { verdict, noticedAtMs: Math.floor(deps.clock.now()) });
}

async function judgeOwnHistory(
  deps: CompareDeps,
  { name, missed }: Neighbour,
  seen: SeenHistory,
): Promise<Neighbour['missed']> {
  const { epoch, changeIndex, atMs } = seen.stamp;
  const point = { epoch, changeIndex, atMs };
  // The record stays until the neighbour has moved on, since it also carries the operator's consent.
  if (sameValue(point, missed?.point)) return missed;
  const own = await makeStampFor(deps, name, listSeenEpochs(seen));
  if (own === undefined) return missed;
  const verdict = judgeHistory(seen.stamp, own, 'current');
  if (verdict === 'continues' || (verdict === 'another' && !seen.gap)) return undefined;
  return { point, sinceMs: findLastCommonMs(seen, own), chosenAtMs: own.chosenAtMs };
}
