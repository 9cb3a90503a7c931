/**
 * A child process as a node of the supervisor tree. It is started by the first message for one of
 * its actors, and replaced when it ends, freezes or takes too much memory.
 *
 * Silence alone does not show that a process is frozen: on a busy machine it may just not get a
 * core. So while a ping is unanswered, the system is asked what the process does. The verdicts
 * count these looks and the child's own CPU time, and never the time that has passed, which also
 * makes a pause of the parent harmless.
 */

import { fromCallback, setup } from 'xstate';
import { doubledPauseMs } from '../src/base/time.ts';
import type { ProcessLook } from '../src/world/child-processes.ts';

const LOOK_MS = 500;
/** The pause before a replacement doubles with each loss in a row. */
const PAUSE_FIRST_MS = 100;
const PAUSE_MS_MAX = 10_000;
/** The shortest pause if the last process never came to answer. */
const FAILED_START_PAUSE_MS = 1_000;
/** A process that has run for so long ends the row of losses. */
const STEADY_MS = 30_000;
/** A process that has not answered after a minute of looks will not start. */
const START_LOOKS_MAX = 120;
/** CPU time that a process may use without answering. With more, it is in an endless loop. */
const SILENT_CPU_MS_MAX = 10_000;
/** A silent process is frozen after so many looks in a row in which it has used no CPU time. */
const STILL_LOOKS_MAX: Readonly<Record<ProcessLook['state'], number>> = {
  stopped: 2,
  waiting: 10,
  unknown: 60,
  runnable: Number.POSITIVE_INFINITY,
};

export interface ChildProcessInput {
  readonly pingMs: number;
  /** Limit of its resident memory, which includes buffers outside the heap. */
  readonly memoryBytesMax: number;
  /** The child is ended after so many pings in a row without work; `null`: never. */
  readonly unusedPingsMax: number | null;
  /** How long it may take to close its connections when the agent stops. */
  readonly stopLimitMs: number;
}

/** What the looks have shown since the last answer. */
interface Silence {
  readonly looks: number;
  readonly stillLooks: number;
  readonly firstCpuMs: number;
  readonly last: ProcessLook;
}

interface Context extends ChildProcessInput {
  readonly silence: Silence | null;
  readonly unusedPings: number;
  /** Whether the latest process has ever answered. */
  readonly hasAnswered: boolean;
  /** Whether a message waits for the next process. */
  readonly isNeeded: boolean;
  /** The processes that were lost since the last one that ran steadily. */
  readonly losses: number;
  /** Why the last process was replaced, as the end of a sentence about it. */
  readonly reason: string;
}

export type ChildProcessEvent =
  | { readonly type: 'shutdown' }
  | { readonly type: 'process.needed' }
  | { readonly type: 'process.answered'; readonly memoryBytes: number; readonly isUnused: boolean }
  /** The container is nearly full, and this process is the one that must give way. */
  | { readonly type: 'budget.exceeded' }
  | { readonly type: 'process.seen'; readonly look: ProcessLook }
  | { readonly type: 'process.ended'; readonly reason: string };

type Step = { readonly context: Context; readonly event: ChildProcessEvent };

function withLook(before: Silence | null, look: ProcessLook): Silence {
  const isStill = look.state !== 'runnable' && look.cpuMs === (before?.last ?? look).cpuMs;
  return {
    looks: (before?.looks ?? 0) + 1,
    stillLooks: isStill ? (before?.stillLooks ?? 0) + 1 : 0,
    firstCpuMs: before?.firstCpuMs ?? look.cpuMs,
    last: look,
  };
}

/** Why the process counts as frozen after this event; `null` if it does not. */
function frozenReason({ context, event }: Step): string | null {
  if (event.type !== 'process.seen') return null;
  const { looks, stillLooks, firstCpuMs, last } = withLook(context.silence, event.look);
  const isStill = stillLooks >= STILL_LOOKS_MAX[last.state];
  if (isStill && last.state === 'stopped') return 'was stopped by a signal or a debugger';
  // A process that starts may wait long for its files.
  if (!context.hasAnswered) return looks >= START_LOOKS_MAX ? 'did not start in time' : null;
  if (isStill) return last.state === 'waiting' ? 'hung in a system call' : 'did not answer';
  return last.cpuMs - firstCpuMs >= SILENT_CPU_MS_MAX ? 'computed without answering' : null;
}

function memoryIn(event: ChildProcessEvent): number {
  if (event.type === 'process.seen') return event.look.memoryBytes;
  return event.type === 'process.answered' ? event.memoryBytes : 0;
}

function unusedPingsAfter({ context, event }: Step): number {
  return event.type === 'process.answered' && event.isUnused ? context.unusedPings + 1 : 0;
}

const childProcess = setup({
  types: {
    context: {} as Context,
    events: {} as ChildProcessEvent,
    input: {} as ChildProcessInput,
  },
  actors: {
    /** Takes the messages for the child's actors from the bus; its end kills the process. */
    upkeep: fromCallback(() => {}),
  },
  actions: {
    /** Starts a process, pings it, and sends it the messages that wait. */
    launch: () => {},
    ping: () => {},
    /** Lets the process stop its actors; `process.ended` follows. */
    askToStop: () => {},
    /** Sends `process.seen`. */
    look: () => {},
    /** Kills the process with its programs, and refuses the questions that it has not answered. */
    discard: (_, _params: { readonly reason: string }) => {},
    reportLoss: (_, _params: { readonly reason: string }) => {},
  },
  guards: {
    isFrozen: (step) => frozenReason(step) !== null,
    isTooLarge: ({ context, event }) => memoryIn(event) > context.memoryBytesMax,
    isLongUnused: (step) => unusedPingsAfter(step) >= (step.context.unusedPingsMax ?? Infinity),
    isWanted: ({ context }) => context.hasAnswered || context.isNeeded,
  },
  delays: {
    pingInterval: ({ context }) => context.pingMs,
    stopLimit: ({ context }) => context.stopLimitMs,
    lookInterval: LOOK_MS,
    steady: STEADY_MS,
    pause: ({ context }) =>
      Math.max(
        doubledPauseMs(context.losses, PAUSE_FIRST_MS, PAUSE_MS_MAX),
        context.hasAnswered ? 0 : FAILED_START_PAUSE_MS,
      ),
  },
});

