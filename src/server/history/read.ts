/**
 * Answers a query for a datacenter: asks all its servers, and merges what they have. So a server that
 * is new, was away or has lost its disk shows the same history as the others. Each server checks the
 * caller's token itself: servers need no right to each other's history.
 */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import {
  comparePositions,
  type HistoryPage,
  type HistoryQuery,
  type Span,
  StoredChange,
} from '../../model/history/change.ts';
import { mergedPages } from '../../model/history/pages.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { RpcOrigin } from '../../rpc/method.ts';
import { HISTORY_READ } from '../../rpc/methods/history.ts';
import type { RouterView, RpcServerEntry } from '../../rpc/router-view.ts';
import { kvGet, type StoreReader } from '../../state/store/index.ts';
import { policyById, roleById, tokenByAccessor } from '../../state/store/read/acl.ts';
import { pauseUnless } from '../../world/pause.ts';
import { anySignal } from '../../world/signals.ts';
import type { Needs, ReadDeps } from '../endpoints/deps.ts';
import { authorOf } from './authors.ts';
import type { ServerHistory } from './history.ts';
import { ownPage } from './own-page.ts';
import { erasedThrough, type Rule, rulesIn, unlessErased } from './rules.ts';
import { withoutFlaps } from './selection.ts';
import { gapsIn, joined } from './spans.ts';
import { type Reader, seesChange, shownAuthor, shownValues } from './visible.ts';

const LIMIT_MAX = 10_000;
/** Each server gives so many more than are asked for, because several lines of one event become one. */
const SPARE = 50;
/** How much longer than this server the others may take. */
const PATIENCE_MS = 2 * SECOND_MS;
const LEADER_PATIENCE_MS = 4 * SECOND_MS;
/** Of a gap: after all changes of the last write that is missing. */
const LAST_PART = 2 ** 32;

const GAP_CAUSES = {
  unrecorded: 'a snapshot was restored, or no server that answers could record them',
  unread: 'no server could read all of its history for this answer, so ask again',
} as const;

export interface HistoryAccess {
  readonly own: ServerHistory;
  readonly pool: Pick<RpcPool, 'call' | 'lacks'>;
  readonly router: () => RouterView;
  /** Whether the caller is another server of this datacenter. */
  readonly isOwnServer: (origin: RpcOrigin) => boolean;
}

export interface HistoryReadDeps extends ReadDeps, Needs<'acls'> {
  readonly history: HistoryAccess;
}

/**
 * The leader answers, because it knows the newest rights. A server answers itself, as for a stale read,
 * if there is no leader or if that is slow: the history is needed most during an outage.
 */
export async function readHistory(
  deps: HistoryReadDeps,
  asked: HistoryQuery,
  origin: RpcOrigin,
): Promise<HistoryPage> {
  const query = { ...asked, Limit: Math.min(LIMIT_MAX, Math.max(1, asked.Limit)) };
  const { own, router, pool } = deps.history;
  if (query.Scope === 'own') {
    const reader = await readerOf(deps, query, origin);
    const page = await ownPage(own, query, reader, origin.signal);
    return { ...page, Unanswered: shownServers(reader, page.Unanswered) };
  }
  const { leader, leading } = router();
  if (query.Scope === 'all' || leading || leader === null) return gathered(deps, query, origin);
  const done = new AbortController();
  const signal = anySignal(origin.signal, done.signal);
  try {
    const ofLeader = pool.call(
      leader,
      HISTORY_READ,
      { ...query, Scope: 'all' },
      { signal, hops: 1 },
    );
    const page = await Promise.race([
      ofLeader,
      pauseUnless(signal, deps.clock, LEADER_PATIENCE_MS),
    ]);
    if (page !== undefined) return page;
  } catch (error) {
    if (isRefusal(textOf(error))) throw error;
  } finally {
    done.abort();
  }
  return gathered(deps, query, origin);
}

