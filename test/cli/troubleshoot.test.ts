/** Goal: `troubleshoot` names what is missing between a sidecar's Envoy and its upstream. */

import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { troubleshootCommands } from '../../src/cli/commands/troubleshoot.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { runLine } from '../support/agents/terminal.ts';

const HTTP = 'type.googleapis.com/envoy.extensions.filters.http.v3.HttpConnectionManager';

const listener = (name: string, ...filter_chains: readonly object[]) => ({
  name,
  active_state: { listener: { name, filter_chains } },
});
const tcp = (cluster: string) => ({ filters: [{ name: 'tcp', typed_config: { cluster } }] });
const to = (...addresses: readonly string[]) => ({
  filter_chain_match: { prefix_ranges: addresses.map((address_prefix) => ({ address_prefix })) },
});
const cluster = (name: string, ...clusters: readonly string[]) => ({
  cluster: {
    name,
    ...(clusters.length > 0 && { cluster_type: { typed_config: { clusters } } }),
  },
});
const hosts = (name: string, ...health: readonly string[]) => ({
  name,
  host_statuses: health.map((one) => ({
    health_status: { eds_health_status: one, failed_outlier_check: one === 'OUTLIER' },
  })),
});

const byRoutes = {
  filters: [{ typed_config: { '@type': HTTP, rds: { route_config_name: 'shop' } } }],
};
const routes = [
  { route: { cluster: 'shop.v1' } },
  { route: { weighted_clusters: { clusters: [{ name: 'shop.v2' }] } } },
  { redirect: {} },
];

/** What `/config_dump`, `/certs`, `/clusters` and `/stats` return. */
const HEALTHY: Readonly<Record<string, object>> = {
  '/config_dump': {
    configs: [
      { bootstrap: {} },
      {
        dynamic_listeners: [
          listener('public_listener:0.0.0.0:21000', tcp('local_app')),
          listener('api:127.0.0.1:9191', tcp('api.dc1')),
          listener('both:127.0.0.1:9292', tcp('both.dc1')),
          listener('shop:127.0.0.1:9393', byRoutes),
          listener('gone:127.0.0.1:9494', tcp('gone.dc1')),
          listener('prepared_query:near:127.0.0.1:9595', tcp('near.dc1')),
          listener('exposed_path_metrics:0.0.0.0:21500', tcp('exposed_cluster_9090')),
          listener(
            'outbound_listener:127.0.0.1:15001',
            { ...to('240.0.0.1', '10.0.0.9'), ...byRoutes },
            { ...to('10.0.0.8'), ...tcp('passthrough~api.dc1') },
            tcp('original-destination'),
          ),
          { name: 'warming:127.0.0.1:1' },
          { error_state: { details: "cannot bind '0.0.0.0:21000': Address already in use" } },
        ],
      },
      {
        dynamic_active_clusters: [
          cluster('api.dc1'),
          cluster('both.dc1', 'far.dc1', 'far.dc2'),
          cluster('shop.v1'),
          cluster('shop.v2'),
          cluster('passthrough~api.dc1'),
        ],
      },
      { dynamic_route_configs: [{ route_config: { name: 'shop', virtual_hosts: [{ routes }] } }] },
    ],
  },
  '/certs': {
    certificates: [
      { ca_cert: [{ expiration_time: '2999-01-01T00:00:00Z' }] },
      { cert_chain: [{ expiration_time: '2999-01-01T00:00:00Z' }] },
    ],
  },
  '/clusters': {
    cluster_statuses: [
      hosts('api.dc1', 'UNHEALTHY', 'HEALTHY'),
      hosts('far.dc1', 'UNHEALTHY'),
      hosts('far.dc2', 'HEALTHY'),
      hosts('shop.v1', 'HEALTHY'),
      hosts('shop.v2', 'OUTLIER'),
    ],
  },
  '/stats': { stats: [{ name: 'a', value: 0 }, { name: 'b' }] },
};

let answers = HEALTHY;
let address = '';
const envoy = http.createServer((request, response) => {
  response.end(JSON.stringify(answers[(request.url ?? '').replace(/\?.*/, '')]));
});

beforeAll(async () => {
  await new Promise<void>((resolve) => envoy.listen(0, '127.0.0.1', resolve));
  address = `127.0.0.1:${(envoy.address() as AddressInfo).port}`;
});
afterAll(() => {
  envoy.close();
  envoy.closeAllConnections();
});
beforeEach(() => {
  answers = HEALTHY;
});

const run = (line: string, environment: Readonly<Record<string, string>> = {}) =>
  runLine(troubleshootCommands(createNodeWorld()), `troubleshoot ${line}`, {
    ENVOY_ADMIN_ENDPOINT: address,
    ...environment,
  });

/** The findings, without advice. */
async function findings(line: string): Promise<readonly string[]> {
  const { exit, stdout } = await run(`proxy ${line}`);
  expect(exit).toBe(0);
  return stdout.split('\n').filter((text) => /^ [✓!]/.test(text));
}

const GENERAL = [
  ' ✓ Certificates are valid',
  ' ✓ Envoy has 0 rejected configurations',
  ' ✓ Envoy has detected 0 connection failure(s)',
];

