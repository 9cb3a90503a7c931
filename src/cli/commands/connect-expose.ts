/** `connect expose`: makes a service reachable through an ingress gateway, with Consul's texts. */

import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  unlessMissing,
  withAgentApi,
} from '../agent-api.ts';
import { difference } from '../changes.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';

const KIND = 'ingress-gateway';

interface ExposedService {
  readonly Name: string;
  readonly Hosts?: readonly string[] | null;
}

interface Listener {
  readonly Port: number;
  readonly Protocol: string;
  readonly Services: readonly ExposedService[] | null;
}

interface GatewayEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Listeners: readonly Listener[] | null;
  readonly ModifyIndex?: number;
}

interface Options {
  readonly gateway: string;
  readonly service: string;
  readonly port: number;
  readonly protocol: string;
  readonly hosts: readonly string[];
}

export function connectExposeCommand(disk: Disk): Command {
  return {
    path: ['connect', 'expose'],
    does: 'sets',
    undo: UNDO_BY_HISTORY,
    twin: { name: 'expose', which: 'puts a port of this host into the mesh' },
    synopsis: 'Makes a service reachable through an ingress gateway',
    examples: ['-ingress-gateway=edge -service=web -port=8080'],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      ...DATACENTER_FLAGS,
      { name: 'ingress-gateway', kind: 'string', help: 'Name of the gateway (required).' },
      { name: 'service', kind: 'string', help: 'Name of the service (required).' },
      { name: 'port', kind: 'int', help: 'Port of the gateway for the service (required).' },
      {
        name: 'protocol',
        kind: 'string',
        help: 'Protocol of the gateway’s listener.',
        fallback: 'tcp',
      },
      { name: 'host', kind: 'list', help: 'Host name of the service; may be repeated.' },
    ],
    run: async (flags, terminal) => {
      const options = optionsOf(flags);
      return withAgentApi(disk, async (api) => {
        const ofListener = await openListener(api, options, terminal);
        return (await allow(api, options, terminal))
          ? { ...ofListener, changed: true }
          : ofListener;
      })(flags, terminal);
    },
  };
}

function optionsOf(flags: Flags): Options {
  const service = flags.string('service') ?? '';
  if (service === '') throw new UsageError('A service name must be given via the -service flag.');
  const gateway = flags.string('ingress-gateway') ?? '';
  if (gateway === '') {
    throw new UsageError('An ingress gateway service must be given via the -ingress-gateway flag.');
  }
  const port = flags.int('port') ?? 0;
  if (port === 0) throw new UsageError('A port must be provided via the -port flag.');
  const protocol = flags.string('protocol') ?? 'tcp';
  return { gateway, service, port, protocol, hosts: flags.list('host') };
}

/** Adds the service to the listener of its port, or updates it there. */
async function openListener(api: AgentApi, options: Options, terminal: Terminal): Promise<Change> {
  const { gateway, service, port, protocol, hosts } = options;
  const entry = await attempt('Error fetching existing ingress gateway configuration', () =>
    found<GatewayEntry>(() =>
      api.send('GET /v1/config/{kind}/{name}', { kind: KIND, name: gateway }),
    ),
  );
  const listeners = entry?.Listeners ?? [];
  const listener = listeners.find(({ Port }) => Port === port);
  if (listener !== undefined && listener.Protocol !== protocol) {
    throw new CommandError(
      `Listener on port ${port} already configured with conflicting protocol "${listener.Protocol}"`,
    );
  }
  const exposed: ExposedService = { Name: service, ...(hosts.length > 0 && { Hosts: hosts }) };
  const services = listener?.Services ?? [];
  const isKnown = services.some(({ Name }) => Name === service);
  if (isKnown) {
    terminal.out(`Updating service definition for "${service}" on listener with port ${port}\n`);
  }
  const changed = {
    ...(listener ?? { Port: port, Protocol: protocol }),
    Services: isKnown
      ? services.map((one) => (one.Name === service ? exposed : one))
      : [...services, exposed],
  };
  const all =
    listener === undefined
      ? [...listeners, changed]
      : listeners.map((one) => (one === listener ? changed : one));
  const body = { ...(entry ?? { Kind: KIND, Name: gateway }), Listeners: all };
  const written = await attempt('Error writing ingress config entry', () =>
    api.send('PUT /v1/config', { cas: entry?.ModifyIndex ?? 0 }, JSON.stringify(body)),
  );
  if (written.toString('utf8').trim() !== 'true') {
    throw new CommandError(
      'Ingress config entry was changed while attempting to update, please try again.',
    );
  }
  terminal.out(`Successfully updated config entry for ingress service "${gateway}"\n`);
  const old = services.find(({ Name }) => Name === service);
  return difference(old && { Hosts: old.Hosts }, { Hosts: hosts });
}

/** Allows connections from the gateway to the service. Resolves to false if they were allowed. */
async function allow(
  api: AgentApi,
  { gateway: source, service: destination }: Options,
  terminal: Terminal,
): Promise<boolean> {
  const names = `"${source}" -> "${destination}"`;
  const existing = await attempt('Error looking up existing intention', () =>
    found<{ readonly Action?: string }>(() =>
      api.send('GET /v1/connect/intentions/exact', { source, destination }),
    ),
  );
  if (existing?.Action === 'allow') {
    terminal.out(`Intention already exists for ${names}\n`);
    return false;
  }
  await attempt('Error upserting intention', () =>
    api.send(
      'PUT /v1/connect/intentions/exact',
      { source, destination },
      JSON.stringify({ SourceType: 'consul', Action: 'allow' }),
    ),
  );
  terminal.out(`Successfully set up intention for ${names}\n`);
  return true;
}

/** Reads a JSON object; `undefined` if there is none. */
async function found<T>(read: () => Promise<Buffer>): Promise<T | undefined> {
  const body = await unlessMissing(read);
  return body === undefined ? undefined : (JSON.parse(body.toString('utf8')) as T);
}
