/**
 * Brings the files of an agent's registrations and secrets to the state that other actors want. It
 * writes one part at a time, and answers only after the write. If a write fails, its askers are refused,
 * and the part is written again until the disk agrees. Until then `mobius status` names it.
 */

import { assign, fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { toError } from '../../src/base/errors/text.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Unsaved } from '../../src/model/federation/overview.ts';
import type { Message, Reply } from '../messages.ts';
import type { WantedFiles } from '../routes/files.ts';

const RETRY_MS = 5 * SECOND_MS;
/** A write that takes longer counts as unsaved, since a disk that hangs reports no error. */
const OVERDUE_MS = 20 * SECOND_MS;
/** While a disk hangs, only so many askers of one part are kept. Earlier ones end by their time limit. */
const REPLIES_MAX = 65_536;

interface Write {
  /** Names the files. A later write of the same part replaces one that waits. */
  readonly part: string;
  readonly wanted: Concealed<WantedFiles>;
  readonly replies: readonly Reply<null>[];
}

export interface AgentFilesContext {
  readonly running: Write | null;
  readonly waiting: readonly Write[];
  /** The parts whose last write has failed, or is overdue. */
  readonly unsaved: readonly { readonly write: Write; readonly error: string }[];
}

function namePart(wanted: WantedFiles): string {
  if (wanted.kind === 'TTL result') return `result of ${wanted.check.definition.id}`;
  return 'path' in wanted ? wanted.path : wanted.kind;
}

/** A part keeps its place in the queue, so that frequent changes cannot put it off for ever. */
function addWrite(waiting: readonly Write[], { wanted, reply }: Message<'files.save'>) {
  const part = namePart(wanted.value);
  const place = waiting.findIndex((write) => write.part === part);
  const replies = [...(waiting[place]?.replies ?? []), reply].slice(-REPLIES_MAX);
  const write = { part, wanted, replies };
  return place < 0 ? [...waiting, write] : waiting.with(place, write);
}

/** A part that is queued or being written has a newer content, which a retry must not overwrite. */
function addRetries({ running, waiting, unsaved }: AgentFilesContext): readonly Write[] {
  const busy = new Set([running, ...waiting].map((write) => write?.part));
  return [...waiting, ...unsaved.map(({ write }) => write).filter(({ part }) => !busy.has(part))];
}

function requireRunning({ running }: AgentFilesContext): Write {
  if (running === null) throw new Error('no file is being written');
  return running;
}

function listOtherUnsaved({ unsaved, running }: AgentFilesContext) {
  return unsaved.filter(({ write }) => write.part !== running?.part);
}

function addRunningAsUnsaved(context: AgentFilesContext, error: string) {
  const write = { ...requireRunning(context), replies: [] };
  return [...listOtherUnsaved(context), { write, error }];
}

const s = setup({
  types: { context: {} as AgentFilesContext, events: {} as Message<'files.save'> },
  actors: { write: fromPromise<void, Concealed<WantedFiles>>(async () => {}) },
  actions: {
    answer: (_, _params: Pick<Write, 'replies'>) => {},
    refuse: (_, _params: Pick<Write, 'replies'> & { readonly error: Error }) => {},
    report: (_, _params: { readonly items: readonly Unsaved[] }) => {},
    announceFailure: (_, _params: { readonly items: readonly Unsaved[] }) => {},
    announceRecovery: () => {},
    endWrite: assign(({ context }) => ({ running: null, unsaved: listOtherUnsaved(context) })),
    noteUnsaved: assign(({ context }, { error }: { readonly error: string }) => ({
      running: null,
      unsaved: addRunningAsUnsaved(context, error),
    })),
    noteOverdue: assign(({ context }) => ({
      unsaved: addRunningAsUnsaved(
        context,
        `a write has not ended within ${OVERDUE_MS / SECOND_MS} s`,
      ),
    })),
  },
  guards: {
    hasWaiting: ({ context }) => context.waiting.length > 0,
    hasUnsaved: ({ context }) => context.unsaved.length > 0,
    isAllSaved: ({ context }) => context.unsaved.length === 0,
    /** A result that is written late would outlast its TTL, and the next one replaces it anyway. */
    isTtlResult: ({ context }) => context.running?.wanted.value.kind === 'TTL result',
  },
  delays: { retry: RETRY_MS, overdue: OVERDUE_MS },
});

type Step = { readonly context: AgentFilesContext };
type FailedStep = Step & { readonly event: { readonly error: unknown } };

const queueWrite = s.assign(({ context, event }) => ({
  waiting: addWrite(context.waiting, event),
}));
const queueRetries = s.assign(({ context }) => ({ waiting: addRetries(context) }));
const takeNext = s.assign(({ context }) => ({
  running: context.waiting[0] ?? null,
  waiting: context.waiting.slice(1),
}));

const describeUnsaved = ({ context }: Step) => ({
  items: context.unsaved.map(({ write, error }) => ({
    What: write.wanted.value.kind,
    Error: error,
  })),
});
const report = { type: 'report', params: describeUnsaved } as const;
const answer = {
  type: 'answer',
  params: ({ context }: Step) => ({ replies: requireRunning(context).replies }),
} as const;
const refuse = {
  type: 'refuse',
  params: ({ context, event }: FailedStep) => ({
    replies: requireRunning(context).replies,
    error: toError(event.error),
  }),
} as const;
const noteUnsaved = {
  type: 'noteUnsaved',
  params: ({ event }: FailedStep) => ({ error: toError(event.error).message }),
} as const;

export const agentFilesMachine = s.createMachine({
  id: 'agent-files',
  description:
    'Saves the registrations, keys, tokens and certificates of this agent, and tries again until the disk has them.',
  options: { maxIterations: 1000 },
  context: { running: null, waiting: [], unsaved: [] },
  on: { 'files.save': { actions: queueWrite } },
  type: 'parallel',
  states: {
    writer: {
      description: 'It writes one part of the files at a time.',
      initial: 'idle',
      states: {
        idle: {
          description: 'No write is due.',
          tags: 'routine',
          always: { guard: 'hasWaiting', target: 'writing', actions: takeNext },
        },
        writing: {
          description: 'It writes a part, whose askers wait for the outcome.',
          tags: 'routine',
          after: { overdue: { actions: ['noteOverdue', report] } },
          invoke: {
            id: 'write',
            src: 'write',
            input: ({ context }) => requireRunning(context).wanted,
            onDone: [
              { guard: 'hasUnsaved', target: 'idle', actions: [answer, 'endWrite', report] },
              { target: 'idle', actions: [answer, 'endWrite'] },
            ],
            onError: [
              { guard: 'isTtlResult', target: 'idle', actions: [refuse, 'endWrite', report] },
              { target: 'idle', actions: [refuse, noteUnsaved, report] },
            ],
          },
        },
      },
    },
    disk: {
      description: 'It knows whether the disk lacks something that the agent uses.',
      initial: 'current',
      states: {
        current: {
          description: 'The last write of each part has succeeded.',
          tags: 'routine',
          always: {
            guard: 'hasUnsaved',
            target: 'behind',
            actions: { type: 'announceFailure', params: describeUnsaved },
          },
        },
        behind: {
          description: 'A write hangs, or has failed and is repeated every few seconds.',
          tags: 'trouble',
          always: { guard: 'isAllSaved', target: 'current', actions: 'announceRecovery' },
          after: { retry: { target: 'behind', reenter: true, actions: queueRetries } },
        },
      },
    },
  },
});
