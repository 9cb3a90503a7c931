/** Shows a list of steps, makes them, and offers to undo them. */

import { effect, signal } from '@preact/signals';
import { counted } from '../../../../../base/text/counted.ts';
import { messageOf, token } from '../../data/client.ts';
import { QUESTIONS_MAX } from '../../data/rights.ts';
import { sizeOf, sizeText, textOf } from '../../editor/bytes.ts';
import { Difference } from '../../editor/code.tsx';
import type { ChangeName } from '../../parts/change-names.ts';
import { proposeChange, toast } from '../../parts/dialog.tsx';
import { Badge } from '../../parts/marks.tsx';
import { Notice } from '../../parts/states.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { stepsCommand } from './commands.ts';
import type { Content } from './pairs.ts';
import { type MadeStep, type Step, transactionsOf, undoing } from './plan.ts';
import { makeSteps } from './store.ts';

/** The last change that this page has made. */
export const undoable = signal<readonly MadeStep[]>([]);
effect(() => {
  void token.value;
  undoable.value = [];
});

/** A value as lines, for a difference. Base64 stands for a binary one. */
export function contentText(content: Content | null): string {
  if (content === null) return '';
  const { value, flags } = content;
  const text = textOf(value) ?? `(binary, ${sizeText(sizeOf(value))}, checksum ${checksum(value)})`;
  return flags === '0' ? text : `${text}\n(flags ${flags})`;
}

/** FNV-1a. It only lets a reader tell two binary values of one size apart. */
function checksum(text: string): string {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return (hash >>> 0).toString(16).padStart(8, '0');
}

const EFFECTS = { create: 'passing', overwrite: 'warning', delete: 'critical' } as const;

function effectOf({ before, after }: Step): keyof typeof EFFECTS {
  return after === null ? 'delete' : before === null ? 'create' : 'overwrite';
}

const COLUMNS: readonly Column<Step>[] = [
  {
    title: 'Change',
    width: '84px',
    cell: (step) => <Badge tone={EFFECTS[effectOf(step)]}>{effectOf(step)}</Badge>,
  },
  {
    title: 'Key',
    width: '3fr',
    cell: ({ key }) => (
      <span class="mono" title={key}>
        {key}
      </span>
    ),
  },
  { title: 'Datacenter', width: '88px', cell: ({ datacenter }) => datacenter },
  {
    title: 'Size',
    width: '80px',
    align: 'end',
    wide: true,
    cell: ({ before, after }) => sizeText(sizeOf((after ?? before)?.value ?? '')),
  },
];

function Steps({ steps }: { readonly steps: readonly Step[] }) {
  const counts = Object.keys(EFFECTS).flatMap((name) => {
    const count = steps.filter((step) => effectOf(step) === name).length;
    return count === 0 ? [] : [`${name}s ${counted(count, 'key')}`];
  });
  const parts = transactionsOf(steps).length;
  const locked = steps.filter(({ before }) => before?.session).length;
  const [only] = steps.length === 1 ? steps : [];
  return (
    <>
      <p>
        This {counts.join(' and ')}
        {parts === 1
          ? '. If another client changes one first, nothing is written.'
          : `, in ${parts} transactions. It stops at a key that another client changes first; what was written until then can be undone.`}
      </p>
      {locked > 0 && (
        <Notice tone="warning">
          Sessions hold the locks of {counted(locked, 'key')}. A deleted key loses its lock.
        </Notice>
      )}
      <div class="steps">
        <Table
          label="Changes"
          rows={steps}
          columns={COLUMNS}
          rowKey={(step) => `${step.datacenter}/${step.key}`}
        />
      </div>
      {only && (
        <Difference
          label="The change"
          before={contentText(only.before)}
          after={contentText(only.after)}
        />
      )}
    </>
  );
}

export interface Proposal {
  readonly name: ChangeName;
  readonly verb: string;
  readonly subject: string;
  readonly done: string;
  readonly steps: readonly Step[];
  /** A short command, which is shown in place of a long list. */
  readonly summary?: string | undefined;
}

/** Resolves with whether all steps were made. */
export function proposeSteps(proposal: Proposal): Promise<boolean> {
  const { name, verb, subject, done, steps, summary } = proposal;
  const made: MadeStep[] = [];
  return proposeChange({
    name,
    // One question covers the first keys, and the servers decide about the others.
    needs: steps
      .slice(0, QUESTIONS_MAX)
      .map(({ key, datacenter: dc }) => ({ resource: 'key', access: 'write', name: key, dc })),
    title: `${verb} ${subject}`,
    verb,
    size: 'wide',
    danger: steps.every(({ after }) => after === null),
    shown: <Steps steps={steps} />,
    command: (steps.length > 3 && summary) || stepsCommand(steps),
    async run() {
      try {
        await makeSteps(steps.slice(made.length), made);
      } catch (cause) {
        if (made.length === 0) throw cause;
        undoable.value = [...made];
        const part = `${made.length} of ${steps.length} changes were made; Undo takes them back.`;
        throw new Error(`${messageOf(cause)} ${part}`, { cause });
      }
      announce(done, made);
    },
  });
}

export function announce(done: string, made: readonly MadeStep[]): void {
  undoable.value = made;
  toast(done, { title: 'Undo', run: () => proposeUndo(made) });
}

export function proposeUndo(made: readonly MadeStep[]): void {
  void proposeSteps({
    name: 'undo-keys',
    verb: 'Undo',
    subject: 'the last change',
    done: 'Undone',
    steps: undoing(made),
  });
}
