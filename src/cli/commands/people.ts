/** `people`: who is logged in, and the commands that admit a guest and remove anybody. */

import { textOf } from '../../base/errors/text.ts';
import { parseGoDurationMs } from '../../base/go/duration.ts';
import { commandLine, inSentence, mobius } from '../../base/shell/command.ts';
import { counted } from '../../base/text/counted.ts';
import { printable } from '../../base/text/printable.ts';
import { span } from '../../base/text/time-span.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { bareName, describeLogin, GROUP, GUEST, PERSON } from '../../model/people/names.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import type { Schemas } from '../../wire/http/api-types.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, isForbidden, withAgentApi } from '../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  isEmpty,
  printListing,
  readInDatacenters,
  tableOf,
} from '../all-datacenters.ts';
import { CHANGED, nothingToRemove } from '../changes.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import {
  allowGuest,
  disallowFormerGuests,
  disallowGuest,
  findGuestServices,
  listGuestSites,
} from '../guest-access.ts';
import { describeIdleGrants } from '../guest-doubts.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { fetchLoginLine } from '../laptop/line.ts';
import { peopleLineCommand } from './people-line.ts';

const PEOPLE = jsonForm('A list with one object for each session and each open invitation.', {
  Name: 'The person or guest.',
  Caller: 'The name in intentions and in records of calls.',
  Method: 'The auth method; empty for a guest.',
  Groups: 'The groups.',
  Reads: 'The patterns of the sites that may be read.',
  Since: 'When the session began, or the guest was invited.',
  EndsAt: 'When it ends at the latest.',
  LeftMs: 'The milliseconds until then.',
  AccessorID: "That of the session's token; empty for an invitation.",
});

const INVITED = jsonForm('One object.', {
  Line: 'The argument of "mobius login" for the guest. It is a secret.',
  EndsAt: 'When the access ends.',
});

export function peopleCommands(disk: Disk): readonly Command[] {
  return [
    {
      path: ['people'],
      does: 'reads secrets',
      group: 'Security',
      synonyms: ['users', 'guests'],
      optionalWords: ['list', 'ls'],
      synopsis: 'Lists who is logged in, and the guests who are invited',
      explanation: `
Each line is one session, with the time after which its person must log in
again. The token needs acl:read.`,
      examples: [''],
      parameters: '',
      flags: [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS],
      json: PEOPLE,
      run: withAgentApi(disk, list),
    },
    {
      path: ['people', 'invite'],
      does: 'acts',
      undo: { by: 'people remove', how: 'with the name' },
      synopsis: 'Admits a guest for a time, without any identity provider',
      explanation: `
Prints a line for the guest's laptop. It works once, while your token lasts.
The time counts from now. At its end, all access and open calls end.

-allow writes an intention for guest:NAME that ends at the same time, and
exports the service of a site to this datacenter. With -group the guest may
call what the intentions of that group allow.

A name has one guest at a time. A new invitation replaces an earlier one, and
deletes the intentions of its -allow. It is refused if that guest is logged
in, or other intentions allow the name more than -allow.`,
      examples: ['-for=2h -allow=xray.clinic-3 bob', '-for=720h -group=it -read=clinic-* ann'],
      parameters: 'NAME',
      flags: [
        {
          name: 'for',
          kind: 'duration',
          help: 'How long the access lasts: a minute to 90 days. Required.',
        },
        {
          name: 'allow',
          kind: 'list',
          help: 'SERVICE or SERVICE.SITE that the guest may call; may be repeated.',
        },
        {
          name: 'group',
          kind: 'list',
          help: 'Group of people that the guest is in; may be repeated.',
        },
        {
          name: 'read',
          kind: 'list',
          help: 'Site that the guest may read, or a pattern; may be repeated.',
        },
        ...AGENT_FLAGS,
      ],
      json: INVITED,
      run: withAgentApi(disk, invite),
    },
    {
      path: ['people', 'remove'],
      does: 'removes',
      withdraws: ({ rest }) => rest.length === 1,
      undo: { by: 'people invite', how: 'for a guest. Anybody else logs in again' },
      synopsis: 'Ends the sessions, tokens and open calls of a person or a guest',
      explanation: `
It works in all datacenters, and ends a guest's invitation and intentions.
Whoever has an account at the identity provider can log in again, so disable
it there first.`,
      examples: ['ann@example.com', 'guest:bob'],
      parameters: 'NAME',
      flags: AGENT_FLAGS,
      run: withAgentApi(disk, remove),
    },
    peopleLineCommand(disk),
  ];
}

async function list(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [word] = flags.rest;
  // After `people revoke ann`, a list and the exit code 0 would pass for a removal.
  if (word !== undefined) throw new UsageError(`Unknown command: people ${printable(word)}`);
  const read = await readInDatacenters<readonly Schemas['ListedPerson'][]>(
    api,
    flags,
    'people',
    {},
  );
  const text = isEmpty(read)
    ? 'Nobody is logged in, and no guest is invited.\n'
    : tableOf(read, ['Name', 'Login', 'Groups', 'Reads', 'Left'], (one) => [
        one.Name,
        describeLogin(one),
        one.Groups?.join() || '-',
        one.Reads?.join() || '-',
        span(one.LeftMs),
      ]);
  return printListing({ flags, terminal }, read, PEOPLE, text);
}

function requireName({ rest: [name, more] }: Flags): string {
  if (name === undefined || more !== undefined) throw new UsageError('One name is needed.');
  return name;
}

function listOf(flags: Flags, name: string): string[] {
  return [...new Set(flags.list(name).flatMap((one) => one.split(',')))];
}

