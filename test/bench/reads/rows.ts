/** The measured requests, with the number of parallel clients. To add a row, add an entry. */

import { serviceName } from '../lists/catalog.ts';

export interface Request {
  readonly method: 'GET' | 'PUT';
  readonly path: string;
  readonly body?: string;
}

export interface Row {
  readonly title: string;
  readonly connections: number;
  /** The `n`th request of a run; `run` is a different number in each. */
  readonly request: (n: number, run: number) => Request;
  /** Sent in the background, 100 times a second, by one more client. */
  readonly beside?: (n: number) => Request;
}

export const SERVICES = 1_000;
/** Number of instances of each service, by name. */
export const INSTANCES = { ten: 10, hundred: 100 } as const;
export const VALUES = { small: 'x'.repeat(100), large: 'x'.repeat(10_000) } as const;

const READERS = 64;
/** Many connections come first: one alone takes ten seconds to get a server's code optimized. */
const WRITERS = [64, 16, 1];
const CONSISTENCIES = ['default', 'stale', 'consistent'];

function read(title: string, path: string): Row {
  return { title, connections: READERS, request: () => ({ method: 'GET', path }) };
}

const kv = CONSISTENCIES.flatMap((consistency) =>
  Object.entries(VALUES).map(([key, { length }]) =>
    read(`KV GET, ${length} B, ${consistency}`, `/v1/kv/${key}?${consistency}`),
  ),
);

const health = Object.entries(INSTANCES).map(([name, count]) =>
  read(`health, ${count} instances`, `/v1/health/service/${name}?passing`),
);

/** The same reads while an instance of another service, or of this one, changes constantly. */
const changing = Object.entries(INSTANCES).flatMap(([name, count]) =>
  ['another', name].map(
    (changed): Row => ({
      ...read(
        `health, ${count} instances, ${changed === name ? 'it' : 'another'} changes`,
        `/v1/health/service/${name}?passing`,
      ),
      beside: (n) => ({
        method: 'PUT',
        path: '/v1/catalog/register',
        body: instance(`${changed}-0`, changed, `${changed}-0`, `v${n}`),
      }),
    }),
  ),
);

/** No response equals the one before it. */
const various: Row = {
  title: 'health, a different service each time',
  connections: READERS,
  request: (n) => ({
    method: 'GET',
    path: `/v1/health/service/${serviceName(n % (SERVICES / 2))}?passing`,
  }),
};

const puts = WRITERS.map(
  (connections): Row => ({
    title: `KV PUT, c=${connections}`,
    connections,
    request: (n, run) => ({ method: 'PUT', path: `/v1/kv/put/${run}/${n}`, body: VALUES.small }),
  }),
);

/** Each is a new service: Consul becomes slower with each instance of the same one. */
const registrations = WRITERS.map(
  (connections): Row => ({
    title: `register, c=${connections}`,
    connections,
    request: (n, run) => ({
      method: 'PUT',
      path: '/v1/catalog/register',
      body: instance(`node-${n % 100}`, `written-${run}-${n}`, `written-${run}-${n}`),
    }),
  }),
);

export const ROWS: readonly Row[] = [
  ...kv,
  ...health,
  ...changing,
  various,
  read(`catalog, ${SERVICES} services`, '/v1/catalog/services'),
  ...cold(puts),
  ...puts,
  ...registrations,
];

const remote: readonly Row[] = [32, 1].flatMap((connections) => [
  {
    title: `GET from dc2, c=${connections}`,
    connections,
    request: () => ({ method: 'GET', path: '/v1/kv/small?dc=dc2' }),
  },
  {
    title: `PUT to dc2, c=${connections}`,
    connections,
    request: (n, run) => ({
      method: 'PUT',
      path: `/v1/kv/put/${run}/${n}?dc=dc2`,
      body: VALUES.small,
    }),
  },
]);

/** Requests for another datacenter of a federation. */
export const REMOTE_ROWS: readonly Row[] = [...cold(remote), ...remote];

/** The rows with one connection, to measure them before the others: on code that has hardly run. */
function cold(rows: readonly Row[]): readonly Row[] {
  return rows
    .filter(({ connections }) => connections === 1)
    .map((row) => ({ ...row, title: `${row.title}, cold` }));
}

/** The token of the requests whose rights are measured. */
export const TOKEN = '5ec2e700-0000-4000-8000-00000000000a';

/** Reads that need rights, if ACLs are enabled. */
export const ACL_ROWS: readonly Row[] = [
  read('KV GET with a token', `/v1/kv/small?token=${TOKEN}`),
  read('health, 10 instances, with a token', `/v1/health/service/ten?passing&token=${TOKEN}`),
];

/** The body that registers a service on a node, with a passing check. */
export function instance(node: string, service: string, id: string, tag = 'v1'): string {
  return JSON.stringify({
    Node: node,
    Address: '10.0.0.1',
    Service: { ID: id, Service: service, Port: 80, Tags: [tag] },
    Check: { CheckID: id, ServiceID: id, Name: 'ready', Status: 'passing' },
  });
}