async function gathered(
  deps: HistoryReadDeps,
  query: HistoryQuery,
  origin: RpcOrigin,
): Promise<HistoryPage> {
  const reader = await readerOf(deps, query, origin);
  const { own, router, pool } = deps.history;
  const applied = deps.store.view().appliedIndex;
  const { servers = [], unavailable = [] } = router().datacenters[0] ?? {};
  const others = servers.filter(
    (one) => one.node !== own.deps.node && !pool.lacks(one, HISTORY_READ),
  );
  const done = new AbortController();
  const signal = anySignal(origin.signal, done.signal);
  const answers = new Map<string, HistoryPage | string>();
  const ofEach = { ...query, Limit: query.Limit + SPARE };
  const all = Promise.all(
    others.map(async (server) =>
      answers.set(server.node, await pageOf(deps, server, ofEach, signal)),
    ),
  );
  try {
    const first = await ownPage(own, ofEach, reader, signal);
    await Promise.race([all, pauseUnless(signal, deps.clock, PATIENCE_MS)]);
    const theirs = others.map(
      ({ node }) => [node, answers.get(node) ?? 'no answer in time'] as const,
    );
    const rules = rulesIn(deps.store.view());
    const pages = [
      first,
      ...theirs.flatMap(([, page]) =>
        typeof page === 'string' ? [] : [checked(page, reader, rules)],
      ),
    ];
    const Unanswered = [
      ...pages.flatMap((page) => page.Unanswered),
      ...theirs.flatMap(([node, page]) => (typeof page === 'string' ? [`${node}: ${page}`] : [])),
      ...unavailable.map(({ node }) => `${node}: it is not alive`),
    ];
    return {
      ...merged(pages, query, { index: applied, nowMs: Math.floor(deps.clock.now()) }),
      Unanswered: shownServers(reader, Unanswered),
    };
  } finally {
    done.abort();
  }
}

function shownServers({ may }: Reader, servers: readonly string[]): readonly string[] {
  return may === null || may.allows('operator:read') ? servers : servers.map(() => 'a server');
}

/** Rejects if the token is not known. */
export async function readerOf(
  deps: Needs<'acls'> & Pick<ReadDeps, 'store'>,
  query: Pick<HistoryQuery, 'Token' | 'Name'>,
  origin: RpcOrigin,
): Promise<Reader> {
  const { acls } = deps;
  if (acls === null) return { may: null, accessor: '', mustList: false };
  const may = await acls.resolve(query.Token);
  const { Token: accessor } = await authorOf(deps, query, origin);
  const view = deps.store.view();
  const past = {
    rightsIndex: rightsIndexOf(view, accessor),
    indexOfKey: (key: string) => kvGet(view, key).result?.ModifyIndex,
  };
  return { may, accessor, mustList: acls.settings.keyListPolicy && query.Name === '', past };
}

/** Not known for a token that this server does not store, or that has lost a policy, which may have denied. */
function rightsIndexOf(view: StoreReader, accessor: string): number {
  const token = tokenByAccessor(view, accessor).result;
  const roles = (token?.Roles ?? []).map(({ ID }) => roleById(view, ID).result);
  const links = [token, ...roles].flatMap((one) => one?.Policies ?? []);
  const all = [token, ...roles, ...links.map(({ ID }) => policyById(view, ID).result)];
  return Math.max(...all.map((one) => one?.ModifyIndex ?? Number.POSITIVE_INFINITY));
}

/** Another server may be behind, and not know yet of a right that was taken, or of an erasure. */
function checked(page: HistoryPage, reader: Reader, rules: readonly Rule[]): HistoryPage {
  const isSeen = (change: StoredChange): boolean =>
    change.Count === 0
      ? seesChange(reader, change)
      : change.Kind !== 'key' || reader.may?.readsNoKeyUnder?.(change.Name) !== true;
  const Changes = page.Changes.filter(isSeen).map((change) => {
    const through = erasedThrough(rules, change.Kind, change.Name);
    const [Old, New] = [unlessErased(change.Old, through), unlessErased(change.New, through)];
    return {
      ...change,
      ...shownValues(reader, change, { Old, New }),
      Author: shownAuthor(reader, change.Author),
    };
  });
  return { ...page, Changes };
}

/** Resolves with the reason if the server gives no page. */
function pageOf(
  { history }: HistoryReadDeps,
  server: RpcServerEntry,
  query: HistoryQuery,
  signal: AbortSignal,
): Promise<HistoryPage | string> {
  return history.pool
    .call(server, HISTORY_READ, { ...query, Scope: 'own' }, { signal })
    .catch((error: unknown) =>
      isUnknownMethod(textOf(error)) ? 'it keeps no history' : textOf(error),
    );
}

