/** The data that the loads work on. */

import { type Lab, times } from './lab.ts';

export const MESH_SERVICES = 300;

function transact(lab: Lab, operations: readonly object[]): Promise<void> {
  const size = 60;
  return lab.put(
    'txn',
    times(Math.ceil(operations.length / size), (at) =>
      operations.slice(at * size, (at + 1) * size),
    ),
  );
}

export function fillKeys(lab: Lab): Promise<void> {
  const Value = Buffer.alloc(200, 'v').toString('base64');
  return transact(
    lab,
    times(20_000, (at) => ({ KV: { Verb: 'set', Key: `tree/${at}`, Value } })),
  );
}

export function fillInstances(lab: Lab, Service: string, count: number, note = ''): Promise<void> {
  const operations = times(count, (at) => {
    const Node = `${Service}-${at}`;
    const Meta = { version: `1.${at % 10}.0`, note };
    return [
      { Node: { Verb: 'set', Node: { Node, Address: '127.0.0.2' } } },
      { Service: { Verb: 'set', Node, Service: { ID: Service, Service, Meta } } },
      {
        Check: {
          Verb: 'set',
          Check: { Node, CheckID: 'c', Name: 'c', ServiceID: Service, Status: 'passing' },
        },
      },
    ];
  });
  return transact(lab, operations.flat());
}

/** Two services with long texts. A caller without a token may read `public`, but not `hidden`. */
export async function fillNotes(lab: Lab): Promise<void> {
  for (const name of ['hidden', 'public']) await fillInstances(lab, name, 20, 'a'.repeat(500));
  const Rules = 'service "public" { policy = "read" }\nnode_prefix "public" { policy = "read" }';
  await lab.put('acl/policy', [{ Name: 'public', Rules }]);
  await lab.put('acl/token/00000000-0000-0000-0000-000000000002', [
    { Policies: [{ Name: 'public' }] },
  ]);
}

export function describeDefaults(version: number): object {
  const Config = { protocol: 'http', local_connect_timeout_ms: 1_000 + version };
  return { Kind: 'proxy-defaults', Name: 'global', Config };
}

/** Services with two subsets, a splitter between those, and a route to the service `auth`. */
export async function fillMesh(lab: Lab): Promise<void> {
  const http = { Kind: 'service-defaults', Protocol: 'http' };
  await lab.put('config', [describeDefaults(0), { Name: 'auth', ...http }]);
  const Subsets = { v1: { Filter: 'Service.Meta.v == 1' }, v2: { Filter: 'Service.Meta.v == 2' } };
  const Splits = [
    { Weight: 90, ServiceSubset: 'v1' },
    { Weight: 10, ServiceSubset: 'v2' },
  ];
  const Routes = [{ Match: { HTTP: { PathPrefix: '/auth' } }, Destination: { Service: 'auth' } }];
  const entries = [
    http,
    { Kind: 'service-resolver', Subsets },
    { Kind: 'service-splitter', Splits },
    { Kind: 'service-router', Routes },
  ];
  for (const entry of entries)
    await lab.put(
      'config',
      times(MESH_SERVICES, (at) => ({ Name: `s${at}`, ...entry })),
    );
}
