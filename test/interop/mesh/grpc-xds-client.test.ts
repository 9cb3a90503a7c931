// An xDS client that is not Envoy: that of gRPC for Node, with its own validation. It accepts
// clusters and endpoints, and receives changes.

import { validateBootstrapConfig } from '@grpc/grpc-js-xds/build/src/xds-bootstrap.js';
import { Watcher, XdsClient } from '@grpc/grpc-js-xds/build/src/xds-client.js';
import { ClusterResourceType } from '@grpc/grpc-js-xds/build/src/xds-resource-type/cluster-resource-type.js';
import { EndpointResourceType } from '@grpc/grpc-js-xds/build/src/xds-resource-type/endpoint-resource-type.js';
import { afterAll, expect, test } from 'vitest';
import { killProgram, NETWORK, startProgram, until } from '../program.ts';

const HOST = `${NETWORK}.8.1`;
const HTTP = `http://${HOST}:8500`;
const READY_MS = 20_000;
const NEWS_MS = 5_000;

const agent = startProgram(['agent', '-dev', '-node=lone', `-bind=${HOST}`, `-client=${HOST}`]);
afterAll(() => killProgram(agent));

async function register(service: object): Promise<void> {
  const request = { method: 'PUT', body: JSON.stringify(service) };
  expect((await fetch(`${HTTP}/v1/agent/service/register`, request)).status).toBe(200);
}

/** The service and its sidecar: a gateway routes to the sidecar. */
function api(port: number): object {
  return { Name: 'api', Port: 9000, Connect: { SidecarService: { Port: port } } };
}

test('accepts the clusters and endpoints of a gateway, and receives changes', async () => {
  let trustDomain = '';
  await until('the mesh has an authority', READY_MS, async () => {
    const answer = await fetch(`${HTTP}/v1/connect/ca/roots`).catch(() => undefined);
    const roots = (await answer?.json().catch(() => undefined)) as { TrustDomain?: string };
    trustDomain = roots?.TrustDomain ?? '';
    return trustDomain !== '';
  });
  await register(api(21_001));
  await register({ Kind: 'mesh-gateway', Name: 'mesh-gateway', ID: 'gateway', Port: 8443 });

  const server = { server_uri: `${HOST}:8502`, channel_creds: [{ type: 'insecure' }] };
  const client = new XdsClient(
    validateBootstrapConfig({
      xds_servers: [{ ...server, server_features: ['xds_v3'] }],
      node: { id: 'gateway', locality: {} },
    }),
  );
  const taken: { cluster?: object; endpoints?: object } = {};
  const refused: string[] = [];
  const watcher = (kind: keyof typeof taken) =>
    new Watcher<object>({
      onResourceChanged: (resource) => {
        taken[kind] = resource;
      },
      onError: ({ details }) => refused.push(details),
      onResourceDoesNotExist: () => refused.push(`${kind}: does not exist`),
    });
  const name = `api.default.dc1.internal.${trustDomain}`;
  ClusterResourceType.startWatch(client, name, watcher('cluster') as never);
  EndpointResourceType.startWatch(client, name, watcher('endpoints') as never);

  const has = (port: number) => (): boolean =>
    taken.cluster !== undefined && `${JSON.stringify(taken.endpoints)}`.includes(String(port));
  await until('it has both', READY_MS, has(21_001));
  expect(taken.cluster).toMatchObject({ type: 'EDS', name });
  await register(api(21_002));
  await until('it has the new port', NEWS_MS, has(21_002));
  expect(refused).toEqual([]);
  expect(agent.lines.filter((line) => line.includes('refuses its configuration'))).toEqual([]);
});
