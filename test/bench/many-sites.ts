/**
 * What one hub carries: three real servers with two gateways, and hundreds of stand-ins for untrusted
 * sites, each with an open call. The leader hands over, and is then killed. It fails unless all sites are
 * back within a minute, no call has ended, and no further election has followed.
 *
 *     npm run bench -- many-sites [--sites 500]
 */

import { once } from 'node:events';
import { createServer } from 'node:net';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { readInvitation } from '../../src/federation/joining/invitation.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { setup as build } from '../interop/build.ts';
import { killProgram, NETWORK, type Program, pause, until } from '../interop/program.ts';
import { Hosts, READY_MS } from '../interop/started-nodes.ts';
import { clientHello } from '../support/protocols/client-hello.ts';
import { cpuNs, residentMib } from './gossip/usage.ts';
import { StandIn } from './sites/stand-in.ts';

const { values } = parseArgs({ options: { sites: { type: 'string', default: '500' } } });
const SERVICE_PORT = 19_060;
const JOINS_AT_ONCE = 8;
const ADDRESSES = [1, 2, 3].map((number) => `${NETWORK}.${60 + number}.1`);
const [FIRST = '', , LAST = ''] = ADDRESSES;
const GATEWAYS = ADDRESSES.slice(0, 2).map((address) => `${address}:8443`);
const [hosts, world] = [new Hosts(), createNodeWorld()];
const hub = hosts.host('hub-1');
const sites = Array.from(
  { length: Number(values.sites) },
  (_, at) => new StandIn(world, `shop-${at}`),
);

// biome-ignore lint/suspicious/noExplicitAny: each route has its own JSON
async function ask(method: string, path: string, body?: unknown, address = FIRST): Promise<any> {
  const headers = { 'X-Consul-Token': hub.managementToken() };
  const sent = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
  const answer = await fetch(`http://${address}:8500/v1/${path}`, sent);
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text || 'null');
}

const readTerm = async (): Promise<number> =>
  Number((await ask('GET', 'agent/self')).Stats.raft.term);
const findLeader = async (): Promise<number> =>
  ADDRESSES.indexOf((await ask('GET', 'status/leader')).split(':')[0]);
const countBack = (sinceMs: number): number =>
  sites.filter(({ onlineAtMs }) => Math.min(...Object.values(onlineAtMs)) > sinceMs).length;

async function startHub(): Promise<readonly Program[]> {
  const servers = [
    await hub.start(`-datacenter=hub -address=${FIRST} -wan-address=${GATEWAYS[0]} -node=hub-1`),
  ];
  for (const at of [1, 2]) {
    const invitation = await hub.output(`federation invite -server hub-${at + 1}`);
    const gateway = GATEWAYS[at] ? ` -wan-address=${GATEWAYS[at]}` : '';
    servers.push(
      await hosts
        .host(`hub-${at + 1}`)
        .start(`-join=${invitation} -address=${ADDRESSES[at]}${gateway}`),
    );
  }
  await until(
    'three voters',
    READY_MS,
    async () => (await hub.output('operator raft list-peers')).match(/true/g)?.length === 3,
  );
  return servers;
}

async function joinSites(): Promise<void> {
  const waiting = sites.values();
  const joinNext = async (): Promise<void> => {
  for (const site of waiting) {
    const { Invitation } = await ask(
      'PUT',
      `operator/federation/invitations?kind=site&name=${site.name}`,
    );
    await site.join(readInvitation(Invitation), GATEWAYS);
  }
  };
  await Promise.all(Array.from({ length: JOINS_AT_ONCE }, joinNext));
  console.log(`${sites.length} sites have joined.`);
  for (const site of sites) void site.keepLink();
  await until('all links', 5 * READY_MS, () => countBack(0) === sites.length);
  console.log('All have their links.\n');
  await ask('PUT', 'agent/service/register', {
    Name: 'echo',
    Address: FIRST,
    Port: SERVICE_PORT,
    Connect: { Native: true },
  });
  const Consumers = sites.map(({ name }) => ({ Peer: name }));
  await ask('PUT', 'config', {
    Kind: 'exported-services',
    Name: 'default',
    Services: [{ Name: 'echo', Consumers }],
  });
  // The gateways read the new routes.
  await pause(10_000);
  const { TrustDomain } = await ask('GET', 'connect/ca/roots');
  for (const site of sites)
    await site.beginCall(
      await clientHello(`echo.default.default.${site.name}.external.${TrustDomain}`),
    );
}

async function printElection(
  title: string,
  servers: readonly Program[],
  cause: () => Promise<unknown>,
) {
  const pids = servers.map(({ child }) => child.pid ?? 0);
  const [before, usedNs, beganMs] = [await findLeader(), pids.map(cpuNs), performance.now()];
  await cause();
  await until('a new leader', READY_MS, async () => ![before, -1].includes(await findLeader()));
  const [leader, term] = [await findLeader(), await readTerm()];
  let slowestMs = 0;
  while (countBack(beganMs) < sites.length && performance.now() < beganMs + READY_MS) {
    const atMs = performance.now();
    await ask('PUT', 'kv/probe', 1);
    slowestMs = Math.max(slowestMs, performance.now() - atMs);
    await pause(250);
  }
  const [backMs, pid] = [performance.now() - beganMs, pids[leader] ?? 0];
  const eachMs = (cpuNs(pid) - (usedNs[leader] ?? 0)) / 1e6 / sites.length;
  await until('all answers', READY_MS, () =>
    sites.every(({ call }) => !call.isOpen || call.sent === call.echoed),
  );
  const [ended, further] = [
    sites.filter(({ call }) => !call.isOpen).length,
    (await readTerm()) - term,
  ];
  const online = (await ask('GET', 'operator/federation/sites')).filter(
    ({ State }: { State: string }) => State === 'online',
  );
  const figures = [backMs / 1000, eachMs, slowestMs, residentMib(pid)].map((one) => one.toFixed(0));
  console.log(`| ${[title, online.length, ...figures, ended, further].join(' | ')} |`);
  if (backMs > 60_000 || ended + further > 0 || online.length < sites.length) process.exitCode = 1;
}

build();
try {
  await once(
    createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(SERVICE_PORT, FIRST),
    'listening',
  );
  const servers = await startHub();
  await joinSites();
  setInterval(() => {
    for (const site of sites) site.send();
  }, 5_000);
  console.log(
    `| An election with ${sites.length} sites | Online | All back, s | CPU of the leader for each, ms | Slowest write, ms | Leader, MiB | Calls ended | Further elections |`,
  );
  console.log(`| --- |${' ---: |'.repeat(7)}`);
  // The server without a gateway must lead when it is killed, or the calls through it would end.
  const { Servers } = await ask('GET', 'operator/raft/configuration');
  const { ID } = Servers.find(({ Address }: { Address: string }) => Address.startsWith(`${LAST}:`));
  await printElection('the leader hands over', servers, () =>
    ask('POST', `operator/raft/transfer-leader?id=${ID}`),
  );
  await printElection('the leader is killed', servers, () => killProgram(servers[2] as Program));
  console.log(`\nLoad: ${loadavg()[0]?.toFixed(1)}`);
} finally {
  await hosts.close();
}
process.exit();
