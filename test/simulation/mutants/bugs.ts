/**
 * The planted bugs beside this file, one per text file: a description, what finds it, an empty line,
 * then for each source file the lines to remove (`-`) and to insert (`+`).
 * Lines are compared without their indentation,
 * and must occur in the file exactly once, so that a bug still applies after changes around it.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const HERE = fileURLToPath(new URL('.', import.meta.url));

const NOTE = /^(grown$|seed \d+$|found by |test: )/;

interface Edit {
  /** Path from the root of the repository. */
  readonly file: string;
  readonly from: string[];
  readonly to: string[];
}

export interface PlantedBug {
  readonly name: string;
  readonly says: string;
  readonly edits: readonly Edit[];
  /** Whether it shows at default sizes only: the description is followed by a line `grown`. */
  readonly grown: boolean;
  /** `found by FILE`: the test file that must find it. Without one, seeds of a raft group must. */
  readonly file: string | undefined;
  /** `test: WORDS`: only the tests of that file with these words in their names are run. */
  readonly test: string | undefined;
  /** `seed N`: a seed that has found it, and is tried first. */
  readonly seed: number | undefined;
}

export function plantedBugs(): readonly PlantedBug[] {
  return readdirSync(HERE)
    .filter((file) => file.endsWith('.txt'))
    .sort()
    .map((file) => bugOf(file.replace(/\.txt$/, ''), readFileSync(join(HERE, file), 'utf8')));
}

function bugOf(name: string, text: string): PlantedBug {
  const [says = '', ...lines] = text.split('\n');
  const edits: Edit[] = [];
  let file = '';
  let before = '';
  for (const line of lines) {
    const sign = line.charAt(0);
    const content = line.slice(1).trim();
    if (sign === '-' && before !== '-') edits.push({ file, from: [], to: [] });
    if (sign === '-') edits.at(-1)?.from.push(content);
    else if (sign === '+') edits.at(-1)?.to.push(content);
    else if (line !== '' && !NOTE.test(line)) file = line;
    before = sign;
  }
  const note = (start: string): string | undefined =>
    lines.find((line) => line.startsWith(start))?.slice(start.length);
  const seed = note('seed ');
  const finder = { grown: lines.includes('grown'), file: note('found by '), test: note('test: ') };
  return { name, says, edits, ...finder, seed: seed === undefined ? undefined : Number(seed) };
}

export function recordSeed({ name }: PlantedBug, seed: number): void {
  const path = join(HERE, `${name}.txt`);
  const text = readFileSync(path, 'utf8').replace(/^seed \d+\n/m, '');
  writeFileSync(path, text.replace('\n\n', `\nseed ${seed}\n\n`));
}

/** Returns a source file with the bug in it. Throws unless its lines occur exactly once. */
export function withBug({ name, edits }: PlantedBug, file: string, source: string): string {
  const lines = source.split('\n');
  for (const { from, to } of edits.filter((edit) => edit.file === file)) {
    const places = lines.flatMap((_, at) =>
      from.every((line, after) => lines[at + after]?.trim() === line) ? [at] : [],
    );
    const [place] = places;
    if (place === undefined || places.length > 1) {
      throw new Error(`${name}: ${places.length} places in ${file} say ${from.join(' ')}`);
    }
    lines.splice(place, from.length, ...to);
  }
  return lines.join('\n');
}
