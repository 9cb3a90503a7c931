/**
 * Decides when the leader compares histories with each neighbour. The duty `lineage-watch` runs one
 * round every two seconds. A round calls the neighbours that have just connected, that lack our
 * latest changes, or that were last asked five minutes ago. The line of a site or a spoke may be
 * metered, so these are called only about changes that concern them, and otherwise every six hours.
 *
 * It also notices a host that was resumed with its memory, deletes the records of former
 * neighbours, and notes who connects while changes are lost, for the plan of `accept-revert`.
 */

import { textOf } from '../../base/errors/text.ts';
import { sameValue } from '../../base/same-value.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import {
  isFormerNeighbour,
  readLostChanges,
  readNeighbour,
} from '../../federation/lineage/records.ts';
import { hasNews } from '../../federation/lineage/seen.ts';
import { readChosenAtMs, readRulesIndex } from '../../federation/lineage/stamp.ts';
import { listGapWarnings } from '../../federation/lineage/warnings.ts';
import type { OwnHost } from '../../federation/paths/own-host.ts';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import { onlyDialsOut } from '../../federation/sites/places.ts';
import { PLACE_KINDS, type Place } from '../../model/federation/place-kinds.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn, checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { Stamp } from '../../wire/lineage-stamp.ts';
import type { Log } from '../../world/log/log.ts';
import { hasSource, sharesFor } from '../shares/records.ts';
import { type CompareDeps, compareWith } from './compare.ts';

/**
 * A neighbour is called about our changes at most this often, since it writes each stamp to its
 * log.
 */
const NEWS_MS = 15 * SECOND_MS;
/** The pause after a failure, and while a gap waits for an operator. */
const AGAIN_MS = 4 * SECOND_MS;
/** The pause without news, and for a neighbour whose release lacks the method. */
const IDLE_MS = 5 * MINUTE_MS;
/** The pause without news if either of the two is a site or a spoke. */
const METERED_IDLE_MS = 6 * HOUR_MS;
/**
 * A spoke is first asked this long after it has connected. A gateway may take 15 s to choose
 * between a spoke and its clone, and the history of the refused one must not become the known one.
 */
const SPOKE_PROBATION_MS = 20 * SECOND_MS;
/** If the time of day jumps this far between two rounds, the host was probably paused and resumed. */
const STANDSTILL_MS = MINUTE_MS;
/** The most places, and the most nodes, that are noted as connected while changes are lost. */
const CONNECTED_MAX = 2_000;

export interface RoundDeps extends CompareDeps {
  readonly raftApply: WriteCommand;
  readonly log: Log;
  readonly role: { readonly primaryDatacenter: string };
  /** Absent unless `mobius start` runs this server. */
  readonly host?: Pick<OwnHost, 'readGap' | 'takeOver'> | undefined;
  /** False while a server lacks the feature, or a secondary has not joined its primary yet. */
  readonly isEnabled: () => boolean;
  /** The local stamp, without a round of Raft; `undefined` until this leader's epoch is recorded. */
  readonly peekStamp: () => Stamp | undefined;
  readonly listPlaces: () => readonly Place[];
  /** Since when the link to a place is in its present state, in Unix time; `undefined` while it is down. */
  readonly findLink: (place: Place) => number | undefined;
  /** The places and the local nodes that this leader has seen connected. */
  readonly listConnected: () => Record<'places' | 'nodes', readonly string[]>;
}

/** The latest comparison with one neighbour. Its times are on the monotonic clock. */
interface Visit {
  /** A link that is opened again gets a comparison at once. */
  readonly linkSinceMs: number;
  /** The local stamp that the neighbour has confirmed. */
  readonly told: Stamp | undefined;
  /** The next comparison is due at the first of these times if there is news, and else at the second. */
  readonly earliestMs: number;
  readonly latestMs: number;
}

export interface Rounds {
  readonly visits: ReadonlyMap<string, Visit>;
  /** The places whose gaps have been written to the server's log already. */
  readonly logged: readonly string[];
  /** When the latest round began, in Unix time. */
  readonly beganAtMs?: number;
}

export const NO_ROUNDS: Rounds = { visits: new Map(), logged: [] };

export async function runRound(
  deps: RoundDeps,
  last: Rounds,
  signal: AbortSignal,
): Promise<Rounds> {
  if (!deps.isEnabled()) return last;
  const { store, clock } = deps;
  const beganAtMs = clock.now();
  const hasStoodStill = beganAtMs - (last.beganAtMs ?? beganAtMs) > STANDSTILL_MS;
  if (hasStoodStill && deps.peekStamp() !== undefined) {
    // A host that is resumed from an image of its memory has no election, and so no new epoch. Its
    // new writes would reuse the indexes of the lost ones, and hide the revert from its neighbours.
    await deps.changeCharter('renew-epoch', {});
    return { ...last, beganAtMs };
  }
  // Under `start`, a lineage is kept also without neighbours. A later restore needs it to tell old
  // permits and secrets from new ones.
  if (deps.host !== undefined && deps.peekStamp() === undefined) await deps.makeStamp([]);
  await followChoice(deps);
  for (const stored of checkedRecordsIn(store.view(), ROWS.neighbours)) {
    if (isFormerNeighbour(store.view(), stored))
      await deps.changeCharter('forget-neighbour', stored);
  }
  const visits = await visitNeighbours(deps, last.visits, signal);
  signal.throwIfAborted();
  await noteConnected(deps);
  return { visits, beganAtMs, logged: logGaps(deps, last.logged) };
}

