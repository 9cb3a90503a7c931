/** `reach`: a local port, or one call, that leads to a service in any place. */

import { isRefusal } from '../../acl/errors.ts';
import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Session } from '../../federation/laptops/files.ts';
import {
  ALL_SERVICES,
  isPlainName,
  isSocket,
  placeArgument,
  placeOf,
} from '../../model/catalog/own-sidecar.ts';
import { problemOfCall } from '../../model/federation/declared-calls.ts';
import { isUnknownMethod, PEERING_DISABLED } from '../../rpc/errors.ts';
import type { StandardStream } from '../../world/stream-types.ts';
import type { Disk, World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, type ApiWork } from '../agent-api.ts';
import { declaredCalls, problemText } from '../call-problems.ts';
import { CHANGED, ONLY_SHOWN } from '../changes.ts';
import { columns } from '../columns.ts';
import {
  type Change,
  type Command,
  CommandError,
  type Laptop,
  type Run,
  type Terminal,
  UsageError,
} from '../command.ts';
import { connectionOf } from '../connection.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { laptopReachCode } from '../laptop/reach.lazy.ts';
import { withLastingPipes } from '../lasting-pipes.ts';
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
  modeOf,
  type Rows,
  removeFlag,
  report,
} from '../service-commands.ts';
import { stdioCallCode } from '../stdio-call.lazy.ts';

import {
  failWithPermitNote,
  judgeRemoval,
  lookAtSidecars,
  MADE,
  noSidecar,
  permitNote,
  placeIn,
  SIDECAR,
  SIDECARS,
  sidecarChange,
  stateNote,
  tokenRows,
  withoutScheme,
} from './expose.ts';

const PEERS_ASKED_MAX = 16;

const REACHED = jsonForm(
  'Without arguments: a list of the ports. With -remove: of the removed ones, without Problem.',
  {
    ...SIDECAR,
    Problem: 'Why its calls would fail beyond the port; empty if nothing is known to stop them.',
  },
);

