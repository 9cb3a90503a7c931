/**
 * One round of the leader's duty `lineage-watch`: it compares histories with the neighbours that have
 * just connected or lack its news, forgets former neighbours, and notes who connects during a gap.
 */

import { textOf } from '../../base/errors/text.ts';
import { sameValue } from '../../base/same-value.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { isFormerNeighbour, readNeighbour, readOwnGap } from '../../federation/lineage/records.ts';
import { hasNews } from '../../federation/lineage/seen.ts';
import { readChosenAtMs } from '../../federation/lineage/stamp.ts';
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

/** A neighbour is told of changes at most this often, since it writes each stamp to its log. */
const NEWS_MS = 15 * SECOND_MS;
/** The pause after a failure, and while a gap waits for an operator. */
const AGAIN_MS = 4 * SECOND_MS;
/** The pause without news, and for a neighbour whose release lacks the method. */
const IDLE_MS = 5 * MINUTE_MS;
/** A gateway may take 15 s to choose between a spoke and its copy. The loser must not become the known one. */
const SPOKE_PROBATION_MS = 20 * SECOND_MS;
/** If the time of day has advanced this far between two rounds, the host has stood still. */
const STANDSTILL_MS = MINUTE_MS;
/** Further places, and further nodes, are not noted as connected. */
const CONNECTED_MAX = 2_000;

export interface RoundDeps extends CompareDeps {
  readonly raftApply: WriteCommand;
  readonly log: Log;
  readonly role: { readonly primaryDatacenter: string };
  /** Absent unless `mobius start` runs this server. */
  readonly host?: Pick<OwnHost, 'readGap' | 'takeOver'> | undefined;
  /** Whether this place can keep a lineage. */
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
  /** The places whose gaps are in the log. */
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
    // An image with memory resumes without an election. In its old epoch, new writes would hide lost ones.
    await deps.changeCharter('renew-epoch', {});
    return { ...last, beganAtMs };
  }
  // A restore needs the lineage to tell old permits and secrets from new ones, also without neighbours.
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

/** A restore also ends the refusal of a spoke's host, so that it needs no second consent. */
async function followChoice({ host, store, datacenter }: RoundDeps): Promise<void> {
  const gap = host?.readGap();
  if (gap === undefined) return;
  const chosenAtMs = readChosenAtMs(store.view(), datacenter);
  if (chosenAtMs > gap.chosenAtMs) await host?.takeOver(chosenAtMs);
}

/** Two secondaries that hold nothing of each other do not compare. */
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

/** A clock that has gone back since the link opened must not prolong the wait. */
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
    return isNeighbour(deps, place) ? { name: place.name, linkSinceMs } : [];
  });
  if (linked.length === 0) return new Map();
  const own = deps.peekStamp() ?? (await deps.makeStamp([]));
  if (own === undefined) return last;
  const visits = linked.map(async ({ name, linkSinceMs }) => {
    const before = last.get(name);
    const isTold = before?.told !== undefined && !hasNews(before.told, own);
    const isDue =
      before?.linkSinceMs !== linkSinceMs ||
      deps.clock.monotonic() >= (isTold ? before.latestMs : before.earliestMs);
    if (!isDue) return [name, before] as const;
    const { isDone, pauseMs } = await visit(deps, name, isTold ? undefined : own, signal);
    const nowMs = deps.clock.monotonic();
    const times = { earliestMs: nowMs + pauseMs, latestMs: nowMs + IDLE_MS };
    return [name, { linkSinceMs, told: isDone ? own : undefined, ...times }] as const;
  });
  return new Map(await Promise.all(visits));
}

async function visit(deps: RoundDeps, name: string, news: Stamp | undefined, signal: AbortSignal) {
  try {
    const isDone = await compareWith(deps, name, signal, news);
    return { isDone, pauseMs: isDone ? NEWS_MS : AGAIN_MS };
  } catch (error) {
    // The link to that place reports an outage, and the status an earlier release.
    deps.log.debug('cannot compare histories with a neighbour', { datacenter: name, error });
    return { isDone: false, pauseMs: isUnknownMethod(textOf(error)) ? IDLE_MS : AGAIN_MS };
  }
}

async function noteConnected(deps: RoundDeps): Promise<void> {
  const view = deps.store.view();
  const before = checkedRecordIn(view, ROWS.connectedSinceGap);
  const now = readOwnGap(view, deps.datacenter) && deps.listConnected();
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
