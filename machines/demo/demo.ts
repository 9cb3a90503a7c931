/**
 * The steps of the demo: prepare the files, start the processes, wait until every check passes,
 * then keep running (or, with `once`, stop and report it). While it runs, the user may stop and
 * start servers and gateways. A crashed process, a timeout or Ctrl-C
 * leads to an orderly stop; the reason of the stop decides the exit code.
 */

import { setup } from 'xstate';
import type { CheckOutcome, Milestone } from '../../src/federation/demo/checks.ts';
import { milestonesOf } from '../../src/federation/demo/checks.ts';

export interface DemoInput {
  /** Ids of the checks with their milestones, in order. */
  readonly checks: readonly { readonly id: string; readonly milestone: Milestone }[];
  readonly mode: 'once' | 'stay';
  /** Time from the start of the processes until the federation must be complete. */
  readonly convergeTimeoutMs: number;
}

export type DemoEvent =
  | { readonly type: 'prepared' }
  | { readonly type: 'started' }
  | { readonly type: 'failed'; readonly text: string }
  | { readonly type: 'child.exited'; readonly id: string; readonly text: string }
  | { readonly type: 'check.asked'; readonly id: string; readonly outcome: CheckOutcome }
  | { readonly type: 'process.stop' | 'process.start'; readonly id: string }
  | { readonly type: 'interrupted' }
  | { readonly type: 'stopped' };

/** Why the demo ended. */
export type DemoEnding =
  | { readonly kind: 'verified' }
  | { readonly kind: 'interrupted' }
  | { readonly kind: 'failed'; readonly text: string };

export interface DemoContext extends DemoInput {
  /** Checks that do not pass yet, with the latest reason of each. */
  readonly pending: ReadonlyMap<string, string>;
  readonly reached: readonly Milestone[];
  /** Servers and gateways that the user has stopped. */
  readonly stopped: readonly string[];
  readonly ending: DemoEnding;
}

function start(input: DemoInput): DemoContext {
  return {
    ...input,
    pending: new Map(input.checks.map((check) => [check.id, 'not asked yet'])),
    reached: [],
    stopped: [],
    ending: { kind: 'interrupted' },
  };
}

function withOutcome(
  context: DemoContext,
  event: Extract<DemoEvent, { type: 'check.asked' }>,
): Partial<DemoContext> {
  if (!context.pending.has(event.id)) return {};
  const pending = new Map(context.pending);
  if (event.outcome.holds) pending.delete(event.id);
  else pending.set(event.id, event.outcome.why);
  return { pending, reached: reachedMilestones(context.checks, pending) };
}

/** Milestones that are reached: their checks and all earlier ones pass. */
function reachedMilestones(
  checks: DemoInput['checks'],
  pending: ReadonlyMap<string, string>,
): readonly Milestone[] {
  const open = new Set(checks.filter(({ id }) => pending.has(id)).map((check) => check.milestone));
  const all = milestonesOf(checks);
  const firstOpen = all.findIndex((milestone) => open.has(milestone));
  return firstOpen < 0 ? all : all.slice(0, firstOpen);
}

function completes(context: DemoContext, event: DemoEvent): boolean {
  return (
    event.type === 'check.asked' &&
    event.outcome.holds &&
    context.pending.size === 1 &&
    context.pending.has(event.id)
  );
}

function timeoutText(context: DemoContext): string {
  const lines = [...context.pending].map(([id, why]) => `  ${id}: ${why}`);
  return `not complete after ${context.convergeTimeoutMs / 1000} s:\n${lines.join('\n')}`;
}

