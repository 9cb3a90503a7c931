/**
 * `connect gateway`: runs a mesh gateway without Envoy, in its own process next to the agent. The
 * flags are those of Consul's `connect envoy` that concern a mesh gateway.
 */

import { createBus } from '../../../actors/bus.ts';
import { openFlightRecorder, recordedLog } from '../../../actors/flight-recorder.ts';
import { startGatewayProcess } from '../../../actors/gateway/gateway-process.ts';
import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { type AgentClient, createAgentClient } from '../../federation/gateway/agent-client.ts';
import type { Address } from '../../federation/gateway/instances.ts';
import { listenForScrapes } from '../../federation/gateway/metrics.ts';
import { listenAddresses, type Registration } from '../../federation/gateway/registration.ts';
import { followedTrust } from '../../federation/paths/followed-trust.ts';
import { checkFreePort } from '../../world/free-port.ts';
import type { Log } from '../../world/log/log.ts';
import { CORES_MAX } from '../../world/traffic-cores.ts';
import type { Endpoint, World } from '../../world/world.ts';
import { AGENT_FLAGS, openHttpClient } from '../agent-api.ts';
import { whenAgentAnswers } from '../await-agent.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import {
  checkGatewayFlags,
  DEFAULT_GATEWAY_SERVICE,
  durationMs,
  GATEWAY_FLAGS,
  refusal,
  registrationOf,
} from '../gateway-flags.ts';
import { inspectFlags } from '../inspect-flags.ts';
import { openInspector } from '../open-inspector.ts';
import { PROXY_SENDERS_FLAG, proxySendersOf } from '../proxy-senders.ts';
import { TUNNEL_FLAGS, tunnelsOf } from '../tunnel-flags.ts';

const DEFAULT_DRAIN = '10s';
const RECORDER_MIB = 64;
const ANY_ADDRESSES = ['0.0.0.0', '::'];

export interface GatewaySurroundings {
  readonly world: World;
  /** Opens the log of the running gateway. */
  openLog(): Log;
  /** Calls `interrupted` at the first SIGINT, SIGTERM or SIGHUP. */
  watch(interrupted: () => void): void;
}

const FLAGS: readonly FlagSpec[] = [
  ...GATEWAY_FLAGS,
  PROXY_SENDERS_FLAG,
  ...TUNNEL_FLAGS,
  {
    name: 'drain-time',
    kind: 'duration',
    help: 'Time that open connections get to finish when the gateway stops.',
    fallback: DEFAULT_DRAIN,
  },
  {
    name: 'record-dir',
    kind: 'string',
    help: 'Directory for a flight recorder of 64 MiB, which `mobius inspect` opens. One for each gateway.',
  },
  {
    name: 'cores',
    kind: 'int',
    help: 'Cores that may forward bytes under load; by default half of those of the host, up to 8, and fewer with little memory. Also MOBIUS_TRAFFIC_CORES.',
  },
  {
    name: 'prometheus-address',
    kind: 'string',
    help: 'Serve the counters of the gateway at http://IP:PORT/metrics.',
  },
  ...inspectFlags('gateway'),
];

export function connectGatewayCommand(surroundings: GatewaySurroundings): Command {
  return {
    path: ['connect', 'gateway'],
    does: 'runs',
    json: 'writes a log',
    synopsis: 'Runs a mesh gateway: the only way into a datacenter',
    explanation: `
Forwards the connections of servers and services between datacenters, by the
server name in their TLS handshake. It decrypts nothing.

Run it beside an agent that you have configured yourself. "mobius start
-wan-address" has a gateway of its own.

Without -address it listens on port 8443 of all addresses. A second gateway of
one agent needs its own -proxy-id.

While it is busy for 70 % of its time, it moves connections with many bytes to
worker processes, up to -cores processes in all. Connections in a tunnel
cannot move, so the later ones begin in a worker. One connection never uses
more than one core. A worker takes about 50 MB, and ends some minutes after
its last connection. If one fails, only its connections are closed.`,
    examples: [
      '-gateway=mesh -register -expose-servers -address=10.1.0.11:8443 -wan-address=east.example.com:8443',
    ],
    parameters: '',
    flags: [...FLAGS, ...AGENT_FLAGS],
    run: async (flags, terminal) => {
      const { world } = surroundings;
      const registers = checkOwnFlags(flags);
      const drainMs = durationMs(flags, 'drain-time', DEFAULT_DRAIN);
      const cores = coresOf(flags);
      const proxySenders = proxySendersOf(flags) ?? [];
      const tunnels = await tunnelsOf(flags, world);
      const name = flags.string('proxy-id') || flags.string('service') || DEFAULT_GATEWAY_SERVICE;
      const plainLog = surroundings.openLog();
      const flight = recorderOf(flags, { world, log: plainLog }, name);
      const log = recordedLog(plainLog, flight?.capture);
      const client = await openHttpClient(flags, terminal, world.disk);
      const agent = createAgentClient({ client, clock: world.clock, log });
      const setup = registers
        ? ownSetup(flags, world)
        : await whenAgentAnswers({ clock: world.clock, terminal }, () =>
            registeredSetup(flags, agent),
          );
      await checkListening(world, setup.listenAt);
      const bus = createBus({ clock: world.clock, log });
      const scrapesAt = await scrapeAddress(flags, world);
      const inspector = await openInspector(flags, 'gateway', { world, log, bus, name });
      const inspect = inspector === undefined ? {} : { inspect: inspector.inspect };
      const ended = new AbortController();
      const gateway = startGatewayProcess({
        world,
        log,
        agent,
        drainMs,
        cores,
        proxySenders,
        tunnels: tunnels && {
          world,
          dialsOut: tunnels.dialsOut,
          trust: followedTrust({ client, clock: world.clock, log }, tunnels.material, ended.signal),
        },
        bus,
        capture: flight?.capture,
        ...inspect,
        ...setup,
      });
      flight?.start();
      surroundings.watch(() => void gateway.shutdown());
      const scrapes =
        scrapesAt && (await listenForScrapes(world, scrapesAt, gateway.counters, gateway.paths));
      try {
        await gateway.ended;
      } catch (error) {
        throw refusal(failureText(error), error);
      } finally {
        ended.abort();
        await flight?.close();
        await inspector?.close();
        await scrapes?.close();
        client.close();
      }
      return 0;
    },
  };
}

