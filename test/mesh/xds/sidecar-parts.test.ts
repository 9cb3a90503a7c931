/** Resources of a sidecar for user configuration: routes, failover, intentions, escape hatches. */

import { describe, expect, it } from 'vitest';
import { encodeResources } from '../../../src/mesh/xds/encoded.ts';
import type { Listener, ProxyResources } from '../../../src/mesh/xds/envoy.ts';
import { sidecarResources } from '../../../src/mesh/xds/sidecar/resources.ts';
import type { SidecarState } from '../../../src/mesh/xds/sidecar/state.ts';
import { AccessLogs } from '../../../src/model/config-entry/access-logs.ts';
import { HttpRouteMatch, RouteDestination } from '../../../src/model/config-entry/routing.ts';
import type { CompiledDiscoveryChain } from '../../../src/model/discovery-chain/discovery-chain.ts';
import { DiscoveryGraphNode } from '../../../src/model/discovery-chain/discovery-chain.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { gateway, instance } from '../../support/federation/instances.ts';
import { chain, chainTarget, intention, sidecar, upstream } from './sidecar-state.ts';

function resourcesOf(parts: Partial<SidecarState>): ProxyResources {
  const resources = sidecarResources({
    datacenter: 'dc1',
    trustDomain: 'td.consul',
    certificate: { chainPem: 'chain', keyPem: 'key', rootsPem: 'roots' },
    proxy: sidecar({}),
    intentions: [],
    intentionsDefault: 'allow',
    upstreams: [],
    ...parts,
  });
  // Throws if a resource does not match its message type.
  atOnce(encodeResources(resources));
  return resources;
}

/** Any chain, with targets `api`, `api v2`, and `api` in dc2. */
function configured(
  StartNode: string,
  Nodes: Readonly<Record<string, Partial<DiscoveryGraphNode>>>,
): CompiledDiscoveryChain {
  const targets = [
    chainTarget('api'),
    {
      ...chainTarget('api'),
      ID: 'v2.api.default.dc1',
      Name: 'v2.api.default.dc1.internal.td.consul',
    },
    chainTarget('api', { datacenter: 'dc2', mode: 'local' }),
  ];
  const nodes = Object.entries(Nodes).map(([name, node]) => [name, DiscoveryGraphNode.of(node)]);
  return {
    ...chain('api', { protocol: 'http' }),
    StartNode,
    Nodes: Object.fromEntries(nodes),
    Targets: Object.fromEntries(targets.map((target) => [target.ID, target])),
  };
}

const resolver = (Target: string, failover: readonly string[] = []) => ({
  Type: 'resolver',
  Resolver: {
    Default: false,
    ConnectTimeout: 3e9,
    RequestTimeout: 0,
    Target,
    Failover: failover.length === 0 ? null : { Targets: failover },
  },
});

