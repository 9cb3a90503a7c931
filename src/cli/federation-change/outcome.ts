/** `-format=json` of the commands that plan and carry out a change of the federation. */

import type { Flags } from '../../config/flag-syntax.ts';
import type { Terminal } from '../command.ts';
import { jsonForm, printJson, proseTerminal, wantsJson } from '../json-output.ts';

export const OUTCOME = jsonForm(
  'One object, also after a refusal. Plan and progress go to standard error.',
  {
    Done: 'Whether the change is complete; false with -plan.',
    Refusals: 'Why the change cannot be made, as sentences.',
    Steps: 'What the change does, as sentences.',
    Warnings: 'What to know before it, as sentences.',
    Secrets: 'What a removed datacenter or host still knows.',
    NotReplaced: 'The secrets that a rotation leaves as they are.',
    Unanswered: 'The datacenters and nodes that have yet to follow.',
    ManagementToken: 'The new management token, unless it was saved in its file.',
  },
);

type Lists = 'Refusals' | 'Steps' | 'Warnings' | 'Secrets' | 'NotReplaced' | 'Unanswered';

/** What one answer of the servers adds to the outcome. */
export type OutcomePart = { readonly [Name in Lists]?: readonly string[] } & {
  readonly ManagementToken?: string;
};

export interface Noting {
  readonly terminal: Terminal;
  note(part: OutcomePart): void;
}

/** Runs a change, and prints its outcome if JSON is wanted and the servers have answered. */
export async function withOutcome<Result>(
  flags: Flags,
  terminal: Terminal,
  change: (noting: Noting) => Promise<Result>,
): Promise<Result> {
  const parts: OutcomePart[] = [];
  let Done = false;
  try {
    const result = await change({
      terminal: proseTerminal(flags, terminal),
      note: (part) => parts.push(part),
    });
    Done = !flags.bool('plan');
    return result;
  } finally {
    const all = (name: Lists) => [...new Set(parts.flatMap((part) => part[name] ?? []))];
    if (wantsJson(flags) && parts.length > 0) {
      printJson(terminal, OUTCOME, {
        Done,
        Refusals: all('Refusals'),
        Steps: all('Steps'),
        Warnings: all('Warnings'),
        Secrets: all('Secrets'),
        NotReplaced: all('NotReplaced'),
        Unanswered: all('Unanswered'),
        ManagementToken: parts.findLast((part) => part.ManagementToken)?.ManagementToken ?? '',
      });
    }
  }
}
