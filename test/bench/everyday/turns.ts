/** Samples of several programs in turns, and their medians as lines of a table. */

import { cpus, loadavg } from 'node:os';
import { cpuNs } from '../gossip/usage.ts';
import { median } from '../reads/samples.ts';

const SAMPLES = Number(process.env['MOBIUS_BENCH_SAMPLES'] ?? 5);
export const SAMPLE_MS = Number(process.env['MOBIUS_BENCH_SAMPLE_MS'] ?? 1_500);
const WANTED = new RegExp(process.env['MOBIUS_BENCH_ROWS'] ?? '', 'i');

/** The title of `MOBIUS_BENCH_OTHER`, which is not a peer. */
export const OTHER_BUILD = 'another build';

export interface Sample {
  /** A rate or a cost, as the row says. */
  readonly figure: number;
  /** CPU time for one operation, in all processes of the program. */
  readonly cpuUs?: number;
}

export interface Row<Program> {
  /** Ends with the unit of the figure. */
  readonly title: string;
  readonly better: 'higher' | 'lower';
  /** Samples at the start that do not count, because code is still being compiled. */
  readonly warmUps: number;
  /** Runs before the samples, for all programs at the same time. */
  prepare?(program: Program): Promise<void>;
  sample(program: Program): Promise<Sample>;
  /** Measures a bare program in place of a part of ours, to show what Node allows at best. */
  bare?(ours: Program): Promise<Sample>;
}

/** Runs `work`, and adds the CPU time of the processes for each operation that it has counted. */
export async function withCpu<Result extends { readonly count: number }>(
  pids: readonly number[],
  work: () => Promise<Result>,
): Promise<Result & { readonly cpuUs: number }> {
  const usedNs = (): number => pids.reduce((sum, pid) => sum + cpuNs(pid), 0);
  const beforeNs = usedNs();
  const result = await work();
  return { ...result, cpuUs: (usedNs() - beforeNs) / 1_000 / result.count };
}

/**
 * Prints each row as soon as it is known. The first program is ours. The ratios compare it with the best
 * peer, or else with the other build.
 */
export async function printRows<Program extends { readonly title: string }>(
  rows: readonly Row<Program>[],
  programs: readonly Program[],
): Promise<void> {
  const titles = programs.map(({ title }) => title);
  const heads = ['Work', ...titles, 'Ratio', 'CPU ratio'];
  const machine = `${cpus()[0]?.model}, ${cpus().length} cores, load ${loadavg()[0]?.toFixed(1)}`;
  process.stdout.write(`Medians of ${SAMPLES} in turns; ${machine}; Node ${process.version}\n\n`);
  process.stdout.write(`| ${heads.join(' | ')} |\n| --- |${' ---: |'.repeat(heads.length - 1)}\n`);
  for (const row of rows.filter(({ title }) => WANTED.test(title))) {
    await Promise.all(programs.map((program) => row.prepare?.(program)));
    const { bare } = row;
    const samplers = programs.map((program) => () => row.sample(program));
    if (bare !== undefined) samplers.push(() => bare(programs[0] as Program));
    const all = await medians(samplers, row.warmUps);
    const found = all.slice(0, programs.length);
    const others = found.filter((_, at) => at > 0 && titles[at] !== OTHER_BUILD);
    const peers = others.length > 0 ? others : found.slice(1);
    const print = (title: string, samples: readonly Sample[]): void => {
      const cells = [title, ...samples.map(shown), ...ratios(row.better, samples[0], peers)];
      process.stdout.write(`| ${cells.join(' | ')} |\n`);
    };
    print(row.title, found);
    const ceiling = all[programs.length];
    if (ceiling !== undefined) print('… a bare Node program in its place', found.with(0, ceiling));
  }
}

type Sampler = () => Promise<Sample>;

async function medians(samplers: readonly Sampler[], warmUps: number): Promise<readonly Sample[]> {
  const found = new Map(samplers.map((sampler): [Sampler, Sample[]] => [sampler, []]));
  for (let round = -warmUps; round < SAMPLES; round++) {
    // Alternates the direction, so that no program always follows the same one.
    for (const sampler of round % 2 === 0 ? samplers : samplers.toReversed()) {
      const sample = await sampler();
      if (round >= 0) found.get(sampler)?.push(sample);
    }
  }
  return [...found.values()].map((samples) => {
    const cpu = samples.flatMap(({ cpuUs }) => cpuUs ?? []);
    const figure = median(samples.map((sample) => sample.figure));
    return cpu.length === 0 ? { figure } : { figure, cpuUs: median(cpu) };
  });
}

function shown({ figure, cpuUs }: Sample): string {
  const text = (value: number): string =>
    value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
  return cpuUs === undefined ? text(figure) : `${text(figure)} (${text(cpuUs / 1_000)} ms)`;
}

/** To the peer with the best figure; above 1 ours is better. */
function ratios(
  better: 'higher' | 'lower',
  ours: Sample | undefined,
  peers: readonly Sample[],
): readonly string[] {
  const merit = ({ figure }: Sample): number => (better === 'higher' ? figure : 1 / figure);
  const [best] = peers.toSorted((a, b) => merit(b) - merit(a));
  if (ours === undefined || best === undefined) return ['', ''];
  const cpu = ours.cpuUs && best.cpuUs ? (best.cpuUs / ours.cpuUs).toFixed(2) : '';
  return [(merit(ours) / merit(best)).toFixed(2), cpu];
}
