/** Goal: `connect envoy` works with a token that has only the rights of the proxied service. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connectEnvoyCommand } from '../../src/cli/commands/connect-envoy.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { runLine } from '../support/agents/terminal.ts';

const TOKEN = '5ec2e700-0000-4000-8000-000000000001';
const world = createNodeWorld();
let server: BoxedServer;

async function put(path: string, body: object): Promise<void> {
  const response = await fetch(`${server.target.baseUrl}/v1/${path}`, {
    method: 'PUT',
    headers: { 'X-Consul-Token': 'root-token' },
    body: JSON.stringify(body),
  });
  expect(response.status, await response.text()).toBe(200);
}

beforeAll(async () => {
  server = await startBoxedServer('by tokens');
  await put('acl/token', { SecretID: TOKEN, ServiceIdentities: [{ ServiceName: 'web' }] });
  await put('agent/service/register', { Name: 'web', Port: 80, Connect: { SidecarService: {} } });
});
afterAll(() => server.close());

const run = (line: string) =>
  runLine([connectEnvoyCommand(world)], `connect envoy -bootstrap ${line}`, {
    CONSUL_HTTP_ADDR: server.target.baseUrl,
  });

it('needs no right to read the agent', async () => {
  const at = '-grpc-addr=127.0.0.1:8510';
  const { exit, stdout, stderr } = await run(`-sidecar-for=web -token=${TOKEN} ${at}`);
  expect({ exit, stderr }).toEqual({ exit: 0, stderr: '' });
  expect(JSON.stringify(JSON.parse(stdout))).toContain('"port_value":8510');
  expect(stdout).toContain('"dc1"');
});

it('uses the default gRPC port if the token may not read that of the agent', async () => {
  const { exit, stdout, stderr } = await run(`-sidecar-for=web -token=${TOKEN}`);
  expect(exit).toBe(0);
  expect(JSON.stringify(JSON.parse(stdout))).toContain('"port_value":8502');
  expect(stderr).toBe(
    'Cannot read the gRPC port of the agent: Unexpected response code: 403 ' +
      `(Permission denied: token lacks permission 'agent:read' on "golden1"). ` +
      'Using 8502; -grpc-addr sets another one',
  );
});

const CA = '-----BEGIN CERTIFICATE-----\nthe CA\n-----END CERTIFICATE-----\n';
const SECURE = `-sidecar-for=web -token=${TOKEN} -grpc-addr=https://127.0.0.1:8503`;

it('uses TLS for an https address, with the CA for gRPC or else that for HTTPS', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-ca-'));
  const file = join(folder, 'ca.pem');
  writeFileSync(file, CA);
  const flags = [
    `grpc-ca-file=${file}`,
    `grpc-ca-path=${folder}`,
    `ca-file=${file}`,
    `ca-path=${folder}`,
  ];
  for (const flag of flags) {
    const { stdout, stderr } = await run(`${SECURE} -${flag}`);
    expect(stdout, stderr).toContain('UpstreamTlsContext');
    expect(stdout).toContain(JSON.stringify(CA));
  }
  rmSync(folder, { recursive: true });
});

it('refuses an https address without a CA: the token would be plain text', async () => {
  expect(await run(SECURE)).toMatchObject({
    exit: 1,
    stdout: '',
    stderr: '==> https://127.0.0.1:8503 needs TLS: name its CA with -grpc-ca-file',
  });
});

it('connects to a unix socket', async () => {
  const { stdout } = await run(`-sidecar-for=web -token=${TOKEN} -grpc-addr=unix:///run/xds.sock`);
  expect(JSON.stringify(JSON.parse(stdout))).toContain('{"pipe":{"path":"/run/xds.sock"}}');
});

it('reports a token that may not read the proxy', async () => {
  const { exit, stderr } = await run('-proxy-id=web-sidecar-proxy -token=');
  expect(exit).toBe(1);
  expect(stderr).toBe(
    'failed fetch proxy config from local agent: Unexpected response code: 403 ' +
      `(Permission denied: token lacks permission 'service:read' on "web-sidecar-proxy")`,
  );
});

it('uses TLS over a unix socket if a CA for gRPC is named, as Nomad does', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-ca-'));
  writeFileSync(join(folder, 'ca.pem'), CA);
  const line = `-sidecar-for=web -token=${TOKEN} -grpc-addr=unix://alloc/tmp/consul_grpc.sock`;
  const { stdout } = await run(`${line} -grpc-ca-path=${folder}`);
  expect(stdout).toContain('"path": "alloc/tmp/consul_grpc.sock"');
  expect(stdout).toContain('UpstreamTlsContext');
  expect((await run(`${line} -ca-path=${folder}`)).stdout).not.toContain('UpstreamTlsContext');
  rmSync(folder, { recursive: true });
});

const AS_ROOT = '-token=root-token -grpc-addr=127.0.0.1:8502';

/** Runs the command for a proxy with these settings. */
async function withConfig(Config: object, flags = '') {
  const proxy = { DestinationServiceName: 'db', Config };
  await put('agent/service/register', { Kind: 'connect-proxy', Name: 'p', Port: 1, Proxy: proxy });
  const { exit, stdout, stderr } = await run(`-proxy-id=p ${AS_ROOT} ${flags}`.trim());
  return { exit, stderr, bootstrap: exit === 0 ? JSON.parse(stdout) : null };
}

