/**
 * What the flight recorder costs: reads and writes of three servers with it, beside an earlier build or
 * else with the recorder turned off, and the size of a day of an idle leader.
 *
 *     npm run bench -- recorder --beside 18dcdde0
 *
 * The variables are those of `everyday.ts`. `MOBIUS_BENCH_IDLE_SECONDS` (default 120) is the time from
 * which the size of a day is computed.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { RING_DIRECTORY } from '../../src/agent/recording/ring.ts';
import { DAY_MS } from '../../src/base/time.ts';
import { setup as build } from '../interop/build.ts';
import { BUNDLE, pause } from '../interop/program.ts';
import { Datacenter } from './everyday/datacenter.ts';
import { httpCaller, topRate, withCallers } from './everyday/load.ts';
import { MANAGEMENT_TOKEN } from './everyday/mix.ts';
import { OTHER_BUILD, printRows, type Row, SAMPLE_MS, withCpu } from './everyday/turns.ts';
import { requestText } from './reads/connection.ts';
import type { Request } from './reads/rows.ts';

const IDLE_MS = Number(process.env['MOBIUS_BENCH_IDLE_SECONDS'] ?? 120) * 1000;
const CONNECTIONS = 64;
const KEY = '/v1/kv/app/1/setting-1';

function rowOf(title: string, at: 'leader' | 'follower', request: Request): Row<Datacenter> {
  const sample = async (datacenter: Datacenter) => {
    const host = await datacenter[at]();
    const text = requestText(request, host, `X-Consul-Token: ${MANAGEMENT_TOKEN}\r\n`);
    const open = () => httpCaller(host, () => text, datacenter.trust);
    return withCallers(CONNECTIONS, open, (callers) =>
      withCpu(datacenter.pidsWith(datacenter.client), () => topRate(callers, SAMPLE_MS)),
    );
  };
  return { title: `${title}, requests/s`, better: 'higher', warmUps: 3, sample };
}

/** Reads at a follower, and writes, pass through actors. Reads at the leader do not. */
const ROWS = [
  rowOf('Reads of a key at the leader', 'leader', { method: 'GET', path: KEY }),
  rowOf('Reads of a key at a follower', 'follower', { method: 'GET', path: KEY }),
  rowOf('Writes of a key', 'leader', { method: 'PUT', path: KEY, body: 'x' }),
];

/** The ring compresses each file when it is full, so what counts is the compressed size. */
async function printDay(datacenter: Datacenter): Promise<void> {
  const ring = join(datacenter.dataDirOf(await datacenter.leader()), RING_DIRECTORY);
  const textOf = (name: string): Buffer => {
    const content = readFileSync(join(ring, name));
    return name.endsWith('.gz') ? gunzipSync(content) : content;
  };
  const text = (): Buffer => Buffer.concat(readdirSync(ring).sort().map(textOf));
  await pause(10_000);
  const before = text().length;
  await pause(IDLE_MS);
  const dayMib = (gzipSync(text().subarray(before)).length * DAY_MS) / IDLE_MS / 1024 / 1024;
  process.stdout.write(`\nA day of the idle leader takes ${dayMib.toFixed(1)} of the 64 MiB.\n`);
}

build();
const other = process.env['MOBIUS_BENCH_OTHER'];
const ours = new Datacenter('mobius', [process.execPath, BUNDLE], 44);
const datacenters = [
  ours,
  other
    ? new Datacenter(OTHER_BUILD, [process.execPath, other], 46)
    : new Datacenter('recorder off', [process.execPath, BUNDLE], 45, { recorder: { max_mb: 0 } }),
];
try {
  await Promise.all(datacenters.map((datacenter) => datacenter.start()));
  await printRows(ROWS, datacenters);
  await printDay(ours);
} finally {
  await Promise.all(datacenters.map((datacenter) => datacenter.end()));
}
process.exit();
