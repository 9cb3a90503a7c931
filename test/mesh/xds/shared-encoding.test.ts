/** Goal: resources of many proxies are created and encoded once, and again only after a change. */

import { expect, it } from 'vitest';
import { instancesIn } from '../../../src/mesh/watch/watch.ts';
import { encodeResources } from '../../../src/mesh/xds/encoded.ts';
import { CLUSTER_TYPE, ENDPOINT_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { lastingResources, sidecarResources } from '../../../src/mesh/xds/sidecar/resources.ts';
import type { SidecarState } from '../../../src/mesh/xds/sidecar/state.ts';
import { CheckServiceNode, Node, NodeService } from '../../../src/model/catalog/catalog.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { chain, sidecar, upstream } from './sidecar-state.ts';

/** A response of the servers, shared by all watchers of the same query. */
function answer(port: number): readonly CheckServiceNode[] {
  const Service = NodeService.of({ Service: 'api', Port: port });
  return [CheckServiceNode.of({ Node: Node.of({ Node: 'n1', Address: '10.0.0.1' }), Service })];
}

function stateOf(port: number, nodes: readonly CheckServiceNode[]): SidecarState {
  const instances = new Map([['api.default.dc1', instancesIn(nodes as never)]]);
  return {
    datacenter: 'dc1',
    trustDomain: 'td.consul',
    proxy: sidecar({ port }),
    certificate: { chainPem: 'chain', keyPem: 'key', rootsPem: 'roots' },
    intentions: [],
    intentionsDefault: 'allow',
    upstreams: [upstream('api', { chain: chain('api'), instances })],
  };
}

it('two proxies get the same bytes for the same instances', () => {
  const nodes = answer(9090);
  const [one, two] = [21_000, 21_001].map((port) =>
    atOnce(encodeResources(sidecarResources(stateOf(port, nodes)))),
  );
  const [name] = one?.get(ENDPOINT_TYPE)?.keys() ?? [];
  const endpoints = one?.get(ENDPOINT_TYPE)?.get(name ?? '');
  expect(endpoints).toBeDefined();
  expect(two?.get(ENDPOINT_TYPE)?.get(name ?? '')).toBe(endpoints);
});

it('a new instance changes only the endpoints', () => {
  const first = stateOf(21_000, answer(9090));
  const lasting = lastingResources(first);
  const before = atOnce(encodeResources(sidecarResources(first, lasting)));
  const after = atOnce(
    encodeResources(sidecarResources(stateOf(21_000, answer(9091)), lasting), before),
  );
  expect(after.get(CLUSTER_TYPE)).toBe(before.get(CLUSTER_TYPE));
  expect(after.get(ENDPOINT_TYPE)).not.toBe(before.get(ENDPOINT_TYPE));
});

it('a resource keeps no more memory alive than its own bytes', () => {
  const set = atOnce(encodeResources(sidecarResources(stateOf(21_000, answer(9090)))));
  const all = [...set.values()].flatMap((ofType) => [...ofType.values()]);
  expect(all.length).toBeGreaterThan(3);
  for (const { name, bytes } of all) expect(bytes.buffer.byteLength, name).toBe(bytes.length);
});

it('two proxies share the routes of one chain', () => {
  const routed = { ...chain('api', { protocol: 'http' }), ServiceName: 'redirected' };
  const upstreams = [upstream('api', { chain: routed })];
  const [one, two] = [21_000, 21_001].map(
    (port) => sidecarResources({ ...stateOf(port, []), upstreams }).routes[0],
  );
  expect(one).toBeDefined();
  expect(two).toBe(one);
});

it('a configuration beyond the limit is refused', () => {
  const steps = encodeResources(sidecarResources(stateOf(21_000, [])), undefined, 100);
  expect(() => atOnce(steps)).toThrow('give it fewer upstreams');
});
