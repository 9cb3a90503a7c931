/**
 * Plans a demo federation: its processes, their addresses and their configuration. Pure, so that
 * the plan can be shown and tested without starting anything.
 *
 * Every process uses its own address as source address. Each server rejects connections from
 * addresses outside its datacenter, so that a connection that bypasses the gateways fails visibly.
 */

import type { Endpoint } from '../../world/world.ts';
import { type DemoHost, demoHost, HOSTS, ONE_ADDRESS } from './addresses.ts';

/**
 * Maximum numbers of datacenters and servers: each number is one byte of an address, and a
 * machine's resources are limited.
 */
export const DATACENTERS_MAX = 9;
export const SERVERS_MAX = 9;

/** Envoy selects its source address itself. */
const ENVOY_SOURCE = '127.0.0.1/32';

export interface DemoSettings {
  /** First two bytes of all addresses, `127.77`; or `ONE_ADDRESS`. */
  readonly network: string;
  readonly datacenters: number;
  /** Number of servers per datacenter. */
  readonly servers: number;
  /** How many of the last datacenters only dial out; none when absent. Envoys cannot. */
  readonly spokes?: number;
  /** Folder for certificates, data and logs. */
  readonly folder: string;
  /** Gossip key, base64. */
  readonly encrypt: string;
  /** Which processes serve an inspector page: all, none, or the first server. */
  readonly inspect: boolean | 'first';
  /** The secret in the addresses of all its inspectors. */
  readonly inspectSecret?: string;
  /** The Envoy binary for gateways and sidecars; if absent, they are the built-in ones. */
  readonly envoy?: string;
}

export interface DemoServer {
  readonly kind: 'server';
  /** `dc1-server1`; identifies the process in the output. */
  readonly id: string;
  readonly dc: string;
  readonly node: string;
  readonly address: string;
  /** Base URL of the HTTP API. */
  readonly http: string;
  /** The agent's configuration, which is written to `configPath`. */
  readonly config: Readonly<Record<string, unknown>>;
  readonly configPath: string;
  /** URL of its inspector page, if enabled. */
  readonly inspector: string | null;
  readonly args: readonly string[];
}

export interface DemoGateway {
  readonly kind: 'gateway';
  readonly id: string;
  readonly dc: string;
  readonly address: string;
  /** The address for servers of the same datacenter. */
  readonly lan: string;
  /** The address for other datacenters; the only one that they can reach. '' if it only dials out. */
  readonly wan: string;
  readonly inspector: string | null;
  readonly args: readonly string[];
}

/** The sidecar of a datacenter's service, started after the service is registered. */
export interface DemoSidecar {
  readonly kind: 'sidecar';
  readonly inspector: string | null;
  readonly id: string;
  readonly dc: string;
  /** The `SidecarService` part of the service's registration. */
  readonly registration: Readonly<Record<string, unknown>>;
  /** The local URL through which the service calls the one in another datacenter. */
  readonly upstream: { readonly dc: string; readonly url: string };
  readonly args: readonly string[];
}

export interface DemoPlan {
  readonly settings: DemoSettings;
  readonly datacenters: readonly string[];
  readonly servers: readonly DemoServer[];
  readonly gateways: readonly DemoGateway[];
  /** Empty with one datacenter. */
  readonly sidecars: readonly DemoSidecar[];
}

/** Name of the demo's service in a datacenter. */
export function demoServiceName(dc: string): string {
  return `hello-${dc}`;
}

/** The server of each datacenter at which its services are registered. */
export function firstServers(plan: DemoPlan): readonly DemoServer[] {
  return plan.datacenters.flatMap((dc) => plan.servers.find((server) => server.dc === dc) ?? []);
}

/** The web page of the first server. */
export function demoPageUrl(plan: DemoPlan): string {
  return `${plan.servers[0]?.http}/ui/`;
}

/** Address of the demo's own inspector page. Datacenter numbers begin at 1, so 0 is free. */
export function demoInspectorAt(plan: DemoPlan): Endpoint {
  return demoHost(plan.settings.network, 0, 1).at('inspector');
}

/** The processes with an inspector page. */
export function inspectors(
  plan: DemoPlan,
): readonly { readonly name: string; readonly url: string }[] {
  return [...plan.servers, ...plan.gateways, ...plan.sidecars].flatMap(({ id, inspector }) =>
    inspector === null ? [] : [{ name: id, url: inspector }],
  );
}