describe('a configured discovery chain', () => {
  it('has routes with weights, retries and rewritten paths', () => {
    const api = configured('router', {
      router: {
        Type: 'router',
        Routes: [
          {
            Definition: {
              Match: {
                HTTP: HttpRouteMatch.of({ PathPrefix: '/admin', Methods: ['GET'] }),
              },
              Destination: RouteDestination.of({
                PrefixRewrite: '/',
                RequestTimeout: 1.5e9,
                NumRetries: 3,
                RetryOnConnectFailure: true,
                RetryOnStatusCodes: [503],
              }),
            },
            NextNode: 'one',
          },
          { Definition: null, NextNode: 'split' },
        ],
      },
      split: {
        Type: 'splitter',
        Splits: [
          { Definition: null, Weight: 99.5, NextNode: 'one' },
          { Definition: null, Weight: 0.5, NextNode: 'two' },
        ],
      },
      one: resolver('api.default.dc1'),
      two: resolver('v2.api.default.dc1'),
    });
    const { routes, listeners } = resourcesOf({ upstreams: [upstream('api', { chain: api })] });
    expect(routes[0]?.name).toBe('api');
    expect(JSON.stringify(listeners[1])).toContain('"routeConfigName":"api"');
    const [admin, rest] = routes[0]?.virtualHosts[0]?.routes ?? [];
    expect(admin).toEqual({
      match: {
        prefix: '/admin',
        headers: [{ name: ':method', stringMatch: { safeRegex: { regex: 'GET' } } }],
      },
      route: {
        cluster: 'api.default.dc1.internal.td.consul',
        prefixRewrite: '/',
        timeout: { seconds: 1, nanos: 5e8 },
        retryPolicy: {
          retryOn: 'connect-failure,retriable-status-codes',
          numRetries: { value: 3 },
          retriableStatusCodes: [503],
        },
      },
    });
    expect(rest?.route?.weightedClusters?.clusters).toEqual([
      { name: 'api.default.dc1.internal.td.consul', weight: { value: 9950 } },
      { name: 'v2.api.default.dc1.internal.td.consul', weight: { value: 50 } },
    ]);
  });

  it('fails over to another datacenter even without any data of the first one', () => {
    const remote = 'api.default.dc2';
    const api = configured('one', { one: resolver('api.default.dc1', [remote]) });
    const { clusters, endpoints } = resourcesOf({
      upstreams: [
        upstream('api', {
          chain: { ...api, Protocol: 'tcp' },
          instances: new Map([[remote, [instance('api', { port: 21_000 })]]]),
          gateways: new Map([['dc1', [gateway({ port: 8443, status: 'critical' })]]]),
        }),
      ],
    });
    const name = 'api.default.dc1.internal.td.consul';
    expect(clusters.map((cluster) => cluster.name)).toEqual([
      'local_app',
      name,
      `failover-target~0~${name}`,
      `failover-target~1~${name}`,
    ]);
    expect(endpoints).toEqual([
      {
        clusterName: `failover-target~0~${name}`,
        endpoints: [{ locality: {}, lbEndpoints: [] }],
        isPlaceholder: true,
      },
      {
        clusterName: `failover-target~1~${name}`,
        endpoints: [
          {
            locality: {},
            lbEndpoints: [
              {
                endpoint: {
                  address: { socketAddress: { address: '127.0.0.1', portValue: 8443 } },
                },
                // The health of the service behind the gateway.
                healthStatus: 'HEALTHY',
                loadBalancingWeight: { value: 1 },
              },
            ],
          },
        ],
      },
    ]);
  });
});

describe('intentions', () => {
  const rulesOf = (parts: Partial<SidecarState>): string =>
    JSON.stringify((resourcesOf(parts).listeners[0] as { filterChains: unknown }).filterChains);

  it('allow only explicit sources when the default is to deny', () => {
    const intentions = [intention('*', 'allow', { precedence: 8 }), intention('web', 'deny')];
    const rules = rulesOf({ intentions, intentionsDefault: 'deny' });
    expect(rules).toContain('"action":"ALLOW"');
    expect(rules).toContain('svc/[^/]+$"}}}},{"notId":{"authenticated"');
  });

  it('for any source override those with a lower precedence', () => {
    const intentions = [
      intention('web', 'deny', { precedence: 6 }),
      intention('*', 'allow', { precedence: 8 }),
    ];
    expect(rulesOf({ intentions })).toContain('"rules":{"action":"DENY","policies":{}}');
  });

  it('on requests deny all when there are only connections', () => {
    const requests = [{ Action: 'allow', path: '/', Methods: null }];
    expect(rulesOf({ intentions: [intention('web', '', { requests })] })).toContain('svc/web$');
  });
});

