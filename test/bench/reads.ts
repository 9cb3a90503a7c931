/**
 * Cost of small requests: reads of KV, health and catalog, and writes for comparison, on one server
 * with 1,000 services. The programs are measured in turns, by one client process; the
 * figures are medians. With `CONSUL_BIN_NEW` Consul is measured too.
 *
 *     npm run bench -- reads
 *
 * Rates depend on other load of the machine; CPU per request (all threads) varies less.
 * `MOBIUS_BENCH_ROWS=kv` (a regular expression) selects rows, with `MOBIUS_BENCH_SAMPLES` (default
 * 5) samples of `MOBIUS_BENCH_SAMPLE_MS` (default 1000) each; `MOBIUS_BENCH_OTHER=…/dist/main.js`
 * is another build to compare with. Unless rows are selected, the benchmarks `waits` and `remote`
 * follow.
 */

import { setup as build } from '../interop/build.ts';
import { startPrograms } from './reads/programs.ts';
import { ROWS } from './reads/rows.ts';
import { printTable } from './reads/samples.ts';

const WANTED = new RegExp(process.env['MOBIUS_BENCH_ROWS'] ?? '', 'i');

build();
const { programs, end } = await startPrograms();
try {
  const rows = ROWS.filter(({ title }) => WANTED.test(title));
  await printTable(rows, programs);
} finally {
  await end();
}
if (process.env['MOBIUS_BENCH_ROWS'] === undefined) {
  await import('./waits.ts');
  await import('./remote.ts');
}
process.exit();