/** `staySmall` is begun by a port that this process serves itself, and runs as long as the process. */
export function reachCommand(world: World, staySmall?: () => Promise<never>): Command {
  const { disk } = world;
  return {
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

With PORT/udp it carries datagrams, to a service that is exposed so too.

With -all the port leads to every service that the caller may use. It is a
proxy for SOCKS5 and HTTP, whose clients name the service: NAME.PLACE. Without
a proxy setting, open http://NAME.PLACE.localhost:PORT. The page at
http://localhost:PORT lists the names.

With -stdio it opens no port. It makes one call, and joins that to its own
standard input and output, as a ProxyCommand of ssh does. It exits with 0 when
both sides have ended their data, and with 1 if the call is refused or cut
off. It grants nothing, so a host without the management token needs a permit.

On a laptop, after "mobius login", leave out -as: the caller is the person.
The command then runs until Ctrl-C, or until the session ends.`,
    examples: [
      '-as=till stock 15432',
      '-as=till stock 0.0.0.0:15432',
      '-as=till stock /run/till/stock.sock',
      '-as=till stock.plant 15432',
      '-as=monitor snmp.clinic-3 1161/udp',
      '-as=admin -all 1080',
      '-stdio -as=admin ssh.shop-1',
      '',
      '-remove 15432',
    ],
    parameters: '[NAME[.DATACENTER]] [[IP:]PORT[/udp] | SOCKET]',
    argumentKind: 'several',
    flags: [
      { name: 'as', kind: 'string', help: 'Name of the caller, by which intentions decide.' },
      { name: 'all', kind: 'bool', help: 'Lead to all services by their names, in place of NAME.' },
      {
        name: 'stdio',
        kind: 'bool',
        help: 'Make one call over standard input and output, in place of PORT.',
      },
      removeFlag('Close PORT or SOCKET, or all ports that lead to NAME.'),
      ...AGENT_FLAGS,
    ],
    json: [REACHED, MADE],
    run: async (flags, terminal) => {
      const { laptop } = terminal;
      const pipes = withLastingPipes(disk);
      const { session } = laptop ? await connectionOf({ flags, terminal, disk: pipes }) : {};
      if (laptop && session) {
        if (!flags.bool('stdio')) void staySmall?.();
        return reachAsPerson(laptop, session, flags, terminal);
      }
      const run = flags.bool('stdio')
        ? callingOnce(world, pipes)
        : reportingAsHost(pipes, changePorts);
      return run(flags, terminal);
    },
  };
}

async function changePorts(api: AgentApi, flags: Flags): Promise<Reported> {
  const mode = modeOf(flags, 'as', ['PORT'], flags.bool('all') ? ['PORT'] : ['NAME', 'PORT']);
  if (mode !== 'add' && flags.bool('all')) throw new UsageError('-all needs -as and PORT.');
  if (mode === 'list') return { text: await listReached(api, flags), ...ONLY_SHOWN };
  return mode === 'add' ? reach(api, flags) : unreach(api, flags);
}

function callerIn(flags: Flags): string {
  const name = flags.string('as') ?? '';
  if (name !== '') return name;
  throw new UsageError('Name the caller with -as: intentions decide by that name.');
}

function readStdioName(flags: Flags): ReturnType<typeof calledName> {
  const other = ['all', 'remove', 'json', 'format'].find((name) => flags.has(name));
  if (other !== undefined) throw new UsageError(`-${other} cannot be given with -stdio.`);
  const [name, port] = flags.rest;
  if (name !== undefined && port === undefined) return calledName(name);
  throw new UsageError('With -stdio, give only NAME or NAME.DATACENTER.');
}

function openStdio(terminal: Terminal): StandardStream {
  const near = terminal.openStream?.();
  if (near === undefined) throw new CommandError('-stdio needs a standard input and output.');
  return near;
}

/** On a laptop a port belongs to the running command, so there is nothing to list or to remove. */
async function reachAsPerson(laptop: Laptop, session: Session, flags: Flags, terminal: Terminal) {
  const other = ['as', 'remove', 'json', 'format'].find((name) => flags.has(name));
  if (other !== undefined) {
    const who = printable(`${session.name} at ${session.hub.datacenter}`);
    throw new UsageError(
      `-${other} needs an agent. You are logged in as ${who}, and call under that name while the command runs.`,
    );
  }
  if (flags.bool('stdio')) {
    const called = requirePlain(readStdioName(flags));
    const exitCode = await laptopReachCode().callOnce(laptop, session, called, {
      near: openStdio(terminal),
      terminal,
    });
    return { ...ONLY_SHOWN, exitCode };
  }
  const isForAll = flags.bool('all');
  const [name = '', place, stray] = isForAll ? [ALL_SERVICES, ...flags.rest] : flags.rest;
  if (place === undefined || stray !== undefined)
    throw new UsageError('Give NAME and PORT, or -all and PORT.');
  const port = placeIn(place);
  if (isForAll && port.IsUdp)
    throw new UsageError('A datagram names no service, so -all takes no port of UDP.');
  const called = isForAll ? calledName(name) : requirePlain(calledName(name));
  await laptopReachCode().servePort(laptop, session, { ...called, ...port }, terminal);
  return ONLY_SHOWN;
}

function requirePlain(called: ReturnType<typeof calledName>): ReturnType<typeof calledName> {
  const { Service, Datacenter } = called;
  if (isPlainName(Service) && isPlainName(Datacenter || Service)) return called;
  throw new UsageError(
    `${printable(targetText(called))} is no name of a service: give NAME or NAME.PLACE.`,
  );
}

function callingOnce(world: World, disk: Disk): Run<Change> {
  return async (flags, terminal) => {
    const call = { ...readStdioName(flags), As: callerIn(flags) };
    const near = openStdio(terminal);
    const usingAgent = <Result>(work: ApiWork<Result>) => asHost(disk, work)(flags, terminal);
    const exitCode = await stdioCallCode().callOverStdio(world, usingAgent, call, near);
    return { ...ONLY_SHOWN, exitCode };
  };
}

async function reach(api: AgentApi, flags: Flags): Promise<Reported> {
  const As = callerIn(flags);
  const [name = '', place = ''] = flags.bool('all') ? [ALL_SERVICES, ...flags.rest] : flags.rest;
  const { Port, Host, IsUdp } = placeIn(place);
  const body = JSON.stringify({ As, ...calledName(name), Host, IsUdp });
  const before = await lookAtSidecars(api);
  const made = await api.read('PUT /v1/agent/reach/{port}', { port: `${Port}` }, body);
  const { ID, Service, Datacenter } = made.Sidecar;
  const isForAll = Service === ALL_SERVICES;
  const where = Datacenter || 'the nearest datacenter with a healthy instance';
  const allow = inSentence(mobius('expose', { allow: As }, Service, blank('PORT')));
  const text = report(
    `${placeOf(made.Sidecar)} now leads to ${isForAll ? `every service that ${As} may call` : `${Service} in ${where}`}.`,
    [
      ['Sidecar', `${ID}, which the agent runs as ${As}`],
      ...tokenRows(made),
      ...(isForAll ? proxyRows(made.Sidecar) : []),
    ],
    [
      stateNote(made),
      ...(made.Notes ?? []),
      ...(Datacenter === '' && !isForAll ? await peerNotes(api, Service) : []),
      made.Denied && `No intention lets ${As} call ${Service} yet. On its host, run ${allow}.`,
    ],
  );
  return { text: formatted(flags, MADE, made, text), ...sidecarChange(before, made) };
}

function proxyRows(place: Parameters<typeof placeOf>[0]): Rows {
  const url = place.Host ? `http://${placeOf(place)}/` : `http://localhost:${place.Port}/`;
  return isSocket(place.Host) ? [] : [['Names', url]];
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

async function listReached(api: AgentApi, flags: Flags): Promise<string> {
  const ports = await sidecarsOf(api, 'reach');
  const calls = ports.length > 0 ? await declaredCalls(api) : [];
  const problems = ports.map(({ As, Service, Datacenter }) =>
    problemOfCall(calls ?? [], { Source: As, Service, Place: Datacenter }),
  );
  const rows = ports.map((one) => [
    ...[
      placeArgument(one),
      one.Service,
      one.Service === ALL_SERVICES ? '*' : one.Datacenter || '(nearest)',
      one.As,
      one.State,
    ],
  ]);
  const table = columns([['Port', 'Service', 'Datacenter', 'As', 'State'], ...rows]);
  const notes = new Set(problems.flatMap((one) => (one ? `Warning: ${problemText(one)}` : [])));
  if (calls === undefined)
    notes.add('The servers do not say whether these calls would get through.');
  const all = ports.map((one, at) => ({ ...one, Problem: problems[at]?.Cause ?? '' }));
  const text = ports.length > 0 ? [table, ...notes].join('\n\n') : 'This host reaches nothing.';
  return formatted(flags, REACHED, all, text);
}

async function unreach(api: AgentApi, flags: Flags): Promise<Reported> {
  const [which = ''] = flags.rest;
  const named = (await sidecarsOf(api, 'reach')).filter((one) =>
    [
      placeArgument({ ...one, Host: one.Port ? '' : one.Host }),
      placeOf(one),
      one.Service,
      targetText(one),
    ].includes(withoutScheme(which)),
  );
  // A bare number means the port of 127.0.0.1, if other addresses have that number too.
  const exact = named.filter((one) => placeArgument(one) === which);
  const found = exact.length > 0 ? exact : named;
  if (found.length === 0) {
    return noSidecar(flags, `This host reaches nothing by the port or name ${printable(which)}.`);
  }
  const lines: string[] = [];
  const changes: Change[] = [];
  for (const one of found) {
    const port = one.ID.slice('reach-'.length);
    const removed = await api
      .read('DELETE /v1/agent/reach/{port}', { port })
      .catch((error: unknown) => failWithPermitNote(error, one.As));
    const closed = `Closed ${placeOf(one)}, which led to ${targetText(one)}.`;
    lines.push(closed + permitNote(removed.Permit, one.As));
    changes.push(judgeRemoval(removed, one.As));
  }
  const note = changes.flatMap((one) => one.note ?? []).join(' ');
  const text = formatted(flags, SIDECARS, found, lines.join('\n'));
  return { text, ...CHANGED, ...changes.find(({ exitCode }) => exitCode), note };
}