function merged(
  pages: readonly HistoryPage[],
  query: HistoryQuery,
  present: { readonly index: number; readonly nowMs: number },
) {
  const { index, nowMs } = present;
  const spans = joined(pages.flatMap(({ Covered }) => Covered));
  // If no server can read its files, the history is not empty: all of it is missing.
  const isUnread = spans.length === 0 && pages.some(({ Unanswered }) => Unanswered.length > 0);
  const known = isUnread ? [{ After: 0, Through: 0, FromMs: 0, ToMs: 0 }] : spans;
  const isCurrent = (known.at(-1)?.Through ?? 0) >= index;
  const now = { After: index, Through: index, FromMs: nowMs, ToMs: nowMs };
  const Covered = isCurrent ? known : [...known, now];
  const tidy = (changes: readonly StoredChange[]) => withoutFlaps(distinct(changes), query);
  const cause = pages.every(({ Unanswered }) => Unanswered.length > 0) ? 'unread' : 'unrecorded';
  const gaps = gapsIn(Covered).flatMap((gap) => markOf(gap, query, cause));
  return {
    ...mergedPages([...pages, { Changes: gaps, Next: null }], query.Limit, { tidy }),
    Covered,
  };
}

/** A gap is listed whatever the query asks for, because the change that it looks for may be in it. */
function markOf(
  gap: Span,
  { SinceMs, Before, Index }: HistoryQuery,
  cause: keyof typeof GAP_CAUSES,
): readonly StoredChange[] {
  const isOfIndex = Index === 0 || (Index > gap.After && Index <= gap.Through);
  const position = { TimeMs: gap.ToMs, Index: gap.Through, Part: LAST_PART };
  // A query whose time ends within the gap must see it too; the next page of a list must not.
  const isUntil = Before !== null && Before.Index === 0 && Before.Part === 0;
  const isLater = Before !== null && comparePositions(position, Before) >= 0;
  if (!isOfIndex || gap.ToMs <= SinceMs || (isLater && !(isUntil && gap.FromMs < Before.TimeMs)))
    return [];
  const [from, to] = [gap.FromMs, gap.ToMs].map((ms) => new Date(ms).toISOString());
  const Text =
    gap.FromMs === 0
      ? `Changes before ${to} may be missing: no server that answers can read its history.`
      : `Changes between ${from} and ${to} may be missing: ${GAP_CAUSES[cause]}.`;
  const TimeMs = isLater ? Before.TimeMs - 1 : gap.ToMs;
  return [StoredChange.of({ ...position, TimeMs, Kind: 'gap', Health: 'warning', Text })];
}

/**
 * All servers have the same writes and commands. They also observe the same events, each at its own
 * time: of those that report the same state in a row, the first is kept.
 */
function distinct(changes: readonly StoredChange[]): readonly StoredChange[] {
  const kept = new Map<string, StoredChange>();
  const states = new Map<string, string>();
  const idOf = ({ Index, Part, Kind }: StoredChange): string => `${Index} ${Part} ${Kind}`;
  // Servers give a write different times if its leader gave it none, or if only some know it to be wrong.
  const undated = new Set(changes.filter((one) => one.TimeIsApproximate).map(idOf));
  for (const change of changes.toReversed()) {
    const { TimeMs, Kind, Name, Node, Action } = change;
    if (change.SeenBy !== '') {
      const subject = Kind === 'leader' ? Kind : `${Kind} ${Node} ${Name}`;
      if (states.get(subject) === Action) continue;
      states.set(subject, Action);
    }
    const isUndated = change.IsOfFormerLog ? change.TimeIsApproximate : undated.has(idOf(change));
    const key = `${isUndated ? '' : TimeMs} ${idOf(change)}`;
    const known = kept.get(key);
    if (known === undefined || worthOf(change) > worthOf(known)) kept.set(key, change);
  }
  return [...kept.values()].sort((a, b) => comparePositions(b, a));
}

/**
 * An erasure outweighs a value, which outweighs one that a busy server has skipped. Among equals, a
 * corrected time outweighs the recorded one, and then a record with an ID one without.
 */
function worthOf({ Old, New, Count, TimeIsApproximate, IsOfFormerLog }: StoredChange): number {
  const worth = (withheld = '') => (withheld === 'skipped' ? 0 : withheld === '' ? 1 : 4);
  const amongEquals = (TimeIsApproximate ? 0.5 : 0) + (IsOfFormerLog ? 0 : 0.25);
  return Count + worth(Old?.Withheld) + worth(New?.Withheld) + amongEquals;
}
