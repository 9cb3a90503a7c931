/** Goal: `agent/self` shows the same settings as a real Consul with the same configuration. */

import { expect, it } from 'vitest';
import { debugConfig } from '../../../src/api/http/debug-config.ts';
import { CONSUL_VERSION } from '../../../src/base/version.ts';
import { buildPlan } from '../../../src/config/build.ts';
import { CONFIG_KEYS } from '../../../src/config/keys.ts';
import { loadRecording } from '../../replay/recording.ts';

const PORTS = { http: 1, dns: 2, server: 3, serf_lan: 4, serf_wan: 5, grpc: 6 } as const;
const NODE_ID = '11111111-2222-4333-8444-555555555555';

/** Settings with other values here, or none because they do not exist. */
const OTHERWISE = [
  'ACLRoleTTL',
  'ConnectCAProvider',
  'ConnectTestCALeafRootChangeSpread',
  'DisableAnonymousSignature',
  // Consul shows zeros in place of the defaults.
  'RaftSnapshotInterval',
  'RaftSnapshotThreshold',
  'RaftTrailingLogs',
  'ReconnectTimeoutLAN',
  'ReconnectTimeoutWAN',
  'SessionTTLMin',
  'RPCConfig',
  'Telemetry',
  'UIConfig',
];

function shown(...more: readonly [string, unknown][]): Readonly<Record<string, unknown>> {
  const settings = new Map<string, unknown>([
    ['server', true],
    ['bootstrap', true],
    ['datacenter', 'dc1'],
    ['node_name', 'golden1'],
    ['node_id', NODE_ID],
    ['data_dir', '/var/lib/data'],
    ['connect.enabled', true],
    ['disable_update_check', true],
    ['performance.raft_multiplier', 1],
    ['enable_script_checks', true],
    ...['bind_addr', 'advertise_addr', 'client_addr'].map((key) => [key, '127.0.0.1'] as const),
    ...Object.entries(PORTS).map(([name, port]) => [`ports.${name}`, port] as const),
    ...more,
  ]);
  const host = { hostname: 'host1', interfaces: [] };
  return debugConfig(buildPlan(settings, 'normal', host).plan, NODE_ID);
}

it('has the names and values of a recorded Consul agent', () => {
  const self = loadRecording('05-agent').exchanges.find(({ name }) => name === 'self');
  const text = JSON.stringify(self?.response.body)
    .replace(/"\$\{(\w+)_port\}"/g, (_, name) => String(portOf(name)))
    .replace(/\$\{(\w+)_port\}/g, (_, name) => String(portOf(name)))
    .replace(/\$\{node_id\}/g, NODE_ID);
  const recorded = JSON.parse(text).DebugConfig as Readonly<Record<string, unknown>>;
  const ours = shown();
  const names = Object.keys(recorded).filter((name) => !OTHERWISE.includes(name));
  const pick = (all: typeof ours) => Object.fromEntries(names.map((name) => [name, all[name]]));
  expect(names.length).toBeGreaterThan(180);
  expect(pick(ours)).toEqual({ ...pick(recorded), Version: CONSUL_VERSION });
});

it('hides the secrets of cloud providers', () => {
  const entries = ['provider=aws secret_access_key=cloud-secret'];
  const keys = ['retry_join', 'retry_join_wan', 'primary_gateways', 'auto_config.server_addresses'];
  const text = JSON.stringify(shown(...keys.map((key): [string, unknown] => [key, entries])));
  expect(text.split('provider=aws secret_access_key=hidden')).toHaveLength(keys.length + 1);
  expect(text).not.toContain('cloud-secret');
});

it('shows no default in place of a value that has an effect', () => {
  const wrong = [...CONFIG_KEYS].filter(
    ([, { use, debug, plan }]) => use.kind === 'read' && debug !== undefined && plan === undefined,
  );
  expect(wrong.map(([key]) => key)).toEqual([]);
});

it('shows no token and no gossip key', () => {
  const secrets = [...CONFIG_KEYS.keys()].filter((key) => /^encrypt$|\.tokens\.|_token$/.test(key));
  expect(secrets.length).toBeGreaterThan(10);
  const all = shown(...secrets.map((key): [string, unknown] => [key, 'top-secret']));
  expect(JSON.stringify(all)).not.toContain('top-secret');
});

function portOf(name: string): number {
  return PORTS[(name === 'rpc' ? 'server' : name) as keyof typeof PORTS];
}
