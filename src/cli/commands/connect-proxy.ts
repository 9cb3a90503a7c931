/**
 * `connect proxy`: runs the built-in sidecar proxy, which needs no Envoy. It forwards TCP and
 * decides by connection, not by request. Flags are those of Consul.
 */

import { createBus } from '../../../actors/bus.ts';
import { startConnectProxyProcess } from '../../../actors/mesh/connect-proxy-process.ts';
import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import { ProxyAgentClient } from '../../mesh/proxy/agent-client.ts';
import { type ProxyRegistration, proxyRegistration } from '../../mesh/proxy/registration.ts';
import {
  type InboundSettings,
  inboundSettings,
  type ProxySettings,
} from '../../mesh/proxy/settings.ts';
import { parseUpstreamFlag } from '../../mesh/proxy/upstream-flag.ts';
import { AgentHttp } from '../../wire/http/agent-client.ts';
import { checkFreePort } from '../../world/free-port.ts';
import type { Log } from '../../world/log/log.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, openHttpClient } from '../agent-api.ts';
import { LEVELS } from '../agent-process.ts';
import { type Waiting, whenAgentAnswers } from '../await-agent.ts';
import { type Command, type Terminal, UsageError } from '../command.ts';
import { refusal } from '../gateway-flags.ts';
import { inspectFlags } from '../inspect-flags.ts';
import { openInspector } from '../open-inspector.ts';
import type { ProcessLogSettings } from '../process-log.ts';
import { type SidecarCandidate, sidecarOf } from '../sidecar.ts';

export interface ProxySurroundings {
  readonly world: World;
  openLog(settings: ProcessLogSettings): Log;
  /** Calls `interrupted` at the first SIGINT, SIGTERM or SIGHUP. */
  watch(interrupted: () => void): void;
}

const FLAGS: readonly FlagSpec[] = [
  {
    name: 'sidecar-for',
    kind: 'string',
    help: 'ID of the service whose registered sidecar this is. Also CONNECT_SIDECAR_FOR.',
  },
  {
    name: 'proxy-id',
    kind: 'string',
    help: 'ID of the registered proxy at the agent. Also CONNECT_PROXY_ID.',
  },
  { name: 'service', kind: 'string', help: 'Name of the service, if the proxy is not registered.' },
  { name: 'listen', kind: 'string', help: 'Address for other services, such as :8443.' },
  {
    name: 'service-addr',
    kind: 'string',
    help: 'Address of the service, or unix://PATH; needed for -listen.',
  },
  {
    name: 'upstream',
    kind: 'list',
    help: 'name:port or name:host:port: a local port that leads to a service; may be repeated. name.query names a prepared query.',
  },
  { name: 'register', kind: 'bool', help: 'Register the proxy while it runs; needs -listen.' },
  {
    name: 'register-id',
    kind: 'string',
    help: 'Suffix of the proxy’s ID, if a service has several proxies.',
  },
  {
    name: 'datacenter',
    kind: 'string',
    help: 'Datacenter of the upstreams; that of the agent when absent.',
  },
  {
    name: 'log-level',
    kind: 'string',
    help: 'Log level: trace, debug, info, warn or err.',
    fallback: 'INFO',
  },
  { name: 'log-json', kind: 'bool', help: 'Write the log as JSON lines.' },
  { name: 'stale', kind: 'bool', help: 'Without effect: any server may answer.' },
  { name: 'pprof-addr', kind: 'string', help: 'Without effect; kept for old scripts.' },
];

export function connectProxyCommand(surroundings: ProxySurroundings): Command {
  return {
    path: ['connect', 'proxy'],
    does: 'runs',
    json: 'writes a log',
    synopsis: 'Runs a sidecar proxy without Envoy',
    explanation: `
Encrypts the TCP connections of a service, and accepts only the callers that
intentions allow. Routes and intentions by HTTP path need an Envoy.

With -sidecar-for, all settings come from the registration of the service.
With -service and -upstream, a program that is not registered calls others.

The token needs "write" for the service, with -register also for NAME-proxy.

Two of these proxies resume their TLS sessions; intentions still apply to each
connection. A session ends within an hour, when a certificate or root of
either side expires, and when either side gets a new certificate or other
roots. Sessions with other programs are never resumed: Consul's own proxy
would then skip its intentions.`,
    examples: ['-sidecar-for=web', '-service=web -upstream=db:5432'],
    parameters: '',
    flags: [...FLAGS, ...inspectFlags('proxy'), ...AGENT_FLAGS],
    run: async (flags, terminal) => {
      const { world } = surroundings;
      if (flags.rest.length > 0) throw refusal('Should have no non-flag arguments.');
      const level = flags.string('log-level') ?? 'INFO';
      const known = LEVELS[level.toUpperCase()];
      if (known === undefined) throw refusal(`Invalid log level: ${level}`);
      const client = await openHttpClient(flags, terminal, world.disk);
      try {
        const setup = await setupOf(flags, terminal, new AgentHttp(client, world.clock), world);
        const json = flags.has('log-json') ? { json: flags.bool('log-json') } : {};
        const log = surroundings.openLog({ level: known, ...json });
        const agent = new ProxyAgentClient({ client, clock: world.clock, log });
        const bus = createBus({ clock: world.clock, log });
        const name =
          typeof setup.source === 'string' ? setup.source : (flags.string('service') ?? '');
        const inspector = await openInspector(flags, 'proxy', { world, log, bus, name });
        const inspect = inspector && { inspect: inspector.inspect };
        const proxy = startConnectProxyProcess({ world, log, agent, bus, ...inspect, ...setup });
        surroundings.watch(() => void proxy.shutdown());
        await proxy.ended.finally(() => inspector?.close());
      } finally {
        client.close();
      }
      return 0;
    },
  };
}