const demoSetup = setup({
  types: {
    context: {} as DemoContext,
    events: {} as DemoEvent,
    input: {} as DemoInput,
    output: {} as DemoEnding,
  },
  actions: {
    /** Write certificates and configuration files. */
    prepare: () => {},
    startProcesses: () => {},
    /** Run all pending checks repeatedly until `stopChecking`. */
    beginChecking: () => {},
    stopChecking: () => {},
    announceVerified: () => {},
    stopProcess: (_, _params: { readonly id: string }) => {},
    startProcess: (_, _params: { readonly id: string }) => {},
    stopProcesses: () => {},
  },
  guards: {
    isStopped: ({ context, event }) => 'id' in event && context.stopped.includes(event.id),
    isRunning: ({ context, event }) => 'id' in event && !context.stopped.includes(event.id),
    allHold: ({ context, event }) => completes(context, event),
    allHoldOnce: ({ context, event }) => context.mode === 'once' && completes(context, event),
  },
  delays: { converge: ({ context }) => context.convergeTimeoutMs },
});

const noteOutcome = demoSetup.assign(({ context, event }) =>
  event.type === 'check.asked' ? withOutcome(context, event) : {},
);
const noteVerified = demoSetup.assign(({ context, event }) => ({
  ...(event.type === 'check.asked' ? withOutcome(context, event) : {}),
  ending: { kind: 'verified' } as const,
}));
const noteSwitch = demoSetup.assign(({ context: { stopped }, event }) => {
  if (event.type === 'process.stop') return { stopped: [...stopped, event.id] };
  return event.type === 'process.start' ? { stopped: stopped.filter((id) => id !== event.id) } : {};
});
const noteFailure = demoSetup.assign(({ event }) => ({
  ending: { kind: 'failed', text: failureText(event) } as const,
}));
const noteTimeout = demoSetup.assign(({ context }) => ({
  ending: { kind: 'failed', text: timeoutText(context) } as const,
}));

function failureText(event: DemoEvent): string {
  if (event.type === 'child.exited') return `${event.id} stopped by itself: ${event.text}`;
  return event.type === 'failed' ? event.text : '';
}

/** The machine; its output is the reason why the demo ended. */
export const demoMachine = demoSetup.createMachine({
  id: 'demo',
  description: 'Starts a federation on this machine, checks that it works, and stops it again.',
  context: ({ input }) => start(input),
  initial: 'preparing',
  options: { maxIterations: 1000 },
  states: {
    preparing: {
      description: 'Writes the certificates and configuration files of the demo.',
      entry: 'prepare',
      on: {
        prepared: 'starting',
        failed: { target: 'done', actions: noteFailure },
        interrupted: 'done',
      },
    },
    starting: {
      description: 'Starts the servers, gateways and services as processes.',
      entry: 'startProcesses',
      on: {
        started: 'converging',
        failed: { target: 'stopping', actions: noteFailure },
        'child.exited': { target: 'stopping', actions: noteFailure },
        interrupted: 'stopping',
      },
    },
    converging: {
      description: 'Repeats the checks until all of them pass or the time is over.',
      entry: 'beginChecking',
      exit: 'stopChecking',
      after: { converge: { target: 'stopping', actions: noteTimeout } },
      on: {
        'check.asked': [
          { guard: 'allHoldOnce', target: 'stopping', actions: [noteVerified, 'announceVerified'] },
          { guard: 'allHold', target: 'standing', actions: [noteVerified, 'announceVerified'] },
          { actions: noteOutcome },
        ],
        'child.exited': { target: 'stopping', actions: noteFailure },
        interrupted: 'stopping',
      },
    },
    standing: {
      description:
        'The federation works, and the user may stop and start its servers and gateways.',
      on: {
        'process.stop': {
          guard: 'isRunning',
          actions: [noteSwitch, { type: 'stopProcess', params: ({ event }) => event }],
        },
        'process.start': {
          guard: 'isStopped',
          actions: [noteSwitch, { type: 'startProcess', params: ({ event }) => event }],
        },
        'child.exited': { target: 'stopping', actions: noteFailure },
        interrupted: 'stopping',
      },
    },
    stopping: {
      description: 'Stops all processes of the demo.',
      entry: 'stopProcesses',
      on: { stopped: 'done' },
    },
    done: {
      description: 'The demo has ended, and the reason decides its exit code.',
      type: 'final',
    },
  },
  output: ({ context }) => context.ending,
});
