/**
 * Rules over a whole plan. The texts before `ownRules` are Consul's, in its order. `ownRules`
 * rejects settings that Consul accepts although they cannot work.
 */

import { readGatewayAddress } from '../federation/gateway-address.ts';
import { authorityViolation } from '../model/ca/provider-config.ts';
import { addressOf } from '../model/ca/vault-config.ts';
import { autoConfigRules } from './auto-config-rules.ts';
import { backupRules } from './backup-rules.ts';
import { type ConfigIssue, ruleIssue, warning } from './issues.ts';
import { KEYS, type SettingKey } from './keys.ts';
import { checkPage } from './page-rules.ts';
import type { AgentPlan } from './plan.ts';
import type { Settings } from './settings.ts';

const LOG_LEVELS = 'Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]';
const FEATURE = "'connect.enable_mesh_gateway_wan_federation = true'";

/** Length of a DNS label (RFC 1035, 2.3.4). */
const LABEL_LENGTH_MAX = 63;

/**
 * Only the first broken rule is reported, so the rules of these rows have their places in Consul's
 * order. Those of all other rows come last.
 */
const BEFORE_CA: readonly SettingKey[] = [
  'autopilot.max_trailing_logs',
  'dns_config.udp_answer_limit',
  'dns_config.a_record_limit',
  'performance.raft_multiplier',
  'raft_protocol',
  'check_output_max_size',
  'node_meta',
];
const AFTER_CA: readonly SettingKey[] = [
  'cache.entry_fetch_rate',
  'cache.entry_fetch_max_burst',
  'http_config.allow_write_http_from',
];
const OTHER_KEYS = (Object.keys(KEYS) as SettingKey[]).filter(
  (key) => !BEFORE_CA.includes(key) && !AFTER_CA.includes(key),
);

type Check = (plan: AgentPlan, settings: Settings) => readonly (ConfigIssue | undefined | false)[];

export function checkRules(plan: AgentPlan, settings: Settings): readonly ConfigIssue[] {
  const checks: readonly Check[] = [
    datacenterRules,
    storageRules,
    dnsRules,
    serverRules,
    rowRules(BEFORE_CA),
    authorityRules,
    rowRules(AFTER_CA),
    federationRules,
    portRules,
    (plan, settings) => checkPage(settings, plan.devMode),
    autoConfigRules,
    ownRules,
    backupRules,
    rowRules(OTHER_KEYS),
    warnings,
  ];
  return checks
    .flatMap((check) => check(plan, settings))
    .filter((issue): issue is ConfigIssue => issue !== undefined && issue !== false);
}

function datacenterRules(plan: AgentPlan): readonly (ConfigIssue | false)[] {
  const wrong = (key: string, name: string): ConfigIssue | false =>
    !/^[a-z0-9_-]+$/.test(name) &&
    ruleIssue(
      `${key}.invalid`,
      `${key} can only contain lowercase alphanumeric, - or _ characters. received: "${name}"`,
      key,
    );
  return [
    wrong('datacenter', plan.datacenter),
    plan.primaryDatacenter !== plan.datacenter &&
      wrong('primary_datacenter', plan.primaryDatacenter),
  ];
}

function storageRules(plan: AgentPlan): readonly (ConfigIssue | false)[] {
  return [
    !plan.devMode &&
      plan.dataDir === undefined &&
      ruleIssue('data_dir.empty', 'data_dir cannot be empty', 'data_dir'),
    plan.node.name === '' && ruleIssue('node_name.empty', 'node_name cannot be empty', 'node_name'),
  ];
}

