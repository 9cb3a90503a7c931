/** Goal: two clusters with the same names see what the other exports, and nothing else. */

import { beforeAll, expect, it } from 'vitest';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import {
  cluster,
  exportsEntry,
  peer,
  peeringOf,
  reaches,
  registration,
  shows,
  tokenOf,
} from '../../support/federation/peers.ts';
import type { WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const simulation = createSimulation({ seed: 1 });
let east: WanDatacenter;
let west: WanDatacenter;

beforeAll(async () => {
  east = await cluster(simulation, 'east', 1);
  west = await cluster(simulation, 'west', 2);
  for (const [site, Port] of [
    [east, 1],
    [west, 2],
  ] as const) {
    for (const Service of ['db', 'secret']) {
      await site.json(
        'PUT',
        '/v1/catalog/register',
        registration('n1', { Service, Port } as never),
      );
    }
  }
  await east.json('PUT', '/v1/config', exportsEntry('to-b', ['db']));
  await peer(east, west);
  await shows(west, '/v1/health/service/db?peer=to-a', /overall-check/);
});

async function tokenWith(Rules: string): Promise<string> {
  const Name = `p${Rules.length}`;
  await west.json('PUT', '/v1/acl/policy', { Name, Rules });
  const made = await west.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
    Policies: [{ Name }],
  });
  return made.SecretID;
}

it('keeps imports apart from the local services of the same name', async () => {
  expect(await west.json('GET', '/v1/catalog/service/db')).toMatchObject([{ ServicePort: 2 }]);
  expect(await west.json('GET', '/v1/catalog/service/db?peer=to-a')).toMatchObject([
    { ServicePort: 1 },
  ]);
  expect(await west.json('GET', '/v1/catalog/services?peer=to-a')).toEqual({ db: [] });
  expect(await west.json('GET', '/v1/imported-services')).toMatchObject([
    { Service: 'db', SourcePeer: 'to-a' },
  ]);
  expect(await east.json('GET', '/v1/catalog/services?peer=to-b')).toEqual({});
});

it('shows imports only to tokens that may write a service, or read all', async () => {
  const sees = async (token: string) => {
    const paths = [
      'health/service/db',
      'catalog/service/db',
      'catalog/nodes',
      'internal/ui/nodes',
      'internal/ui/services',
    ];
    const seen: boolean[] = [];
    for (const path of paths) {
      seen.push(/"(n1|db)"/.test((await west.ask('GET', `/v1/${path}?peer=to-a`, { token })).text));
    }
    return [...new Set(seen)];
  };
  expect(await sees('')).toEqual([false]);
  expect(
    await sees(await tokenWith('service "db" { policy = "read" } node "n1" { policy = "read" }')),
  ).toEqual([false]);
  expect(await sees(await tokenWith('service "web" { policy = "write" }'))).toEqual([true]);
  expect((await west.ask('GET', '/v1/peerings', { token: '' })).status).toBe(403);
});

it('fails a prepared query over to the peer', async () => {
  await west.json('PUT', '/v1/catalog/register', registration('n1', { Service: 'db' }, 'critical'));
  const Service = { Service: 'db', Failover: { Targets: [{ Peer: 'to-a' }] } };
  await west.json('POST', '/v1/query', { Name: 'any-db', Service });
  expect(await west.json('GET', '/v1/query/any-db/execute')).toMatchObject({
    PeerName: 'to-a',
    Nodes: [{ Service: { Port: 1 } }],
  });
});

it('takes a token once, and leaves no peering behind for one that fails', async () => {
  const PeeringToken = await tokenOf(east, 'twice');
  await tokenOf(east, 'twice');
  const { status, text } = await west.ask('POST', '/v1/peering/establish', {
    body: { PeerName: 'late', PeeringToken },
  });
  expect([status, text]).toEqual([403, expect.stringContaining('a new peering token')]);
  expect((await west.ask('GET', '/v1/peering/late')).status).toBe(404);
});

it('keeps the imports while the peer is cut off, and says what is wrong', async () => {
  simulation.network.partition(east.names, west.names);
  await reaches(west, 'to-a', 'FAILING');
  expect((await peeringOf(west, 'to-a')).StreamStatus.Fault?.Remedy).toBeTruthy();
  await shows(west, '/v1/federation/explain?to=to-a', /peering\.(silent|unreachable)/);
  await shows(west, '/v1/federation/status', /peering\.(silent|unreachable)/);
  expect(await west.json('GET', '/v1/health/service/db?peer=to-a&passing')).toHaveLength(1);
  await east.json('PUT', '/v1/config', exportsEntry('to-b', []));
  simulation.network.heal();
  await shows(west, '/v1/catalog/nodes?peer=to-a', /^\[\]$/);
});