interface Setup {
  readonly source: string | ProxySettings;
  readonly registration?: ProxyRegistration;
}

/** From the registration that the flags name, or from the other flags. */
async function setupOf(
  flags: Flags,
  terminal: Terminal,
  agent: AgentHttp,
  world: World,
): Promise<Setup> {
  const { environment } = terminal;
  const proxyId = flags.string('proxy-id') || environment['CONNECT_PROXY_ID'];
  const sidecarFor = flags.string('sidecar-for') || environment['CONNECT_SIDECAR_FOR'];
  if ((proxyId || sidecarFor) && flags.bool('register')) throw refusal(REGISTER_NEEDS);
  if (proxyId) return { source: proxyId };
  if (sidecarFor)
    return { source: await registeredSidecar(sidecarFor, agent, { clock: world.clock, terminal }) };
  const service = flags.string('service') ?? '';
  if (service === '') {
    throw new UsageError(
      `==> ${PREPARING}-service or -proxy-id must be specified so that proxy can configure itself.`,
    );
  }
  const inbound = inboundOf(flags);
  if (flags.bool('register') && inbound === undefined) throw refusal(REGISTER_NEEDS);
  const datacenter = flags.string('datacenter') ?? '';
  const upstreams = flags.list('upstream').map((text) => {
    try {
      return parseUpstreamFlag(text, datacenter);
    } catch (error) {
      const value = JSON.stringify(text);
      throw refusal(`invalid value ${value} for flag -upstream: ${textOf(error)}`, error);
    }
  });
  const listeners = [...(inbound === undefined ? [] : [inbound]), ...upstreams];
  if (listeners.length === 0) throw refusal(`${PREPARING}-listen or -upstream must be specified`);
  for (const { at } of listeners) {
    await checkFreePort(world.network, { address: at.host, port: at.port }).catch((error) => {
      throw refusal(textOf(error), error);
    });
  }
  const source = { service, listeners, omitted: [] };
  if (inbound === undefined || !flags.bool('register')) return { source };
  const at = splitListen(flags);
  const registration = proxyRegistration(service, flags.string('register-id') ?? '', at);
  return { source, registration };
}

const UNIX = 'unix://';
const PREPARING = 'Error preparing configuration: ';
const REGISTER_NEEDS =
  'Failed initializing registration: -register may only be specified with -service and -listen';

async function registeredSidecar(
  service: string,
  agent: AgentHttp,
  waiting: Waiting,
): Promise<string> {
  try {
    const services = await whenAgentAnswers(waiting, () =>
      agent.send('GET /v1/agent/services', {}),
    );
    return sidecarOf(service, Object.values(services as Record<string, SidecarCandidate>));
  } catch (error) {
    throw refusal(`${PREPARING}${textOf(error).replace(/^==> /, '')}`, error);
  }
}

/** `undefined` without `-listen`. */
function inboundOf(flags: Flags): InboundSettings | undefined {
  if (!flags.string('listen')) return undefined;
  const service = flags.string('service-addr') ?? '';
  if (service === '') {
    throw refusal(
      `${PREPARING}-service-addr must be specified with -listen so the proxy knows the backend service address.`,
    );
  }
  if (service.startsWith(UNIX)) {
    const inbound = inboundSettings(splitListen(flags), { host: '', port: 0 });
    return { ...inbound, serviceSocket: service.slice(UNIX.length) };
  }
  return inboundSettings(splitListen(flags), splitFlag('service-addr', service));
}

function splitListen(flags: Flags) {
  return splitFlag('listen', flags.string('listen') ?? '');
}

function splitFlag(name: string, text: string) {
  try {
    return splitHostPort(text);
  } catch (error) {
    throw refusal(`${PREPARING}-${name}: ${textOf(error).replace(/^dial tcp: /, '')}`, error);
  }
}
