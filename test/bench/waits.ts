/**
 * How long clients of one server wait because of others: a write that wakes many watchers, and a
 * read of a single key while a large catalog is listed. Also the memory that this catalog takes. The
 * programs are those of the benchmark `reads`, and are measured in turns.
 *
 *     npm run bench -- waits
 *
 * `MOBIUS_BENCH_SERVICES` (default 50000) services on 100 nodes, `MOBIUS_BENCH_WATCHERS` (default
 * 2000) watchers, `MOBIUS_BENCH_SAMPLES` (default 5) samples of each figure.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { pause } from '../interop/program.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';
import { fillCatalog } from './lists/catalog.ts';
import { type MeasuredServer, NODES, startPrograms } from './reads/programs.ts';
import { instance } from './reads/rows.ts';
import { median } from './reads/samples.ts';
import { Clients } from './waits/clients.ts';
import { openWatchers, untilQuiet, WATCHED, type Watched } from './waits/watchers.ts';

const SERVICES = Number(process.env['MOBIUS_BENCH_SERVICES'] ?? 50_000);
const WATCHERS = Number(process.env['MOBIUS_BENCH_WATCHERS'] ?? 2_000);
const SAMPLES = Number(process.env['MOBIUS_BENCH_SAMPLES'] ?? 5);
const KEYS = 20_000;
const LISTS = [
  '/v1/catalog/services',
  '/v1/catalog/nodes',
  '/v1/health/state/any',
  '/v1/health/state/passing',
  '/v1/health/state/any?near=_agent',
  '/v1/health/state/any?node-meta=rack:none',
  '/v1/internal/ui/services',
  '/v1/internal/ui/nodes',
  '/v1/kv/many/?recurse',
  '/v1/kv/many/?keys',
];
/** Clients that disconnect during their lists. */
const IMPATIENT = 8;
const OPERATIONS_MAX = 64;
/** Pause between two reads of the key. */
const PAUSE_MS = 2;
/** Width of a row's title in characters. */
const TITLE = 80;

const run = promisify(execFile);

interface Contestant extends MeasuredServer {
  /** Samples by row. */
  readonly rows: Map<string, number[]>;
}

async function fill(contestant: Contestant): Promise<void> {
  const { server, pid } = contestant;
  let filled = 0;
  for (const services of [Math.ceil(SERVICES / 5), SERVICES]) {
    await fillCatalog(server, NODES, services, filled);
    filled = services;
    await untilQuiet(pid);
    note(contestant, `resident with ${services} services, MiB`, residentMib(pid));
  }
  for (let from = 0; from < KEYS; from += OPERATIONS_MAX) {
    const keys = Array.from({ length: OPERATIONS_MAX }, (_, at) => ({
      KV: { Verb: 'set', Key: `many/${from + at}`, Value: 'dmFsdWU=' },
    }));
    await server.ask('/v1/txn', JSON.stringify(keys));
  }
}

function note({ rows }: Contestant, row: string, value: number): void {
  const samples = rows.get(row) ?? [];
  rows.set(row, samples);
  samples.push(value);
}

/** Milliseconds from the request to the end of the response, measured by a separate process. */
async function curl(host: string, path: string, ...options: readonly string[]): Promise<number> {
  const url = `http://${host}:8500${path}`;
  const shown = ['-sSfo', '/dev/null', '-w', '%{time_total}'];
  const { stdout } = await run('curl', [...shown, ...options, url]);
  return 1_000 * Number(stdout);
}

/** The first round does not count, because code is still being compiled. */
async function wakeMany(contestants: readonly Contestant[], watched: Watched, count: number) {
  const all = await Promise.all(
    contestants.map(async (one) => [one, await openWatchers(one, watched, count)] as const),
  );
  for (let round = 0; round <= SAMPLES; round += 1) {
    for (const [contestant, watchers] of all) {
      const { writeMs, lastMs } = await watchers.wake();
      if (round === 0) continue;
      note(contestant, `${count} watchers of ${watched.title}, the write, ms`, writeMs);
      note(contestant, `${count} watchers of ${watched.title}, the last of them, ms`, lastMs);
    }
  }
  for (const [, watchers] of all) watchers.close();
}

let lists = 0;

async function readDuring(contestant: Contestant, path: string): Promise<void> {
  const { server, host, pid } = contestant;
  // After this change no list of the catalog is cached.
  lists += 1;
  await server.ask('/v1/catalog/register', instance(`new-${lists}`, `new-${lists}`, 'new'));
  await untilQuiet(pid);
  const reader = await Clients.open(host, 1);
  const cpuBefore = cpuNs(pid);
  let isOver = false;
  const listed = curl(host, path).finally(() => {
    isOver = true;
  });
  let longestMs = 0;
  while (!isOver) {
    const beganAt = performance.now();
    const answeredAt = await reader.ask({ method: 'GET', path: '/v1/kv/small' });
    longestMs = Math.max(longestMs, answeredAt - beganAt);
    await pause(PAUSE_MS);
  }
  reader.close();
  note(contestant, `${path}, ms`, await listed);
  note(contestant, `${path}, CPU of the server, ms`, (cpuNs(pid) - cpuBefore) / 1e6);
  note(contestant, `${path}, longest wait for a key meanwhile, ms`, longestMs);
}

async function hangUp(contestant: Contestant): Promise<void> {
  const { host, pid } = contestant;
  const cut = (): Promise<unknown> =>
    curl(host, '/v1/internal/ui/services', '-m', '0.1').catch(() => null);
  const cpuBefore = cpuNs(pid);
  await Promise.all(Array.from({ length: IMPATIENT }, cut));
  // Consul completes these lists, which must not take the cores of the next measurement.
  await untilQuiet(pid);
  const cpuMs = (cpuNs(pid) - cpuBefore) / 1e6;
  note(contestant, `${IMPATIENT} clients hang up after 0.1 s, CPU ms`, cpuMs);
}

function tell(line: string): void {
  process.stdout.write(`${line}\n`);
}

function tellAll(contestants: readonly Contestant[]): void {
  tell(`${''.padEnd(TITLE)}${contestants.map(({ title }) => title.padStart(24)).join('')}`);
  for (const row of contestants[0]?.rows.keys() ?? []) {
    const cells = contestants.map(({ rows }) => {
      const samples = rows.get(row) ?? [];
      const range = `${Math.min(...samples).toFixed(0)}–${Math.max(...samples).toFixed(0)}`;
      return `${median(samples).toFixed(1)} [${range}]`.padStart(24);
    });
    tell(row.padEnd(TITLE) + cells.join(''));
  }
}

build();
const { programs, end } = await startPrograms(2 * WATCHERS + 100);
const contestants = programs.map((program): Contestant => ({ ...program, rows: new Map() }));
try {
  // Before the watchers, whose connections would count as memory of the catalog.
  for (const contestant of contestants) await fill(contestant);
  for (const watched of WATCHED) {
    await wakeMany(contestants, watched, WATCHERS);
    await wakeMany(contestants, watched, Math.ceil(WATCHERS / 4));
  }
  for (let sample = 0; sample < SAMPLES; sample += 1) {
    for (const path of LISTS) {
      for (const contestant of contestants) await readDuring(contestant, path);
    }
    for (const contestant of contestants) await hangUp(contestant);
  }
  for (const one of contestants) note(one, 'resident at the end, MiB', residentMib(one.pid));
  tellAll(contestants);
} finally {
  await end();
}
