/** The contents of `index.json`, which lists the files of the history. `files.ts` keeps it. */

import * as z from 'zod/mini';
import { AppliedRange } from './applied.ts';
import { NO_PROGRESS, type Progress } from './capture.ts';
import { LANES } from './lanes.ts';
import { Usage } from './thinning.ts';
import { listedExtent, NO_TIMES, WriteTimes } from './write-times.ts';

const Place = z.object({ TimeMs: z.number(), Index: z.number(), Part: z.number() });
const SegmentRecord = z.object({
  lane: z.enum(LANES),
  number: z.number(),
  bytes: z.number(),
  /** `Progress.log` when it was written. */
  log: z.number(),
  oldest: Place,
  newest: Place,
  indexMin: z.number(),
  indexMax: z.number(),
  /** `ranMs` when it was last written to. */
  writtenAtMs: z._default(z.number(), 0),
  /** Absent in a file that was begun in a roomy history, until that is full. */
  usage: z.optional(Usage),
});
export const IndexRecord = z.object({
  covered: z.readonly(
    z.array(
      z.object({ After: z.number(), Through: z.number(), FromMs: z.number(), ToMs: z.number() }),
    ),
  ),
  newestMs: z.number(),
  log: z.number(),
  times: z._default(WriteTimes, NO_TIMES),
  applied: z._default(z.readonly(z.array(AppliedRange)), []),
  /** For how long servers have run with this directory. */
  ranMs: z._default(z.number(), 0),
  segments: z.readonly(z.array(SegmentRecord)),
  /** For each lane, the newest record that was removed. */
  removed: z.record(
    z.string(),
    z.object({ log: z.number(), index: z.number(), timeMs: z.number() }),
  ),
  /** The digest of the rules by which the files were last searched for values to erase. */
  erased: z.string(),
  /** When the directory was made. Absent once the other servers have been asked for earlier events. */
  createdMs: z.optional(z.number()),
});

/** One file. */
export type Segment = Readonly<z.infer<typeof SegmentRecord>>;
export type Index = Readonly<z.infer<typeof IndexRecord>>;

export const EMPTY: Index = { ...NO_PROGRESS, ranMs: 0, segments: [], removed: {}, erased: '' };

/** The file with the times at which its records are listed. Only the present log has corrections. */
export function asListed(segment: Segment, { log, times }: Progress): Segment {
  return segment.log < log ? segment : listedExtent(times.corrections, segment);
}

type Point = Index['removed'][string];

/** Indexes can be compared only within one log. */
export function later(known: Point | undefined, point: Point): Point {
  if (known === undefined) return point;
  const log = Math.max(known.log, point.log);
  const index = Math.max(...[known, point].map((one) => (one.log === log ? one.index : 0)));
  return { log, index, timeMs: Math.max(known.timeMs, point.timeMs) };
}