const at = (address: string, port_value: number) => ({ socket_address: { address, port_value } });

it('lets the system select the port of the admin interface, and has no deprecated field', async () => {
  const { bootstrap, stderr } = await withConfig({}, '-admin-bind=127.0.0.2:0');
  expect(stderr).toBe('');
  expect(bootstrap.admin).toEqual({ address: at('127.0.0.2', 0) });
  expect(bootstrap.static_resources.clusters[0]).not.toHaveProperty('http2_protocol_options');
});

it('puts the settings of the proxy into the bootstrap', async () => {
  const { bootstrap, stderr } = await withConfig(
    {
      envoy_prometheus_bind_addr: ':9102',
      envoy_stats_bind_addr: '[::1]:9103',
      envoy_statsd_url: 'udp://127.0.0.1:8125',
      envoy_dogstatsd_url: 'unix:///run/dog.sock',
      envoy_stats_tags: ['Team=a="b"', 'canary', 'local_cluster=mine'],
      envoy_stats_flush_interval: '1m',
      envoy_extra_stats_sinks_json: '{"name":"sink"}',
      envoy_extra_static_clusters_json: '{"name":"one"}, {"name":"two"}',
      envoy_extra_static_listeners_json: '{"name":"own"}',
      envoy_tracing_json: '{"http":{"name":"zipkin"}}',
    },
    '-prometheus-backend-port=20100 -prometheus-scrape-path=/m -prometheus-cert-file=c -prometheus-key-file=k -prometheus-ca-file=a',
  );
  expect(stderr).toBe('');
  const routes = [
    { match: { path: '/m' }, route: { cluster: 'prometheus_backend' } },
    { direct_response: { status: 404 } },
  ];
  const filters = [{ typedConfig: { route_config: { virtual_hosts: [{ routes }] } } }];
  expect(bootstrap).toMatchObject({
    static_resources: {
      clusters: ['local_agent', 'one', 'two', 'self_admin', 'prometheus_backend'].map((name) => ({
        name,
      })),
      listeners: [
        { name: 'own' },
        {
          address: at('0.0.0.0', 9102),
          filter_chains: [{ filters, transportSocket: { name: 'tls' } }],
        },
        { address: at('::1', 9103) },
      ],
      secrets: [
        { tlsCertificate: { privateKey: { filename: 'k' } } },
        { validationContext: { trustedCa: { filename: 'a' } } },
      ],
    },
    stats_sinks: [
      { typedConfig: { address: at('127.0.0.1', 8125) } },
      { typedConfig: { address: { pipe: { path: '/run/dog.sock' } } } },
      { name: 'sink' },
    ],
    stats_flush_interval: '60s',
    tracing: { http: { name: 'zipkin' } },
  });
  const tags: readonly { tag_name: string }[] = bootstrap.stats_config.stats_tags;
  expect(tags.filter(({ tag_name }) => /^(team|canary|local_cluster)$/.test(tag_name))).toEqual([
    { tag_name: 'team', fixed_value: 'a="b"' },
    { tag_name: 'canary', fixed_value: '1' },
    { tag_name: 'local_cluster', fixed_value: 'mine' },
  ]);
});

