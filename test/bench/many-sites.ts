/**
 * What one hub carries: how soon its untrusted sites are back after an election, and what they cost it
 * while they are idle. The hub has three real servers, two of them with a gateway, and its fleet's file gives all
 * sites a service. One site is real, and keeps sessions with that service. The others are stand-ins.
 *
 *     npm run bench -- many-sites [--sites 500] [--seconds 60]
 */

import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { killProgram, NETWORK, type Program, pause, until } from '../interop/program.ts';
import { Hosts, READY_MS } from '../interop/started-nodes.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';
import { joinStandIns } from './sites/stand-in.ts';

const { values } = parseArgs({
  options: {
    sites: { type: 'string', default: '500' },
    seconds: { type: 'string', default: '60' },
  },
});
const [SITES, SECONDS] = [Number(values.sites), Number(values.seconds)];
const [SERVICE_PORT, REACH_PORT, SESSIONS, GATEWAYS] = [19_060, 19_061, 20, 2];
const RETURN_LIMIT_MS = 300_000;
const hosts = new Hosts();
const service = createServer((socket) => socket.on('error', () => {}).pipe(socket));
const addressOf = (number: number): string => `${NETWORK}.${80 + number}.1`;
const servers: Program[] = [];
let token = '';

/** Asks the first server, which is never the one that is killed. */
async function ask<Answer>(method: string, path: string, body?: unknown): Promise<Answer> {
  const sent = { method, headers: { 'X-Consul-Token': token }, body: JSON.stringify(body) };
  const answer = await fetch(`http://${addressOf(0)}:8500/v1/${path}`, sent);
  if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`);
  return JSON.parse((await answer.text()) || 'null');
}

/** The number of the server that leads; -1 if there is none. */
async function findLeader(): Promise<number> {
  const leader = await ask<string>('GET', 'status/leader');
  return [0, 1, 2].findIndex((one) => leader === `${addressOf(one)}:8300`);
}

async function readTerm(): Promise<number> {
  type Self = { Stats: { raft: { term: string } } };
  return Number((await ask<Self>('GET', 'agent/self')).Stats.raft.term);
}

async function handOverTo(number: number): Promise<void> {
  type Voters = { Servers: { ID: string; Address: string }[] };
  const { Servers } = await ask<Voters>('GET', 'operator/raft/configuration');
  const id = Servers.find(({ Address }) => Address === `${addressOf(number)}:8300`)?.ID;
  await until(`the lead of server ${number}`, READY_MS, async () => {
    // A server that does not vote yet is asked again.
    await ask('POST', `operator/raft/transfer-leader?id=${id}`).catch(() => pause(1_000));
    return (await findLeader()) === number;
  });
}

/** A site counts if it has its link, has reported, and has the stream of its peering. */
async function countOnline(): Promise<number> {
  const sites = await ask<{ State: string; Healthy: boolean }[]>(
    'GET',
    'operator/federation/sites',
  );
  type Peering = { State: string; StreamStatus: { LastReceive: string | null } };
  const peerings = await ask<Peering[]>('GET', 'peerings');
  return Math.min(
    sites.filter(({ State, Healthy }) => State === 'online' && Healthy).length,
    peerings.filter(({ State, StreamStatus }) => State === 'ACTIVE' && StreamStatus.LastReceive)
      .length,
  );
}

async function untilAllOnline(): Promise<void> {
  let online = 0;
  const areOnline = async (): Promise<boolean> => {
    await pause(2_000);
    // Without a leader, no site is online.
    online = await countOnline().catch(() => 0);
    return online === SITES;
  };
  await until('all sites', RETURN_LIMIT_MS, areOnline).catch((cause: unknown) => {
    throw new Error(`only ${online} of ${SITES} sites are online`, { cause });
  });
}

/** A connection of the real site that sends a line ten times a second. */
async function openSession() {
  const socket = connect(REACH_PORT, '127.0.0.1').on('error', () => {});
  const session = { isOpen: true, heardAtMs: performance.now(), longestMs: 0 };
  const timer = setInterval(() => socket.write('ping\n'), 100).unref();
  socket.unref().on('data', () => {
    session.longestMs = Math.max(session.longestMs, performance.now() - session.heardAtMs);
    session.heardAtMs = performance.now();
  });
  socket.on('close', () => {
    clearInterval(timer);
    session.isOpen = false;
  });
  await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
  return session;
}

function listFamily(pid: number): readonly number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (task) => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? [],
  );
  return [pid, ...children.flatMap((child) => listFamily(Number(child)))];
}

/** The CPU time in ms a second and the resident MiB of each server, with its children. */
async function measureIdle() {
  const sum = (read: (pid: number) => number) =>
    servers.map(({ child }) => listFamily(child.pid ?? 0).reduce((all, pid) => all + read(pid), 0));
  const before = sum(cpuNs);
  await pause(SECONDS * 1_000);
  const cpu = sum(cpuNs).map((ns, at) => (ns - (before[at] ?? 0)) / 1e6 / SECONDS);
  return { cpu, mib: sum(residentMib) };
}

const row = (...cells: readonly (string | number)[]): void =>
  console.log(
    `| ${cells.map((one) => (typeof one === 'number' ? one.toFixed(1) : one)).join(' | ')} |`,
  );

build();
try {
  await once(service.listen(SERVICE_PORT, '127.0.0.1'), 'listening');
  const first = hosts.host('hub-0');
  for (const number of [0, 1, 2]) {
    const [name, address] = [`hub-${number}`, addressOf(number)];
    const origin = number
      ? `-join=${await first.output(`federation invite -server ${name}`)}`
      : '-datacenter=hub';
    const gateway = number < GATEWAYS ? ` -wan-address=${address}:8443` : '';
    const host = number ? hosts.host(name) : first;
    servers.push(await host.start(`${origin} -node=${name} -address=${address}${gateway}`));
  }
  token = first.managementToken();
  const shop = hosts.host('shop');
  const invitation = await first.output('federation invite -untrusted shop-0');
  await shop.start(`-join=${invitation} -address=${addressOf(3)}`);

  const beganMs = performance.now();
  const names = Array.from({ length: SITES - 1 }, (_, at) => `shop-${at + 1}`);
  const standIns = await joinStandIns(names, async (name) => {
    const path = `operator/federation/invitations?kind=site&name=${name}`;
    return (await ask<{ Invitation: string }>('PUT', path)).Invitation;
  });
  const joinMs = (performance.now() - beganMs) / names.length;
  const fleet = `hub = "hub"
    group "shops" { sites = ${JSON.stringify(['shop-0', ...names])} }
    service "stock" { allow = ["till@shop-*"] }`;
  writeFileSync(`${first.folder}/fleet.hcl`, fleet);
  await first.output(`expose stock ${SERVICE_PORT}`);
  await first.output('apply -yes fleet.hcl');
  await shop.output(`reach -as=till stock.hub ${REACH_PORT}`);
  await untilAllOnline();
  await until('all tunnels', READY_MS, () =>
    standIns.every(({ workingTunnels }) => workingTunnels === GATEWAYS),
  );
  console.log(`${SITES} sites have joined, one every ${joinMs.toFixed(0)} ms.\n`);

  await handOverTo(0);
  await untilAllOnline();
  const { cpu, mib } = await measureIdle();
  row('Idle, with children', 'Leader with a gateway', 'Follower with one', 'Follower without');
  row('---', '---:', '---:', '---:');
  row('CPU, ms a second', ...cpu);
  row('Resident MiB', ...mib);

  await until('a call', READY_MS, async () => (await openSession()).isOpen);
  const sessions = await Promise.all(Array.from({ length: SESSIONS }, openSession));
  console.log('');
  row(
    'Election',
    'All online after, s',
    'Terms',
    'Tunnels lost',
    'Sessions ended',
    'Longest wait, s',
  );
  row('---', '---:', '---:', '---:', '---:', '---:');
  const countLost = () => standIns.reduce((all, { lostTunnels }) => all + lostTunnels, 0);
  const elections = {
    'the leader hands over': () => handOverTo(2),
    'the leader is killed': async () => {
      if (servers[2]) await killProgram(servers[2]);
      await until('a new leader', READY_MS, async () => [0, 1].includes(await findLeader()));
    },
  };
  for (const [title, elect] of Object.entries(elections)) {
    const [term, lost, electedMs] = [await readTerm(), countLost(), performance.now()];
    for (const session of sessions) session.longestMs = 0;
    await elect();
    await untilAllOnline();
    const seconds = (performance.now() - electedMs) / 1_000;
    await pause(10_000);
    const ended = sessions.filter(({ isOpen }) => !isOpen).length;
    const waits = sessions.map((one) => Math.max(one.longestMs, performance.now() - one.heardAtMs));
    const counts = [(await readTerm()) - term, countLost() - lost, ended].map(String);
    row(title, seconds, ...counts, Math.max(...waits) / 1_000);
  }
  console.log(`\nLoad: ${loadavg()[0]?.toFixed(1)}`);
} catch (error) {
  console.error(error, servers.map(({ lines }) => lines.slice(-10).join('\n')).join('\n\n'));
  process.exitCode = 1;
} finally {
  await hosts.close();
}
// The stand-ins would dial for ever.
process.exit();
