/**
 * Three servers with TLS, and stand-ins for their client agents. A follower is killed, and all agents
 * move to the leader, 200 at a time. Then it is started again, and all return to it. With
 * `CONSUL_BIN_NEW` Consul is measured too. The limit of open files must exceed the number of agents.
 *
 *     npm run bench -- returning-agents
 *
 * `MOBIUS_BENCH_AGENTS` (default 5000) is the number of agents, `MOBIUS_BENCH_WATCHES` (default 3) that
 * of the blocking queries of each, `MOBIUS_BENCH_SAMPLES` (default 5) that of the runs of each program.
 * `MOBIUS_BENCH_MOVE=0` leaves out the move: the follower is started again at once.
 * `MOBIUS_BENCH_NODE_OPTIONS` are for our servers, such as `--max-old-space-size=256`.
 */

import { NETWORK, pause, temporaryFolder, until } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { type HttpServer, serverName } from '../interop/raft-server.ts';
import { StandInAgents } from './crowds/agents.ts';
import { StandInMembers } from './crowds/members.ts';
import {
  allRegistered,
  compare,
  type Sample,
  type Starter,
  tlsSettings,
  watchTurns,
} from './crowds/table.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';

const AGENTS = Number(process.env['MOBIUS_BENCH_AGENTS'] ?? 5_000);
const WATCHES = Number(process.env['MOBIUS_BENCH_WATCHES'] ?? 3);
const MOVES = process.env['MOBIUS_BENCH_MOVE'] !== '0';
const MEMBERS_HOST = `${NETWORK}.62.200`;
const LIMIT_MS = 180_000;
/** For the last watches to begin. */
const SETTLE_MS = 1_000;

async function sample(starter: Starter): Promise<Sample> {
  const temporary = temporaryFolder();
  const names = [1, 2, 3].map((number) => serverName(62, number));
  const settings = {
    bootstrap_expect: 3,
    retry_join: names.map(({ host }) => host),
    retry_interval: '1s',
    log_level: 'warn',
    ...tlsSettings(temporary.path, 'server.dc1.consul'),
  };
  const servers = names.map((name) => starter(temporary.path, name, settings));
  const members = new StandInMembers(MEMBERS_HOST, AGENTS);
  const agents = new StandInAgents(AGENTS, WATCHES);
  try {
    await members.open();
    for (const server of servers) server.up();
    const leader = (await leaderOf(servers, LIMIT_MS)) as HttpServer;
    const follower = servers.find((server) => server !== leader) as HttpServer;
    for (const server of servers) await members.exchange(server.name.host, 'join');
    await allRegistered(leader, AGENTS);
    await agents.register(leader.name.host, MEMBERS_HOST);
    const { term } = await leader.standing();
    await follower.kill();
    const moved = MOVES ? await storm(agents, leader, 'All move to the leader') : {};
    agents.disconnect();
    follower.up();
    await until('the restart', LIMIT_MS, async () => (await follower.standing()).state !== '');
    const returned = await storm(agents, follower, 'All return to the restarted server');
    const after = await (await leaderOf(servers, LIMIT_MS)).standing();
    return { ...moved, ...returned, Elections: after.term - term };
  } finally {
    for (const { fallen } of servers) if (fallen !== undefined) process.stderr.write(`${fallen}\n`);
    agents.disconnect();
    members.close();
    await Promise.all(servers.map((server) => server.kill()));
    temporary.remove();
  }
}

async function storm(agents: StandInAgents, server: HttpServer, title: string): Promise<Sample> {
  const pid = server.pid ?? 0;
  const longest = await watchTurns(server);
  const { retries, refusedWatches } = agents;
  const [beganMs, beganNs, ownNs] = [performance.now(), cpuNs(pid), cpuNs(process.pid)];
  await agents.returnTo(server.name.host, LIMIT_MS);
  const tookS = (performance.now() - beganMs) / 1_000;
  process.stderr.write(`${title}: ${tookS.toFixed(1)} s\n`);
  await pause(SETTLE_MS);
  return {
    [`${title}: seconds until all are served`]: tookS,
    [`${title}: CPU s`]: (cpuNs(pid) - beganNs) / 1e9,
    // They share one thread, which limits the time of any server.
    [`${title}: CPU s of the stand-ins`]: (cpuNs(process.pid) - ownNs) / 1e9,
    [`${title}: resident MiB`]: residentMib(pid),
    [`${title}: attempts that failed`]: agents.retries - retries,
    [`${title}: watches that were refused`]: agents.refusedWatches - refusedWatches,
    [`${title}: longest turn, ms`]: await longest(),
  };
}

await compare(`${AGENTS} agents with ${WATCHES} watches each`, sample);