/**
 * A spoke whose hub refuses its tunnel has stored that on its host. After a restore this takes that
 * refusal back, so that the operator need not run `accept-revert` as well.
 */
async function followChoice({ host, store, datacenter }: RoundDeps): Promise<void> {
  const gap = host?.readGap();
  if (gap === undefined) return;
  const chosenAtMs = readChosenAtMs(store.view(), datacenter);
  if (chosenAtMs > gap.chosenAtMs) await host?.takeOver(chosenAtMs);
}

/**
 * Whether we compare histories with this place. That is so between a site and its hub, the primary
 * and a secondary, a spoke and a hub, and the two ends of a share. Other secondaries hold none of
 * each other's data, and do not compare.
 */
export function isNeighbour(
  { store, datacenter, role }: RoundDeps,
  { name, kind }: Place,
): boolean {
  const { isCompared, hasTunnel, way } = PLACE_KINDS[kind];
  if (!isCompared || way === 'link') return isCompared;
  const view = store.view();
  return (
    [name, datacenter].includes(role.primaryDatacenter) ||
    hasTunnel !== onlyDialsOut(view, datacenter) ||
    readNeighbour(view, name).seen !== undefined ||
    hasSource(view, name) ||
    sharesFor(view, name).length > 0
  );
}

/**
 * Whether a spoke has connected too recently to be asked. The difference is taken without its sign,
 * so that a clock that was set back does not prolong the wait.
 */
export function isOnProbation({ clock, findLink }: RoundDeps, place: Place): boolean {
  if (!PLACE_KINDS[place.kind].hasTunnel) return false;
  const sinceMs = findLink(place);
  return sinceMs === undefined || Math.abs(clock.now() - sinceMs) < SPOKE_PROBATION_MS;
}

async function visitNeighbours(
  deps: RoundDeps,
  last: Rounds['visits'],
  signal: AbortSignal,
): Promise<Rounds['visits']> {
  const linked = deps.listPlaces().flatMap((place) => {
    const linkSinceMs = deps.findLink(place);
    if (linkSinceMs === undefined || isOnProbation(deps, place)) return [];
    return isNeighbour(deps, place) ? { ...place, linkSinceMs } : [];
  });
  if (linked.length === 0) return new Map();
  const own = deps.peekStamp() ?? (await deps.makeStamp([]));
  if (own === undefined) return last;
  const view = deps.store.view();
  // Shared keys bring their own stamp, and other keys are of no use to a site or a spoke.
  const ofRules = { ...own, changeIndex: Math.min(own.changeIndex, readRulesIndex(view)) };
  const dialsOut = onlyDialsOut(view, deps.datacenter);
  const visits = linked.map(async ({ name, kind, linkSinceMs }) => {
    const before = last.get(name);
    const isFar = kind === 'site' || kind === 'spoke';
    const idleMs = isFar || kind === 'hub' || dialsOut ? METERED_IDLE_MS : IDLE_MS;
    const isTold = before?.told !== undefined && !hasNews(before.told, isFar ? ofRules : own);
    const isDue =
      before?.linkSinceMs !== linkSinceMs ||
      deps.clock.monotonic() >= (isTold ? before.latestMs : before.earliestMs);
    if (!isDue) return [name, before] as const;
    const { isDone, pauseMs } = await visit(deps, name, isTold ? undefined : own, signal);
    const told = isTold ? before.told : own;
    const nowMs = deps.clock.monotonic();
    const times = { earliestMs: nowMs + pauseMs, latestMs: nowMs + idleMs };
    return [name, { linkSinceMs, told: isDone ? told : undefined, ...times }] as const;
  });
  return new Map(await Promise.all(visits));
}

async function visit(deps: RoundDeps, name: string, news: Stamp | undefined, signal: AbortSignal) {
  try {
    const isDone = await compareWith(deps, name, signal, news);
    return { isDone, pauseMs: isDone ? NEWS_MS : AGAIN_MS };
  } catch (error) {
    // The link to that place reports an outage, and the status a place that is too old.
    deps.log.debug('cannot compare histories with a neighbour', { datacenter: name, error });
    return { isDone: false, pauseMs: isUnknownMethod(textOf(error)) ? IDLE_MS : AGAIN_MS };
  }
}

/** While changes are lost, stores who connects: the operator may have removed one of them before. */
async function noteConnected(deps: RoundDeps): Promise<void> {
  const view = deps.store.view();
  const before = checkedRecordIn(view, ROWS.connectedSinceGap);
  const now = readLostChanges(view, deps.datacenter) && deps.listConnected();
  const merge = (part: 'places' | 'nodes'): readonly string[] =>
    [...new Set([...(before?.[part] ?? []), ...(now?.[part] ?? [])])].slice(0, CONNECTED_MAX);
  const after = now === undefined ? null : { places: merge('places'), nodes: merge('nodes') };
  if (!sameValue(before, after)) await writeRecord(deps.raftApply, ROWS.connectedSinceGap, after);
}

function logGaps({ store, datacenter, log }: RoundDeps, logged: readonly string[]) {
  return listGapWarnings(store.view(), datacenter).map(({ fields, cause }) => {
    const place = fields['place']?.[0] ?? '';
    if (!logged.includes(place)) log.warn('a place has gone back in time', { cause });
    return place;
  });
}
