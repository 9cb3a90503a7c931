/**
 * Plans a demo federation: its processes, their addresses and their configuration. Pure, so that
 * the plan can be shown and tested without starting anything.
 *
 * Every process has its own loopback address, `<network>.<datacenter>.<process>`, and also uses it
 * as source address. Each server rejects connections from addresses outside its datacenter, so that
 * a connection that bypasses the gateways fails visibly.
 */

/**
 * Maximum numbers of datacenters and servers: each number is one byte of an address, and a
 * machine's resources are limited.
 */
export const DATACENTERS_MAX = 9;
export const SERVERS_MAX = 9;

/** The first two bytes of the demo's addresses. */
export const DEMO_NETWORK = '127.77';

const GATEWAY_HOST = 100;
const GATEWAY_LAN_PORT = 8443;
const GATEWAY_WAN_PORT = 8444;
const HTTP_PORT = 8500;
const LAN_PORT = 8301;
const INSPECT_PORT = 8599;
const GRPC_PORT = 8502;
const ENVOY_ADMIN_PORT = 19_000;
const SIDECAR_HOST = 50;
const SIDECAR_PORT = 21_000;
const UPSTREAM_PORT = 9191;
/** Envoy selects its source address itself. */
const ENVOY_SOURCE = '127.0.0.1/32';

export interface DemoSettings {
  /** First two bytes of all addresses: `127.77`. */
  readonly network: string;
  readonly datacenters: number;
  /** Number of servers per datacenter. */
  readonly servers: number;
  /** Folder for certificates, data and logs. */
  readonly folder: string;
  /** Gossip key, base64. */
  readonly encrypt: string;
  /** Whether every process serves an inspector page. */
  readonly inspect: boolean;
  /** The Envoy binary for the gateways; if absent, they use the built-in gateway. */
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
  /** The address for other datacenters; the only one that they can reach. */
  readonly wan: string;
  readonly inspector: string | null;
  readonly args: readonly string[];
}

/** The Envoy sidecar of a datacenter's service, started after the service is registered. */
export interface DemoSidecar {
  readonly kind: 'sidecar';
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
  /** Empty without an Envoy. */
  readonly sidecars: readonly DemoSidecar[];
}

/** Name of the demo's service in a datacenter. */
export function demoServiceName(dc: string): string {
  return `hello-${dc}`;
}

/**
 * The registration of the service. With an Envoy it is called, and the HTTP API of the datacenter's
 * first server responds.
 */
export function demoService(plan: DemoPlan, { dc, address }: DemoServer): object {
  const sidecar = plan.sidecars.find((candidate) => candidate.dc === dc);
  const service = { Name: demoServiceName(dc), Address: address };
  if (sidecar === undefined) return { ...service, Port: 80 };
  return { ...service, Port: HTTP_PORT, Connect: { SidecarService: sidecar.registration } };
}

/** Address of the demo's own inspector page. Datacenter numbers begin at 1, so 0 is free. */
export function demoInspectorAt(plan: DemoPlan): {
  readonly address: string;
  readonly port: number;
} {
  return { address: `${plan.settings.network}.0.1`, port: INSPECT_PORT };
}

/** The processes with an inspector page. */
export function inspectors(
  plan: DemoPlan,
): readonly { readonly name: string; readonly url: string }[] {
  return [...plan.servers, ...plan.gateways].flatMap(({ id, inspector }) =>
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
  const { envoy } = settings;
  const sidecars =
    envoy === undefined || datacenters.length === 1
      ? []
      : datacenters.map((dc, index) => planSidecar({ ...settings, envoy }, dc, index + 1));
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
  const address = `${settings.network}.${dcNumber}.${number}`;
  const { folder } = settings;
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
    ...(settings.envoy === undefined ? {} : { ports: { grpc: GRPC_PORT } }),
    performance: { raft_multiplier: 1 },
    ...allowedOnly([
      `${settings.network}.${dcNumber}.0/24`,
      ...(settings.envoy === undefined ? [] : [ENVOY_SOURCE]),
    ]),
    ...(settings.servers > 1
      ? { retry_join: [`${settings.network}.${dcNumber}.1:${LAN_PORT}`], retry_interval: '1s' }
      : {}),
    ...(secondary
      ? {
          primary_gateways: [primaryGateway],
          primary_gateways_interval: '2s',
          retry_interval_wan: '2s',
        }
      : {}),
  };
  return {
    kind: 'server',
    id,
    dc,
    node: id,
    address,
    http: `http://${address}:${HTTP_PORT}`,
    config,
    configPath,
    ...inspection(settings, address),
    args: ['agent', '-config-file', configPath, ...inspectArgs(settings, address)],
  };
}

