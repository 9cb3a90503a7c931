/**
 * How long a bystander waits while another caller loads an agent. Three servers with ACLs, beside the
 * Consul of `CONSUL_BIN_NEW`.
 *
 *     npm run bench -- overload
 *
 * The wait is the most CPU time that the loaded agent has spent while one small read waited, so it
 * depends little on what else the host does. `MOBIUS_BENCH_ROWS` (a regular expression) selects rows,
 * and `MOBIUS_BENCH_SAMPLE_MS` is the length of a loop. The row with a slow disk needs `strace`, and the
 * right to attach it. The exit code is 1 if mobius misses the goal of a row.
 */

import { loadavg } from 'node:os';
import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { BUNDLE } from '../interop/program.ts';
import { Lab, type Outcome } from './overload/lab.ts';
import { LOADS } from './overload/loads.ts';

const WANTED = new RegExp(process.env['MOBIUS_BENCH_ROWS'] ?? '', 'i');

const printRow = (...cells: readonly string[]): void =>
  void process.stdout.write(`| ${cells.join(' | ')} |\n`);

function describeOutcome({ waitMs, failedReads, elections, answered }: Outcome): string {
  const failures = failedReads === 0 ? '' : `; ${failedReads} reads failed`;
  return `${Math.round(waitMs)} ms; ${elections} elections; ${answered} answers${failures}`;
}

build();
const consul = pathOr("Consul's figures", benchConsulPeer());
const labs = [
  new Lab('mobius', [process.execPath, BUNDLE], 41),
  ...(consul === null ? [] : [new Lab('Consul', [consul], 42)]),
];
try {
  await Promise.all(labs.map((lab) => lab.start()));
  process.stdout.write(`Node ${process.version}, load ${loadavg()[0]?.toFixed(1)}\n\n`);
  printRow('Load', ...labs.map(({ datacenter }) => datacenter.title), 'Goal');
  printRow('---', ...labs.map(() => '---'), '---');
  for (const load of LOADS.filter(({ title }) => WANTED.test(title))) {
    const outcomes: Outcome[] = [];
    const measured = load.isOnlyForMobius ? labs.slice(0, 1) : labs;
    for (const lab of measured) {
      const outcome = await load.run(lab);
      if (typeof outcome === 'string') printRow(load.title, `not measured: ${outcome}`);
      else outcomes.push(outcome);
    }
    const [ours, theirs] = outcomes;
    if (ours === undefined || outcomes.length < measured.length) continue;
    const goalMs = load.goalMs ?? Math.max(100, theirs?.waitMs ?? 0);
    const isMet = ours.waitMs <= goalMs && ours.elections === 0 && ours.failedReads === 0;
    if (!isMet) process.exitCode = 1;
    const cells = labs.map((_, at) => outcomes[at]).map((one) => (one ? describeOutcome(one) : ''));
    printRow(load.title, ...cells, isMet ? 'met' : 'missed');
  }
} finally {
  await Promise.all(labs.map(({ datacenter }) => datacenter.end()));
}
process.exit();
