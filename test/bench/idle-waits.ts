/**
 * What blocking queries cost while nothing that they wait for changes. Two servers with a heap of
 * 512 MB get the same steady writes, in turns; one of them also has the queries. Half of these are
 * for existing keys, the others for missing keys and folders beside the keys that are written.
 *
 *     npm run bench -- idle-waits
 *
 * `MOBIUS_BENCH_WATCHERS` (default 15000) queries, `MOBIUS_BENCH_SECONDS` (default 300),
 * `MOBIUS_BENCH_RATE` (default 50) writes of 1 KB in a second. The exit code is 1 if the heap grows
 * by a tenth, or a write costs twice as much with the queries. A connection takes about 4 KB more
 * once its first wait has ended, so the heap grows a little until each missing key had an answer.
 */

import { connect, type Socket } from 'node:net';
import { setup as build } from '../interop/build.ts';
import { pause, temporaryFolder } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { type HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';
import { watchHeaps } from './waits/live-heap.ts';

const WATCHERS = Number(process.env['MOBIUS_BENCH_WATCHERS'] ?? 15_000);
const SECONDS = Number(process.env['MOBIUS_BENCH_SECONDS'] ?? 300);
const RATE = Number(process.env['MOBIUS_BENCH_RATE'] ?? 50);
const GROUP = 92;
const ROWS = 5;
/** Connections opened at the same time, and keys in a transaction. */
const AT_ONCE = 60;
const WRITTEN_KEYS = 200;
const LIMIT_MS = 60_000;

const folder = temporaryFolder();
const sockets: Socket[] = [];
let answers = 0;
let writes = 0;

function pathOf(n: number): string {
  if (n % 2 === 0) return `/v1/kv/kept/${n}?`;
  return n % 4 === 1 ? `/v1/kv/app/missing-${n}?` : `/v1/kv/app/missing-${n}/?recurse&`;
}

/** Reads, and then waits as clients do: again and again, from the index of the last answer. */
function follow(host: string, path: string): Promise<void> {
  const socket = connect({ host, port: 8500 });
  sockets.push(socket);
  const ask = (index: string) =>
    socket.write(`GET ${path}index=${index}&wait=10m HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
  ask('0');
  return new Promise((resolve) => {
    socket.once('end', () => socket.destroy(new Error('closed by the server')));
    socket.on('data', (chunk) => {
      const index = /^X-Consul-Index: (\d+)/im.exec(chunk.toString('latin1'))?.[1];
      if (index === undefined) return;
      answers += 1;
      ask(index);
      resolve();
    });
  });
}

async function write(servers: readonly HttpServer[]): Promise<void> {
  writes += 1;
  const value = String(writes).padEnd(1024, '.');
  for (const server of servers) await server.put(`app/${writes % WRITTEN_KEYS}`, value);
}

async function writeFor(servers: readonly HttpServer[], seconds: number): Promise<void> {
  const beganAt = performance.now();
  for (let n = 1; n <= seconds * RATE; n++) {
    await write(servers);
    await pause(Math.max(0, beganAt + (1000 * n) / RATE - performance.now()));
  }
}

function tell(...cells: readonly string[]): void {
  process.stdout.write(`${cells.map((cell) => cell.padStart(16)).join('')}\n`);
}

async function measure(servers: readonly [HttpServer, HttpServer]): Promise<boolean> {
  const [without, waited] = servers.map(({ pid }) => pid) as [number, number];
  for (let from = 0; from < WATCHERS; from += AT_ONCE) {
    const numbers = Array.from({ length: Math.min(AT_ONCE, WATCHERS - from) }, (_, n) => from + n);
    const keys = numbers.map((n) => ({ KV: { Verb: 'set', Key: `kept/${n}`, Value: 'eA==' } }));
    for (const server of servers) await server.ask('/v1/txn', JSON.stringify(keys));
    // So that the queries begin at many versions of the store.
    await write(servers);
    await Promise.all(numbers.map((n) => follow(servers[1].name.host, pathOf(n))));
  }
  await writeFor(servers, SECONDS / 20);
  const memory = async (): Promise<readonly [number, number]> => [
    await liveHeapMib(waited),
    await liveHeapMib(without),
  ];
  const first = await memory();
  tell(
    'seconds',
    'live heap, MiB',
    'without',
    'resident, MiB',
    'without',
    'answers',
    'CPU a write, ms',
    'without',
  );
  const resident = (): readonly number[] => [residentMib(waited), residentMib(without)];
  tell(...[0, ...first, ...resident()].map((n) => n.toFixed(0)));
  let [last, withNs, withoutNs] = [first, 0, 0];
  for (let row = 1; row <= ROWS; row++) {
    const before = { waited: cpuNs(waited), without: cpuNs(without), answers, writes };
    await writeFor(servers, SECONDS / ROWS);
    const used = [cpuNs(waited) - before.waited, cpuNs(without) - before.without] as const;
    withNs += used[0];
    withoutNs += used[1];
    last = await memory();
    tell(
      ...[(row * SECONDS) / ROWS, ...last, ...resident()].map((n) => n.toFixed(0)),
      String(answers - before.answers),
      ...used.map((ns) => (ns / 1e6 / (writes - before.writes)).toFixed(2)),
    );
  }
  tell(`A write costs ${(withNs / withoutNs).toFixed(2)} times as much with ${WATCHERS} queries.`);
  return withNs < 2 * withoutNs && last[0] < 1.1 * first[0];
}

build();
const liveHeapMib = watchHeaps(folder.path, '--max-old-space-size=512');
const settings = {
  bootstrap: true,
  log_level: 'warn',
  limits: { http_max_conns_per_client: WATCHERS + 100 },
};
const start = (n: number): HttpServer => ourServer(folder.path, serverName(GROUP, n), settings);
const servers = [start(1), start(2)] as const;
try {
  for (const server of servers) server.up();
  for (const server of servers) await leaderOf([server], LIMIT_MS);
  process.exitCode = (await measure(servers)) ? 0 : 1;
} finally {
  for (const socket of sockets) socket.destroy();
  await Promise.all(servers.map((server) => server.kill()));
  folder.remove();
}
