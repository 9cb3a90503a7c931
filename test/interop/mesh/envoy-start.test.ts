// A real Envoy finishes its start although its clusters change meanwhile. The stream is served here,
// so that each change comes right after the first response, a moment that an agent rarely meets.

import { spawn } from 'node:child_process';
import { describe, expect, onTestFinished, test } from 'vitest';
import { respond, startExchange, takeRequest } from '../../../machines/mesh/exchange.ts';
import { encodeResources, type ResourceSet } from '../../../src/mesh/xds/encoded.ts';
import { LISTENER_TYPE } from '../../../src/mesh/xds/envoy.ts';
import { byStream } from '../../../src/mesh/xds/gateway/clusters.ts';
import { answerXds, type XdsStream } from '../../../src/mesh/xds/grpc.ts';
import { withHostNames } from '../../../src/mesh/xds/host-names.ts';
import { listenXds } from '../../../src/mesh/xds/listen.ts';
import { assignment, endpointAt } from '../../../src/mesh/xds/load-assignment.ts';
import { requestIn } from '../../../src/mesh/xds/request.ts';
import { http2Options } from '../../../src/mesh/xds/sidecar/clusters.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { until } from '../program.ts';

const envoy = pathOr('the start of an Envoy', envoyPeer());
const [ADDRESS, NAME] = ['127.0.0.1', 'localhost'];
/** Shorter than the 15 s after which Envoy stops waiting for endpoints. */
const LIMIT_MS = 12_000;

/** One cluster for each host, named by its position. */
function clustersAt(hosts: readonly string[], timeoutMs = 1_000): ResourceSet {
  const clusters = hosts.map((_, at) => byStream(`c${at}`, timeoutMs));
  const endpoints = hosts.map((host, at) => assignment(`c${at}`, [endpointAt({ host, port: 1 })]));
  const targets = withHostNames({ clusters, endpoints }, 'STRICT_DNS');
  return atOnce(encodeResources({ ...targets, listeners: [], routes: [] }));
}

function bootstrap(port: number): string {
  const byAds = { ads: {}, initial_fetch_timeout: '0s' };
  const loadAssignment = assignment('agent', [endpointAt({ host: ADDRESS, port })]);
  const services = { envoy_grpc: { cluster_name: 'agent' } };
  return JSON.stringify({
    node: { id: 'proxy', cluster: 'proxy' },
    static_resources: { clusters: [{ name: 'agent', loadAssignment, ...http2Options('grpc') }] },
    dynamic_resources: {
      lds_config: byAds,
      cds_config: byAds,
      ads_config: { api_type: 'DELTA_GRPC', grpc_services: services },
    },
  });
}

describe.skipIf(envoy === null)('an Envoy that starts', () => {
  test.each([
    ['an address becomes a host name', clustersAt([ADDRESS]), clustersAt([NAME])],
    ['a host name becomes an address', clustersAt([NAME]), clustersAt([ADDRESS])],
    ['settings change', clustersAt([ADDRESS, NAME]), clustersAt([ADDRESS, NAME], 2_000)],
    ['a cluster is removed', clustersAt([NAME, ADDRESS]), clustersAt([NAME])],
    ['clusters are added', clustersAt([ADDRESS]), clustersAt([ADDRESS, NAME, ADDRESS])],
  ])('asks for listeners although %s', async (_, first, later) => {
    const asked = new Set<string>();
    const serve = (stream: XdsStream): void => {
      let state = startExchange(stream.form);
      stream.listen({
        received: (message) => {
          const request = requestIn(message, stream.form);
          const resources = asked.size === 0 ? first : later;
          const step = respond(takeRequest(state, request), resources);
          asked.add(request.type);
          state = step.state;
          for (const response of step.responses) stream.send(response);
        },
        ended: () => {},
      });
    };
    const listener = await listenXds({
      ...createNodeWorld(),
      at: { address: ADDRESS, port: 0 },
      answering: async () => (call) => answerXds(call, serve),
      failed: () => {},
    });
    const flags = ['--config-yaml', bootstrap(listener.endpoint.port), '--disable-hot-restart'];
    const child = spawn(envoy ?? '', [...flags, '--concurrency', '1'], { stdio: 'ignore' });
    onTestFinished(() => {
      child.kill('SIGKILL');
      listener.close();
    });
    await until('a request for listeners', LIMIT_MS, async () => asked.has(LISTENER_TYPE));
    expect(child.exitCode).toBeNull();
  });
});
