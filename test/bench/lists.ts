/**
 * Measures how much lists of the whole catalog delay other requests: three servers with 50,000
 * services on 100 nodes; four clients list them, two at the leader and two at the followers, while one more
 * client writes and another reads a single key. With `CONSUL_BIN_NEW` Consul is measured too.
 *
 *     npm run bench -- lists
 *
 * `MOBIUS_BENCH_SERVICES` (default 50000) is the number of services, `MOBIUS_BENCH_LOAD_S` (default
 * 60) the time of load in seconds; `MOBIUS_BENCH_MULTIPLIERS` (default `1,5`) are values of
 * `raft_multiplier`, measured one after the other.
 */

import { fileURLToPath } from 'node:url';
import { setup as build } from '../interop/build.ts';
import { benchConsulPeer, pathOr } from '../interop/peers/find.ts';
import { pause, temporaryFolder } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { consulServer, type HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { fillCatalog } from './lists/catalog.ts';
import { askOn, type Question, type Waits } from './lists/clients.ts';

const SERVICES = Number(process.env['MOBIUS_BENCH_SERVICES'] ?? 50_000);
const LOAD_MS = Number(process.env['MOBIUS_BENCH_LOAD_S'] ?? 60) * 1_000;
const MULTIPLIERS = (process.env['MOBIUS_BENCH_MULTIPLIERS'] ?? '1,5').split(',').map(Number);
const NODES = 100;
const LISTS = [
  '/v1/internal/ui/services',
  '/v1/catalog/services',
  '/v1/health/state/any',
  '/v1/internal/ui/nodes',
  '/v1/catalog/nodes',
];
const LEADER_LIMIT_MS = 60_000;
const WRITE_PAUSE_MS = 10;
const READ_PAUSE_MS = 20;
const TURNS = fileURLToPath(new URL('lists/turns.cjs', import.meta.url));

type Starter = typeof ourServer;

async function measure(title: string, group: number, multiplier: number, starter: Starter) {
  const temporary = temporaryFolder();
  const names = [1, 2, 3].map((number) => serverName(group, number));
  const more = {
    bootstrap_expect: 3,
    retry_join: names.map(({ host }) => host),
    retry_interval: '1s',
    performance: { raft_multiplier: multiplier },
  };
  const servers = names.map((name) => starter(temporary.path, name, more));
  try {
    for (const server of servers) server.up();
    const leader = (await leaderOf(servers, LEADER_LIMIT_MS)) as HttpServer;
    const filledFrom = performance.now();
    await fillCatalog(leader, NODES, SERVICES);
    const filledS = ((performance.now() - filledFrom) / 1_000).toFixed(0);
    tell(`${title}, raft_multiplier ${multiplier}: ${SERVICES} services in ${filledS} s`);
    await underLists(servers);
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
    temporary.remove();
  }
}

async function underLists(servers: readonly HttpServer[]): Promise<void> {
  const leader = (await leaderOf(servers, LEADER_LIMIT_MS)) as HttpServer;
  const { term } = await leader.standing();
  const followers = servers.filter((server) => server !== leader);
  const linesBefore = leader.lines.length;
  let over = false;
  const askAt = (server: HttpServer, first: number): Promise<Waits> => {
    const paths = [...LISTS.slice(first), ...LISTS.slice(0, first)];
    return askOn(questions(server, paths), 0, () => over);
  };
  const probe = { host: leader.name.host, path: '/v1/kv/probe' };
  await leader.put('probe', 'x');
  const writer = askOn([{ ...probe, body: 'x' }], WRITE_PAUSE_MS, () => over);
  const reader = askOn([{ ...probe, path: '/v1/kv/probe?stale' }], READ_PAUSE_MS, () => over);
  const listers = [leader, leader, ...followers].map(askAt);
  await pause(LOAD_MS);
  over = true;
  const lists = await Promise.all(listers);
  const after = (await leaderOf(servers, LEADER_LIMIT_MS)) as HttpServer;
  tell(`  elections: ${(await after.standing()).term - term}`);
  tell(`  writes: ${summary(await writer)}`);
  tell(`  other reads: ${summary(await reader)}`);
  tell(`  lists: ${summary(joined(lists))}`);
  const turns = leader.lines.slice(linesBefore).map(turnMs);
  const longest = (at: 0 | 1): string => Math.max(...turns.map((turn) => turn[at])).toFixed(0);
  // Consul does not report its turns.
  if (!turns.some(([ms]) => ms > 0)) return;
  tell(`  longest turn of the leader: ${longest(0)} ms, with a core ${longest(1)} ms`);
}

function questions({ name }: HttpServer, paths: readonly string[]): readonly Question[] {
  return paths.map((path) => ({ host: name.host, path }));
}

function joined(waits: readonly Waits[]): Waits {
  return {
    tookMs: waits.flatMap(({ tookMs }) => tookMs),
    failures: waits.flatMap(({ failures }) => failures),
  };
}

function summary({ tookMs, failures }: Waits): string {
  const sorted = tookMs.toSorted((a, b) => a - b);
  const at = (share: number): string =>
    (sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0).toFixed(0);
  const failed = failures.length === 0 ? '' : `, the first of them ${failures[0]}`;
  return (
    `${tookMs.length}, ${failures.length} failed${failed}; ` +
    `median ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)} ms`
  );
}

/** Reads a line from `lists/turns.cjs`; 0 for any other line. */
function turnMs(line: string): readonly [byClock: number, withCore: number] {
  const found = /^longest turn ([\d.]+) ms, with a core ([\d.]+) ms$/.exec(line);
  return [Number(found?.[1] ?? 0), Number(found?.[2] ?? 0)];
}

function tell(line: string): void {
  process.stdout.write(`${line}\n`);
}

build();
const consul = pathOr("Consul's figures", benchConsulPeer());
for (const [at, multiplier] of MULTIPLIERS.entries()) {
  process.env['NODE_OPTIONS'] = `--require ${TURNS}`;
  await measure('mobius', 71 + at, multiplier, ourServer);
  delete process.env['NODE_OPTIONS'];
  if (consul === null) continue;
  await measure('consul', 81 + at, multiplier, (folder, name, more) => {
    return consulServer(consul, folder, name, more);
  });
}
