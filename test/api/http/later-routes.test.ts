/** Goal: endpoints that clients of Consul 1.10 to 1.16 use exist, and answer like that Consul. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
  const services = [
    { ID: 'web1', Service: 'web' },
    { ID: 'web2', Service: 'web', Connect: { Native: true } },
    { ID: 'gw', Service: 'gw', Kind: 'mesh-gateway', Port: 8443 },
  ];
  for (const Service of services) {
    await ask('PUT', 'catalog/register', {
      Node: 'n1',
      Address: '127.0.0.1',
      Service,
      Check: { Name: 'alive', Status: 'warning' },
    });
  }
});
afterAll(() => server.close());

async function ask(method: string, path: string, body?: unknown) {
  const answer = await fetch(`${server.target.baseUrl}/v1/${path}`, {
    method,
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  const isJson = answer.headers.get('content-type') === 'application/json';
  return { status: answer.status, body: isJson ? JSON.parse(text) : text, headers: answer.headers };
}

it('counts what is in the catalog', async () => {
  const { body, headers } = await ask('GET', 'operator/usage?global');
  expect(headers.get('x-consul-index')).toBe(String(body.Index));
  expect(body.Usage.dc1).toEqual({
    Services: 3,
    ServiceInstances: 4,
    ConnectServiceInstances: {
      'api-gateway': 0,
      'connect-native': 1,
      'connect-proxy': 0,
      'ingress-gateway': 0,
      'mesh-gateway': 1,
      'terminating-gateway': 0,
    },
    BillableServiceInstances: 2,
    Nodes: 2,
  });
  const overview = await ask('GET', 'internal/ui/catalog-overview');
  expect(overview.body).toMatchObject({
    Nodes: [{ Total: 2, Passing: 1, Warning: 1, Critical: 0 }],
    Services: [
      { Name: 'consul', Passing: 1 },
      { Name: 'gw', Warning: 1 },
      { Name: 'web', Total: 2, Warning: 2 },
    ],
  });
});

it.each([
  ['PUT', 'peering/x', 405, 'method PUT not allowed'],
  ['GET', 'internal/ui/exported-services', 400, 'must provide PeerName: add ?peer=NAME'],
  ['GET', 'internal/ui/exported-services?peer=x', 200, []],
  ['GET', 'agent/version', 200, expect.objectContaining({ HumanVersion: '2.0.0' })],
  ['POST', 'operator/raft/transfer-leader', 500, 'cannot find peer'],
  ['POST', 'operator/raft/transfer-leader?id=abc', 500, 'Could not find address for server id abc'],
])('%s %s', async (method, path, status, body) => {
  expect(await ask(method, path)).toMatchObject({ status, body });
});

it("refuses to deregister a peer's node as the caller's mistake, and keeps the local one", async () => {
  const refused = await ask('PUT', 'catalog/deregister', { Node: 'n1', PeerName: 'other' });
  expect(refused).toMatchObject({ status: 400, body: expect.stringContaining('PeerName') });
  expect((await ask('GET', 'catalog/node/n1')).body).not.toBeNull();
});
