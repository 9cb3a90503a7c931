/** `intention create`, with Consul's texts. */

import { fileErrorText } from '../../base/errors/file.ts';
import { textOf } from '../../base/errors/text.ts';
import { decodeFile } from '../../base/text/file.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { intentionsOf } from '../../model/federation/declared-calls.ts';
import { callerOf, callerText, parseCaller } from '../../model/intention/caller.ts';
import type { Disk } from '../../world/world.ts';
import { watchAccess } from '../access-effect.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  withAgentApi,
} from '../agent-api.ts';
import { cutOffWarnings } from '../call-problems.ts';
import { CHANGED, difference, together } from '../changes.ts';
import { type Change, type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { AHEAD, foreseeDenials, reviewDenial } from '../effect/denials.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import type { Intention } from '../intention-fields.ts';
import { withLastingPipes } from '../lasting-pipes.ts';
import { lookalikeWarnings, mistakeIn } from '../misspelled-services.ts';
import { shutOutNote } from '../peer-intentions.ts';
import { lookAtIntentions } from '../service-commands.ts';
import { describeIntention, findIntention, sentSource, sidesOf } from './intention-names.ts';

/** The exit code of a denial that is stored, but does not stop what it names. */
const INCOMPLETE = 2;

export function intentionCreateCommand(files: Disk): Command {
  // The files of -file are read before the change, and for it.
  const disk = withLastingPipes(files);
  return {
    path: ['intention', 'create'],
    does: 'sets',
    withdraws: (given) => given.bool('deny') || given.bool('replace'),
    undo: UNDO_BY_HISTORY,
    everyday: { typed: 'FROM TO', to: 'Allow or deny the calls of one service to another' },
    synonyms: ['allow', 'deny', 'block', 'grant'],
    twin: { name: 'permit', which: 'lets a client agent use the name of a service' },
    synopsis: 'Allows or denies connections from one service to another',
    explanation: `
SOURCE and DESTINATION are names of services, or * for all. An exact name has
precedence over *. Name a caller in an untrusted site or a peer as
CALLER@PEER, and all of them as '*@PEER': a plain * covers none of those. For
the destination db, the token needs this rule, which a service identity lacks:

    service "db" { policy = "read" intentions = "write" }

A denial for a name that nothing has is refused. If a caller of that name
stays allowed, as in a site, the denial is stored, and the exit code is 2.
-ahead accepts both. A place that does not answer never blocks a denial.

SOURCE may also be people:GROUP, person:NAME or guest:NAME, which * never
covers. In a site, the people of the hub hq are people:GROUP@hq and so on.
With -for, the intention ends by itself, and so do its open calls.

To change an existing intention, add -replace. "mobius intention delete"
removes one, and leaves the decision to one with * or to the default.`,
    examples: [
      'web db',
      "-deny '*' db",
      '-replace -deny web db',
      '-deny till@shop db',
      '-for=2h people:it db',
    ],
    parameters: 'SOURCE DESTINATION | -file FILE...',
    argumentKind: 'pair',
    flags: [
      ...AGENT_FLAGS,
      ...DATACENTER_FLAGS,
      { name: 'allow', kind: 'bool', help: 'Allow the connections (default).' },
      { name: 'deny', kind: 'bool', help: 'Deny the connections.' },
      { name: 'for', kind: 'duration', help: 'End the intention after this time, such as 2h.' },
      AHEAD,
      { name: 'file', kind: 'bool', help: 'Read intentions as JSON from files; - is the input.' },
      { name: 'replace', kind: 'bool', help: 'Replace the intention of these services.' },
      {
        name: 'meta',
        kind: 'list',
        help: 'Metadata of the intention, as key=value; may be repeated.',
      },
    ],
    async foresee(api, flags, terminal) {
      const intentions = await readWanted(flags, terminal, disk);
      const typed = flags.bool('file') ? [] : flags.rest;
      return flags.bool(AHEAD.name) ? {} : foreseeDenials(api, intentions, typed);
    },
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const intentions = await readWanted(flags, terminal, disk);
      const isAhead = flags.bool(AHEAD.name);
      const mistake = flags.bool('file') || isAhead ? '' : await mistakeIn(api, flags.rest);
      if (mistake !== '') terminal.err(`${mistake}\n`);
      // A useless permission shows at the first call. A useless denial would never show.
      let isIncomplete = mistake !== '' && flags.bool('deny');
      const changes: [string, Change][] = [];
      for (const intention of intentions) {
        const describeEffect = await watchAccess(api, intentionsOf(intention.DestinationName));
        const isTimed = flags.has('for');
        const replaced =
          flags.bool('replace') && !isTimed ? await replace(api, intention) : undefined;
        changes.push([sidesOf(intention).join(' => '), replaced ?? CHANGED]);
        if (isTimed) terminal.out(await createExpiring(api, intention, flags));
        else if (replaced === undefined) {
          const text = describeIntention(intention);
          await attempt(`Error creating intention ${JSON.stringify(text)}`, () =>
            create(api, intention),
          );
          terminal.out(`Created: ${text}\n`);
        }
        terminal.err(await describeEffect());
        terminal.err(await shutOutNote(api, callerOf(intention), intention.DestinationName));
        if (intention.Action !== 'deny') continue;
        const { DestinationName: to } = intention;
        if (!replaced) terminal.err(await lookalikeWarnings(api, callerOf(intention), to));
        terminal.err(await cutOffWarnings(api, intentionsOf(to)));
        if (isAhead) continue;
        const { isWhole, text } = await reviewDenial(api, intention);
        terminal.err(text);
        isIncomplete ||= !isWhole;
      }
      return { ...together(changes), ...(isIncomplete && { exitCode: INCOMPLETE }) };
    }),
  };
}

