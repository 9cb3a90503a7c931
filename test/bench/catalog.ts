/**
 * Measures what one change costs a server with a large catalog, for each kind of watcher. With
 * `CONSUL_BIN_NEW` Consul is measured too, and with `MOBIUS_BENCH_OTHER` another build, in turns.
 *
 *     npm run bench -- catalog [--nodes 5000] [--samples 5] [--warm 3] [--only TEXT]
 *
 * A figure is the median of the samples. Before them, each server gets the same changes for `--warm`
 * seconds, and at least one sample of them. `--only` selects the rows whose name contains the text.
 */

import { Resolver } from 'node:dns/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { newerConsulPeer, pathOr } from '../interop/peers/find.ts';
import { pause, startCommand, temporaryFolder } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { consulServer, HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { LARGE_SERVICE, LargeCatalog } from './catalog/large.ts';
import { catalogRows, type Row, smallServicesRow } from './catalog/rows.ts';
import { Watchers } from './catalog/watchers.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';

const GROUP = 93;
const LEADER_LIMIT_MS = 60_000;
const DNS_PORT = 8600;
/** Time for the last watchers to send their next query. */
const SETTLE_MS = 50;
/** Changes that are written at the same time when their rate is measured. */
const AT_ONCE = 20;
const TURNS = fileURLToPath(new URL('lists/turns.cjs', import.meta.url));

const BARE = fileURLToPath(new URL('catalog/bare.cjs', import.meta.url));

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '5000' },
    samples: { type: 'string', default: '5' },
    warm: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
  },
});
const catalog = new LargeCatalog(Number(values.nodes));

/** A server with the watchers of one row. */
class Watched {
  readonly server: HttpServer;
  readonly #row: Row;
  readonly #watchers: Watchers;
  readonly #resolver = new Resolver();
  #answers: number;
  /** Of all rows, so that each write differs from the one before. */
  static #changes = 0;

  constructor(server: HttpServer, row: Row) {
    this.server = server;
    this.#row = row;
    this.#watchers = new Watchers(server.name.host, row.paths);
    this.#answers = row.paths.length;
    this.#resolver.setServers([`${server.name.host}:${DNS_PORT}`]);
  }

