/** Reads the history of one datacenter or of all, and merges their changes by time. */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { DatacentersRequest } from '../../model/blocks.ts';
import {
  comparePositions,
  type HistoryPage,
  HistoryQuery,
  type Position,
} from '../../model/history/change.ts';
import { type History, HistoryEntry, HistorySource } from '../../model/history/entry.ts';
import { mergedPages } from '../../model/history/pages.ts';
import { type PlacedChange as Placed, SKEW_MS } from '../../model/history/scope.ts';
import { jsonOf } from '../../model/json/record-output.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS } from '../../rpc/methods/catalog.ts';
import { HISTORY_READ } from '../../rpc/methods/history.ts';
import { pauseUnless } from '../../world/pause.ts';
import { anySignal } from '../../world/signals.ts';
import type { HttpContext } from './context.ts';
import { commandsOf, originalsIn } from './history-groups.ts';
import { authorFields, entryOf } from './json/history.ts';
import { HttpError } from './message.ts';

export const NO_HISTORY =
  'the server that answered keeps no history: it is of Consul, or has history.enabled = false';

/** A server waits five seconds for a hung disk, and two more for the other servers. */
const TIMEOUT_MS = 15 * SECOND_MS;

/** The search for the authors of copies. The list is given without them rather than late. */
const ORIGINALS = { countMax: 1_000, timeoutMs: 2 * SECOND_MS };

type Asker = Pick<HttpContext, 'rpc' | 'clock'>;

interface Answer {
  readonly Datacenter: string;
  readonly page?: HistoryPage;
  readonly error?: unknown;
}

/** Without `Datacenter`, all are asked. Rejects if none answers. */
export async function mergedHistory(
  asker: Asker,
  query: HistoryQuery,
  signal: AbortSignal,
): Promise<Omit<History, 'Local'>> {
  const isOne = query.Datacenter !== '';
  const names = isOne
    ? [query.Datacenter]
    : await asker.rpc.call(CATALOG_LIST_DATACENTERS, DatacentersRequest.zero(), signal);
  const answers = await Promise.all(
    names.toSorted().map((Datacenter) => answerOf(asker, { ...query, Datacenter }, signal)),
  );
  if (answers.every(({ page }) => page === undefined)) throw failureOf(answers);
  const pages = answers.flatMap(({ Datacenter, page }) => {
    if (page === undefined) return [];
    // The primary has the same changes, with their authors.
    const own = page.Changes.filter(
      ({ Author }) => isOne || query.All || Author.By !== 'replication',
    );
    return [{ Changes: own.map((change): Placed => ({ Datacenter, ...change })), Next: page.Next }];
  });
  // JSON can be many times larger than what the servers have sent, so the page may end earlier.
  const entries = new Map<Placed, HistoryEntry>();
  const bytesOf = (change: Placed): number => {
    const entry = entryOf(change, change.Datacenter, query.Values);
    entries.set(change, entry);
    return Buffer.byteLength(jsonOf(HistoryEntry).text(entry));
  };
  const { Changes, Next } = mergedPages(pages, query.Limit, { bytesOf });
  const originalOf = await originalsOf(asker, query, Changes, signal);
  const commands = commandsOf(Changes);
  const heads = new Set(commands.values());
  const related = (change: Placed, entry: HistoryEntry): HistoryEntry => {
    const original = change.Author.By === 'replication' ? originalOf?.(change) : undefined;
    const command = commands.get(change);
    return {
      ...entry,
      ...(original && {
        ...authorFields(original.Author),
        By: entry.By,
        Origin: original.Datacenter,
      }),
      Group: heads.has(change) ? groupOf(change) : '',
      PartOf: command === undefined ? '' : groupOf(command),
    };
  };
  return {
    Entries: inLogOrder(Changes).map((change) =>
      related(change, entries.get(change) as HistoryEntry),
    ),
    Next: Next === null ? '' : `${Next.TimeMs}-${Next.Index}-${Next.Part}`,
    Datacenters: answers.map(sourceOf),
  };
}

