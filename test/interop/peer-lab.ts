// Two clusters of real processes, each of mobius or of Consul, and the peering between them.

import { until } from './program.ts';
import {
  consulServer,
  type HttpServer,
  ourServer,
  QUICK_ELECTIONS,
  serverName,
} from './raft-server.ts';

/** A dialer of Consul can pause for 64 s after a change of the leader. */
export const LIMIT_MS = 90_000;

/** `consul` is the program, or empty for mobius. */
export function peerServer(
  folder: string,
  consul: string,
  [group, number]: readonly [number, number],
  more: object,
): HttpServer {
  const ports = { dns: -1, serf_wan: -1, grpc: 8502, ...(consul && { grpc_tls: 8503 }) };
  const config = { ...QUICK_ELECTIONS, connect: { enabled: true }, ports, ...more };
  const name = serverName(group, number);
  return consul ? consulServer(consul, folder, name, config) : ourServer(folder, name, config);
}

export async function ask(server: HttpServer, method: string, path: string, body?: object) {
  const answer = await fetch(`http://${server.name.host}:8500/v1/${path}`, {
    method,
    ...(body && { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
  return text === '' ? null : JSON.parse(text);
}

export async function shows(server: HttpServer, path: string, wanted: RegExp): Promise<void> {
  let last = '';
  await until(`${path} matches ${wanted}`, LIMIT_MS, async () => {
    last = (await server.ask(`/v1/${path}`)).text;
    return wanted.test(last);
  }).catch((error: Error) => {
    throw new Error([error.message, last.slice(0, 2000), ...server.lines.slice(-12)].join('\n'));
  });
}

export async function started(...servers: readonly HttpServer[]): Promise<void> {
  for (const server of servers) server.up();
  for (const server of servers) {
    await shows(server, 'catalog/service/consul', new RegExp(server.name.node));
    await shows(server, 'connect/ca/roots', /BEGIN CERTIFICATE/);
  }
}

/** `east` accepts and calls its peer `to-b`; `west` dials and calls its peer `to-a`. */
export async function peer(east: HttpServer, west: HttpServer): Promise<void> {
  const { PeeringToken } = await ask(east, 'POST', 'peering/token', { PeerName: 'to-b' });
  await ask(west, 'POST', 'peering/establish', { PeerName: 'to-a', PeeringToken });
  await shows(west, 'peering/to-a', /"ACTIVE"/);
  await shows(east, 'peering/to-b', /"ACTIVE"/);
}

export function exportTo(
  server: HttpServer,
  Peer: string,
  names: readonly string[],
): Promise<unknown> {
  const Services = names.map((Name) => ({ Name, Consumers: [{ Peer }] }));
  return ask(server, 'PUT', 'config', { Kind: 'exported-services', Name: 'default', Services });
}

export function register(server: HttpServer, Port: number, Status = 'passing'): Promise<unknown> {
  const Check = { Name: 'db-up', ServiceID: 'db', Status };
  const body = { Node: 'n1', Address: '127.0.0.9', Service: { Service: 'db', Port }, Check };
  return ask(server, 'PUT', 'catalog/register', body);
}

/** Both have `db` on `n1`: each gets the other's, follows its health, and keeps its own. */
export async function exchange(east: HttpServer, west: HttpServer, port: number): Promise<void> {
  const sides = [
    { from: east, consumer: 'to-b', to: west, source: 'to-a', Port: port },
    { from: west, consumer: 'to-a', to: east, source: 'to-b', Port: port + 1 },
  ];
  for (const { from, consumer, to, source, Port } of sides) {
    await exportTo(from, consumer, ['db']);
    for (const status of ['critical', 'passing']) {
      await register(from, Port, status);
      const wanted = new RegExp(`"Port":${Port},.*"Status":"${status}"`, 's');
      await shows(to, `health/service/db?peer=${source}`, wanted);
    }
  }
  for (const { from, Port } of sides) {
    await shows(from, 'catalog/service/db', new RegExp(`"ServicePort":${Port},`));
  }
}

/** The other side learns of it, and both lose their imports. */
export async function unpeer(
  here: HttpServer,
  name: string,
  there: HttpServer,
  ours: string,
): Promise<void> {
  await ask(here, 'DELETE', `peering/${name}`);
  await shows(here, 'peerings', /^\[\]/);
  await shows(there, `peering/${ours}`, /"TERMINATED"/);
  await shows(here, `health/service/db?peer=${name}`, /^\[\]/);
  await shows(there, `health/service/db?peer=${ours}`, /^\[\]/);
  await ask(there, 'DELETE', `peering/${ours}`);
  await shows(there, 'peerings', /^\[\]/);
}

const EACH_TXN = 50;

export async function registerMany(server: HttpServer, count: number): Promise<void> {
  for (let first = 0; first < count; first += EACH_TXN) {
    const Node = `many-${first}`;
    const services = Array.from({ length: EACH_TXN }, (_, at) => `s${first + at}`);
    await ask(server, 'PUT', 'txn', [
      { Node: { Verb: 'set', Node: { Node, Address: '127.0.0.9' } } },
      ...services.map((ID) => ({ Service: { Verb: 'set', Node, Service: { ID, Service: ID } } })),
    ]);
  }
}