function readWanted(flags: Flags, terminal: Terminal, disk: Disk): Promise<readonly Intention[]> {
  if (flags.bool('allow') && flags.bool('deny')) {
    throw new CommandError('Only one of -allow or -deny may be specified.');
  }
  if (!flags.bool('file') && flags.rest.length !== 2) {
    throw new UsageError('Error: Must specify two arguments: source and destination');
  }
  return attempt('Error', () => wanted(flags, terminal, disk));
}

/**
 * An intention gets an ID where it can. Once `expose`, the web page or `config write` has written
 * those of its destination, it can only be added by its names, as that of a caller in a peer always is.
 */
async function create(api: AgentApi, intention: Intention): Promise<void> {
  try {
    if (!intention.SourcePeer && !(await lacksIds(api, intention.DestinationName))) {
      await api.send('POST /v1/connect/intentions', {}, JSON.stringify(intention));
      return;
    }
  } catch (cause) {
    // The look may have failed, or been at a replica that is behind.
    if (!textOf(cause).includes('use legacy intention API')) throw cause;
  }
  const [source, destination] = sidesOf(intention);
  if ((await findIntention(api, { source, destination })) !== undefined) {
    throw new Error('these services have an intention already; add -replace');
  }
  await writeByNames(api, intention);
}

/** Whether the intentions of the destination have no IDs. The agent would refuse one with an ID, and log an error. */
async function lacksIds(api: AgentApi, destination: string): Promise<boolean> {
  const seen = await lookAtIntentions(api, destination);
  const all = ('found' in seen && seen.found?.[destination]) || [];
  return all.some(({ ID, DestinationName }) => DestinationName === destination && !ID);
}