describe('troubleshoot upstreams', () => {
  it('warns of a flag that only an agent would use', async () => {
    expect(await run('upstreams -datacenter=west')).toMatchObject({
      exit: 0,
      stderr: 'Warning: -datacenter is ignored here. This command asks only the Envoy.',
    });
  });

  it('lists upstreams with ports of their own, and those of a transparent proxy', async () => {
    const { stdout } = await run('upstreams');
    expect(stdout.split('\n').slice(0, 11)).toEqual([
      '==> Upstreams (explicit upstreams only) (5)',
      '',
      '  api',
      '  both',
      '  shop',
      '  gone',
      '  prepared_query:near',
      '==> Upstream IPs (transparent proxy only) (2)',
      'IPs                  Virtual  Cluster Names',
      '240.0.0.1, 10.0.0.9  true     shop.v1, shop.v2',
      '10.0.0.8             false    passthrough~api.dc1',
    ]);
  });
});

describe('troubleshoot proxy', () => {
  it.each([
    [
      '-upstream-envoy-id=api',
      [
        ' ✓ Listener for upstream "api" found',
        ' ✓ Cluster "api.dc1" for upstream "api" found',
        ' ✓ Healthy endpoints for cluster "api.dc1" for upstream "api" found',
        ' ✓ Upstream resources are valid',
      ],
    ],
    [
      '-upstream-envoy-id=both',
      [
        ' ✓ Listener for upstream "both" found',
        ' ✓ Cluster "both.dc1" for upstream "both" found',
        ' ✓ Healthy endpoints for aggregate cluster "both.dc1" for upstream "both" found',
        ' ✓ Upstream resources are valid',
      ],
    ],
    [
      '-upstream-ip=10.0.0.9',
      [
        ' ✓ Listener for upstream "10.0.0.9" found',
        ' ✓ Route for upstream "10.0.0.9" found',
        ' ✓ Cluster "shop.v1" for upstream "10.0.0.9" found',
        ' ✓ Healthy endpoints for cluster "shop.v1" for upstream "10.0.0.9" found',
        ' ✓ Cluster "shop.v2" for upstream "10.0.0.9" found',
        ' ! No healthy endpoints for cluster "shop.v2" for upstream "10.0.0.9"',
      ],
    ],
    [
      '-upstream-ip=10.0.0.8',
      [
        ' ✓ Listener for upstream "10.0.0.8" found',
        ' ✓ Cluster "passthrough~api.dc1" for upstream "10.0.0.8" found',
        ' ✓ Cluster "passthrough~api.dc1" is a passthrough cluster, skipping endpoint healthiness check',
        ' ✓ Upstream resources are valid',
      ],
    ],
    [
      '-upstream-envoy-id=gone',
      [' ✓ Listener for upstream "gone" found', ' ! No cluster "gone.dc1" for upstream "gone"'],
    ],
    [
      '-upstream-envoy-id=prepared_query:near',
      [
        ' ✓ Listener for upstream "prepared_query:near" found',
        ' ! No cluster "near.dc1" for upstream "prepared_query:near"',
      ],
    ],
    [
      '-upstream-envoy-id=other',
      [' ! No listener for upstream "other"', ' ! No clusters found on route or listener'],
    ],
  ])('checks %s', async (flags, expected) => {
    expect(await findings(flags)).toEqual([...GENERAL, ...expected]);
  });

  it('reports expired certificates and rejected configurations', async () => {
    const old = [{ expiration_time: '2020-01-01T00:00:00Z' }];
    answers = {
      ...HEALTHY,
      '/certs': { certificates: [{ ca_cert: old, cert_chain: old }] },
      '/stats': { stats: [{ name: 'a', value: 2 }] },
    };
    expect((await findings('-upstream-envoy-id=api')).slice(0, 4)).toEqual([
      ' ! CA certificate is expired',
      ' ! Certificate chain is expired',
      ' ! Envoy has 2 rejected configurations',
      ' ✓ Envoy has detected 2 connection failure(s)',
    ]);
  });

  it.each([
    ['proxy', '-upstream-envoy-id OR -upstream-ip is required.'],
    ['proxy -upstream-ip=1.2.3.4 -envoy-admin-endpoint=here', 'missing port in address'],
  ])('refuses %s', async (line, problem) => {
    const { exit, stderr } = await run(line);
    expect(exit).toBe(1);
    expect(stderr).toContain(problem);
  });
});

describe('troubleshoot ports', () => {
  it('distinguishes open ports from others', async () => {
    const simulation = createSimulation({ seed: 1 });
    const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
    const at = { address: '10.0.0.1', port: 8300 };
    await simulation.settle(world.network.listenTcp(at, (stream) => stream.destroy()));
    const { stdout } = await simulation.settle(
      runLine(troubleshootCommands(world), 'troubleshoot ports -ports=8300,8301', {
        CONSUL_HTTP_ADDR: 'http://10.0.0.1:8500',
      }),
    );
    expect(stdout).toBe(
      'TCP: Port 8300 on 10.0.0.1 is open.\n' +
        'TCP: Port 8301 on 10.0.0.1 is closed, unreachable, or the connection timed out.\n',
    );
  });

  it.each([
    ['ports', '-host is required'],
    ['ports -host=127.0.0.1 -ports=x', 'invalid port "x"'],
  ])('refuses %s', async (line, problem) => {
    const { exit, stderr } = await run(line);
    expect(exit).toBe(1);
    expect(stderr).toContain(problem);
  });
});
