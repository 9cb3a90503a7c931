/** `expose` and `reach`: a service across the federation, with sidecars that the agent runs. */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import {
  DEFAULT_PORT_CHECK,
  isSocket,
  placeArgument,
  placeOf,
} from '../../model/catalog/own-sidecar.ts';
import { problemOfCall } from '../../model/federation/declared-calls.ts';
import { isUnknownMethod, PEERING_DISABLED } from '../../rpc/errors.ts';
import type { ReplyOf } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, type ApiWork } from '../agent-api.ts';
import { declaredCalls, problemText } from '../call-problems.ts';
import { CHANGED, difference, nothingToRemove, ONLY_SHOWN } from '../changes.ts';
import { columns } from '../columns.ts';
import { type Change, type Command, CommandError, type Run, UsageError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { withLastingPipes } from '../lasting-pipes.ts';
import { judged, type Look, look } from '../look.ts';
import {
  asHost,
  calledName,
  type Reported,
  reportingAsHost,
  sidecarsOf,
  targetText,
} from '../own-sidecars.ts';
import {
  ADDS_REMOVES_OR_LISTS,
  ALLOW,
  callersChange,
  callersOf,
  modeOf,
  type Rows,
  removeFlag,
  report,
  watchCallers,
  withCallers,
} from '../service-commands.ts';
import { stdioCallCode } from '../stdio-call.lazy.ts';

type Made = ReplyOf<'PUT /v1/agent/expose/{service}'>;

const PEERS_ASKED_MAX = 16;

const SIDECAR = {
  ID: 'ID of the sidecar.',
  Service: 'The service that is exposed or reached.',
  Datacenter: 'Of "reach": the datacenter of the service; empty for the nearest.',
  As: 'The service as which the sidecar acts.',
  Host: 'The address of the port; empty for 127.0.0.1. Or the path of a unix socket, with the port 0.',
  Port: 'The port that is exposed, or that leads to the service.',
  SidecarPort: 'Of "expose": the port at which the sidecar takes calls.',
  Check: 'Of "expose": the value of -check; absent for auto.',
  IsUnchecked: 'Of "expose": true if nothing checks the service while nobody calls it.',
  Origin: 'Absent if a command has made it. Else it begins with file, or is follow:GROUP.',
  State:
    'listening, no certificate, port in use, address gone, nothing at the port, or check fails.',
};
const SIDECARS = jsonForm(
  'Without arguments, or with -remove: a list of the present or removed ones.',
  SIDECAR,
);
const REACHED = jsonForm(
  'Without arguments: a list of the ports. With -remove: of the removed ones, without Problem.',
  {
    ...SIDECAR,
    Problem: 'Why its calls would fail beyond the port; empty if nothing is known to stop them.',
  },
);
const MADE = jsonForm('After a new one, one object.', {
  Sidecar: 'An object as in that list.',
  AccessorID: 'ID of the token of the sidecar, which is no secret.',
  Policy: 'Name of the policy of that token.',
  Callers: 'Of "expose": the services that intentions allow to call.',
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

The default check does not disturb the service. It looks for the listener on
this host, and judges a port of another host by real calls. -check=tcp
connects every 3 s instead, for which MariaDB and MySQL block a host.
-check=http:/PATH asks for that path. The choice stays until you change it.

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
        '-allow=till stock /run/postgresql/.s.PGSQL.5432',
        '',
        '-remove stock',
      ],
      parameters: '[NAME [[HOST:]PORT | SOCKET]]',
      argumentKind: 'several',
      flags: [
        ALLOW,
        {
          name: 'check',
          kind: 'string',
          help: 'Health check: `auto` (the default), `tcp`, `http:/PATH` or `none`.',
        },
        removeFlag('Stop exposing NAME. With its last instance, the callers of -allow lose it.'),
        ...AGENT_FLAGS,
      ],
      json: [SIDECARS, MADE],
      run: reportingAsHost(disk, async (api, flags) => {
        const mode = modeOf(flags, 'allow', ['NAME'], ['NAME', 'PORT']);
        if (mode !== 'add' && flags.has('check'))
          throw new UsageError('-check needs NAME and PORT.');
        if (mode === 'list') return { text: await listExposed(api, flags), ...ONLY_SHOWN };
        return mode === 'add' ? expose(api, flags) : unexpose(api, flags);
      }),
    },
    {
      path: ['reach'],
      does: { ...ADDS_REMOVES_OR_LISTS, readsSecrets: (flags) => flags.isOn('stdio') },
      undo: { by: 'reach', how: 'with or without -remove' },
      everyday: { typed: 'NAME PORT', to: 'Open a local port that leads to a service' },
      synonyms: ['forward', 'tunnel', 'dial', 'call'],
      synopsis: 'Makes a port of this host lead to a service, in any datacenter',
      group: 'Calls',
      explanation: `
Connections to 127.0.0.1:PORT go to the service NAME, as calls of the service
that -as names. Every program on this host can use the port. Without a
datacenter, each connection goes to the nearest one with a healthy instance.
An untrusted site, a hub or a cluster peer must be named, as in stock.hub.
It returns at once, and lasts through restarts. Without arguments, lists them.

It needs no token beside the data directory of "start". On a client agent,
the name in -as must have been given to the host by "mobius permit".

With IP:PORT it listens on that address, and all that reach it can call. With
an absolute path it listens on a unix socket, for all users who may enter its
directory. Both need operator:write, which the data directory of a server
gives.

With -stdio it opens no port. It makes one call, and joins that to its own
standard input and output, as a ProxyCommand of ssh does. It exits with 0 when
both sides have ended their data, and with 1 if the call is refused or cut
off. It grants nothing, so a host without the management token needs a permit.`,
      examples: [
        '-as=till stock 15432',
        '-as=till stock 0.0.0.0:15432',
        '-as=till stock /run/till/stock.sock',
        '-as=till stock.plant 15432',
        '-stdio -as=admin ssh.shop-1',
        '',
        '-remove 15432',
      ],
      parameters: '[NAME[.DATACENTER]] [[IP:]PORT | SOCKET]',
      argumentKind: 'several',
      flags: [
        { name: 'as', kind: 'string', help: 'Name of the caller, by which intentions decide.' },
        {
          name: 'stdio',
          kind: 'bool',
          help: 'Make one call over standard input and output, in place of PORT.',
        },
        removeFlag('Close PORT or SOCKET, or all ports that lead to NAME.'),
        ...AGENT_FLAGS,
      ],
      json: [REACHED, MADE],
      run: (flags, terminal) =>
        (flags.bool('stdio') ? callingOnce(world) : reportingAsHost(disk, changePorts))(
          flags,
          terminal,
        ),
    },
  ];
}