function coresOf(flags: Flags): number | undefined {
  const cores = flags.int('cores');
  if (cores === undefined || (cores >= 1 && cores <= CORES_MAX)) return cores;
  throw refusal(`-cores must be from 1 to ${CORES_MAX}, and is ${cores}`);
}

/** Checks early that the ports are free: the listeners open only once servers are known. */
async function checkListening(world: World, listenAt: readonly Address[]): Promise<void> {
  for (const { host, port } of listenAt) {
    try {
      await checkFreePort(world.network, { address: host, port });
    } catch (error) {
      throw refusal(textOf(error), error);
    }
  }
}

async function scrapeAddress(flags: Flags, world: World): Promise<Endpoint | undefined> {
  const text = flags.string('prometheus-address');
  if (!text) return undefined;
  try {
    const { host, port } = splitHostPort(text);
    const at = { address: host || '0.0.0.0', port };
    await checkFreePort(world.network, at);
    return at;
  } catch (error) {
    throw refusal(`Cannot use -prometheus-address: ${textOf(error)}`, error);
  }
}

interface Setup {
  readonly listenAt: readonly Address[];
  readonly own: readonly Address[];
  readonly exposesServers: boolean;
  readonly registration?: Registration;
}

function checkOwnFlags(flags: Flags): boolean {
  const { kind, registers } = checkGatewayFlags(flags);
  if (kind === '' && !flags.string('proxy-id')) {
    throw new UsageError(
      '==> No proxy ID specified. One of -proxy-id, -sidecar-for, or -gateway is required',
    );
  }
  if (kind !== '' && kind !== 'mesh') {
    throw refusal(`The built-in gateway is a mesh gateway; -gateway=${kind} needs an Envoy`);
  }
  if (flags.rest.length > 0) {
    throw refusal(`Unexpected extra arguments: [${flags.rest.join(' ')}]`);
  }
  return registers;
}

/** The setup of a gateway that registers itself. */
function ownSetup(flags: Flags, world: World): Setup {
  const registration = registrationOf(flags, world);
  const exposesServers = flags.bool('expose-servers');
  return { ...addressesOf(registration, registration.Proxy?.Config), exposesServers, registration };
}

/** The setup of a gateway that is already registered with the agent. */
async function registeredSetup(flags: Flags, agent: AgentClient): Promise<Setup> {
  const id = flags.string('proxy-id');
  try {
    const service = id ? await agent.service(id) : (await agent.gateways())[0];
    if (service === undefined) {
      throw refusal('No mesh-gateway services registered with this agent');
    }
    return {
      ...addressesOf(service, service.Proxy?.Config),
      exposesServers: service.Meta?.['consul-wan-federation'] === '1',
    };
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw refusal(
      `Error reading the agent: ${error instanceof Error ? error.message : error}`,
      error,
    );
  }
}

interface Addressed {
  readonly Address: string;
  readonly Port: number;
  readonly TaggedAddresses?:
    | Readonly<Record<string, { readonly Address: string; readonly Port: number }>>
    | null
    | undefined;
}

function addressesOf(
  service: Addressed,
  config: object | null | undefined,
): { readonly listenAt: readonly Address[]; readonly own: readonly Address[] } {
  const listenAt = listenAddresses({
    Address: service.Address,
    Port: service.Port,
    TaggedAddresses: service.TaggedAddresses,
    Config: { ...config },
  });
  const tagged = Object.values(service.TaggedAddresses ?? {});
  const own = [
    ...listenAt,
    { host: service.Address, port: service.Port },
    ...tagged.map(({ Address, Port }) => ({ host: Address, port: Port })),
  ].filter(({ host }) => host !== '' && !ANY_ADDRESSES.includes(host));
  return { listenAt, own };
}

/** The supervisor's error says that it gave up; its `cause` is the actual failure. */
function failureText(error: unknown): string {
  const failure = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  return textOf(failure);
}

/** A gateway has no data directory, so it records only where it is told to. */
function recorderOf(
  flags: Flags,
  around: { readonly world: World; readonly log: Log },
  node: string,
) {
  const dataDir = flags.string('record-dir');
  if (!dataDir) return undefined;
  return openFlightRecorder(around, { node, datacenter: '', dataDir, mebibytesMax: RECORDER_MIB });
}