/** Repeating the command moves the end. Only -replace turns an intention that lasts into one that ends. */
function createExpiring(api: AgentApi, intention: Intention, flags: Flags): Promise<string> {
  const [source, destination] = sidesOf(intention);
  return attempt(
    `Error creating intention ${JSON.stringify(describeIntention(intention))}`,
    async () => {
      const old = await findIntention(api, { source, destination });
      if (old && !flags.bool('replace') && !(old.ExpiresAt && old.Action === intention.Action))
        throw new Error('these services have an intention already; add -replace');
      const { SourcePeer: _, ...body } = intention;
      const names = {
        source: callerText(callerOf(intention)),
        destination,
        for: flags.string('for') ?? '',
      };
      const { ExpiresAt } = await api.read(
        'PUT /v1/connect/expiring-intentions',
        names,
        JSON.stringify(body),
      );
      return `${old ? 'Replaced' : 'Created'}: ${describeIntention({ ...intention, ExpiresAt })}\n`;
    },
  );
}

function writeByNames(api: AgentApi, intention: Intention): Promise<unknown> {
  const [source, destination] = sidesOf(intention);
  const { SourcePeer: _, ...body } = intention;
  const names = { source: sentSource(source), destination };
  return api.send('PUT /v1/connect/intentions/exact', names, JSON.stringify(body));
}

/** The intentions given by arguments or files. */
async function wanted(flags: Flags, terminal: Terminal, disk: Disk): Promise<readonly Intention[]> {
  if (flags.bool('file')) {
    return Promise.all(flags.rest.map((path) => intentionIn(path, terminal, disk)));
  }
  const [source = '', destination = ''] = flags.rest;
  const meta = flags.list('meta').map((pair) => {
    const at = pair.indexOf('=');
    return at < 0 ? [pair, ''] : [pair.slice(0, at), pair.slice(at + 1)];
  });
  const { Name, Peer: SourcePeer } = parseCaller(source);
  const [SourceNS, SourceName] = nameIn('source', SourcePeer === '' ? source : Name);
  const [DestinationNS, DestinationName] = nameIn('destination', destination);
  return [
    {
      ...(SourceNS && { SourceNS }),
      SourceName,
      ...(SourcePeer && { SourcePeer }),
      ...(DestinationNS && { DestinationNS }),
      DestinationName,
      Action: flags.bool('deny') ? 'deny' : 'allow',
      ...(meta.length > 0 && { Meta: Object.fromEntries(meta) }),
    },
  ];
}

/** Splits into namespace (`''` if absent) and name. */
function nameIn(side: string, text: string): readonly [string, string] {
  const parts = text.split('/');
  if (parts.length > 2) {
    throw new Error(`Invalid intention ${side}: input can contain at most one '/'`);
  }
  return [parts.length === 2 ? (parts[0] as string) : '', parts.at(-1) as string];
}

async function intentionIn(path: string, terminal: Terminal, disk: Disk): Promise<Intention> {
  const bytes = await (path === '-' ? terminal.readInput() : disk.readFile(path)).catch(
    (cause: unknown) => {
      throw new Error(fileErrorText('open', path, cause), { cause });
    },
  );
  const intention = JSON.parse(decodeFile(bytes)) as Intention;
  if ((intention.Permissions ?? []).length > 0) {
    const file = JSON.stringify(path);
    throw new Error(
      `cannot create L7 intention from file ${file} using this CLI; use 'config write' instead`,
    );
  }
  return intention;
}

/** Resolves to `undefined` if no such intention exists. */
async function replace(api: AgentApi, intention: Intention): Promise<Change | undefined> {
  const [source, destination] = sidesOf(intention);
  const names = `intention with source ${JSON.stringify(source)} and destination ${JSON.stringify(destination)}`;
  const old = await attempt(
    `Error looking up ${names.replace('intention', 'intention for replacement')}`,
    () => findIntention(api, { source, destination }),
  );
  if (old === undefined) return undefined;
  await attempt(`Error replacing ${names}`, () =>
    old.ID && !intention.SourcePeer
      ? api.send('PUT /v1/connect/intentions/{id}', { id: old.ID }, JSON.stringify(intention))
      : writeByNames(api, intention),
  );
  return difference(settingsOf(old), settingsOf(intention));
}

function settingsOf({ Action, Permissions, Description, Meta, ExpiresAt }: Intention) {
  return { Action, Permissions, Description: Description || undefined, Meta, ExpiresAt };
}
