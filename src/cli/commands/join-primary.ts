/** `operator join-primary`: lists what becoming a secondary deletes, and confirms the change. */

import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { type Command, hasNoArgument, type Terminal, UsageError } from '../command.ts';
import type { AgentReader, Doubt } from '../effect/foresight.ts';
import { DO_NOT_ASK } from '../effect/question.ts';
import { savingSnapshot, WAY_BACK_FLAGS } from '../effect/way-back.ts';
import { formatted, jsonForm, proseTerminal, wantsJson } from '../json-output.ts';

const COULD_NOT = 'Error joining the primary datacenter';
const OK = 200;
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

export function joinPrimaryCommands(world: Pick<World, 'disk' | 'clock'>): readonly Command[] {
  return [
    {
      path: ['operator', 'join-primary'],
      does: { usually: 'acts', reads: hasNoArgument },
      undo: { by: 'snapshot restore', how: 'in this datacenter, once it is its own primary again' },
      synopsis:
        'Lists what replicating from a new or changed primary would delete, or agrees to it',
      explanation: `
If joining deletes anything, the command first saves the present state in the
working directory, as before-join-TIME.snap. Keep that file secret.`,
      examples: ['', 'east'],
      parameters: '[PRIMARY]',
      flags: [
        {
          name: 'force',
          kind: 'bool',
          help: 'Agree also if it is not known what would be deleted.',
        },
        DO_NOT_ASK,
        ...WAY_BACK_FLAGS,
        ...AGENT_FLAGS,
      ],
      async foresee(api, flags, terminal) {
        const status = await readStatus(api);
        const { Primary, Joined, Cause, Losses, NotCompared } = status;
        // The servers refuse a wrong name.
        if (Primary !== flags.rest[0] || (Joined && !Cause)) return {};
        if (NotCompared && !flags.bool('force')) return { doubt: uncompared(Primary, NotCompared) };
        if (Losses.length === 0 && !NotCompared) return {};
        const loss = {
          question: `Replace the ACLs and config entries here by those of ${Primary}?`,
          describe: async () => Losses.map(({ Kind, Name }) => `   ${Kind} ${Name}\n`).join(''),
          ...savingSnapshot({ world, api, flags, terminal }, 'join', ['.']),
        };
        return { loss };
      },
      json: STATUS,
      run: (flags, terminal) => {
        if (flags.bool('force') && hasNoArgument(flags))
          throw new UsageError('-force requires the name of the primary.');
        return withAgentApi(world.disk, joinPrimary)(flags, terminal);
      },
    },
  ];
}

async function joinPrimary(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const [primary] = flags.rest;
  if (primary !== undefined) {
    await attempt(COULD_NOT, () => api.send('PUT /v1/operator/primary-join', { primary }));
    proseTerminal(flags, terminal).out(`Joined: this datacenter becomes a replica of ${primary}\n`);
    if (!wantsJson(flags)) return 0;
  }
  const status = await readStatus(api);
  terminal.out(`${formatted(flags, STATUS, status, described(status))}\n`);
  return 0;
}

async function readStatus(api: AgentReader): Promise<Status> {
  return attempt(COULD_NOT, async () => {
    const { status, body } = await api.ask({ method: 'GET', path: '/v1/operator/primary-join' });
    if (status !== OK) throw new UnexpectedStatusError(status, body.toString('utf8'));
    return JSON.parse(body.toString('utf8')) as Status;
  });
}

/** Stops an agreement to losses that nobody has been able to list. */
function uncompared(primary: string, reason: string): Doubt {
  return {
    says: `${describeUnchecked(QUESTION, reason)} The comparison needs an answer of ${primary}, and a replication token that it knows.`,
    readings: [{ means: 'join without the comparison', flags: { force: true } }],
  };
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
    `To agree, run ${inSentence(mobius('operator join-primary', {}, Primary))}. It saves a snapshot first.`,
  ].join('\n');
}
