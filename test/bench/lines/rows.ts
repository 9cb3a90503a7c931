/** What is measured on the lines of a seed, in the order in which one network plays it. */

import { type Entrance, runCaller } from '../places/caller.ts';
import { median } from '../reads/samples.ts';

export interface Way {
  /** Leads to the service through the program that is measured. */
  readonly entrance: Entrance;
  /** Leads there by plain TCP, over the same line. */
  readonly plain: Entrance;
  readonly seconds: number;
}

export interface Row {
  readonly congestion: 'cubic' | 'bbr';
  readonly line: 'thin' | 'lossy' | 'full';
  /** The titles of its figures. Where a title ends in `ms`, less is better. */
  readonly titles: readonly string[];
  measure(way: Way): Promise<readonly number[]>;
}

/** A download is measured from its eighth second. `beside-download` waits for five by itself. */
const LEAD_SECONDS = 8;

async function askBesideDownload({ entrance, seconds }: Way): Promise<readonly number[]> {
  const flags = [`-lead=${LEAD_SECONDS - 5}s`, `-for=${seconds}s`];
  const { kBs, ms } = await runCaller(entrance, 'beside-download', ...flags);
  return [kBs, median(ms), Math.max(...ms)];
}

async function download(entrance: Entrance, calls: number, seconds: number): Promise<number> {
  const flags = [`-count=${calls}`, `-lead=${LEAD_SECONDS}s`, `-for=${seconds}s`];
  const { count, ms } = await runCaller(entrance, 'download', ...flags);
  return count / ms;
}

const oneDownload = (congestion: Row['congestion'], line: Row['line']): Row => ({
  ...{ congestion, line, measure: askBesideDownload },
  titles: [
    `One download, ${line} line, ${congestion}, kB/s`,
    'A small request beside it, ms',
    'The slowest of those, ms',
  ],
});

export const ROWS: Readonly<Record<string, Row>> = {
  thin: oneDownload('cubic', 'thin'),
  one: oneDownload('cubic', 'lossy'),
  eight: {
    ...{ congestion: 'cubic', line: 'lossy', titles: ['Eight downloads, lossy line, cubic, kB/s'] },
    measure: async ({ entrance, seconds }) => [await download(entrance, 8, seconds)],
  },
  share: {
    ...{ congestion: 'cubic', line: 'full' },
    titles: ['What a plain download keeps beside one on a full line, %'],
    measure: async ({ entrance, plain, seconds }) => {
      const [own, other] = await Promise.all([
        download(entrance, 1, seconds),
        download(plain, 1, seconds),
      ]);
      return [(100 * other) / (own + other)];
    },
  },
  bbr: oneDownload('bbr', 'lossy'),
};
