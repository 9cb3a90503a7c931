/** Measures one row for several programs in turns, and prints medians and ratios. */

import { cpus, loadavg } from 'node:os';
import { median } from '../reads/samples.ts';

const SAMPLES = Number(process.env['MOBIUS_BENCH_SAMPLES'] ?? 5);
export const SAMPLE_MS = Number(process.env['MOBIUS_BENCH_SAMPLE_MS'] ?? 600);
/** Only rows whose title matches are measured. */
const ROWS = new RegExp(process.env['MOBIUS_BENCH_ROWS'] ?? '');

export interface Entrant {
  readonly title: string;
  /** Ours are compared with each peer. */
  readonly side: 'ours' | 'peer';
}

export interface Sample {
  readonly value: number;
  /** CPU time for one operation, in all processes of the program. */
  readonly cpuUs?: number;
}

export interface Row<Program> {
  readonly title: string;
  readonly better: 'more' | 'less';
  /** Samples that come first and do not count, because code is still being compiled; else one. */
  readonly warmUps?: number;
  /** If it is not the usual number. */
  readonly samples?: number;
  sample(program: Program): Promise<Sample>;
}

export async function printRows<Program extends Entrant>(
  programs: readonly Program[],
  rows: readonly Row<Program>[],
): Promise<void> {
  const heads = ['', ...programs.map(({ title }) => title), 'Ratios'];
  const machine = `${cpus().length} cores of ${cpus()[0]?.model}, load ${loadavg()[0]?.toFixed(1)}`;
  print(`${machine}; medians of ${SAMPLES} samples in turns; CPU time of one in brackets\n`);
  print(`| ${heads.join(' | ')} |\n|${heads.map(() => ' --- |').join('')}`);
  for (const row of rows.filter(({ title }) => ROWS.test(title))) {
    const medians = await inTurns(programs, row);
    const cells = medians.map(({ value, cpuUs }) =>
      cpuUs ? `${rounded(value)} (${rounded(cpuUs)} µs)` : rounded(value),
    );
    print(`| ${[row.title, ...cells, ratios(programs, medians, row.better)].join(' | ')} |`);
  }
}

async function inTurns<Program>(programs: readonly Program[], row: Row<Program>) {
  const found = new Map(programs.map((program): [Program, Sample[]] => [program, []]));
  const { warmUps = 1, samples = SAMPLES } = row;
  for (let round = 1 - warmUps; round <= samples; round++) {
    // Alternates the direction, so that no program always follows the same one.
    for (const program of round % 2 === 0 ? programs : programs.toReversed()) {
      const sample = await row.sample(program);
      if (round > 0) found.get(program)?.push(sample);
    }
  }
  return [...found.values()].map((samples) => ({
    value: median(samples.map(({ value }) => value)),
    cpuUs: median(samples.map(({ cpuUs }) => cpuUs ?? 0)),
  }));
}

/** For each of ours, the ratio to each peer: above 1 ours is better. */
function ratios(programs: readonly Entrant[], medians: readonly Sample[], better: 'more' | 'less') {
  const all = programs.map((program, at) => ({ ...program, value: medians[at]?.value ?? 0 }));
  const peers = all.filter(({ side }) => side === 'peer');
  const texts = all
    .filter(({ side }) => side === 'ours')
    .map(({ title, value }) => {
      const each = peers.map((peer) => {
        const ratio = better === 'more' ? value / peer.value : peer.value / value;
        return `${ratio.toFixed(2)} to ${peer.title}`;
      });
      return `${title}: ${each.join(', ') || 'no peer'}`;
    });
  return texts.join('; ');
}

function rounded(value: number): string {
  return value < 10 ? value.toFixed(2) : Math.round(value).toLocaleString('en');
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
