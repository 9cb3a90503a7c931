/** Goal: a peer gets no more of the mesh than is exported to it, and cannot pose as another. */

import { beforeAll, expect, it } from 'vitest';
import { requestAccess } from '../../../src/mesh/xds/sidecar/rbac.ts';
import { Intention } from '../../../src/model/intention/intention.ts';
import { INTERNAL_INTENTION_UPSTREAMS } from '../../../src/rpc/methods/internal.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import {
  cluster,
  exportsEntry,
  peer,
  registration,
  shows,
} from '../../support/federation/peers.ts';
import type { WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

let east: WanDatacenter;
let west: WanDatacenter;
const write = async (site: WanDatacenter, body: object) =>
  (await site.ask('PUT', '/v1/config', { body })).text;
const resolver = (Name: string, more: object) => ({ Kind: 'service-resolver', Name, ...more });

beforeAll(async () => {
  const simulation = createSimulation({ seed: 1 });
  east = await cluster(simulation, 'east', 1);
  west = await cluster(simulation, 'west', 2);
  await east.json(
    'PUT',
    '/v1/catalog/register',
    registration('n1', { Service: 'api', Connect: { Native: true } } as never),
  );
  await write(east, exportsEntry('to-b', ['api']));
  await peer(east, west);
});

it('gives the roots of a peer only to the services that are exported to it', async () => {
  await shows(east, '/v1/internal/peering/roots?service=api', /"to-b"/);
  expect(await east.json('GET', '/v1/internal/peering/roots?service=db')).toEqual([]);
});

it.each([
  [{ Redirect: { Datacenter: 'dc2' } }, 'cross-datacenter resolver redirect'],
  [{ Redirect: { Service: 'api', Peer: 'to-b' } }, 'cross-peer resolver redirect'],
  [{ Redirect: { Service: 'db' } }, 'new discovery chain targets like "db.default.default.dc1"'],
  [{ Failover: { '*': { Service: 'db' } } }, 'true'],
])('answers the resolver %j of an exported service with: %s', async (more, text) => {
  expect(await write(east, resolver('api', more))).toContain(text);
});

it("fails over to the peer's service, and not to the default subset of the local one", async () => {
  const Failover = { '*': { Targets: [{ Peer: 'to-a' }] } };
  await write(west, resolver('api', { DefaultSubset: 'v1', Subsets: { v1: {} }, Failover }));
  await shows(
    west,
    '/v1/discovery-chain/api',
    /"api.default.default.external.to-a".*"Peer":"to-a"/,
  );
});

it('applies an intention only to the mesh of its source', async () => {
  const Sources = [
    { Name: '*', Action: 'allow' },
    { Name: 'web', Peer: 'to-b', Action: 'allow' },
    { Name: 'web', Action: 'deny' },
  ];
  await write(east, { Kind: 'service-intentions', Name: 'api', Sources });
  const may = async (name: string, source: string) => {
    const body = { Target: 'api', ClientCertURI: `spiffe://x.consul/ns/default/dc/d/svc/${name}` };
    return (
      await east.json<{ Authorized: boolean }>(
        'POST',
        `/v1/agent/connect/authorize?source-peer=${source}`,
        body,
      )
    ).Authorized;
  };
  expect([
    await may('web', ''),
    await may('web', 'to-b'),
    await may('db', ''),
    await may('db', 'to-b'),
  ]).toEqual([false, true, true, false]);
});

it("denies a peer's requests by its certificate and by the header of the gateway", () => {
  const peers = [{ PeerName: 'to-b', TrustDomain: 'b.consul', RootPEMs: [] }];
  const intentions = ['to-b', 'to-c'].map((SourcePeer) =>
    Intention.of({ SourceName: SourcePeer, SourcePeer, Action: 'deny' }),
  );
  const rules = JSON.stringify(
    requestAccess({ intentions, intentionsDefault: 'allow', trustDomain: 'a.consul', peers }),
  );
  expect(rules).toMatch(
    /orIds.*authenticated.*svc\/to-b.*gateway\/mesh.*x-forwarded-client-cert.*svc\/to-b/,
  );
  expect(rules).not.toContain('to-c');
});

it("takes no intention of a peer's service for that of the local one", async () => {
  for (const [Name, ofPeer, local] of [
    ['open', 'deny', 'allow'],
    ['shut', 'allow', 'deny'],
  ] as const) {
    await east.json('PUT', '/v1/catalog/register', registration('n1', { Service: Name }));
    const Sources = [
      { Name: 'till', Peer: 'to-b', Action: ofPeer },
      { Name: '*', Action: local },
    ];
    await write(east, { Kind: 'service-intentions', Name, Sources });
  }
  const { rpc } = east.agent.context;
  const zero = INTERNAL_INTENTION_UPSTREAMS.request.zero();
  const asked = { ...zero, Datacenter: 'east', ServiceName: 'till', Token: ROOT };
  const { Services } = await east.simulation.settle(rpc.call(INTERNAL_INTENTION_UPSTREAMS, asked));
  const upstreams = Array.from(Services ?? [], ({ Name }) => Name);
  expect([upstreams.includes('open'), upstreams.includes('shut')]).toEqual([true, false]);
  const reached = await east.json('PUT', '/v1/agent/reach/7000', { As: 'till', Service: 'shut' });
  expect(reached).toMatchObject({ Denied: true });
  const exposed = await east.json('PUT', '/v1/agent/expose/shut', { Port: 5432 });
  expect(exposed).toMatchObject({ Callers: ['till@to-b'] });
});