/** Separates the datacenters like a firewall: a server accepts only addresses of its own one. */
function allowedOnly(networks: readonly string[]): Readonly<Record<string, unknown>> {
  return {
    server_allowed_cidrs: networks,
    serf_lan_allowed_cidrs: networks,
    serf_wan_allowed_cidrs: networks,
  };
}

function planGateway(settings: DemoSettings, dc: string, dcNumber: number): DemoGateway {
  const agent = `${settings.network}.${dcNumber}.1`;
  const address = `${settings.network}.${dcNumber}.${GATEWAY_HOST}`;
  const lan = `${address}:${GATEWAY_LAN_PORT}`;
  const wan = `${address}:${GATEWAY_WAN_PORT}`;
  return {
    kind: 'gateway',
    id: `${dc}-gateway`,
    dc,
    address,
    lan,
    wan,
    ...(settings.envoy === undefined ? inspection(settings, address) : { inspector: null }),
    args: [
      'connect',
      ...(settings.envoy === undefined ? ['gateway'] : envoyArgs(settings.envoy, agent, address)),
      '-gateway=mesh',
      '-register',
      '-expose-servers',
      `-http-addr=${agent}:${HTTP_PORT}`,
      `-address=${lan}`,
      `-wan-address=${wan}`,
      // Envoy has its own admin port instead.
      ...(settings.envoy === undefined ? inspectArgs(settings, address) : []),
    ],
  };
}

/** Each service calls the one in the next datacenter; the last one calls the first. */
function planSidecar(
  settings: DemoSettings & { readonly envoy: string },
  dc: string,
  dcNumber: number,
): DemoSidecar {
  const agent = `${settings.network}.${dcNumber}.1`;
  const address = `${settings.network}.${dcNumber}.${SIDECAR_HOST}`;
  const other = `dc${(dcNumber % settings.datacenters) + 1}`;
  const upstream = {
    DestinationName: demoServiceName(other),
    Datacenter: other,
    LocalBindAddress: address,
    LocalBindPort: UPSTREAM_PORT,
    MeshGateway: { Mode: 'local' },
  };
  return {
    kind: 'sidecar',
    id: `${dc}-sidecar`,
    dc,
    registration: {
      Address: address,
      Port: SIDECAR_PORT,
      Proxy: { LocalServiceAddress: agent, Upstreams: [upstream] },
    },
    upstream: { dc: other, url: `http://${address}:${UPSTREAM_PORT}` },
    args: [
      'connect',
      ...envoyArgs(settings.envoy, agent, address),
      `-sidecar-for=${demoServiceName(dc)}`,
      `-http-addr=${agent}:${HTTP_PORT}`,
    ],
  };
}

function envoyArgs(binary: string, agent: string, address: string): readonly string[] {
  return [
    'envoy',
    `-envoy-binary=${binary}`,
    `-grpc-addr=${agent}:${GRPC_PORT}`,
    `-admin-bind=${address}:${ENVOY_ADMIN_PORT}`,
  ];
}

function inspection(
  settings: DemoSettings,
  address: string,
): { readonly inspector: string | null } {
  return { inspector: settings.inspect ? `http://${address}:${INSPECT_PORT}` : null };
}

function inspectArgs(settings: DemoSettings, address: string): readonly string[] {
  return settings.inspect
    ? ['-inspect', `-inspect-address=${address}`, `-inspect-port=${INSPECT_PORT}`]
    : [];
}

function certificatePath(folder: string, id: string, part: 'cert' | 'key'): string {
  return `${folder}/tls/${id}${part === 'key' ? '-key' : ''}.pem`;
}

function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}