const begin = childProcess.assign({
  silence: null,
  unusedPings: 0,
  hasAnswered: false,
  isNeeded: false,
});
const noteAnswer = childProcess.assign((step) => ({
  silence: null,
  hasAnswered: true,
  unusedPings: unusedPingsAfter(step),
}));
const noteLook = childProcess.assign(({ context, event }) =>
  event.type === 'process.seen' ? { silence: withLook(context.silence, event.look) } : {},
);
const noteNeed = childProcess.assign({ isNeeded: true });
const countLoss = childProcess.assign(({ context }) => ({ losses: context.losses + 1 }));
const forgetLosses = childProcess.assign({ losses: 0 });
const noteFrozen = childProcess.assign((step) => ({ reason: frozenReason(step) ?? '' }));
const noteEnd = childProcess.assign(({ event }) =>
  event.type === 'process.ended' ? { reason: event.reason } : {},
);
const noteSize = childProcess.assign(({ context }) => ({
  reason: `took more than its ${Math.round(context.memoryBytesMax / 2 ** 20)} MiB of memory`,
}));
const noteBudget = childProcess.assign({
  reason: 'was the largest child in a container that had nearly no memory left',
});

const reasonIn = ({ context }: { readonly context: Context }) => ({ reason: context.reason });

export const childProcessMachine = childProcess.createMachine({
  id: 'child-process',
  description:
    'Runs some actors in a process of their own, and replaces that process when it fails.',
  context: ({ input }) => ({
    ...input,
    silence: null,
    unusedPings: 0,
    hasAnswered: false,
    isNeeded: false,
    losses: 0,
    reason: '',
  }),
  invoke: { src: 'upkeep' },
  initial: 'notStarted',
  on: { shutdown: '.stopped' },
  states: {
    notStarted: {
      description: 'There is no process, because its actors have no work.',
      on: { 'process.needed': { target: 'starting', actions: [begin, 'launch'] } },
    },
    starting: {
      description: 'The process was started, and has not answered yet.',
      after: { lookInterval: { target: 'starting', reenter: true, actions: 'look' } },
      on: {
        'process.answered': { target: 'running', actions: noteAnswer },
        'process.seen': [
          { guard: 'isFrozen', target: 'frozen', actions: noteFrozen },
          { actions: noteLook },
        ],
        'process.ended': { target: 'replaced', actions: noteEnd },
      },
    },
    running: {
      description: 'The process runs its actors, and is pinged every second.',
      initial: 'answering',
      after: { steady: { actions: forgetLosses } },
      on: {
        shutdown: 'stopping',
        'budget.exceeded': { target: 'replaced', actions: noteBudget },
        'process.answered': [
          { guard: 'isTooLarge', target: 'replaced', actions: noteSize },
          {
            guard: 'isLongUnused',
            target: 'notStarted',
            actions: { type: 'discard', params: { reason: 'had no work' } },
          },
          { target: '.answering', actions: noteAnswer },
        ],
        'process.ended': { target: 'replaced', actions: noteEnd },
      },
      states: {
        answering: {
          description: 'The process has answered the last ping.',
          tags: 'routine',
          after: { pingInterval: 'pinged' },
        },
        pinged: {
          description: 'A ping is on its way.',
          tags: 'routine',
          entry: 'ping',
          after: { lookInterval: 'silent' },
        },
        silent: {
          description: 'The answer is late, so the system is asked whether the process can run.',
          tags: 'trouble',
          entry: 'look',
          after: { lookInterval: { target: 'silent', reenter: true } },
          on: {
            'process.seen': [
              { guard: 'isTooLarge', target: '#child-process.replaced', actions: noteSize },
              { guard: 'isFrozen', target: '#child-process.frozen', actions: noteFrozen },
              { actions: noteLook },
            ],
          },
        },
      },
    },
    frozen: {
      description: 'The process exists but does no work, so it is given up.',
      tags: 'trouble',
      after: { 0: 'replaced' },
    },
    replaced: {
      description:
        'The process and its programs are gone, and a new one follows after a pause that grows with each loss.',
      entry: [
        countLoss,
        { type: 'reportLoss', params: reasonIn },
        { type: 'discard', params: reasonIn },
      ],
      on: { 'process.needed': { actions: noteNeed } },
      after: {
        pause: [
          { guard: 'isWanted', target: 'starting', actions: [begin, 'launch'] },
          { target: 'notStarted' },
        ],
      },
    },
    stopping: {
      description: 'The agent stops, and the actors of the process have a moment to end in order.',
      entry: 'askToStop',
      on: { 'process.ended': 'stopped' },
      after: { stopLimit: 'stopped' },
    },
    stopped: {
      description: 'The agent stops, and there is no process any more.',
      type: 'final',
      entry: { type: 'discard', params: { reason: 'was stopped with the agent' } },
    },
  },
  options: { maxIterations: 1000 },
});
