/**
 * Datacenters of one server and one built-in gateway each, which nobody asks anything. With
 * `CONSUL_BIN_NEW` a federation of Consul's servers runs beside ours, behind the same kind of gateway.
 *
 *     npm run bench -- idle-federation
 *
 * `--minutes 10` is how long they are left alone before the last measurement, `--seconds 60` how long
 * one lasts, and `--datacenters 10` their number. Figures are medians of the secondaries' servers.
 */

import { randomBytes } from 'node:crypto';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { newerConsulPeer, pathOr } from '../interop/peers/find.ts';
import {
  killProgram,
  NETWORK,
  type Program,
  pause,
  startProgram,
  temporaryFolder,
  until,
} from '../interop/program.ts';
import { consulServer, type HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { printRatios, type Sample, type Starter, tlsSettings } from './crowds/table.ts';
import { cpuNs, residentMib, wakeUps } from './gossip/usage.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    seconds: { type: 'string', default: '60' },
    datacenters: { type: 'string', default: '10' },
  },
});
const DATACENTERS = Number(values.datacenters);
const SECONDS = Number(values.seconds);
const IDLE_MS = Number(values.minutes) * 60_000;
/** A Consul server whose first WAN join came too early retries only after a minute. */
const STAND_LIMIT_MS = 180_000;
const ALIVE = 1;

const temporary = temporaryFolder();
const gateways: Program[] = [];
const federations: (readonly HttpServer[])[] = [];

const gatewayOf = (group: number): string => `${NETWORK}.${group}.100:8443`;

/** Starts a federation whose addresses begin at group `first`. Its first server is the primary's. */
async function start(first: number, starter: Starter): Promise<void> {
  const encrypt = randomBytes(32).toString('base64');
  const servers = Array.from({ length: DATACENTERS }, (_, at) => {
    const name = serverName(first + at, 1);
    const datacenter = `dc${at + 1}`;
    const domain = `server.${datacenter}.consul`;
    return starter(temporary.path, name, {
      bootstrap_expect: 1,
      datacenter,
      primary_datacenter: 'dc1',
      encrypt,
      connect: { enabled: true, enable_mesh_gateway_wan_federation: true },
      ...(at > 0 && { primary_gateways: [gatewayOf(first)] }),
      ...tlsSettings(temporary.path, `${name.node}.${domain}`, domain),
    });
  });
  federations.push(servers);
  for (const [at, server] of servers.entries()) {
    server.up();
    const answers = async () => (await server.ask('/v1/agent/self')).status === 200;
    await until(`the start of ${server.name.node}`, STAND_LIMIT_MS, answers);
    const address = gatewayOf(first + at);
    gateways.push(
      startProgram([
        ...['connect', 'gateway', '-gateway=mesh', '-register', '-expose-servers'],
        `-http-addr=${server.name.host}:8500`,
        `-address=${address}`,
        `-wan-address=${address}`,
      ]),
    );
  }
}

/** Whether a server sees all servers alive, and has an answer from each. */
async function reachesAll(server: HttpServer): Promise<boolean> {
  const { status, text } = await server.ask('/v1/agent/members?wan=1');
  const members: readonly { Status: number }[] = status === 200 ? JSON.parse(text) : [];
  if (members.filter(({ Status }) => Status === ALIVE).length < DATACENTERS) return false;
  for (let dc = 1; dc <= DATACENTERS; dc++) {
    if ((await server.ask(`/v1/catalog/nodes?dc=dc${dc}`)).status !== 200) return false;
  }
  return true;
}

async function allStand(): Promise<void> {
  for (const server of federations.flat()) {
    await until(`${server.name.node} reaches all`, STAND_LIMIT_MS, () => reachesAll(server));
  }
}

async function idleCost({ pid = 0 }: HttpServer): Promise<Sample> {
  const [beganNs, woken] = [cpuNs(pid), wakeUps(pid)];
  await pause(SECONDS * 1_000);
  return {
    'CPU ms a second': (cpuNs(pid) - beganNs) / 1e6 / SECONDS,
    'Wake-ups a second': (wakeUps(pid) - woken) / SECONDS,
    'Resident MiB': residentMib(pid),
  };
}

async function measure(when: string): Promise<void> {
  const [ours = [], theirs = []] = await Promise.all(
    federations.map((servers) => Promise.all(servers.slice(1).map(idleCost))),
  );
  printRatios(`An idle server of ${DATACENTERS} datacenters, ${when}`, ours, theirs);
}

build();
try {
  const consul = pathOr("Consul's figures", newerConsulPeer());
  await start(1, ourServer);
  if (consul !== null)
    await start(101, (folder, name, more) => consulServer(consul, folder, name, more));
  await allStand();
  await Promise.all([
    measure('at first'),
    pause(IDLE_MS).then(() => measure(`after ${values.minutes} minutes`)),
  ]);
  // A federation that has fallen apart would be cheap.
  await allStand();
} finally {
  await Promise.all(federations.flat().map((server) => server.kill()));
  await Promise.all(gateways.map(killProgram));
  temporary.remove();
}
