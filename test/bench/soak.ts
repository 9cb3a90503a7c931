/**
 * An hour of mixed load on three servers with default settings, 5,000 nodes of ten instances each,
 * and as many stand-ins in the gossip pool. Each second ten checks change, a node and a key replace
 * older ones under new names, a member fails or returns, and DNS is asked. 570 watchers follow this.
 * Each minute they move to the next server, with filters that nobody has sent before.
 *
 *     npm run bench -- soak [--minutes 60] [--nodes 5000]
 *
 * The exit code is 1 after an election or a failed request, or if a live heap grows by a tenth in the
 * last two thirds of the time. In the first third, caches and tombstones reach their size.
 */

import { Resolver } from 'node:dns/promises';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { NETWORK, pause, temporaryFolder } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { type HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { LARGE_SERVICE, LargeCatalog, nodeName, TAGS } from './catalog/large.ts';
import { smallServicesRow } from './catalog/rows.ts';
import { Watchers } from './catalog/watchers.ts';
import { StandInMembers } from './crowds/members.ts';
import { allRegistered } from './crowds/table.ts';
import { residentMib } from './gossip/usage.ts';
import { watchHeaps } from './waits/live-heap.ts';

const GROUP = 63;
const DNS_PORT = 8600;
const LEADER_LIMIT_MS = 120_000;
const ROWS = 6;
const CHECKS_A_SECOND = 10;
/** Seconds for which a passing node or key stays. */
const STAY = 100;
const FILTERS = 20;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    nodes: { type: 'string', default: '5000' },
  },
});
const catalog = new LargeCatalog(Number(values.nodes));
const small = smallServicesRow(catalog);
const members = new StandInMembers(`${NETWORK}.${GROUP}.200`, catalog.nodes);
const folder = temporaryFolder();
const names = [1, 2, 3].map((number) => serverName(GROUP, number));
const settings = {
  bootstrap_expect: 3,
  retry_join: names.map(({ host }) => host),
  retry_interval: '1s',
  log_level: 'warn',
  limits: { http_max_conns_per_client: 2_000 },
  ports: { dns: DNS_PORT },
};
const servers = names.map((name) => ourServer(folder.path, name, settings));
const serverOf = (turn: number) => servers[turn % servers.length] as HttpServer;
const say = (...cells: readonly unknown[]) => process.stdout.write(`| ${cells.join(' | ')} |\n`);
let failures = 0;

function failed(error: unknown): void {
  failures += 1;
  process.stderr.write(`${error}\n`);
}

function watchersOf(minute: number): Watchers {
  const large = `/v1/health/service/${LARGE_SERVICE}?`;
  const filters = Array.from({ length: FILTERS }, (_, at) => {
    const filter = `Node.Node == "${nodeName(at)}" and Service.Port != ${minute}`;
    return `${large}filter=${encodeURIComponent(filter)}`;
  });
  const tags = Array.from({ length: TAGS }, (_, at) => `${large}tag=tag-${at}`);
  const paths = [...small.paths, ...filters, ...tags].map((path) => `${path}&stale`);
  return new Watchers(serverOf(minute).name.host, paths);
}

function churn(second: number): readonly object[] {
  const [Node, gone] = [`passing-${second}`, `passing-${second - STAY}`];
  return [
    { Node: { Verb: 'set', Node: { Node, Address: '10.1.0.1' } } },
    { Service: { Verb: 'set', Node, Service: { ID: Node, Service: Node, Port: 80 } } },
    { KV: { Verb: 'set', Key: Node, Value: btoa(Node) } },
    { Node: { Verb: 'delete', Node: { Node: gone } } },
    { KV: { Verb: 'delete', Key: gone } },
  ];
}

async function load(second: number): Promise<void> {
  const server = serverOf(second);
  const write = async (operations: readonly object[]): Promise<void> => {
    const { status, text } = await server.ask('/v1/txn', JSON.stringify(operations));
    if (status !== 200) failed(`a write was answered ${status} ${text}`);
  };
  members.toggle(server.name.host, (second >> 1) % catalog.nodes);
  await write(churn(second));
  for (let at = 0; at < CHECKS_A_SECOND; at++) {
    await write([small.change(second * CHECKS_A_SECOND + at)]);
  }
  if (second % 10 === 0) await write([catalog.setCheck({ node: 0, slot: 0 }, second)]);
  const resolver = new Resolver();
  resolver.setServers([`${server.name.host}:${DNS_PORT}`]);
  await resolver.resolve4(`${LARGE_SERVICE}.service.consul`).catch(failed);
}

async function soak(): Promise<boolean> {
  const liveHeapMib = watchHeaps(folder.path);
  await members.open();
  for (const server of servers) server.up();
  const leader = (await leaderOf(servers, LEADER_LIMIT_MS)) as HttpServer;
  for (const { host } of names) await members.exchange(host, 'join');
  await allRegistered(leader, catalog.nodes);
  await catalog.fill(leader);
  const pids = servers.map(({ pid }) => pid as number);
  const { term } = await leader.standing();
  const [heaps, beganMs] = [[] as number[][], performance.now()];
  const minutes = () => (performance.now() - beganMs) / 60_000;
  let [second, minute, watchers] = [0, 0, watchersOf(0)];
  say('Minutes', 'Rounds', 'Live heaps, MiB', 'Resident, MiB', 'Elections', 'Failed requests');
  while (heaps.length < ROWS) {
    await Promise.all([load(second++), pause(1_000)]);
    if (minutes() >= minute + 1) {
      await watchers.answered(0).catch(failed);
      watchers.close();
      watchers = watchersOf(++minute);
    }
    if (minutes() < ((heaps.length + 1) * Number(values.minutes)) / ROWS) continue;
    const live = await Promise.all(pids.map(liveHeapMib));
    heaps.push(live);
    const sizes = [live, pids.map(residentMib)].map((all) => all.map(Math.round).join(', '));
    say(minute, second, ...sizes, (await leader.standing()).term - term, failures);
  }
  watchers.close();
  const [early = [], last = []] = [heaps[ROWS / 3 - 1], heaps.at(-1)];
  const isFlat = last.every((mib, at) => mib < 1.1 * (early[at] ?? 0));
  return isFlat && failures === 0 && (await leader.standing()).term === term;
}

build();
try {
  process.exitCode = (await soak()) ? 0 : 1;
} finally {
  for (const { fallen } of servers) if (fallen !== undefined) process.stderr.write(`${fallen}\n`);
  members.close();
  await Promise.all(servers.map((server) => server.kill()));
  folder.remove();
}
