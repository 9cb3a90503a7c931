/** Prints the survivors of a sample, and the share of killed mutants for each directory. */

import { posix } from 'node:path';
import type { Mutant } from './mutants.ts';
import type { Result } from './results.ts';

/**
 * `unreached`: no test runs its code, or gives its condition another value. `unfinished`: the effort
 * was spent before all tests had run. Both count as surviving. `explained`: it has a reason.
 */
export type Fate = Result['verdict'] | 'unreached' | 'unfinished' | 'explained';

export interface Judged {
  readonly mutant: Mutant;
  readonly fate: Fate;
}

const SURVIVING: readonly Fate[] = ['survived', 'unfinished', 'unreached'];
const COLUMNS: readonly Fate[] = ['killed', 'endless', ...SURVIVING, 'explained', 'unloadable'];
const CODE_LENGTH_MAX = 90;

export function survivorLines(sample: readonly Judged[]): readonly string[] {
  const short = (code: string): string =>
    code.length > CODE_LENGTH_MAX ? `${code.slice(0, CODE_LENGTH_MAX)}…` : code;
  return sample
    .filter(({ fate }) => SURVIVING.includes(fate))
    .sort((a, b) => a.mutant.number - b.mutant.number)
    .map(
      ({ mutant: { file, line, id, original, replacement }, fate }) =>
        `${file}:${line} ${id} ${fate}: ${short(original)}  →  ${short(replacement)}`,
    );
}

export function tableLines(
  mutants: readonly Mutant[],
  sample: readonly Judged[],
): readonly string[] {
  const row = (name: string, has: (mutant: Mutant) => boolean): readonly string[] => {
    const fates = sample.filter(({ mutant }) => has(mutant)).map(({ fate }) => fate);
    const count = (...some: readonly Fate[]) => fates.filter((fate) => some.includes(fate)).length;
    const all = mutants.filter(has).length;
    const killed = count('killed', 'endless');
    const counted = killed + count(...SURVIVING);
    const share = counted === 0 ? 'unknown' : `${Math.floor((100 * killed) / counted)} %`;
    const range = counted === 0 || fates.length === all ? '' : intervalOf(killed, counted);
    const counts = [all, fates.length, ...COLUMNS.map((fate) => count(fate))];
    return [name, ...counts.map(String), share, range];
  };
  const directories = [...new Set(mutants.map(({ file }) => posix.dirname(file)))].sort();
  const rows = [
    ['directory', 'mutants', 'tried', ...COLUMNS, 'score', 'likely'],
    ...directories.map((name) => row(name, ({ file }) => posix.dirname(file) === name)),
    row('all', () => true),
  ];
  const width = (at: number): number => Math.max(...rows.map((cells) => cells[at]?.length ?? 0));
  return rows.map((cells) =>
    cells
      .map((cell, at) => (at === 0 ? cell.padEnd(width(at)) : cell.padStart(width(at))))
      .join('  ')
      .trimEnd(),
  );
}

/** Wilson's interval, which holds the share among all mutants with a confidence of 95 %. */
function intervalOf(killed: number, counted: number): string {
  const z = 1.96;
  const middle = killed + z ** 2 / 2;
  const spread = z * Math.sqrt((killed * (counted - killed)) / counted + z ** 2 / 4);
  const percent = (count: number): number => Math.round((100 * count) / (counted + z ** 2));
  return `${Math.max(0, percent(middle - spread))}-${percent(middle + spread)} %`;
}
