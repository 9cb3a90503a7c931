/** `history undo`: shows what would be put back, asks, and has the leader do it. */

import { printable } from '../../base/text/printable.ts';
import { shownRecordName } from '../../model/intention/caller.ts';
import type { ReplyOf, ValuesOf } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, UsageError } from '../command.ts';
import { AS_TEXT } from '../effect/prefixes.ts';
import { confirm, DO_NOT_ASK } from '../effect/question.ts';
import { UNDO_BY_HISTORY } from '../effect/undo.ts';
import { jsonForm, printJson, proseTerminal, wantsJson } from '../json-output.ts';
import {
  ENTRY,
  foreseePrefix,
  INTENTION,
  idIn,
  KEY,
  objectOf,
  PREFIX,
  TIME_HELP,
  timeIn,
  withoutSlash,
} from './flags.ts';

type Plan = ReplyOf<'PUT /v1/history/undo'>;

const LISTED_MAX = 10;
const CONFLICT = 409;
const PARTIAL = 2;

const PLAN = jsonForm('One object: the plan, or what was done.', {
  Applied: 'Whether the plan was carried out.',
  Refusal: 'Why nothing is put back.',
  Restored: 'The number of objects that get their earlier value.',
  Deleted: 'The number of objects that are deleted, because they did not exist then.',
  Kept: 'The number of objects that stay as they are now.',
  Forcible: 'How many of those -force would replace.',
  Unchanged: 'The number of objects that are already as they were.',
  Steps:
    'The objects that are kept, and up to a hundred of each other action, with `Kind`, `Name`, `Action` and `Reason`.',
  Warnings: 'What the undo cannot know.',
});

export function undoCommand({ disk, clock }: Pick<World, 'disk' | 'clock'>): Command {
  return {
    path: ['history', 'undo'],
    does: 'acts',
    undo: UNDO_BY_HISTORY,
    everyday: { typed: 'ID', to: 'Take back a change' },
    synonyms: ['revert', 'rollback', 'undelete', 'recover', 'restore'],
    synopsis: 'Puts back keys, a config entry or an intention as they were',
    explanation: `
With an ID from the history, takes back what that write has changed, such as
all keys of a "kv delete -recurse". With -at, puts one object, or all keys
below a prefix, back as they were at that time.

It shows a plan and asks. An object that was written or created since is kept
and named, unless -force is given. The token needs the right to write each
object. The exit code is 0 if all is as it was, 2 if some objects were kept or
are not known, and 1 if something differs and nothing can be put back.

${TIME_HELP}`,
    examples: ['4711', '-prefix=app/ -at=02:10', '-key=app/mode -at=2h -force -yes'],
    parameters: '[ID]',
    json: PLAN,
    flags: [
      ...AGENT_FLAGS,
      {
        name: 'datacenter',
        kind: 'string',
        help: 'Datacenter of the change; by default that of the agent.',
      },
      { name: 'at', kind: 'string', help: 'The TIME whose state is put back.' },
      ...[KEY, ENTRY, INTENTION],
      PREFIX,
      { name: 'force', kind: 'bool', help: 'Also replace or delete what was written since.' },
      { name: 'plan', kind: 'bool', help: 'Only show the plan.' },
      AS_TEXT,
      DO_NOT_ASK,
    ],
    foresee: foreseePrefix,
    run: withAgentApi(disk, async (api, flags, output) => {
      const terminal = proseTerminal(flags, output);
      const [{ id, dc }, object, at] = [
        idIn(flags),
        objectOf(flags),
        timeIn(flags, 'at', clock.now()),
      ];
      const prefix = flags.has('prefix') ? withoutSlash(flags.string('prefix') ?? '') : undefined;
      const isNamed = object !== undefined || prefix !== undefined;
      if (
        id === undefined ? at === undefined || !isNamed : at !== undefined || object !== undefined
      ) {
        throw new UsageError('Give an ID, or -at with one of -key, -entry, -intention and -prefix');
      }
      const asked = { id, dc, at, prefix, force: flags.bool('force'), ...object };
      const finish = (plan: Plan): number => {
        if (wantsJson(flags)) printJson(output, PLAN, plan);
        if (plan.Refusal) throw new CommandError(printable(plan.Refusal));
        const isWhole = plan.Kept === 0 && (plan.Warnings ?? []).length === 0;
        return isWhole || flags.bool('plan') ? 0 : PARTIAL;
      };
      const plan = await request(api, { ...asked, 'dry-run': true });
      terminal.out(planText(plan));
      if (flags.bool('plan') || plan.Restored + plan.Deleted === 0) return finish(plan);
      await confirm({ flags, terminal }, 'Carry out this plan?');
      const done = await request(api, { ...asked, planned: plan.Index });
      if (done.Kept > plan.Kept)
        terminal.out(`More was written meanwhile:\n${stepsText(done, 'keep', done.Kept)}`);
      if (done.Applied) terminal.out(`Done: ${countsText(done, 'put back', 'deleted', 'kept')}.\n`);
      return finish(done);
    }),
  };
}

function request(api: AgentApi, values: ValuesOf<'PUT /v1/history/undo'>): Promise<Plan> {
  return attempt('Error undoing', () =>
    api.read('PUT /v1/history/undo', values).catch((error: unknown): Plan => {
      if (error instanceof UnexpectedStatusError && error.status === CONFLICT)
        return JSON.parse(error.body);
      throw error;
    }),
  );
}

function countsText({ Restored, Deleted, Kept }: Plan, ...words: readonly string[]): string {
  return [Restored, Deleted, Kept]
    .flatMap((count, at) => (count > 0 ? `${count} ${words[at]}` : []))
    .join(', ');
}

function stepsText({ Steps }: Plan, action: string, count: number): string {
  // What is kept needs a decision, so all of it is named that the answer has.
  const steps = (Steps ?? [])
    .filter(({ Action }) => Action === action)
    .slice(0, action === 'keep' ? undefined : LISTED_MAX);
  if (steps.length === 0) return '';
  const verb = action === 'restore' ? 'put back' : action;
  const rows = steps.map(({ Kind, Name, Reason }) => [
    '',
    verb.padEnd(8),
    `${Kind} ${shownRecordName(Kind, Name)}`,
    Reason ?? '',
  ]);
  return `${columns(rows)}\n${count > steps.length ? `  … and ${count - steps.length} more\n` : ''}`;
}

function planText(plan: Plan): string {
  const { Restored, Deleted, Kept, Forcible, Refusal, Warnings } = plan;
  const warnings = (Warnings ?? []).map((warning) => `${printable(warning)}\n`).join('');
  if (Restored + Deleted + Kept === 0)
    return Refusal ? '' : `${warnings}Nothing differs, so there is nothing to undo.\n`;
  return [
    `Plan: ${countsText(plan, 'to put back', 'to delete', 'to keep')}.\n`,
    stepsText(plan, 'restore', Restored),
    stepsText(plan, 'delete', Deleted),
    stepsText(plan, 'keep', Kept),
    Forcible > 0 ? `With -force, ${Forcible} of those that are kept would be undone too.\n` : '',
    warnings,
  ].join('');
}
