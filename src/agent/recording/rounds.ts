/**
 * Keeps the routine rounds of an idle node off its disk. They wait in the queue, and are written
 * only if news follows within a few seconds, so a recording still shows what led to an incident. Of
 * older rounds, only the state in which each actor was left and the sum of the messages remain.
 */

interface Tracked {
  readonly hasNews: boolean;
}

/** What this file needs to know of an entry in the queue of `capture.ts`. */
type Queued =
  | { readonly kind: 'news' | 'routine'; readonly tracked: Tracked; readonly isFirst: boolean }
  | { readonly kind: 'end'; readonly tracked: Tracked; readonly error: unknown }
  | { readonly kind: 'log'; readonly line: { readonly level: string } }
  | { readonly kind: 'traffic'; readonly counts: Readonly<Record<string, number>> }
  | { readonly kind: 'message' | 'skipped' };

/** Whether an entry must be written at once. All others wait for one that must, or for the next summary. */
export function isNews(captured: Queued): boolean {
  switch (captured.kind) {
    case 'routine':
    case 'traffic':
      return false;
    case 'end':
      return captured.error !== undefined || captured.tracked.hasNews;
    case 'log':
      return captured.line.level !== 'debug';
    default:
      return true;
  }
}

/** Returns the entries without the rounds, in their order. Lines of the log and all news stay. */
export function withoutRounds<Entry extends Queued>(entries: readonly Entry[]): readonly Entry[] {
  const all: readonly Queued[] = entries;
  const last = new Map<Tracked | 'traffic', Queued>();
  const begun = new Set<Tracked>();
  const counts: Record<string, number> = {};
  for (const entry of all) {
    if ('tracked' in entry) last.set(entry.tracked, entry);
    if (entry.kind === 'routine' && entry.isFirst) begun.add(entry.tracked);
    if (entry.kind !== 'traffic') continue;
    last.set('traffic', entry);
    for (const [route, count] of Object.entries(entry.counts))
      counts[route] = (counts[route] ?? 0) + count;
  }
  const hasComeAndGone = (tracked: Tracked): boolean => {
    const end = last.get(tracked);
    return begun.has(tracked) && end?.kind === 'end' && !isNews(end);
  };
  const stays = (entry: Queued): boolean => {
    if (entry.kind === 'traffic') return entry === last.get('traffic');
    if (!('tracked' in entry) || isNews(entry)) return true;
    if (hasComeAndGone(entry.tracked)) return false;
    // The first entry of an actor stays in its place, which is before those of its children.
    return (entry.kind === 'routine' && entry.isFirst) || entry === last.get(entry.tracked);
  };
  return entries
    .filter(stays)
    .map((entry) => (entry.kind === 'traffic' ? { ...entry, counts } : entry));
}