function groupOf({ Datacenter, TimeMs, Part }: Placed): string {
  return `${TimeMs}-${Part}@${Datacenter}`;
}

/** `undefined` if there is no copy among the changes, or if a datacenter does not answer soon. */
async function originalsOf(
  asker: Asker,
  { Token }: HistoryQuery,
  changes: readonly Placed[],
  signal: AbortSignal,
) {
  const copies = changes.filter(({ Author }) => Author.By === 'replication');
  const [newest] = copies;
  if (newest === undefined) return undefined;
  const query = HistoryQuery.of({
    Kinds: [...new Set(copies.map(({ Kind }) => Kind))],
    Before: { TimeMs: newest.TimeMs + SKEW_MS, Index: 0, Part: 0 },
    ...{ Token, AllowStale: true, All: true, Limit: ORIGINALS.countMax },
  });
  const names = await asker.rpc
    .call(CATALOG_LIST_DATACENTERS, DatacentersRequest.zero(), signal)
    .catch(() => undefined);
  if (names === undefined) return undefined;
  const sources = names.filter((name) => copies.some(({ Datacenter }) => Datacenter !== name));
  const answers = await Promise.all(
    sources.map((Datacenter) =>
      answerOf(asker, { ...query, Datacenter }, signal, ORIGINALS.timeoutMs),
    ),
  );
  const pages = answers.flatMap(({ Datacenter, page }) => (page ? { Datacenter, page } : []));
  return pages.length === answers.length ? originalsIn(pages) : undefined;
}

/** The position that `Next` names; `undefined` for any other text. */
export function positionIn(text: string): Position | undefined {
  if (!/^\d{1,15}-\d{1,15}-\d{1,15}$/.test(text)) return undefined;
  const [TimeMs = 0, Index = 0, Part = 0] = text.split('-').map(Number);
  return { TimeMs, Index, Part };
}

async function answerOf(
  { rpc, clock }: Asker,
  query: HistoryQuery,
  over: AbortSignal,
  timeoutMs = TIMEOUT_MS,
): Promise<Answer> {
  const { Datacenter } = query;
  const done = new AbortController();
  const signal = anySignal(over, done.signal);
  try {
    const asked = rpc.call(HISTORY_READ, query, signal);
    const page = await Promise.race([asked, pauseUnless(signal, clock, timeoutMs)]);
    if (page !== undefined) return { Datacenter, page };
    return { Datacenter, error: new HttpError(504, `no answer for ${timeoutMs / SECOND_MS}s`) };
  } catch (error) {
    const lacks = isUnknownMethod(textOf(error));
    return { Datacenter, error: lacks ? new HttpError(501, NO_HISTORY) : error };
  } finally {
    done.abort();
  }
}

function failureOf(answers: readonly Answer[]): unknown {
  const first = answers.find(({ error }) => isRefusal(textOf(error))) ?? answers[0];
  return first?.error ?? new Error('no datacenter is known');
}

function sourceOf({ Datacenter, page, error }: Answer): HistorySource {
  if (page === undefined) return HistorySource.of({ Datacenter, Error: textOf(error) });
  const beginsMs = page.Covered[0]?.FromMs ?? 0;
  const Begins = beginsMs === 0 ? '' : new Date(beginsMs).toISOString();
  return HistorySource.of({ Datacenter, Begins, Unanswered: page.Unanswered });
}

/**
 * The clock of a new leader may be behind that of the old one. So the writes of each datacenter
 * change places among each other until they are in the order of its log.
 */
function inLogOrder(changes: readonly Placed[]): readonly Placed[] {
  const isWrite = (change: Placed): boolean => change.Index > 0 && !change.IsOfFormerLog;
  const writes = new Map<string, Placed[]>();
  for (const change of changes.filter(isWrite)) {
    const own = writes.get(change.Datacenter) ?? [];
    writes.set(change.Datacenter, own);
    own.push(change);
  }
  for (const own of writes.values())
    own.sort((a, b) => a.Index - b.Index || comparePositions(a, b));
  return changes.map(
    (change) => (isWrite(change) && writes.get(change.Datacenter)?.pop()) || change,
  );
}