it('takes metrics and access logs from proxy-defaults, unless -no-central-config', async () => {
  const defaults = { Kind: 'proxy-defaults', Name: 'global' };
  const Config = { envoy_prometheus_bind_addr: '127.0.0.1:9102' };
  await put('config', { ...defaults, Config, AccessLogs: { Enabled: true } });
  const { bootstrap } = await withConfig({});
  expect(bootstrap.static_resources.listeners).toMatchObject([{ address: at('127.0.0.1', 9102) }]);
  expect(bootstrap.admin.access_log[0].typedConfig['@type']).toContain('StdoutAccessLog');
  const without = await withConfig({}, '-no-central-config');
  expect(without.bootstrap.static_resources).not.toHaveProperty('listeners');
  await put('config', defaults);
});

it('fills in a template of the whole bootstrap', async () => {
  const { bootstrap } = await withConfig(
    {
      envoy_stats_config_json: '{"use_all_default_tags":false}',
      envoy_bootstrap_json_tpl: `{ "id": "{{ .ProxyID }}.Token", "port": {{ .GRPC.AgentPort }},
      "ns": "{{if ne .Namespace ""}}{{ .Namespace }}{{else}}.None{{end}}",
      {{- if .TracingConfigJSON }} "tracing": {{ .TracingConfigJSON }}, {{- end }}
      "logs": [{{ range $at, $log := .AdminAccessLogConfig }}{{if $at}},{{end}}{{ $log }}{{ end }}],
      "stats": {{ .StatsConfigJSON }} }`,
    },
    '-admin-access-log-path=/tmp/admin.log',
  );
  expect(bootstrap).toEqual({
    id: 'p.Token',
    port: 8502,
    ns: 'default',
    logs: [expect.objectContaining({ name: 'envoy.access_loggers.file' })],
    stats: { use_all_default_tags: false },
  });
});

it.each([
  [
    { envoy_prometheus_bind_addr: '9102' },
    'envoy_prometheus_bind_addr: "9102" must be an IP address with a port',
  ],
  [
    { envoy_statsd_url: 'tcp://127.0.0.1:1' },
    'envoy_statsd_url: it must have the form udp://ip:port',
  ],
  [{ envoy_statsd_url: '$STATSD' }, 'envoy_statsd_url: the environment variable STATSD is not set'],
  [{ envoy_statsd_url: 'udp://$HOST_IP:8125' }, 'the environment variable HOST_IP is not set'],
  [{ envoy_tracing_json: '{' }, 'invalid envoy_tracing_json: '],
  [{ envoy_stats_flush_interval: 5 }, 'envoy_stats_flush_interval: 5 must be a string'],
  [{ envoy_bootstrap_json_tpl: '{{ .Nope }}' }, 'invalid envoy_bootstrap_json_tpl: '],
])('refuses %j', async (config, violation) => {
  expect(await withConfig(config)).toMatchObject({
    exit: 1,
    stderr: expect.stringContaining(violation),
  });
});

it('warns of settings without effect', async () => {
  const config = {
    envoy_promethues_bind_addr: ':1',
    envoy_dns_discovery_type: 'strict_dns',
    envoy_gateway_trusted_hops: 1,
  };
  expect((await withConfig(config, '-prometheus-scrape-path=/m')).stderr.split('\n')).toEqual([
    "Warning: envoy_promethues_bind_addr in the proxy's Config has no effect",
    'Warning: -prometheus-scrape-path has no effect without envoy_prometheus_bind_addr',
  ]);
});

it('registers an ingress gateway, whose check is answered by the listener for /ready', async () => {
  const { stdout } = await run(`-gateway=ingress -register -address=127.0.0.1:8888 ${AS_ROOT}`);
  expect(JSON.parse(stdout)).toMatchObject({
    node: { id: 'ingress-gateway' },
    static_resources: {
      listeners: [{ name: 'envoy_ready_listener', address: at('127.0.0.1', 8888) }],
    },
  });
});

it.each([
  ['-gateway=edge', 'one of: api, terminating, mesh, or ingress'],
  ['-proxy-id=p -node-name=n', 'consul-dataplane'],
  ['-proxy-id=p -partition=other', '-partition must be "default"'],
  ['-proxy-id=web', 'Service web is not a Connect proxy or gateway'],
  ['-proxy-id=p -envoy-ready-bind-port=1', 'need each other'],
  ['-proxy-id=p -prometheus-cert-file=c', 'Must provide a CA'],
])('refuses %s', async (flags, violation) => {
  expect(await run(`${flags} ${AS_ROOT}`)).toMatchObject({
    exit: 1,
    stderr: expect.stringContaining(violation),
  });
});