function dnsRules(plan: AgentPlan, settings: Settings): readonly (ConfigIssue | false)[] {
  const { datacenter, addresses } = plan;
  const reserved = ['service', 'connect', 'node', 'query', 'addr', datacenter];
  const isAny = (address: string): boolean => ['0.0.0.0', '::', '[::]'].includes(address);
  return [
    addresses.dns.some((address) => address.startsWith('unix://')) &&
      ruleIssue('dns.unix', 'DNS address cannot be a unix socket', 'addresses.dns'),
    settings.get('recursors').some(isAny) &&
      ruleIssue('recursor.any', 'DNS recursor address cannot be 0.0.0.0, :: or [::]', 'recursors'),
    reserved.some((word) => settings.get('alt_domain').startsWith(`${word}.`)) &&
      ruleIssue('alt_domain', `alt_domain cannot start with {${reserved.join(',')}}`, 'alt_domain'),
  ];
}

function serverRules(plan: AgentPlan, settings: Settings): readonly (ConfigIssue | false)[] {
  const server = plan.role === 'server';
  const bootstrap = settings.get('bootstrap');
  const expect = settings.get('bootstrap_expect');
  const rule = (broken: boolean, id: string, text: string): ConfigIssue | false =>
    broken && ruleIssue(id, text);
  return [
    rule(bootstrap && !server, 'bootstrap.client', "'bootstrap = true' requires 'server = true'"),
    rule(
      expect < 0,
      'expect.negative',
      `bootstrap_expect cannot be ${expect}. Must be greater than or equal to zero`,
    ),
    rule(expect > 0 && !server, 'expect.client', "'bootstrap_expect > 0' requires 'server = true'"),
    rule(
      expect > 0 && plan.devMode,
      'expect.dev',
      "'bootstrap_expect > 0' not allowed in dev mode",
    ),
    rule(
      expect > 0 && bootstrap,
      'expect.bootstrap',
      "'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive",
    ),
    rule(
      settings.get('auto_encrypt.allow_tls') && !server,
      'auto_encrypt.client',
      'auto_encrypt.allow_tls can only be used on a server.',
    ),
    rule(
      settings.get('auto_encrypt.tls') && server,
      'auto_encrypt.server',
      'auto_encrypt.tls can only be used on a client.',
    ),
    rule(
      server && settings.get('advertise_reconnect_timeout') > 0,
      'advertise_reconnect_timeout',
      'advertise_reconnect_timeout can only be used on a client',
    ),
  ];
}

function rowRules(keys: readonly SettingKey[]): Check {
  return (_, settings) =>
    keys.flatMap((key) => {
      const { rule } = KEYS[key];
      if (rule === undefined) return [];
      const value = settings.get(key);
      return value === undefined ? [] : rule(value as never, key);
    });
}

/** Only servers sign certificates. The provider is used when a cluster first starts. */
function authorityRules({ connect, role }: AgentPlan): readonly (ConfigIssue | false)[] {
  const { caProvider, caConfig } = connect;
  if (!['consul', 'vault', 'aws-pca'].includes(caProvider)) {
    return [ruleIssue('ca_provider', `${caProvider} is not a valid CA provider`)];
  }
  if (role === 'client') return [];
  const text = authorityViolation(caProvider, caConfig);
  const each = (key: string, values: readonly string[], wanted: string) =>
    values.map((value) =>
      ruleIssue(key, `connect.${key}: "${value}" is not ${wanted}`, `connect.${key}`),
    );
  const paths = connect.caAllowedPaths.filter((path) => !path.startsWith('/'));
  const addresses = connect.caAllowedAddresses.filter((one) => addressOf(one) === null);
  return [
    text !== undefined && ruleIssue('ca_config', text, 'connect.ca_config'),
    ...each('ca_allowed_paths', paths, 'an absolute path'),
    ...each('ca_allowed_addresses', addresses, 'a URL such as https://vault.example.com:8200'),
  ];
}

