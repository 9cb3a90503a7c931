/** `operator join-primary`: lists what becoming a secondary deletes, and confirms the change. */

import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import {
  type Command,
  CommandError,
  hasNoArgument,
  type Terminal,
  UsageError,
} from '../command.ts';
import { formatted, jsonForm, proseTerminal, wantsJson } from '../json-output.ts';

const COULD_NOT = 'Error joining the primary datacenter';
const QUESTION = 'what joining would delete, since the datacenters could not be compared';

interface Status {
  readonly Primary: string;
  readonly Joined: boolean;
  readonly Losses: readonly { readonly Kind: string; readonly Name: string }[];
  /** These are absent while they are empty. */
  readonly NotCompared?: string;
  readonly CopiedIndex?: number;
  readonly Cause?: string;
  readonly Remedy?: string;
}

const STATUS = jsonForm('One object, after the agreement if one is given.', {
  Primary: 'The primary datacenter.',
  Joined: 'Whether this datacenter replicates from it.',
  Losses: 'What joining would delete or replace, each with Kind and Name.',
  NotCompared: 'Why the losses are not known; empty if they are.',
  CopiedIndex: 'The index of the primary that this replica has reached.',
  Cause: 'Why replication has stopped; empty if it has not.',
  Remedy: 'What to do about it.',
});

export function joinPrimaryCommands(disk: Disk): readonly Command[] {
  return [
    {
      path: ['operator', 'join-primary'],
      does: { usually: 'acts', reads: hasNoArgument },
      synopsis:
        'Lists what replicating from a new or changed primary would delete, or agrees to it',
      examples: ['', 'east'],
      parameters: '[PRIMARY]',
      flags: [
        {
          name: 'force',
          kind: 'bool',
          help: 'Agree also if it is not known what would be deleted.',
        },
        ...AGENT_FLAGS,
      ],
      json: STATUS,
      run: (flags, terminal) => {
        if (flags.rest.length > 1) throw new UsageError('One primary datacenter can be joined.');
        if (flags.bool('force') && hasNoArgument(flags))
          throw new UsageError('-force requires the name of the primary.');
        return withAgentApi(disk, joinPrimary)(flags, terminal);
      },
    },
  ];
}

async function joinPrimary(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [primary] = flags.rest;
  if (primary !== undefined) {
    if (!flags.bool('force')) await requireComparison(api, primary);
    await attempt(COULD_NOT, () => api.send('PUT /v1/operator/primary-join', { primary }));
    proseTerminal(flags, terminal).out(`Joined: this datacenter becomes a replica of ${primary}\n`);
    if (!wantsJson(flags)) return 0;
  }
  const status = await readStatus(api);
  terminal.out(`${formatted(flags, STATUS, status, described(status))}\n`);
  return 0;
}

async function readStatus(api: AgentApi): Promise<Status> {
  const body = await attempt(COULD_NOT, () => api.send('GET /v1/operator/primary-join'));
  return JSON.parse(body.toString('utf8')) as Status;
}

/** Stops an agreement to losses that nobody has been able to list. The servers refuse a wrong name. */
async function requireComparison(api: AgentApi, primary: string): Promise<void> {
  const { Primary, NotCompared } = await readStatus(api);
  if (!NotCompared || Primary !== primary) return;
  const forced = inSentence(mobius('operator join-primary', { force: true }, primary));
  throw new CommandError(
    `${describeUnchecked(QUESTION, NotCompared)}\nNothing was changed. The comparison needs an answer of ${primary}, and a replication token that it knows. To join without it, save a snapshot, and run ${forced}.`,
  );
}

function described(status: Status): string {
  const { Primary, Joined, Losses, NotCompared, CopiedIndex, Cause, Remedy } = status;
  const unchecked = NotCompared ? [describeUnchecked(QUESTION, NotCompared)] : [];
  if (Cause) {
    return [
      `Stopped: ${Cause}.`,
      ...(CopiedIndex ? [`This replica has reached index ${CopiedIndex} of ${Primary}.`] : []),
      ...(Losses.length > 0 ? ['Joining would delete or replace'] : []),
      ...Losses.map(({ Kind, Name }) => `   ${Kind} ${Name}`),
      ...unchecked,
      '',
      `${Remedy}.`,
    ].join('\n');
  }
  if (Joined) return `Joined: this datacenter is a replica of ${Primary}`;
  if (Losses.length === 0) return [`Not compared with ${Primary} yet`, ...unchecked].join('\n');
  return [
    `Nothing is replicated from ${Primary} yet: it would delete`,
    ...Losses.map(({ Kind, Name }) => `   ${Kind} ${Name}`),
    '',
    'Save what is still needed ("mobius snapshot save FILE" keeps everything), then agree by',
    `${inSentence(mobius('operator join-primary', {}, Primary))}.`,
  ].join('\n');
}
