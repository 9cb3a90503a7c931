/**
 * How long commands and servers take to start: CPU time, and time until the end, the first answer or
 * the first write. All settings have their defaults. With `CONSUL_BIN_NEW` Consul is measured too. The
 * programs are started in turns; the figures are medians.
 *
 *     npm run bench -- starts
 *
 * Other load of the machine changes CPU times less than times; compare them with that of an empty
 * Node program. `MOBIUS_BENCH_ROUNDS` (default 12) is the number of starts of each kind;
 * `MOBIUS_BENCH_ROWS=first` (a regular expression) selects rows;
 * `MOBIUS_BENCH_OTHER=…/dist/main.js` is another build to compare with, and
 * `MOBIUS_BENCH_EXECUTABLE=dist/packages/mobius-…-linux-x64` the one file of `npm run package`.
 */

import { readdirSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { BUNDLE, until } from '../interop/program.ts';
import {
  type Figures,
  type Row,
  rowsFor,
  runCommand,
  type Started,
  startAsked,
  untilStartIsReady,
} from './starts/rows.ts';

const ROUNDS = Number(process.env['MOBIUS_BENCH_ROUNDS'] ?? 12);
const WANTED = new RegExp(process.env['MOBIUS_BENCH_ROWS'] ?? '', 'i');
const OTHER = process.env['MOBIUS_BENCH_OTHER'];
const EXECUTABLE = process.env['MOBIUS_BENCH_EXECUTABLE'];
/** An agent writes its compiled code for later starts when it has run for some seconds. */
const CACHED_LIMIT_MS = 60_000;

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;

const UNITS = [
  ['cpuMs', 'ms'],
  ['tookMs', 'ms'],
  ['residentMib', 'MiB'],
] as const;

const shown = (figures: readonly Figures[]): string =>
  UNITS.flatMap(([key, unit]) => {
    const values = figures.flatMap((one) => one[key] ?? []);
    return values.length === 0 ? [] : `${median(values).toFixed(0)} ${unit}`;
  }).join(', ');

async function measure(row: Row, programs: readonly Started[]): Promise<string> {
  const found: Figures[][] = programs.map(() => []);
  for (let round = 0; round < ROUNDS * row.shareOfRounds; round += 1) {
    for (const [at, program] of programs.entries()) found[at]?.push(await row.measure(program));
  }
  return `| ${[row.title, ...found.map(shown)].join(' | ')} |\n`;
}

// With this variable Node parses a file of certificates before it runs any program.
delete process.env['NODE_EXTRA_CA_CERTS'];
build();
const consul = pathOr("Consul's figures", benchConsulPeer());
const programs: readonly Started[] = [
  { title: 'mobius', command: [process.execPath, BUNDLE] },
  ...(EXECUTABLE ? [{ title: 'the one file', command: [resolve(EXECUTABLE)] } as const] : []),
  ...(OTHER ? [{ title: 'another build', command: [process.execPath, OTHER] } as const] : []),
  ...(consul === null ? [] : [{ title: 'Consul', command: [consul] } as const]),
];
const cachesOf = (file = '', word = 'agent'): readonly string[] =>
  readdirSync(dirname(file))
    .filter((name) => name.startsWith(`${word}-`) && name.endsWith('.cache'))
    .map((name) => join(dirname(file), name));
for (const { command } of programs.filter(({ command }) => command[0] === process.execPath)) {
  // V8 would reject one from a run with other options of Node.
  for (const cache of cachesOf(command[1])) rmSync(cache);
  const warming = await startAsked({ title: '', command });
  await until('the cache of compiled code', CACHED_LIMIT_MS, () => cachesOf(command[1]).length > 0);
  await warming.end();
  for (const cache of cachesOf(command[1], 'start')) rmSync(cache);
  await untilStartIsReady({ title: '', command }, () => cachesOf(command[1], 'start').length > 0);
}
const asked = await startAsked(programs[0] as Started);
try {
  const empty = Array.from({ length: ROUNDS }, () => runCommand([process.execPath, '-e', '0']));
  process.stdout.write(`load of the machine before: ${loadavg()[0]?.toFixed(1)}\n`);
  process.stdout.write(`an empty Node program: ${shown(empty)}\n\n`);
  const heads = programs.map(({ title }) => `${title}: CPU time, time, memory`);
  process.stdout.write(`| | ${heads.join(' | ')} |\n|---|${heads.map(() => '---:|').join('')}\n`);
  const rows = rowsFor(asked.at).filter(({ title }) => WANTED.test(title));
  for (const row of rows) process.stdout.write(await measure(row, programs));
} finally {
  await asked.end();
}
process.exit();
