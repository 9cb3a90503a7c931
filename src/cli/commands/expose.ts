/** `expose`: a port of this host as a service, with a sidecar that the agent runs. `reach.ts` shares its helpers. */

import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import {
  DEFAULT_PORT_CHECK,
  isSocket,
  placeArgument,
  placeOf,
  splitProtocol,
} from '../../model/catalog/own-sidecar.ts';
import type { ReplyOf } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi } from '../agent-api.ts';
import { describeEndedCallers } from '../calls/usage.ts';
import { CHANGED, difference, nothingToRemove, ONLY_SHOWN } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Change, type Command, CommandError, UsageError } from '../command.ts';
import {
  checkText,
  describeSourceAdvice,
  listSourceRows,
  openNote,
  uncheckedNote,
} from '../exposed-text.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { judged, type Look, look } from '../look.ts';
import { type Reported, reportingAsHost, sidecarsOf } from '../own-sidecars.ts';
import {
  ADDS_REMOVES_OR_LISTS,
  ALLOW,
  callersChange,
  callersOf,
  modeOf,
  type Rows,
  removeFlag,
  report,
  reportUnfinished,
  watchCallers,
  withCallers,
} from '../service-commands.ts';

type Made = ReplyOf<'PUT /v1/agent/expose/{service}'>;
type Removed = ReplyOf<'DELETE /v1/agent/expose/{service}'>;

export const SIDECAR = {
  ID: 'ID of the sidecar.',
  Service: 'The service that is exposed or reached.',
  Datacenter: 'Of "reach": the datacenter of the service; empty for the nearest.',
  As: 'The service as which the sidecar acts.',
  Host: 'The address of the port; empty for 127.0.0.1. Or the path of a unix socket, with the port 0.',
  Port: 'The port that is exposed, or that leads to the service.',
  IsUdp: 'True if the port is of UDP.',
  Instance: 'Of "expose": the ID under which the service has registered itself, if it has.',
  Offers: "Of a device of the fleet's file: the addresses that may be dialed.",
  SidecarPort: 'Of "expose": the port at which the sidecar takes calls.',
  Check: 'Of "expose": the value of -check; absent for auto.',
  From: 'Of "expose": the value of -from, or unchosen for a service from before that flag.',
  ProxyProtocol: 'Of "expose": true if each call begins with a PROXY header.',
  IsUnchecked: 'Of "expose": true if nothing checks the service while nobody calls it.',
  Origin: 'Absent if a command has made it. Else it begins with file, or with follow:GROUP.',
  State:
    'listening, no certificate, port in use, address gone, nothing at the port, or check fails.',
};
export const SIDECARS = jsonForm(
  'Without arguments, or with -remove: a list of the present or removed ones.',
  SIDECAR,
);
export const MADE = jsonForm('After a new one, one object.', {
  Sidecar: 'An object as in that list.',
  AccessorID: 'ID of the token of the sidecar, which is no secret.',
  Policy: 'Name of the policy of that token.',
  Callers: 'Of "expose": the services that intentions allow to call.',
  Addresses: 'Of "expose": those callers, each with the address From which the service sees it.',
  Denied: 'Of "reach": whether no intention allows the call yet.',
});