function federationRules(plan: AgentPlan, settings: Settings): readonly (ConfigIssue | false)[] {
  const on = plan.connect.meshGatewayWanFederation;
  const server = plan.role === 'server';
  const gateways = settings.get('primary_gateways').length > 0;
  const rule = (broken: boolean, id: string, text: string): ConfigIssue | false =>
    broken && ruleIssue(`federation.${id}`, text);
  return [
    rule(on && !server, 'client', `${FEATURE} requires 'server = true'`),
    rule(
      on && plan.node.name.includes('/'),
      'node_name',
      `${FEATURE} requires that 'node_name' not contain '/' characters`,
    ),
    rule(
      on && plan.join.startWan.length > 0,
      'start_join_wan',
      `'start_join_wan' is incompatible with ${FEATURE}`,
    ),
    rule(
      on && plan.join.retryWan.addresses.length > 0,
      'retry_join_wan',
      `'retry_join_wan' is incompatible with ${FEATURE}`,
    ),
    ...plan.join.primaryGateways.addresses.map((entry) => {
      const read = readGatewayAddress(entry);
      return !read.ok && ruleIssue('federation.gateways.address', read.text, 'primary_gateways');
    }),
    rule(gateways && !server, 'gateways.client', "'primary_gateways' requires 'server = true'"),
    rule(
      gateways && plan.primaryDatacenter === plan.datacenter,
      'gateways.primary',
      "'primary_gateways' should only be configured in a secondary datacenter",
    ),
  ];
}

/** TCP listeners that must not share an address and port. */
function portRules(plan: AgentPlan): readonly ConfigIssue[] {
  const { addresses, ports } = plan;
  const listeners: readonly (readonly [string, readonly string[], number | null])[] = [
    ['DNS', addresses.dns, ports.dns],
    ['HTTP', addresses.http, ports.http],
    ['HTTPS', addresses.https, ports.https],
    ['gRPC', addresses.grpc, ports.grpc],
    ['gRPC TLS', addresses.grpcTls, ports.grpcTls],
    ['RPC Advertise', [addresses.advertiseLan], plan.role === 'server' ? ports.server : null],
    ['Serf Advertise LAN', [addresses.advertiseLan], ports.serfLan],
    ['Serf Advertise WAN', [addresses.advertiseWan], plan.role === 'server' ? ports.serfWan : null],
  ];
  const taken = new Map<string, string>();
  const issues: ConfigIssue[] = [];
  for (const [name, hosts, port] of listeners) {
    for (const host of port === null ? [] : hosts) {
      const address = host.startsWith('unix://') ? host : `${host}:${port}`;
      const other = taken.get(address);
      if (other === undefined) taken.set(address, name);
      else {
        const text = `${name} address ${address} already configured for ${other}`;
        issues.push(ruleIssue('address.taken', text));
      }
    }
  }
  return issues;
}

function ownRules(plan: AgentPlan, settings: Settings): readonly (ConfigIssue | false)[] {
  const on = plan.connect.meshGatewayWanFederation && plan.role === 'server';
  const { tls } = plan;
  const missing = [
    tls.caFile === undefined && tls.caPath === undefined ? "'ca_file' (or 'ca_path')" : '',
    tls.certFile === undefined ? "'cert_file'" : '',
    tls.keyFile === undefined ? "'key_file'" : '',
  ].filter((name) => name !== '');
  const rule = (broken: boolean, id: string, text: string): ConfigIssue | false =>
    broken && ruleIssue(`federation.${id}`, text);
  const level = plan.log.level;
  return [
    rule(
      on && missing.length > 0,
      'tls',
      `${FEATURE} requires TLS, since all traffic between datacenters is: set ${missing.join(', ')}`,
    ),
    rule(
      on && plan.node.name.includes('.'),
      'node_name.dot',
      `${FEATURE} requires that 'node_name' not contain '.' characters, was: "${plan.node.name}"`,
    ),
    rule(
      on && plan.ports.serfWan === null,
      'serf_wan',
      `${FEATURE} requires 'ports.serf_wan', which is switched off`,
    ),
    plan.ports.grpcTls !== null &&
      (tls.grpc.certFile ?? tls.certFile) === undefined &&
      !plan.autoEncrypt.tls &&
      !plan.autoConfig.enabled &&
      !(plan.role === 'server' && plan.connect.enabled) &&
      warning(
        'grpc_tls',
        "'ports.grpc_tls' refuses all connections until it has a certificate: set 'cert_file' and " +
          `'key_file', or ${plan.role === 'server' ? "'connect.enabled'" : "'auto_encrypt.tls'"}`,
      ),
    !['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERR', 'ERROR'].includes(level) &&
      ruleIssue('log_level', `Invalid log level: ${settings.get('log_level')}. ${LOG_LEVELS}`),
  ];
}

