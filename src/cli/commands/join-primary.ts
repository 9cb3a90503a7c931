/** `operator join-primary`: lists what becoming a secondary deletes, and confirms the change. */

import { inSentence, mobius } from '../../base/shell/command.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { type Command, hasNoArgument, type Terminal, UsageError } from '../command.ts';
import { formatted, jsonForm, proseTerminal, wantsJson } from '../json-output.ts';

const COULD_NOT = 'Error joining the primary datacenter';

interface Status {
  readonly Primary: string;
  readonly Joined: boolean;
  readonly Losses: readonly { readonly Kind: string; readonly Name: string }[];
  /** Servers of earlier versions do not send these. */
  readonly CopiedIndex?: number;
  readonly Cause?: string;
  readonly Remedy?: string;
}

const STATUS = jsonForm('One object, after the agreement if one is given.', {
  Primary: 'The primary datacenter.',
  Joined: 'Whether this datacenter replicates from it.',
  Losses: 'What joining would delete or replace, each with Kind and Name.',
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
      flags: AGENT_FLAGS,
      json: STATUS,
      run: (flags, terminal) => {
        if (flags.rest.length > 1) throw new UsageError('One primary datacenter can be joined.');
        return withAgentApi(disk, joinPrimary)(flags, terminal);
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
  const body = await attempt(COULD_NOT, () => api.send('GET /v1/operator/primary-join'));
  const status = JSON.parse(body.toString('utf8')) as Status;
  terminal.out(`${formatted(flags, STATUS, status, described(status))}\n`);
  return 0;
}

function described({ Primary, Joined, Losses, CopiedIndex, Cause, Remedy }: Status): string {
  if (Cause) {
    return [
      `Stopped: ${Cause}.`,
      ...(CopiedIndex ? [`This replica has reached index ${CopiedIndex} of ${Primary}.`] : []),
      ...(Losses.length > 0 ? ['Joining would delete or replace'] : []),
      ...Losses.map(({ Kind, Name }) => `   ${Kind} ${Name}`),
      '',
      `${Remedy}.`,
    ].join('\n');
  }
  if (Joined) return `Joined: this datacenter is a replica of ${Primary}`;
  if (Losses.length === 0) return `Not compared with ${Primary} yet`;
  return [
    `Nothing is replicated from ${Primary} yet: it would delete`,
    ...Losses.map(({ Kind, Name }) => `   ${Kind} ${Name}`),
    '',
    'Save what is still needed ("mobius snapshot save FILE" keeps everything), then agree by',
    `${inSentence(mobius('operator join-primary', {}, Primary))}.`,
  ].join('\n');
}