export function exposeCommands(world: World): readonly Command[] {
  const { disk } = world;
  return [
    {
      path: ['expose'],
      does: ADDS_REMOVES_OR_LISTS,
      undo: { by: 'expose', how: 'with or without -remove' },
      everyday: { typed: 'NAME PORT', to: 'Offer a port of this host as a service' },
      synonyms: ['publish', 'offer'],
      twin: { name: 'connect expose', which: 'adds a service to an ingress gateway' },
      synopsis: 'Makes a port of this host a service that others can reach',
      group: 'Calls',
      explanation: `
Registers what listens at 127.0.0.1:PORT as the service NAME, with a check, a
sidecar that the agent runs, a token, and an intention for each caller. It
returns at once, and lasts through restarts. Without arguments, lists them.

A service that has registered itself keeps its registration and checks, and
needs no PORT. With PORT/udp, the service takes datagrams, and has no check.

The default check does not disturb the service. It looks for the listener on
this host, and judges a port of another host by real calls. -check=tcp
connects every 3 s instead, for which MariaDB and MySQL block a host.
-check=http:/PATH asks for that path. The choice stays until you change it.

The service sees each caller at an address of its own in 127.64.0.0/10, which
"whois" names. -from=host dials from the address of this host, and
-from=127.0.0.1 lends every caller the trust of that address. A unix socket
lends the user of the agent, so it needs -from=agent.

A caller in an untrusted site, its hub or a cluster peer is NAME@SITE. The
service is then exported there too.

It needs no token beside the data directory of "start". On a client agent,
the name must have been given to the host by "mobius permit".

HOST:PORT exposes another address or name, such as a Service of Kubernetes or
[::1]:PORT. An absolute path exposes the unix socket there. Both need
operator:write, which the data directory of a server gives.`,
      examples: [
        '-allow=till stock 5432',
        '-allow=till@shop stock 5432',
        '-allow=till stock db.internal:5432',
        '-allow=monitor snmp 161/udp',
        '-allow=till -proxy-protocol web 8080',
        '-allow=till -from=agent stock /run/postgresql/.s.PGSQL.5432',
        '',
        '-remove stock',
      ],
      parameters: '[NAME [[HOST:]PORT[/udp] | SOCKET]]',
      argumentKind: 'several',
      flags: [
        ALLOW,
        {
          name: 'check',
          kind: 'string',
          help: 'Health check: `auto` (the default), `tcp`, `http:/PATH` or `none`.',
        },
        {
          name: 'from',
          kind: 'string',
          help: 'From where the service is dialed: `caller` (the default), `host`, an IP address, or `agent`.',
        },
        {
          name: 'proxy-protocol',
          kind: 'bool',
          help: 'Begin each call with a PROXY header of version 2, which names the caller.',
        },
        removeFlag('Stop exposing NAME. With its last instance, the callers of -allow lose it.'),
        ...AGENT_FLAGS,
      ],
      json: [SIDECARS, MADE],
      run: reportingAsHost(disk, async (api, flags) => {
        const mode = modeOf(
          flags,
          'allow',
          ['NAME'],
          flags.rest.length === 1 ? ['NAME'] : ['NAME', 'PORT'],
        );
        const setting = ['check', 'from', 'proxy-protocol'].find((name) => flags.has(name));
        if (mode !== 'add' && setting) throw new UsageError(`-${setting} needs NAME and PORT.`);
        if (mode === 'list') return { text: await listExposed(api, flags), ...ONLY_SHOWN };
        return mode === 'add' ? expose(api, flags) : unexpose(api, flags);
      }),
    },
  ];
}

function portOf(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535) return Number(text);
  throw new CommandError(`PORT must be a number from 1 to 65535, got ${JSON.stringify(text)}.`);
}

/** The path of a socket may be written as Docker and gRPC write it. */
export function withoutScheme(text: string): string {
  return text.replace(/^unix:(\/\/)?(?=\/)/, '');
}

/**
 * Reads `PORT`, `HOST:PORT`, `[IPV6]:PORT` or the path of a socket. A port may have `/udp` behind it.
 */
export function placeIn(given: string): {
  readonly Host?: string;
  readonly Port: number;
  readonly IsUdp?: true;
} {
  const [text, protocol] = splitProtocol(given);
  if (isSocket(withoutScheme(text))) return { Host: withoutScheme(text), Port: 0 };
  if (/\/|\.sock$/.test(text) && !text.includes('://')) {
    throw new CommandError(`Give the absolute path of the socket, got ${JSON.stringify(text)}.`);
  }
  const [, bracketed, plain, digits = text] =
    /^(?:\[([^\]]+)\]|([^:[\]]+)):([^:]*)$/.exec(text) ?? [];
  const Host = bracketed ?? plain;
  if (Host === undefined && text.includes(':')) {
    throw new CommandError(`Give PORT, HOST:PORT or [IPV6]:PORT, got ${JSON.stringify(text)}.`);
  }
  return { ...(Host !== undefined && { Host }), Port: portOf(digits), ...protocol };
}

export function lookAtSidecars(api: AgentApi) {
  return look<readonly Made['Sidecar'][] | null>(api, '/v1/agent/sidecars');
}

export function sidecarChange(
  before: Look<readonly Made['Sidecar'][] | null>,
  { Sidecar }: Made,
): Change {
  return judged(before, (all) => {
    const old = all?.find(({ ID }) => ID === Sidecar.ID);
    const settingsOf = ({ State: _, IsUnchecked: __, Check, ...rest }: typeof Sidecar) => ({
      ...rest,
      Check: Check || DEFAULT_PORT_CHECK,
    });
    return difference(old && settingsOf(old), settingsOf(Sidecar));
  });
}

export function noSidecar(flags: Flags, refusal: string): Reported {
  return {
    ...nothingToRemove(flags, new CommandError(refusal)),
    text: formatted(flags, SIDECARS, [], ''),
  };
}

export function tokenRows({ AccessorID, Policy }: Made): Rows {
  return AccessorID === '' ? [] : [['Token ID', `${AccessorID}, with the policy ${Policy}`]];
}

export function stateNote({ Sidecar: { State, ...place } }: Made): string | false {
  if (State === 'nothing at the port') {
    return `Nothing listens at ${placeOf(place)} yet. The service gets calls as soon as it does.`;
  }
  if (State === 'check fails')
    return 'Its check does not pass yet. The service gets calls as soon as it does.';
  return (
    State !== 'listening' &&
    `The sidecar does not listen yet (${State}). The agent keeps trying, and logs why.`
  );
}