describe("a listener in Envoy's own terms", () => {
  const filter = {
    name: 'envoy.filters.network.http_connection_manager',
    typed_config: {
      '@type':
        'type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager',
      stat_prefix: 'mine',
      stream_idle_timeout: '1.5s',
      http_filters: [
        {
          name: 'envoy.filters.http.lua',
          typed_config: {
            '@type': 'type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua',
            default_source_code: { inline_string: 'x' },
          },
        },
      ],
    },
  };
  const listener = {
    '@type': 'type.googleapis.com/envoy.config.listener.v3.Listener',
    name: 'mine',
    address: { socket_address: { address: '0.0.0.0', port_value: 1 } },
    filter_chains: [{ filters: [filter] }],
  };
  const withListener = (value: object): Partial<SidecarState> => ({
    proxy: sidecar({
      config: { protocol: 'http', envoy_public_listener_json: JSON.stringify(value) },
    }),
  });

  it('requires the same authentication as ours', () => {
    const [mine] = resourcesOf(withListener(listener)).listeners;
    const text = JSON.stringify(mine);
    expect(mine?.name).toBe('mine');
    expect(text).toContain('"httpFilters":[{"name":"envoy.filters.http.rbac"');
    expect(text).toContain('"requireClientCertificate":{"value":true}');
    expect(text).toContain('"streamIdleTimeout":{"seconds":1,"nanos":500000000}');
    // The content of an unknown filter is left to Envoy.
    expect(text).toContain(
      '"typeUrl":"type.googleapis.com/envoy.extensions.filters.http.lua.v3.Lua"',
    );
  });

  it('is rejected with the reason', () => {
    expect(() => resourcesOf(withListener({ ...listener, colour: 'red' }))).toThrow(
      'a Listener in Envoy\'s own terms cannot be used: Listener has no field "colour"',
    );
  });
});

describe('access without the mesh', () => {
  const metrics = { path: '/metrics', listenerPort: 21_500, localPathPort: 9090, protocol: 'http' };
  const health = {
    path: '/grpc.health.v1.Health/Check',
    listenerPort: 21_501,
    localPathPort: 9090,
    protocol: 'http2',
    callers: ['127.0.0.9'],
  };
  const { listeners, clusters } = resourcesOf({
    proxy: sidecar({ exposedPaths: [metrics, health] }),
  });
  const [, open, checked] = listeners as readonly Listener[];

  it('is open to all for a path, and only to the agent for a check', () => {
    expect(open?.filterChains[0]?.filterChainMatch).toBeUndefined();
    const ranges = checked?.filterChains[0]?.filterChainMatch?.sourcePrefixRanges ?? [];
    expect(ranges.map(({ addressPrefix, prefixLen: { value } }) => [addressPrefix, value])).toEqual(
      [
        ['127.0.0.1', 8],
        ['::1', 128],
        ['127.0.0.9', 32],
      ],
    );
  });

  it('uses gRPC for a check of a service with protocol TCP', () => {
    expect(clusters.map(({ name }) => name)).toEqual(['local_app', 'exposed_cluster_9090']);
    expect(clusters[0]).not.toHaveProperty('typedExtensionProtocolOptions');
    expect(clusters[1]).toHaveProperty('typedExtensionProtocolOptions');
    expect(JSON.stringify(checked)).toContain('"cluster":"exposed_cluster_9090"');
  });
});

describe('access logs', () => {
  const logged = (logs: Partial<AccessLogs>) => {
    const accessLogs = { ...AccessLogs.zero(), Enabled: true, ...logs };
    return resourcesOf({ proxy: sidecar({ accessLogs }) }).listeners;
  };

  it('result in the same listeners for any order of the format', () => {
    const listeners = logged({ JSONFormat: '{"a":"%DURATION%","b":{"c":"x","d":"y"}}' });
    expect(JSON.stringify(listeners)).toBe(
      JSON.stringify(logged({ JSONFormat: '{"b":{"d":"y","c":"x"},"a":"%DURATION%"}' })),
    );
  });

  it('are written to a file as text, without those of the listener if disabled', () => {
    const format = { Type: 'file', Path: '/tmp/calls', TextFormat: '%DURATION%' };
    const [listener] = logged({ ...format, DisableListenerLogs: true });
    expect(listener).not.toHaveProperty('accessLog');
    expect(JSON.stringify(listener)).toContain(
      '"accessLog":[{"name":"Consul Listener Filter Log","typedConfig":{"@type":' +
        '"type.googleapis.com/envoy.extensions.access_loggers.file.v3.FileAccessLog",' +
        '"logFormat":{"textFormatSource":{"inlineString":"%DURATION%\\n"}},"path":"/tmp/calls"}}]',
    );
  });
});