async function changePorts(api: AgentApi, flags: Flags): Promise<Reported> {
  const mode = modeOf(flags, 'as', ['PORT'], ['NAME', 'PORT']);
  if (mode === 'list') return { text: await listReached(api, flags), ...ONLY_SHOWN };
  return mode === 'add' ? reach(api, flags) : unreach(api, flags);
}

function callerIn(flags: Flags): string {
  const name = flags.string('as') ?? '';
  if (name !== '') return name;
  throw new UsageError('Name the caller with -as: intentions decide by that name.');
}

function callingOnce(world: World): Run<Change> {
  return async (flags, terminal) => {
    const other = ['remove', 'json', 'format'].find((name) => flags.has(name));
    if (other !== undefined) throw new UsageError(`-${other} cannot be given with -stdio.`);
    const [name, port] = flags.rest;
    if (name === undefined || port !== undefined) {
      throw new UsageError('With -stdio, give only NAME or NAME.DATACENTER.');
    }
    const call = { As: callerIn(flags), ...calledName(name) };
    const near = terminal.openStream?.();
    if (near === undefined) throw new CommandError('-stdio needs a standard input and output.');
    const disk = withLastingPipes(world.disk);
    const usingAgent = <Result>(work: ApiWork<Result>) => asHost(disk, work)(flags, terminal);
    const exitCode = await stdioCallCode().callOverStdio(world, usingAgent, call, near);
    return { ...ONLY_SHOWN, exitCode };
  };
}

function portOf(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= 65_535) return Number(text);
  throw new CommandError(`PORT must be a number from 1 to 65535, got ${JSON.stringify(text)}.`);
}

/** The path of a socket may be written as Docker and gRPC write it. */
function withoutScheme(text: string): string {
  return text.replace(/^unix:(\/\/)?(?=\/)/, '');
}

/**
 * Reads `PORT`, `HOST:PORT`, `[IPV6]:PORT` or the path of a socket.
 */
function placeIn(text: string): { readonly Host?: string; readonly Port: number } {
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
  return { ...(Host !== undefined && { Host }), Port: portOf(digits) };
}

function lookAtSidecars(api: AgentApi) {
  return look<readonly Made['Sidecar'][] | null>(api, '/v1/agent/sidecars');
}