function warnings(plan: AgentPlan, settings: Settings): readonly (ConfigIssue | false)[] {
  const bootstrap = settings.get('bootstrap');
  const expect = settings.get('bootstrap_expect');
  const on = plan.connect.meshGatewayWanFederation;
  const gateways = plan.join.primaryGateways.addresses.length > 0;
  const secondary = plan.primaryDatacenter !== plan.datacenter;
  const { name } = plan.node;
  const warn = (when: boolean, id: string, text: string): ConfigIssue | false =>
    when && warning(id, text);
  return [
    warn(
      name !== '' && !/^[A-Za-z0-9-]+$/.test(name),
      'node_name.dns',
      `Node name "${name}" will not be discoverable via DNS due to invalid characters. ` +
        'Valid characters include all alpha-numerics and dashes.',
    ),
    warn(
      name.length > LABEL_LENGTH_MAX,
      'node_name.long',
      `Node name "${name}" will not be discoverable via DNS due to it being too long. ` +
        'Valid lengths are between 1 and 63 bytes.',
    ),
    warn(
      plan.checks.remoteScripts && !plan.acls.enabled && plan.http.allowWriteFrom.length === 0,
      'scripts.open',
      'enable_script_checks without ACLs lets every client of the HTTP API run programs on this ' +
        'host: use enable_local_script_checks, ACLs, or http_config.allow_write_http_from',
    ),
    warn(
      expect === 1,
      'expect.one',
      'BootstrapExpect is set to 1; this is the same as Bootstrap mode.',
    ),
    warn(
      bootstrap || expect === 1,
      'bootstrap',
      'bootstrap = true: do not enable unless necessary',
    ),
    warn(
      expect === 2,
      'expect.two',
      'bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance. ' +
        'See https://www.consul.io/docs/internals/consensus.html#deployment-table',
    ),
    warn(
      expect > 2 && expect % 2 === 0,
      'expect.even',
      'bootstrap_expect is even number: A cluster with an even number of servers does not ' +
        'achieve optimum fault tolerance. ' +
        'See https://www.consul.io/docs/internals/consensus.html#deployment-table',
    ),
    warn(expect > 1, 'expect', `bootstrap_expect > 0: expecting ${expect} servers`),
    warn(
      plan.autoEncrypt.allowTls && !plan.tls.verifyIncoming && !plan.tls.verifyIncomingRpc,
      'auto_encrypt.open',
      'if auto_encrypt.allow_tls is turned on, either verify_incoming or verify_incoming_rpc ' +
        'should be enabled. It is necessary to turn it off during a migration to TLS, but it ' +
        'should definitely be turned on afterwards.',
    ),
    ...(['', 'tls.defaults.', 'tls.internal_rpc.', 'tls.https.', 'tls.grpc.'] as const).map(
      (section) =>
        warn(
          /^tls(10|11|v1_0|v1_1)$/i.test(settings.given(`${section}tls_min_version`) ?? ''),
          'tls.old',
          `'${section}tls_min_version': mobius speaks TLS 1.2 and 1.3 only`,
        ),
    ),
    warn(gateways && !on, 'gateways.unused', `'primary_gateways' is not used without ${FEATURE}`),
    warn(
      on && secondary && !gateways,
      'gateways.none',
      `no 'primary_gateways' in the secondary datacenter "${plan.datacenter}": it waits until ` +
        'somebody else lets it know the gateways of the primary',
    ),
  ];
}
