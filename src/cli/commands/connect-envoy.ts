/**
 * `connect envoy`: registers a gateway if requested, and runs an Envoy that gets its configuration
 * from the agent. `-bootstrap` only prints Envoy's bootstrap configuration. Flags and texts are
 * Consul's.
 */

import { textOf } from '../../base/errors/text.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { envoyVersion, runEnvoy } from '../../mesh/envoy/program.ts';
import { OLDEST_ENVOY } from '../../mesh/envoy/versions.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, usingAgent } from '../agent-api.ts';
import { type Waiting, whenAgentAnswers } from '../await-agent.ts';
import { type Command, type Terminal, UsageError } from '../command.ts';
import { agentJson } from '../envoy/agent-address.ts';
import { type AgentService, bootstrapOf } from '../envoy/bootstrap.ts';
import { checkEnvoyFlags, ENVOY_FLAGS } from '../envoy/flags.ts';
import { checkGatewayFlags, refusal, registrationOf } from '../gateway-flags.ts';
import { namedEnvoy } from '../named-envoy.ts';
import { sidecarOf } from '../sidecar.ts';

const REGISTRATION_WAIT_MS = 10_000;

export function connectEnvoyCommand(world: World): Command {
  return {
    path: ['connect', 'envoy'],
    does: 'runs',
    json: 'writes a log',
    synopsis: 'Runs or configures Envoy as a proxy or gateway',
    explanation: `
Needs an Envoy on the PATH, and an agent with ports { grpc = 8502 }, which
"mobius start" takes from a -config-file. A second Envoy on a host needs its
own -admin-bind. Arguments after -- go to the Envoy, which also gets
--disable-hot-restart, --drain-strategy immediate and --drain-time-s 30 unless
they decide otherwise.

With ACLs, name a token that may write the service or the gateway, such as one
of "mobius acl token create -service-identity=web": management.token is not
used. Unless it may also read the agent, port 8502 is assumed.

-grpc-addr=https://HOST:PORT verifies the agent by -grpc-ca-file (also
CONSUL_GRPC_CACERT), or else by -ca-file. unix://PATH uses TLS only with the
first. -grpc-ca-path and -ca-path work likewise.

With -admin-bind=IP:0 the system selects the port. Metrics and /ready then
answer 503, since they come from that interface. Clients of metrics over TLS
need no certificate. -bootstrap does not wait for the agent, except for 10 s
with -register.`,
    examples: ['-sidecar-for=web', '-gateway=mesh -register -address=10.1.0.11:8443'],
    parameters: '[-- arguments for Envoy]',
    argumentKind: 'verbatim',
    flags: [...ENVOY_FLAGS, ...AGENT_FLAGS],
    run: async (flags, terminal) => {
      checkEnvoyFlags(flags);
      const step = (text: string): void => {
        if (flags.bool('enable-config-gen-logging')) terminal.err(`${text}\n`);
      };
      // Envoy takes a while to print its version, so the check runs in parallel.
      const usable = flags.bool('bootstrap') ? undefined : usableEnvoy(flags, terminal, world);
      usable?.catch(() => {
        // Errors of the flags or the agent are reported first; `await usable` reports this one.
      });
      // Envoy sends its token to a gRPC address, which may not be that of the node of `start`.
      return usingAgent({ flags, terminal, disk: world.disk, token: 'named' }, async (api) => {
        const proxyId = await registeredProxy(flags, terminal, api, world);
        step(`Making the bootstrap of proxy ${proxyId}`);
        const bootstrap = await whenAgentAnswers(waitingOf(flags, terminal, world), () =>
          bootstrapOf(proxyId, flags, terminal, api, world),
        );
        step(usable === undefined ? 'Printing the bootstrap' : 'Starting Envoy');
        if (usable === undefined) {
          terminal.out(`${JSON.stringify(bootstrap, null, 2)}\n`);
          return 0;
        }
        return await runEnvoy({
          binary: await usable,
          args: flags.rest,
          bootstrap: JSON.stringify(bootstrap),
        });
      });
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
  const waiting = waitingOf(flags, terminal, world);
  if (registers) {
    const Kind = `${kind}-gateway`;
    const described = registrationOf(flags, world, Kind);
    // Critical, since Envoy is not running yet. A passing status would change again at once, and
    // each change of a gateway's health is a write in all datacenters, which is rate-limited.
    const Check = { ...described.Check, Name: `${Kind} listening`, Status: 'critical' } as const;
    const registration = { ...described, Kind, Check };
    await whenAgentAnswers(waiting, () =>
      api.send('PUT /v1/agent/service/register', {}, JSON.stringify(registration)),
    );
    if (!flags.bool('bootstrap')) terminal.out(`Registered service: ${registration.Name}\n`);
    return registration.ID;
  }
  const given = flags.string('proxy-id') ?? terminal.environment['CONNECT_PROXY_ID'];
  if (given) return given;
  const sidecarFor = flags.string('sidecar-for') ?? terminal.environment['CONNECT_SIDECAR_FOR'];
  if (!sidecarFor && kind === '') {
    throw new UsageError(
      '==> No proxy ID specified. One of -proxy-id, -sidecar-for, or -gateway is required',
    );
  }
  const wanted = sidecarFor ? `sidecar proxy info for ${sidecarFor}` : `${kind}-gateway instances`;
  const found = await whenAgentAnswers(waiting, () =>
    agentJson<Readonly<Record<string, AgentService>>>(api, 'services'),
  ).catch((cause: unknown) => {
    throw refusal(`Failed looking up ${wanted}: ${textOf(cause)}`, cause);
  });
  const services = Object.values(found);
  if (sidecarFor) return sidecarOf(sidecarFor, services);
  const gateway = services.find((service) => service.Kind === `${kind}-gateway`);
  if (gateway !== undefined) return gateway.ID;
  throw refusal(`No ${kind}-gateway services registered with this agent`);
}

/** `-bootstrap` runs in scripts, which must get their error. */
function waitingOf(flags: Flags, terminal: Terminal, { clock }: World): Waiting {
  if (!flags.bool('bootstrap')) return { clock, terminal };
  return { clock, terminal, limitMs: flags.bool('register') ? REGISTRATION_WAIT_MS : 0 };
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
