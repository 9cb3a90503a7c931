/**
 * `connect envoy`: registers a gateway if requested, and runs an Envoy that gets its configuration
 * from the agent. `-bootstrap` only prints Envoy's bootstrap configuration. Flags and texts are
 * Consul's.
 */

import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { makeBootstrap } from '../../mesh/envoy/bootstrap.ts';
import { envoyVersion, runEnvoy } from '../../mesh/envoy/program.ts';
import { OLDEST_ENVOY } from '../../mesh/envoy/versions.ts';
import { ipFamily } from '../../model/ip.ts';
import { pause } from '../../world/pause.ts';
import type { Disk, Network, World } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  openAgentApi,
  readCa,
  tokenOf,
} from '../agent-api.ts';
import type { Command, Terminal } from '../command.ts';
import { checkGatewayFlags, GATEWAY_FLAGS, refusal, registrationOf } from '../gateway-flags.ts';
import { namedEnvoy } from '../named-envoy.ts';
import { sidecarOf } from '../sidecar.ts';

const DEFAULT_ADMIN = 'localhost:19000';
const DEFAULT_GRPC_PORT = 8502;
const AGENT_WAIT_MS = 10_000;
const AGENT_RETRY_MS = 100;

const FLAGS: readonly FlagSpec[] = [
  ...GATEWAY_FLAGS,
  {
    name: 'sidecar-for',
    kind: 'string',
    help: 'ID of the local service whose sidecar this is.',
  },
  { name: 'bootstrap', kind: 'bool', help: 'Print Envoy’s bootstrap configuration, and exit.' },
  {
    name: 'admin-bind',
    kind: 'string',
    help: 'Address of Envoy’s admin interface. Any client of it controls the proxy.',
    fallback: DEFAULT_ADMIN,
  },
  {
    name: 'admin-access-log-path',
    kind: 'string',
    help: 'File for the access log of Envoy’s admin interface.',
    fallback: '/dev/null',
  },
  {
    name: 'grpc-addr',
    kind: 'string',
    help: 'Address of the agent’s gRPC port. Also CONSUL_GRPC_ADDR.',
  },
  { name: 'grpc-ca-file', kind: 'string', help: 'CA certificate for gRPC over TLS.' },
  { name: 'grpc-ca-path', kind: 'string', help: 'Folder of CA certificates for gRPC over TLS.' },
  {
    name: 'envoy-binary',
    kind: 'string',
    help: 'The Envoy to run; the one on the PATH if absent.',
  },
  { name: 'envoy-version', kind: 'string', help: 'Without effect; kept for old scripts.' },
  {
    name: 'ignore-envoy-compatibility',
    kind: 'bool',
    help: 'Run Envoy even if its version is too old.',
  },
  { name: 'no-central-config', kind: 'bool', help: 'Without effect; kept for old scripts.' },
  {
    name: 'omit-deprecated-tags',
    kind: 'bool',
    help: 'Leave out statistics tags from before 1.9.',
  },
];

export function connectEnvoyCommand(world: World): Command {
  return {
    path: ['connect', 'envoy'],
    synopsis: 'Runs or configures Envoy as a proxy or gateway',
    parameters: '[-- arguments for Envoy]',
    flags: [...FLAGS, ...AGENT_FLAGS],
    run: async (flags, terminal) => {
      const api = await openAgentApi(flags, terminal, world.disk);
      // Envoy takes a while to print its version, so the check runs in parallel.
      const usable = flags.bool('bootstrap') ? undefined : usableEnvoy(flags, terminal, world);
      usable?.catch(() => {
        // Errors of the flags or the agent are reported first; `await usable` reports this one.
      });
      try {
        const proxyId = await registeredProxy(flags, terminal, api, world);
        const bootstrap = await bootstrapOf(proxyId, flags, terminal, api, world);
        if (usable === undefined) {
          terminal.out(`${JSON.stringify(bootstrap, null, 2)}\n`);
          return 0;
        }
        return await runEnvoy({
          binary: await usable,
          args: flags.rest,
          bootstrap: JSON.stringify(bootstrap),
        });
      } finally {
        api.close();
      }
    },
  };
}