/** File names of a node's TLS files, as `tls cert create` generates them. */
export interface DemoCertificate {
  readonly dc: string;
  readonly node: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** The plan for `settings`. The first datacenter is the primary. */
export function planDemo(settings: DemoSettings): DemoPlan {
  const datacenters = numbers(settings.datacenters).map((n) => `dc${n}`);
  const gateways = datacenters.map((dc, index) => planGateway(settings, dc, index + 1));
  const primaryGateway = gateways[0]?.wan ?? '';
  const servers = datacenters.flatMap((dc, index) =>
    numbers(settings.servers).map((n) => planServer(settings, dc, index + 1, n, primaryGateway)),
  );
  const sidecars =
    datacenters.length === 1
      ? []
      : datacenters.map((dc, index) => planSidecar(settings, dc, index + 1));
  return { settings, datacenters, servers, gateways, sidecars };
}

/** The certificates that the plan's servers need. */
export function demoCertificates(plan: DemoPlan): readonly DemoCertificate[] {
  return plan.servers.map((server) => ({
    dc: server.dc,
    node: server.node,
    certFile: certificatePath(plan.settings.folder, server.id, 'cert'),
    keyFile: certificatePath(plan.settings.folder, server.id, 'key'),
  }));
}

/** The files of the CA. */
export function demoCaPaths(folder: string): {
  readonly certFile: string;
  readonly keyFile: string;
} {
  return { certFile: `${folder}/tls/ca.pem`, keyFile: `${folder}/tls/ca-key.pem` };
}

function planServer(
  settings: DemoSettings,
  dc: string,
  dcNumber: number,
  number: number,
  primaryGateway: string,
): DemoServer {
  const id = `${dc}-server${number}`;
  const { folder, network } = settings;
  const host = demoHost(network, dcNumber, number);
  const { address } = host;
  const configPath = `${folder}/${id}.json`;
  const secondary = dcNumber > 1;
  const config = {
    server: true,
    bootstrap_expect: settings.servers,
    datacenter: dc,
    primary_datacenter: 'dc1',
    node_name: id,
    data_dir: `${folder}/data/${id}`,
    bind_addr: address,
    client_addr: address,
    encrypt: settings.encrypt,
    ca_file: demoCaPaths(folder).certFile,
    cert_file: certificatePath(folder, id, 'cert'),
    key_file: certificatePath(folder, id, 'key'),
    verify_incoming_rpc: true,
    verify_outgoing: true,
    verify_server_hostname: true,
    connect: { enabled: true, enable_mesh_gateway_wan_federation: true },
    ui_config: { enabled: true },
    ...portsOf(settings, host),
    performance: { raft_multiplier: 1 },
    ...allowedOnly(settings, dcNumber),
    ...(settings.servers > 1
      ? { retry_join: [demoHost(network, dcNumber, 1).text('serf_lan')], retry_interval: '1s' }
      : {}),
    ...(secondary
      ? {
          primary_gateways: [primaryGateway],
          primary_gateways_interval: '2s',
          retry_interval_wan: '2s',
        }
      : {}),
  };
  const isFirst = dcNumber === 1 && number === 1;
  const isInspected = settings.inspect === 'first' ? isFirst : settings.inspect;
  const inspected = isInspected ? inspection(settings, host) : NOT_INSPECTED;
  return {
    kind: 'server',
    id,
    dc,
    node: id,
    address,
    http: `http://${host.text('http')}`,
    config,
    configPath,
    inspector: inspected.url,
    args: ['agent', '-config-file', configPath, ...inspected.args],
  };
}

function portsOf({ network, envoy }: DemoSettings, host: DemoHost): object {
  const shared = ['http', 'server', 'serf_lan', 'serf_wan', 'dns'] as const;
  const names = [...(network === ONE_ADDRESS ? shared : []), ...(envoy ? ['grpc' as const] : [])];
  if (names.length === 0) return {};
  return { ports: Object.fromEntries(names.map((name) => [name, host.at(name).port])) };
}

/** Separates the datacenters like a firewall: a server accepts only addresses of its own one. */
function allowedOnly({ network, envoy }: DemoSettings, dcNumber: number): object {
  if (network === ONE_ADDRESS) return {};
  const networks = [`${network}.${dcNumber}.0/24`, ...(envoy === undefined ? [] : [ENVOY_SOURCE])];
  return {
    server_allowed_cidrs: networks,
    serf_lan_allowed_cidrs: networks,
    serf_wan_allowed_cidrs: networks,
  };
}

function planGateway(settings: DemoSettings, dc: string, dcNumber: number): DemoGateway {
  const host = demoHost(settings.network, dcNumber, HOSTS.gateway);
  const { folder, datacenters, spokes = 0 } = settings;
  const lan = host.text('gatewayLan');
  const wan = dcNumber > datacenters - spokes ? '' : host.text('gatewayWan');
  const tunnels = [
    `-tunnel-ca-file=${demoCaPaths(folder).certFile}`,
    `-tunnel-cert-file=${certificatePath(folder, `${dc}-server1`, 'cert')}`,
    `-tunnel-key-file=${certificatePath(folder, `${dc}-server1`, 'key')}`,
  ];
  const inspected = proxyInspection(settings, host);
  return {
    kind: 'gateway',
    id: `${dc}-gateway`,
    dc,
    address: host.address,
    lan,
    wan,
    inspector: inspected.url,
    args: [
      ...proxyArgs(settings, 'gateway', dcNumber, host),
      '-gateway=mesh',
      '-register',
      '-expose-servers',
      `-address=${lan}`,
      wan === '' ? '-dial-out' : `-wan-address=${wan}`,
      ...(spokes > 0 ? tunnels : []),
      ...inspected.args,
    ],
  };
}

/** Each service calls the one in the next datacenter; the last one calls the first. */
function planSidecar(settings: DemoSettings, dc: string, dcNumber: number): DemoSidecar {
  const host = demoHost(settings.network, dcNumber, HOSTS.sidecar);
  const other = `dc${(dcNumber % settings.datacenters) + 1}`;
  const upstream = {
    DestinationName: demoServiceName(other),
    Datacenter: other,
    LocalBindAddress: host.address,
    LocalBindPort: host.at('upstream').port,
    MeshGateway: { Mode: 'local' },
  };
  const LocalServiceAddress = demoHost(settings.network, dcNumber, HOSTS.services).address;
  const inspected = proxyInspection(settings, host);
  return {
    kind: 'sidecar',
    inspector: inspected.url,
    id: `${dc}-sidecar`,
    dc,
    registration: {
      Address: host.address,
      Port: host.at('sidecar').port,
      // The usual check would notice only after 10 s that the sidecar listens.
      Checks: [{ Name: 'Sidecar listens', TCP: host.text('sidecar'), Interval: '1s' }],
      Proxy: { LocalServiceAddress, Upstreams: [upstream], Config: { bind_address: host.address } },
    },
    upstream: { dc: other, url: `http://${host.text('upstream')}` },
    args: [
      ...proxyArgs(settings, 'proxy', dcNumber, host),
      `-sidecar-for=${demoServiceName(dc)}`,
      ...inspected.args,
    ],
  };
}

/** The command of a gateway or a sidecar, and how it finds the first server of its datacenter. */
function proxyArgs(
  { network, envoy }: DemoSettings,
  builtIn: 'gateway' | 'proxy',
  dcNumber: number,
  host: DemoHost,
): readonly string[] {
  const agent = demoHost(network, dcNumber, 1);
  const http = `-http-addr=${agent.text('http')}`;
  if (envoy === undefined) return ['connect', builtIn, http];
  return [
    ...['connect', 'envoy', http, `-envoy-binary=${envoy}`],
    ...[`-grpc-addr=${agent.text('grpc')}`, `-admin-bind=${host.text('envoyAdmin')}`],
  ];
}

interface Inspection {
  readonly url: string | null;
  readonly args: readonly string[];
}

const NOT_INSPECTED: Inspection = { url: null, args: [] };

function inspection({ inspectSecret = '' }: DemoSettings, host: DemoHost): Inspection {
  const { address, port } = host.at('inspector');
  return {
    url: `http://${address}:${port}/${inspectSecret}`,
    args: ['-inspect', `-inspect-address=${address}`, `-inspect-port=${port}`],
  };
}

/** An Envoy has its own admin port instead of an inspector. */
function proxyInspection(settings: DemoSettings, host: DemoHost): Inspection {
  const { inspect, envoy } = settings;
  return inspect === true && envoy === undefined ? inspection(settings, host) : NOT_INSPECTED;
}

function certificatePath(folder: string, id: string, part: 'cert' | 'key'): string {
  return `${folder}/tls/${id}${part === 'key' ? '-key' : ''}.pem`;
}

function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}
