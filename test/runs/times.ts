/** What each test file has cost: measured by a run, and kept in `.ci/times.json` to plan later ones. */

import { existsSync, readFileSync } from 'node:fs';
import { ROOT } from '../support/bundle.ts';

export interface FileTime {
  /** The time from loading the file to the end of its last test. */
  readonly seconds: number;
  /** The CPU time of the file and of the processes that it has waited for. The rest is waiting. */
  readonly cpuSeconds: number;
  /** The number of processes that the file has started itself. */
  readonly starts: number;
}

export type Times = Readonly<Record<string, FileTime>>;

export function recordedTimes(): Times {
  const path = `${ROOT}.ci/times.json`;
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
}

/** JSON with one line for each file. */
export function timesText(times: Times): string {
  const lines = Object.keys(times)
    .sort()
    .map((file) => `  ${JSON.stringify(file)}: ${JSON.stringify(times[file])}`);
  return `{\n${lines.join(',\n')}\n}\n`;
}

export function sumOf(files: readonly string[], times: Times, field: keyof FileTime): number {
  return files.reduce((sum, file) => sum + (times[file]?.[field] ?? 0), 0);
}

/**
 * Divides the items into shares that take about equally long: the slowest item goes to the share that
 * has least. An item without a recorded time counts as an average one.
 */
export function divide(
  items: readonly string[],
  count: number,
  times: Times,
): readonly (readonly string[])[] {
  const known = items.filter((item) => times[item] !== undefined);
  const average = sumOf(known, times, 'seconds') / known.length || 1;
  const secondsOf = (item: string): number => times[item]?.seconds ?? average;
  const shares = Array.from({ length: count }, () => ({ seconds: 0, items: [] as string[] }));
  for (const item of items.toSorted((a, b) => secondsOf(b) - secondsOf(a))) {
    const least = shares.reduce((one, other) => (other.seconds < one.seconds ? other : one));
    least.seconds += secondsOf(item);
    least.items.push(item);
  }
  return shares.map((share) => share.items.sort());
}

/** For example `3:07`. */
export function minutesText(seconds: number): string {
  const whole = Math.round(seconds);
  return `${Math.floor(whole / 60)}:${String(whole % 60).padStart(2, '0')}`;
}