/** Returns the ID of the proxy; registers it first if the flags ask for that. */
async function registeredProxy(
  flags: Flags,
  terminal: Terminal,
  api: AgentApi,
  world: World,
): Promise<string> {
  const { kind, registers } = checkGatewayFlags(flags);
  if (registers) {
    if (kind !== 'mesh') throw refusal(`-gateway=${kind} cannot be served yet`);
    const described = registrationOf(flags, world);
    // Critical, since Envoy is not running yet. A passing status would change again at once, and
    // each change of a gateway's health is a write in all datacenters, which is rate-limited.
    const Check = { ...described.Check, Status: 'critical' } as const;
    const registration = { ...described, Check };
    await whenAgentAnswers(world, () =>
      api.put('/v1/agent/service/register', {}, JSON.stringify(registration)),
    );
    if (!flags.bool('bootstrap')) terminal.out(`Registered service: ${registration.Name}\n`);
    return registration.ID;
  }
  const given = flags.string('proxy-id') ?? terminal.environment['CONNECT_PROXY_ID'];
  if (given) return given;
  const sidecarFor = flags.string('sidecar-for') ?? terminal.environment['CONNECT_SIDECAR_FOR'];
  if (!sidecarFor && kind === '') {
    throw refusal('No proxy ID specified. One of -proxy-id, -sidecar-for, or -gateway is required');
  }
  const wanted = sidecarFor ? `sidecar proxy info for ${sidecarFor}` : `${kind}-gateway instances`;
  const found = await json<Readonly<Record<string, AgentService>>>(api, 'services').catch(
    (cause: unknown) => {
      throw refusal(`Failed looking up ${wanted}: ${textOf(cause)}`, cause);
    },
  );
  const services = Object.values(found);
  if (sidecarFor) return sidecarOf(sidecarFor, services);
  const gateway = services.find((service) => service.Kind === `${kind}-gateway`);
  if (gateway !== undefined) return gateway.ID;
  throw refusal(`No ${kind}-gateway services registered with this agent`);
}

/** Retries while the agent refuses connections: agent and gateway are often started together. */
async function whenAgentAnswers<T>({ clock }: World, ask: () => Promise<T>): Promise<T> {
  const until = clock.monotonic() + AGENT_WAIT_MS;
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!textOf(error).includes('connection refused') || clock.monotonic() > until) throw error;
      await pause(clock, AGENT_RETRY_MS);
    }
  }
}

interface AgentService {
  readonly Kind?: string;
  readonly ID: string;
  readonly Service: string;
  readonly Datacenter?: string;
  readonly Proxy?: {
    readonly DestinationServiceID?: string;
    readonly DestinationServiceName?: string;
  };
}

async function json<T>(api: AgentApi, path: string): Promise<T> {
  return JSON.parse((await api.get(`/v1/agent/${path}`)).toString('utf8')) as T;
}