/** Other commands print a name with its kind, and in a site also with the hub: `guest:bob@hq`. */
function toPlainName(typed: string, kind: typeof GUEST | typeof GROUP, hub: string): string {
  const name = typed.startsWith(kind) ? typed.slice(kind.length) : typed;
  return name.endsWith(`@${hub}`) ? name.slice(0, -hub.length - 1) : name;
}

async function invite(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const typed = requireName(flags);
  const ForMs = parseGoDurationMs(flags.string('for') ?? '') ?? 0;
  if (ForMs <= 0)
    throw new UsageError('Say how long the access lasts, as in -for=2h, or -for=48h for two days.');
  const [allowed, groups, Reads] = [
    listOf(flags, 'allow'),
    listOf(flags, 'group'),
    listOf(flags, 'read'),
  ];
  if (allowed.length + groups.length + Reads.length === 0)
    throw new UsageError('Say what the guest may do, with -allow, -group or -read.');
  // Whatever can be refused comes before the first write.
  await fetchLoginLine(api, '');
  const { Datacenter: hub } = await api.read('GET /v1/internal/people/hub');
  const Name = toPlainName(typed, GUEST, hub);
  const Groups = [...new Set(groups.map((group) => toPlainName(group, GROUP, hub)))];
  const services = await findGuestServices(api, Name, allowed);
  const Sites = listGuestSites(services);
  const Devices = services.flatMap((one) =>
    one.caller.Peer ? `${one.destination}.${one.dc}` : [],
  );
  const guest = JSON.stringify({ Name, Groups, Reads, Sites, Devices, ForMs: Math.ceil(ForMs) });
  const { Secret, EndsAt, FormerSites } = await api.read('POST /v1/people/invite', {}, guest);
  try {
    await disallowFormerGuests(api, Name, { sites: FormerSites ?? [], wanted: services });
    await allowGuest(api, services, `${Math.ceil(ForMs)}ms`);
  } catch (error) {
    // If this fails too, the list has an invitation whose secret nobody knows.
    await api.read('DELETE /v1/people', { name: GUEST + Name }).catch(() => {});
    throw error;
  }
  const Line = await fetchLoginLine(api, Secret);
  terminal.out(
    formatted(flags, INVITED, { Line, EndsAt }, `${commandLine(mobius('login', {}, Line))}\n`),
  );
  terminal.err(
    `Give that line to ${Name}, and to nobody else. It works once, while your token is valid. The access ends at ${EndsAt}.\n`,
  );
  terminal.err(await describeIdleGrants(api, { Groups, Reads }));
  return 0;
}

async function remove(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Change> {
  const name = requireName(flags);
  const datacenters = await api.read('GET /v1/catalog/datacenters');
  const results = await Promise.allSettled(
    datacenters.map((dc) => api.read('DELETE /v1/people', { name, dc })),
  );
  const empty = results.flatMap((one) =>
    one.status === 'fulfilled' ? (one.value.EmptyDatacenters ?? []) : [],
  );
  const failures: { readonly dc: string; readonly error: unknown }[] = [];
  const guests: { readonly hub: string; readonly caller: string }[] = [];
  const answered: string[] = [];
  let isRemoved = false;
  for (const [at, result] of results.entries()) {
    const dc = datacenters[at] ?? '';
    if (result.status === 'rejected') {
      // Nobody logs in at a datacenter that does not know people.
      const error: unknown = result.reason;
      if (!isUnknownMethod(textOf(error)) && !empty.includes(dc)) failures.push({ dc, error });
      continue;
    }
    const { Callers, Sessions, Invitations } = result.value;
    answered.push(dc);
    if (!Callers?.length) continue;
    isRemoved = true;
    const ended = [
      Sessions > 0 && counted(Sessions, 'session'),
      Invitations > 0 && counted(Invitations, 'invitation'),
    ];
    terminal.out(
      `Ended ${ended.filter(Boolean).join(' and ')} of ${printable(Callers.join(' and '))} in ${dc}.\n`,
    );
    for (const caller of Callers) {
      if (caller.startsWith(GUEST)) guests.push({ hub: dc, caller });
      else
        terminal.err(
          `${printable(caller)} can log in again until the identity provider refuses that.\n`,
        );
    }
  }
  // An interrupted removal, or a guest who has logged out, leaves intentions without a session.
  if (!isRemoved && !name.startsWith(PERSON)) {
    const bare = bareName(name);
    const nameAt = (hub: string) =>
      bare.endsWith(`@${hub}`) ? bare.slice(0, -hub.length - 1) : bare;
    guests.push(...answered.map((hub) => ({ hub, caller: GUEST + nameAt(hub) })));
  }
  for (const { hub, caller } of guests) {
    const { deleted, warning } = await disallowGuest(api, hub, caller);
    if (deleted > 0)
      terminal.out(`Deleted ${counted(deleted, 'intention')} of ${printable(caller)}.\n`);
    isRemoved ||= deleted > 0;
    terminal.err(warning);
  }
  if (failures.length > 0) {
    const lines = failures.map(({ dc, error }) => `${dc}: ${textOf(error)}`);
    const how = failures.some(({ error }) => isForbidden(error))
      ? 'with a token that is valid there, and has acl = "write"'
      : 'when they answer';
    throw new CommandError(
      `${printable(name)} may still be logged in at these datacenters. Repeat this ${how}:\n${lines.join('\n')}`,
    );
  }
  if (isRemoved) return CHANGED;
  const help = inSentence(mobius('people'));
  return nothingToRemove(
    flags,
    new CommandError(`Nobody named ${printable(name)} is logged in or invited. ${help} lists all.`),
  );
}