async function expose(api: AgentApi, flags: Flags): Promise<Reported> {
  const [service = '', place] = flags.rest;
  const body = JSON.stringify({
    ...(place !== undefined && placeIn(place)),
    Allow: callersOf(flags),
    Check: flags.string('check'),
    From: flags.string('from'),
    ProxyProtocol: flags.has('proxy-protocol') ? flags.bool('proxy-protocol') : undefined,
  });
  const before = await lookAtSidecars(api);
  const ofCallers = await callersChange(api, flags, service);
  const describeEffect = await watchCallers(api, service, ofCallers);
  const made = await api.read('PUT /v1/agent/expose/{service}', { service }, body);
  const { SidecarPort, ID } = made.Sidecar;
  const callers = (made.Callers ?? []).map((name) => (name === '*' ? 'every service' : name));
  const text = report(
    `${placeOf(made.Sidecar)} is now the service ${service}.`,
    [
      ['Service', `${service}, ${checkText(made.Sidecar)}`],
      ['Sidecar', `${ID}, which the agent runs at port ${SidecarPort}`],
      ...tokenRows(made),
      ['Callers', callers.join(', ') || 'none yet: name them with -allow'],
      ...listSourceRows(made),
    ],
    [
      describeSourceAdvice(made),
      stateNote(made),
      uncheckedNote(made.Sidecar),
      openNote(made, flags),
      ...(made.Notes ?? []),
    ],
  );
  const change = withCallers(sidecarChange(before, made), ofCallers);
  return { text: formatted(flags, MADE, made, text), effect: await describeEffect(), ...change };
}

async function listExposed(api: AgentApi, flags: Flags): Promise<string> {
  const all = await sidecarsOf(api, 'expose');
  const rows = all.map((one) => [
    ...[one.Service, placeArgument(one), `${one.SidecarPort}`, one.State],
  ]);
  const table = columns([['Service', 'Port', 'Sidecar port', 'State'], ...rows]);
  const text = [table, ...all.flatMap((one) => uncheckedNote(one) || [])].join('\n\n');
  return formatted(flags, SIDECARS, all, all.length > 0 ? text : 'This host exposes nothing.');
}

export function permitNote(state: string, name: string): string {
  if (state === 'deleted') return ` The token and the permit for ${name} are deleted.`;
  return state === 'kept' ? ` The host keeps its permit for ${name}: see "mobius permit".` : '';
}

/** The command that ends the callers of a name whose sidecar is gone. */
function finishRemoval(name: string) {
  return mobius('expose', { remove: true, 'if-exists': true }, name);
}

/** The agent removes a sidecar before its callers and its permit. `more` adds a sentence. */
export function failWithPermitNote(cause: unknown, name: string, more = ''): never {
  if (cause instanceof UnexpectedStatusError && cause.status < 500) throw cause;
  const note = `Even if the sidecar is gone, the host may keep its permit for ${name}: see "mobius permit".${more}`;
  throw new CommandError(`${textOf(cause)}\n${note}`, { cause });
}

/** An agent of protocol 1 says nothing about callers. */
export function judgeRemoval({ Stay = '', IsUnfinished }: Partial<Removed>, name: string): Change {
  return IsUnfinished ? reportUnfinished(Stay, finishRemoval(name)) : CHANGED;
}

async function unexpose(api: AgentApi, flags: Flags): Promise<Reported> {
  const [service = ''] = flags.rest;
  const found = (await sidecarsOf(api, 'expose')).filter(({ Service }) => Service === service);
  const absent = `This host does not expose ${printable(service)}.`;
  // Without a sidecar, the agent finishes what an earlier run has left.
  const removed = await api
    .read('DELETE /v1/agent/expose/{service}', { service })
    .catch((error: unknown) => {
      const more = ` Its callers may stay allowed until you run ${inSentence(finishRemoval(service))}.`;
      if (found.length > 0) return failWithPermitNote(error, service, more);
      if (error instanceof UnexpectedStatusError && error.status === 404) return undefined;
      throw error;
    });
  if (removed === undefined) return noSidecar(flags, absent);
  const { Permit, Ended = [], Stay = '', IsUnfinished } = removed;
  const gone = found[0]?.Instance
    ? `the sidecar of ${service}, which stays registered`
    : `${service}, its check and its sidecar`;
  const text = [
    (found.length === 0 ? `${absent} Its removal was unfinished.` : `Removed ${gone}.`) +
      permitNote(Permit, service),
    Ended.length > 0 &&
      `It was the last instance, so these callers lose it: ${printable(Ended.join(', '))}.`,
    Stay !== '' && !IsUnfinished && `Callers stay allowed, since ${printable(Stay)}.`,
  ]
    .filter(Boolean)
    .join('\n');
  const effect = await describeEndedCallers(api, service, Ended);
  return {
    text: formatted(flags, SIDECARS, found, text),
    effect,
    ...judgeRemoval(removed, service),
  };
}