async function bootstrapOf(
  proxyId: string,
  flags: Flags,
  terminal: Terminal,
  api: AgentApi,
  world: World,
): Promise<object> {
  const { environment } = terminal;
  const service = await attempt('failed fetch proxy config from local agent', () =>
    json<AgentService>(api, `service/${encodeURIComponent(proxyId)}`),
  );
  const admin = await resolved(
    flags.string('admin-bind') || DEFAULT_ADMIN,
    'admin bind',
    world.network,
  );
  const grpc = flags.string('grpc-addr') || environment['CONSUL_GRPC_ADDR'] || '';
  const { plain, tls } = grpc === '' ? await proxyPorts(api, terminal) : UNKNOWN_PORTS;
  const secure = grpc === '' ? plain === 0 && tls > 0 : /^https:/i.test(grpc);
  const port = (secure ? tls : plain) || DEFAULT_GRPC_PORT;
  const agent = /^unix:\/\//i.test(grpc)
    ? { path: grpc.slice('unix://'.length) }
    : await resolved(
        grpc.replace(/^https?:\/\//i, '') || `localhost:${port}`,
        'agent',
        world.network,
      );
  const agentCaPem = secure ? await grpcCaPem(flags, terminal, world.disk) : '';
  // Envoy sends the token in its first request, and must not send it without TLS.
  if (secure && !agentCaPem.includes('-----BEGIN')) {
    const why = grpc === '' ? 'The agent serves proxies with TLS only' : `${grpc} needs TLS`;
    throw refusal(`${why}: name its CA with -grpc-ca-file`);
  }
  return makeBootstrap({
    proxyId,
    service: service.Proxy?.DestinationServiceName || service.Service,
    datacenter: service.Datacenter ?? '',
    admin,
    adminAccessLogPath: flags.string('admin-access-log-path') || '/dev/null',
    agent,
    agentCaPem,
    token: await tokenOf(flags, terminal, world.disk),
    oldTags: flags.bool('omit-deprecated-tags') ? 'omitted' : 'kept',
  });
}

/** The CA for gRPC, or else that for HTTPS; '' if neither is named. */
async function grpcCaPem(flags: Flags, { environment }: Terminal, disk: Disk): Promise<string> {
  const given = (flag: string, variable: string) => flags.string(flag) || environment[variable];
  const pem =
    (await readCa(
      disk,
      given('grpc-ca-file', 'CONSUL_GRPC_CACERT'),
      given('grpc-ca-path', 'CONSUL_GRPC_CAPATH'),
    )) ??
    (await readCa(disk, given('ca-file', 'CONSUL_CACERT'), given('ca-path', 'CONSUL_CAPATH')));
  return pem ?? '';
}

interface AgentSelf {
  /** Agents before 1.14 report the port here. */
  readonly DebugConfig?: { readonly GRPCPort?: number };
  readonly xDS?: { readonly Ports?: { readonly Plaintext?: number; readonly TLS?: number } };
}

/** 0: the port is disabled or unknown. */
const UNKNOWN_PORTS = { plain: 0, tls: 0 } as const;

/** Reads the gRPC ports of the agent. Needs `agent:read`, which tokens of proxies usually lack. */
async function proxyPorts(api: AgentApi, terminal: Terminal) {
  try {
    const { DebugConfig, xDS } = await json<AgentSelf>(api, 'self');
    const plain = xDS?.Ports?.Plaintext ?? DebugConfig?.GRPCPort ?? 0;
    return { plain: Math.max(plain, 0), tls: Math.max(xDS?.Ports?.TLS ?? 0, 0) };
  } catch (error) {
    const problem = `Cannot read the gRPC port of the agent: ${textOf(error)}`;
    terminal.err(`${problem}. Using ${DEFAULT_GRPC_PORT}; -grpc-addr sets another one\n`);
    return UNKNOWN_PORTS;
  }
}

/** Envoy requires IP addresses, so names are resolved here, with IPv4 preferred. */
async function resolved(
  text: string,
  what: string,
  network: Network,
): Promise<{ readonly address: string; readonly port: number }> {
  try {
    const { host, port } = splitHostPort(text);
    if (ipFamily(host) !== 0) return { address: host, port };
    const addresses = await network.resolve(host);
    const address = addresses.find((one) => ipFamily(one) === 4) ?? addresses[0];
    if (address === undefined) throw new Error(`${host} has no address`);
    return { address, port };
  } catch (error) {
    throw refusal(`Failed to resolve ${what} address: ${textOf(error)}`, error);
  }
}

async function usableEnvoy(flags: Flags, terminal: Terminal, world: World): Promise<string> {
  const binary = await namedEnvoy(flags, terminal, world.disk);
  if (flags.bool('ignore-envoy-compatibility')) return binary;
  const version = await envoyVersion(binary).catch((error) => {
    throw refusal(`Couldn't get envoy version for compatibility check: ${textOf(error)}`, error);
  });
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const [oldestMajor, oldestMinor] = OLDEST_ENVOY;
  if (major > oldestMajor || (major === oldestMajor && minor >= oldestMinor)) return binary;
  throw refusal(
    `Envoy version ${version} is not supported: ${OLDEST_ENVOY.join('.')} is the oldest that is. ` +
      '-ignore-envoy-compatibility runs it all the same',
  );
}
