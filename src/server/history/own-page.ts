/** Answers a query from the files and the memory of one server, and says which writes they cover. */

import { textOf } from '../../base/errors/text.ts';
import {
  comparePositions,
  type HistoryPage,
  type HistoryQuery,
  type Span,
} from '../../model/history/change.ts';
import { codeOf } from '../../world/errors.ts';
import { Turns } from '../../world/turns.ts';
import { blocksIn } from './blocks.ts';
import { asListed, type Segment } from './file-index.ts';
import type { ServerHistory } from './history.ts';
import { type Lane, laneOf } from './lanes.ts';
import { rulesIn } from './rules.ts';
import { kindsOf, Selection } from './selection.ts';
import { from, without } from './spans.ts';
import type { Reader } from './visible.ts';
import { listedExtent, listedSpan } from './write-times.ts';

/** A search begins again if the writer replaces a file before it is read, but only so often. */
const SEARCHES_MAX = 3;

/** The sound blocks of a file. */
interface Content {
  readonly blocks: Buffer[];
  readonly isWhole: boolean;
  /** Why the file was not read, if it may well be whole. */
  readonly failure?: string;
}

const REPLACED = 'its files were rewritten during the search';

/** `Unanswered` names this server if it may have more than the page shows. */
export async function ownPage(
  history: ServerHistory,
  query: HistoryQuery,
  reader: Reader,
  signal: AbortSignal,
): Promise<HistoryPage> {
  await history.settled();
  for (let searches = 1; ; searches++) {
    const { page, failures } = await search(history, query, reader, signal);
    if (failures.includes(REPLACED) && searches < SEARCHES_MAX) continue;
    return {
      ...page,
      Unanswered: failures.slice(0, 1).map((why) => `${history.deps.node}: ${why}`),
    };
  }
}

async function search(
  history: ServerHistory,
  query: HistoryQuery,
  reader: Reader,
  signal: AbortSignal,
) {
  const { capture, files, deps } = history;
  const lanes = new Set([...kindsOf(query)].map(laneOf));
  const selection = new Selection(query, reader, rulesIn(deps.stored()), deps.node);
  // All of this is taken in one step, so that a write in between neither hides nor doubles a record.
  capture.finishBlocks();
  const { progress } = capture;
  const { covered, log } = progress;
  const { corrections } = progress.times;
  const lost: Span[] = capture.large.map(({ stamp: { index, timeMs } }) => ({
    ...{ After: index - 1, Through: index, FromMs: timeMs, ToMs: timeMs },
  }));
  const failures = [
    ...(history.isLoaded ? [] : ['its history cannot be read']),
    ...(lost.length > 0 ? ['it has yet to record a large write'] : []),
  ];
  const isHidden = (lane: Lane) => lane === 'keys' && reader.may?.readsNoKeyUnder?.('') === true;
  const sources = [
    ...capture.blocks.map((block) => listedExtent(corrections, block)),
    ...files.index.segments.map((segment) => asListed(segment, progress)),
  ]
    .filter(({ lane }) => lanes.has(lane) && !isHidden(lane))
    .sort((a, b) => comparePositions(b.newest, a.newest));
  const turns = new Turns(deps.clock);
  for (const source of sources) {
    if (!selection.concerns(source)) continue;
    const isFormer = 'log' in source && source.log < log;
    const { blocks, isWhole, failure }: Content =
      'log' in source
        ? await storedBlocks(history, source)
        : { blocks: [source.bytes], isWhole: true };
    if (failure !== undefined) failures.push(failure);
    if (!isWhole && !isFormer && source.indexMax > 0) {
      const [After, Through] = [source.indexMin - 1, source.indexMax];
      lost.push({ After, Through, FromMs: source.oldest.TimeMs, ToMs: source.newest.TimeMs });
    }
    for (const block of blocks.reverse()) {
      selection.search(block, isFormer, corrections);
      if (turns.over) await turns.next();
      signal.throwIfAborted();
    }
  }
  const removed = decidingLanes(lanes).flatMap((lane) => files.index.removed[lane] ?? []);
  const index = Math.max(0, ...removed.map((point) => (point.log === log ? point.index : 0)));
  const timeMs = Math.max(0, ...removed.map((point) => point.timeMs));
  const spans = lost.reduce(without, covered).map((span) => listedSpan(corrections, span));
  return { page: { ...selection.page(), Covered: from(spans, index, timeMs) }, failures };
}

/** A file that cannot be read is a gap, which another server may fill. */
async function storedBlocks({ files, deps }: ServerHistory, segment: Segment): Promise<Content> {
  try {
    const bytes = await files.read(segment, deps.disks.reading);
    const { blocks, isWhole } = blocksIn(bytes);
    return { blocks, isWhole: isWhole && bytes.length === segment.bytes };
  } catch (error) {
    const unread = { blocks: [], isWhole: false };
    if (codeOf(error) !== 'ENOENT')
      return { ...unread, failure: `its history cannot be read: ${textOf(error)}` };
    const isListed = files.index.segments.some(({ number }) => number === segment.number);
    return isListed ? unread : { ...unread, failure: REPLACED };
  }
}

/** How far back the history reaches is that of keys and settings, if they are asked for. */
function decidingLanes(lanes: ReadonlySet<Lane>): readonly Lane[] {
  const lasting = [...lanes].filter((lane) => lane === 'keys' || lane === 'settings');
  return lasting.length > 0 ? lasting : [...lanes];
}