function sidecarChange(before: Look<readonly Made['Sidecar'][] | null>, { Sidecar }: Made): Change {
  return judged(before, (all) => {
    const old = all?.find(({ ID }) => ID === Sidecar.ID);
    const settingsOf = ({ State: _, IsUnchecked: __, Check, ...rest }: typeof Sidecar) => ({
      ...rest,
      Check: Check || DEFAULT_PORT_CHECK,
    });
    return difference(old && settingsOf(old), settingsOf(Sidecar));
  });
}

function noSidecar(flags: Flags, refusal: string): Reported {
  return {
    ...nothingToRemove(flags, new CommandError(refusal)),
    text: formatted(flags, SIDECARS, [], ''),
  };
}

function tokenRows({ AccessorID, Policy }: Made): Rows {
  return AccessorID === '' ? [] : [['Token ID', `${AccessorID}, with the policy ${Policy}`]];
}

function stateNote({ Sidecar: { State, ...place } }: Made): string | false {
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

function checkText({ Check, IsUnchecked, Host }: Made['Sidecar']): string {
  if (Check === 'none') return 'without a check';
  if (Check) return `with the check ${Check}`;
  return IsUnchecked
    ? 'checked by its calls'
    : `with a check of the ${isSocket(Host) ? 'socket' : 'port'}`;
}

function uncheckedNote({ Check, IsUnchecked, ...place }: Made['Sidecar']): string | false {
  if (!IsUnchecked) return false;
  return Check
    ? `${placeOf(place)} is not checked, and gets calls also while it is down.`
    : `${placeOf(place)} is not checked between calls, since empty connections harm some services. Only a failed call shows that it is down. -check chooses another check.`;
}

/** Why `-allow` has kept nobody out. */
function openNote({ Callers, Sidecar: { Service } }: Made, flags: Flags): string | false {
  const named = callersOf(flags);
  if (!Callers?.includes('*') || named.length === 0 || named.includes('*')) return false;
  const deny = inSentence(mobius('intention create', { deny: true, replace: true }, '*', Service));
  return `-allow keeps no other service out: an intention for * allows them, or the default does, as without ACLs. To deny them, run ${deny}.`;
}

async function expose(api: AgentApi, flags: Flags): Promise<Reported> {
  const [service = '', place = ''] = flags.rest;
  const body = JSON.stringify({
    ...placeIn(place),
    Allow: callersOf(flags),
    Check: flags.string('check'),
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
    ],
    [stateNote(made), uncheckedNote(made.Sidecar), openNote(made, flags), ...(made.Notes ?? [])],
  );
  const change = withCallers(sidecarChange(before, made), ofCallers);
  return { text: formatted(flags, MADE, made, text), effect: await describeEffect(), ...change };
}

async function reach(api: AgentApi, flags: Flags): Promise<Reported> {
  const As = callerIn(flags);
  const [name = '', place = ''] = flags.rest;
  const { Port, Host } = placeIn(place);
  const body = JSON.stringify({ As, ...calledName(name), Host });
  const before = await lookAtSidecars(api);
  const made = await api.read('PUT /v1/agent/reach/{port}', { port: `${Port}` }, body);
  const { ID, Service, Datacenter } = made.Sidecar;
  const where = Datacenter || 'the nearest datacenter with a healthy instance';
  const allow = inSentence(mobius('expose', { allow: As }, Service, blank('PORT')));
  const text = report(
    `${placeOf(made.Sidecar)} now leads to ${Service} in ${where}.`,
    [['Sidecar', `${ID}, which the agent runs as ${As}`], ...tokenRows(made)],
    [
      stateNote(made),
      ...(made.Notes ?? []),
      ...(Datacenter === '' ? await peerNotes(api, Service) : []),
      made.Denied && `No intention lets ${As} call ${Service} yet. On its host, run ${allow}.`,
    ],
  );
  return { text: formatted(flags, MADE, made, text), ...sidecarChange(before, made) };
}

/** A call never goes to a peer that is not named. Empty also if the token may not list the peers. */
async function peerNotes(api: AgentApi, service: string): Promise<readonly string[]> {
  try {
    return await findInPeers(api, service);
  } catch (error) {
    const text = textOf(error);
    if (isRefusal(text) || isUnknownMethod(text) || text.includes(PEERING_DISABLED)) return [];
    return [describeUnchecked(`whether a site or peer has ${service}`, text)];
  }
}

async function findInPeers(api: AgentApi, service: string): Promise<readonly string[]> {
  const peers = await api.read('GET /v1/peerings');
  const notes = peers.slice(0, PEERS_ASKED_MAX).map(async ({ Name: peer, Meta }) => {
    const found = await api.read('GET /v1/health/service/{service}', { service, peer });
    // The peering of a link has this key, with the value `hub` in a site.
    const mark = Meta?.['mobius-site'];
    const word = mark === undefined ? 'peer' : mark === 'hub' ? 'hub' : 'site';
    const note = `The ${word} ${peer} has ${service}, but this port does not lead there. To call that one, name it as ${service}.${peer}.`;
    return found.length > 0 ? [printable(note)] : [];
  });
  return (await Promise.all(notes)).flat();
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

async function listReached(api: AgentApi, flags: Flags): Promise<string> {
  const ports = await sidecarsOf(api, 'reach');
  const calls = ports.length > 0 ? await declaredCalls(api) : [];
  const problems = ports.map(({ As, Service, Datacenter }) =>
    problemOfCall(calls ?? [], { Source: As, Service, Place: Datacenter }),
  );
  const rows = ports.map((one) => [
    ...[placeArgument(one), one.Service, one.Datacenter || '(nearest)', one.As, one.State],
  ]);
  const table = columns([['Port', 'Service', 'Datacenter', 'As', 'State'], ...rows]);
  const notes = new Set(problems.flatMap((one) => (one ? `Warning: ${problemText(one)}` : [])));
  if (calls === undefined)
    notes.add('The servers do not say whether these calls would get through.');
  const all = ports.map((one, at) => ({ ...one, Problem: problems[at]?.Cause ?? '' }));
  const text = ports.length > 0 ? [table, ...notes].join('\n\n') : 'This host reaches nothing.';
  return formatted(flags, REACHED, all, text);
}

function permitNote(state: string, name: string): string {
  if (state === 'deleted') return ` The token and the permit for ${name} are deleted.`;
  return state === 'kept' ? ` The host keeps its permit for ${name}: see "mobius permit".` : '';
}

/** The agent removes a sidecar before its permit, and a repetition that finds no sidecar does nothing. */
function failWithPermitNote(cause: unknown, name: string): never {
  if (cause instanceof UnexpectedStatusError && cause.status < 500) throw cause;
  const note = `Even if the sidecar is gone, the host may keep its permit for ${name}: see "mobius permit".`;
  throw new CommandError(`${textOf(cause)}\n${note}`, { cause });
}

async function unexpose(api: AgentApi, flags: Flags): Promise<Reported> {
  const [service = ''] = flags.rest;
  const found = (await sidecarsOf(api, 'expose')).filter(({ Service }) => Service === service);
  if (found.length === 0) {
    return noSidecar(flags, `This host does not expose ${printable(service)}.`);
  }
  // An agent of protocol 1 says nothing about callers.
  const {
    Permit,
    Ended = [],
    Stay = '',
  } = await api
    .read('DELETE /v1/agent/expose/{service}', { service })
    .catch((error: unknown) => failWithPermitNote(error, service));
  const text = [
    `Removed ${service}, its check and its sidecar.${permitNote(Permit, service)}`,
    Ended.length > 0 &&
      `It was the last instance, so these callers lose it: ${printable(Ended.join(', '))}.`,
    Stay !== '' && `Callers stay allowed, since ${printable(Stay)}.`,
  ]
    .filter(Boolean)
    .join('\n');
  return { text: formatted(flags, SIDECARS, found, text), ...CHANGED };
}

async function unreach(api: AgentApi, flags: Flags): Promise<Reported> {
  const [which = ''] = flags.rest;
  const named = (await sidecarsOf(api, 'reach')).filter((one) =>
    [`${one.Port || one.Host}`, placeOf(one), one.Service, targetText(one)].includes(
      withoutScheme(which),
    ),
  );
  // A bare number means the port of 127.0.0.1, if other addresses have that number too.
  const exact = named.filter((one) => placeArgument(one) === which);
  const found = exact.length > 0 ? exact : named;
  if (found.length === 0) {
    return noSidecar(flags, `This host reaches nothing by the port or name ${printable(which)}.`);
  }
  const lines: string[] = [];
  for (const one of found) {
    const port = one.ID.slice('reach-'.length);
    const { Permit } = await api
      .read('DELETE /v1/agent/reach/{port}', { port })
      .catch((error: unknown) => failWithPermitNote(error, one.As));
    const closed = `Closed ${placeOf(one)}, which led to ${targetText(one)}.`;
    lines.push(closed + permitNote(Permit, one.As));
  }
  return { text: formatted(flags, SIDECARS, found, lines.join('\n')), ...CHANGED };
}
