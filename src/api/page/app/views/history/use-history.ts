/** Reads the history: its newest page at intervals, and older pages on demand. */

import { useLayoutEffect, useState } from 'preact/hooks';
import { api, type ReplyOf, type ValuesOf, withQuery } from '../../../../../wire/http/api.ts';
import { call, isRefusal, rightsVersion, token } from '../../data/client.ts';
import { isVisible } from '../../data/windows.ts';

export type History = ReplyOf<'GET /v1/history'>;
export type Entry = NonNullable<History['Entries']>[number];

/** Filters change at each keystroke, and each read asks all datacenters. */
const TYPING_PAUSE_MS = 200;

interface Read {
  readonly asked: string;
  /** The newest first. */
  readonly pages: readonly History[];
  readonly error?: unknown;
}

export interface HistoryState {
  /** `undefined` until the first answer. */
  readonly entries: readonly Entry[] | undefined;
  readonly sources: NonNullable<History['Datacenters']>;
  readonly error: unknown;
  /** With older pages, new entries are not read: they would push others into a gap between pages. */
  readonly isLive: boolean;
  /** `undefined` if there are no older entries. */
  readonly readOlder: (() => void) | undefined;
  reload(): void;
}

/** It reads again at once when `version` changes. */
export function useHistory(
  values: ValuesOf<'GET /v1/history'>,
  pauseMs: number,
  version = '',
): HistoryState {
  const path = api('GET /v1/history', values);
  const asked = `${token.value} ${path}`;
  // With other rights the list begins again at its newest page.
  const paged = `${asked} ${rightsVersion.value}`;
  const [got, setGot] = useState<Read>();
  const [round, setRound] = useState(0);
  const [wanted, setWanted] = useState<{ readonly paged: string; readonly before: string }>();
  const before = wanted?.paged === paged ? wanted.before : '';
  const { pages = [], error } = got?.asked === asked ? got : {};
  useLayoutEffect(() => {
    const hasPage = before !== '' && pages.at(-1)?.Next !== before;
    if (!isVisible.value || hasPage) return;
    const stop = new AbortController();
    const read = async (): Promise<void> => {
      const outcome = await call<History>('GET', withQuery(path, { before }), {
        signal: stop.signal,
      }).then(
        (page) => ({ page, error: undefined }),
        (failure: unknown) => ({ page: undefined, error: failure }),
      );
      if (stop.signal.aborted) return;
      setGot((last) => {
        const known = last?.asked === asked && !isRefusal(outcome.error) ? last.pages : [];
        if (outcome.page === undefined) return { asked, pages: known, error: outcome.error };
        return { asked, pages: before === '' ? [outcome.page] : [...known, outcome.page] };
      });
      if (before === '') timer = setTimeout(read, pauseMs);
    };
    let timer = setTimeout(read, got === undefined || got.asked === asked ? 0 : TYPING_PAUSE_MS);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [paged, wanted, round, version, isVisible.value]);
  const next = pages.at(-1)?.Next;
  const sources = pages.flatMap(({ Datacenters }) => Datacenters ?? []);
  // A datacenter is incomplete if any page lacks it.
  const worstLast = sources.toSorted((a, b) => Number(Boolean(a.Error)) - Number(Boolean(b.Error)));
  return {
    entries: pages.length === 0 ? undefined : pages.flatMap(({ Entries }) => Entries ?? []),
    sources: [...new Map(worstLast.map((one) => [one.Datacenter, one])).values()],
    error,
    isLive: before === '',
    readOlder: next ? () => setWanted({ paged, before: next }) : undefined,
    reload() {
      setWanted(undefined);
      setRound((last) => last + 1);
    },
  };
}
