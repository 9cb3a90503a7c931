/**
 * Work that no cache helps with, in a datacenter as it is run in production: a mix of requests at
 * the top rate and at a low one, a long list, and an agent that does nothing. `CONSUL_BIN_NEW` is
 * the Consul to measure too.
 *
 *     npm run bench -- everyday
 *
 * In brackets is the CPU time of one request in all four agents. `MOBIUS_BENCH_ROWS=idle` (a
 * regular expression) selects rows, with `MOBIUS_BENCH_SAMPLES` (default 5) samples; those at the
 * top rate take `MOBIUS_BENCH_SAMPLE_MS` (default 1500). `MOBIUS_BENCH_OTHER=…/dist/main.js` is
 * another build to compare with. `MOBIUS_BENCH_MINUTES=10` adds the low rate after so long a time.
 */

import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { BUNDLE } from '../interop/program.ts';
import { Datacenter } from './everyday/datacenter.ts';
import { ROWS } from './everyday/rows.ts';
import { OTHER_BUILD, printRows } from './everyday/turns.ts';

build();
const other = process.env['MOBIUS_BENCH_OTHER'];
const consul = pathOr("Consul's figures", benchConsulPeer());
const datacenters = [
  new Datacenter('mobius', [process.execPath, BUNDLE], 41),
  ...(other ? [new Datacenter(OTHER_BUILD, [process.execPath, other], 42)] : []),
  ...(consul === null ? [] : [new Datacenter('Consul', [consul], 43)]),
];
try {
  await Promise.all(datacenters.map((datacenter) => datacenter.start()));
  await printRows(ROWS, datacenters);
} finally {
  await Promise.all(datacenters.map((datacenter) => datacenter.end()));
}
process.exit();