  /** Writes `count` changes at once, and waits until their watchers have them. */
  async change(count: number): Promise<void> {
    await this.#watchers.answered(this.#answers);
    await Promise.all(Array.from({ length: count }, () => this.#write()));
    this.#answers += count * this.#row.woken;
    await this.#watchers.answered(this.#answers);
    if (this.#row.dns) await this.#resolver.resolve4(`${LARGE_SERVICE}.service.consul`);
  }

  close(): void {
    this.#watchers.close();
  }

  async #write(): Promise<void> {
    Watched.#changes += 1;
    const body = JSON.stringify([this.#row.change(Watched.#changes)]);
    const { status, text } = await this.server.ask('/v1/txn', body);
    if (status !== 200) throw new Error(`a change was answered ${status} ${text}`);
  }
}

async function cpuMsOfChange(watched: Watched, { changes }: Row): Promise<number> {
  const pid = watched.server.pid as number;
  await pause(SETTLE_MS);
  const before = cpuNs(pid);
  for (let left = changes; left > 0; left--) await watched.change(1);
  return (cpuNs(pid) - before) / 1e6 / changes;
}

/** No two changes are merged: each watcher gets an answer for each change of its service. */
async function changesInSecond(watched: Watched, { paths, woken }: Row): Promise<number> {
  const [atOnce, rounds] = [Math.min(AT_ONCE, paths.length / woken), 25];
  const beganAt = performance.now();
  for (let left = rounds; left > 0; left--) await watched.change(atOnce);
  return (rounds * atOnce * 1_000) / (performance.now() - beganAt);
}

async function medians(
  servers: readonly HttpServer[],
  row: Row,
  sample: (watched: Watched, row: Row) => Promise<number>,
): Promise<readonly number[]> {
  const all = servers.map((server) => ({
    watched: new Watched(server, row),
    found: [] as number[],
  }));
  for (const { watched } of all) {
    const warmAtMs = performance.now() + Number(values.warm) * 1_000;
    while (performance.now() < warmAtMs) await watched.change(1);
  }
  for (let round = 0; round <= Number(values.samples); round++) {
    for (const { watched, found } of all) found.push(await sample(watched, row));
  }
  for (const { watched } of all) watched.close();
  return all.map(({ found }) => {
    const sorted = found.slice(1).sort((a, b) => a - b);
    return sorted[Math.floor(sorted.length / 2)] ?? 0;
  });
}

/** In a run of its own, because measuring turns takes CPU time. It includes the first answers. */
async function longestTurnMs(server: HttpServer, row: Row): Promise<number> {
  const from = server.lines.length;
  const watched = new Watched(server, row);
  for (let left = Math.max(row.changes, 5); left > 0; left--) await watched.change(1);
  watched.close();
  // The server reports once a second.
  await pause(1_100);
  const turns = server.lines.slice(from).map((line) => /with a core ([\d.]+) ms$/.exec(line)?.[1]);
  return Math.max(...turns.map((ms) => Number(ms ?? 0)));
}

function tell(...cells: readonly (string | number)[]): void {
  const texts = cells.map((cell) =>
    typeof cell === 'string' ? cell : cell.toFixed(cell < 10 ? 2 : 0),
  );
  process.stdout.write(`| ${texts.join(' | ')} |\n`);
}

async function measure(programs: ReadonlyMap<string, HttpServer>, bare: HttpServer): Promise<void> {
  bare.up();
  const servers = [...programs.values()];
  const [ours] = servers as [HttpServer];
  for (const server of servers) {
    server.up();
    await leaderOf([server], LEADER_LIMIT_MS);
    await catalog.fill(server);
  }
  const rows = catalogRows(catalog).filter(({ name }) => name.includes(values.only));
  tell(`CPU ms for one change, ${catalog.nodes} nodes`, ...programs.keys(), 'bare Node');
  for (const row of rows) {
    tell(row.name, ...(await medians(row.bare ? [...servers, bare] : servers, row, cpuMsOfChange)));
  }
  const small = smallServicesRow(catalog);
  if (small.name.includes(values.only)) {
    tell(`Changes a second: ${small.name}`, ...(await medians(servers, small, changesInSecond)));
  }
  tell('Resident MiB at the end', ...servers.map(({ pid }) => residentMib(pid as number)));
  await Promise.all(servers.map((server) => server.kill()));
  process.env['NODE_OPTIONS'] = `--require ${TURNS}`;
  ours.up();
  await leaderOf([ours], LEADER_LIMIT_MS);
  // The reports of its start must have passed.
  await ours.put('restored', 'x', LEADER_LIMIT_MS);
  await pause(2_000);
  tell('Longest turn, ms', 'mobius');
  for (const row of rows) tell(row.name, await longestTurnMs(ours, row));
}

build();
const folder = temporaryFolder();
const settings = {
  bootstrap: true,
  log_level: 'warn',
  performance: { raft_multiplier: 1 },
  limits: { http_max_conns_per_client: 2_000 },
  ports: { dns: DNS_PORT },
};
const programs = new Map([['mobius', ourServer(folder.path, serverName(GROUP, 1), settings)]]);
const other = process.env['MOBIUS_BENCH_OTHER'];
if (other !== undefined) {
  programs.set('other build', ourServer(folder.path, serverName(GROUP, 2), settings, other));
}
const consul = pathOr("Consul's figures", newerConsulPeer());
if (consul !== null) {
  programs.set('Consul', consulServer(consul, folder.path, serverName(GROUP, 3), settings));
}
const bareName = serverName(GROUP, 4);
const bare = new HttpServer(bareName, () =>
  startCommand(process.execPath, [BARE, bareName.host, `${folder.path}/bare.log`]),
);
try {
  await measure(programs, bare);
} finally {
  await Promise.all([...programs.values(), bare].map((server) => server.kill()));
  folder.remove();
}
