/**
 * Starts children in order, restarts them when they end, stops them in reverse order.
 *
 * A crash is handled by the nearest supervisor until it repeats too often: then the supervisor
 * stops its children and fails itself, so that the one above decides. Each restart stops counting
 * after the period, so that the machine needs no clock.
 */

import { setup, stopChild } from 'xstate';
import {
  backoffMs,
  childEnded,
  initialContext,
  planEnd,
  specOf,
  statusOf,
  withChild,
} from './supervisor.plan.ts';
import type { SupervisorContext, SupervisorEvent, SupervisorRules } from './supervisor.types.ts';

/** The error text of a start that took too long. */
const NOT_READY = 'not ready in time';

const toStop = (context: SupervisorContext): string => context.toStop[0] ?? '';
const toStart = (context: SupervisorContext): string => context.toStart[0] ?? '';

const supervisor = setup({
  types: {
    context: {} as SupervisorContext,
    events: {} as SupervisorEvent,
    input: {} as SupervisorRules,
  },
  actions: {
    /** A child was started, for the first time or again. */
    noteStart: (_, _params: { readonly id: string }) => {},
    /** A child has ended, for whatever reason. */
    noteStop: (_, _params: { readonly id: string }) => {},
    /** A child finished or failed by itself; a failure that is passed up is not reported here. */
    reportEnd: (_, _params: { readonly id: string; readonly error?: unknown }) => {},
    /**
     * Stops the children of a failed child: XState stops children only with an actor that ends
     * normally.
     */
    stopOrphans: (_, _params: { readonly id: string }) => {},
    /** A child did not finish in time and was stopped by force. */
    reportKill: (_, _params: { readonly id: string }) => {},
    /** Ends this supervisor with its failure; the actor side throws. */
    escalate: (_, _params: { readonly failure: unknown }) => {},
  },
  guards: {
    mustKill: ({ context }) =>
      context.toStop.length > 0 && specOf(context, toStop(context))?.shutdownMs === 0,
    mustStop: ({ context }) => context.toStop.length > 0,
    mustFail: ({ context }) => context.goal === 'fail',
    mustEnd: ({ context }) => context.goal === 'end',
    mustPause: ({ context }) => context.paused,
    mustStart: ({ context }) => context.toStart.length > 0,
    isStarted: ({ context }) => statusOf(context, toStart(context)) === 'running',
  },
  delays: {
    shutdownLimit: ({ context }) => specOf(context, toStop(context))?.shutdownMs ?? 0,
    readyLimit: ({ context }) => specOf(context, toStart(context))?.readyWithinMs ?? 0,
    backoff: ({ context }) => backoffMs(context),
    period: ({ context }) => context.periodMs,
  },
});

type SpawnByName = (
  name: string,
  options: { readonly id: string; readonly systemId: string },
) => void;

const noteEnd = supervisor.enqueueActions(({ context, event, enqueue }) => {
  if (!('actorId' in event)) return;
  const id = event.actorId;
  const end = 'error' in event ? { error: event.error } : {};
  const asked = statusOf(context, id) === 'stopping';
  const next = childEnded(context, id, end);
  enqueue.assign(next);
  if ('error' in end) enqueue({ type: 'stopOrphans', params: { id } });
  enqueue(stopChild(id));
  enqueue({ type: 'noteStop', params: { id } });
  if (!asked && next.goal !== 'fail') enqueue({ type: 'reportEnd', params: { id, ...end } });
  if (next.recentRestarts > context.recentRestarts) {
    enqueue.raise({ type: 'restart.forgotten' }, { delay: 'period' });
  }
});

const noteLate = supervisor.enqueueActions(({ context, enqueue }) => {
  const id = toStart(context);
  const error = new Error(NOT_READY);
  const next = childEnded(context, id, { error });
  enqueue.assign(next);
  enqueue(stopChild(id));
  enqueue({ type: 'noteStop', params: { id } });
  if (next.goal !== 'fail') enqueue({ type: 'reportEnd', params: { id, error } });
  if (next.recentRestarts > context.recentRestarts) {
    enqueue.raise({ type: 'restart.forgotten' }, { delay: 'period' });
  }
});

const kill = supervisor.enqueueActions(({ context, enqueue }) => {
  const id = toStop(context);
  const asked = withChild(context, id, { status: 'stopping' });
  enqueue.assign(childEnded(asked, id, {}));
  enqueue(stopChild(id));
  enqueue({ type: 'noteStop', params: { id } });
});

const askToStop = supervisor.enqueueActions(({ context, enqueue }) => {
  const id = toStop(context);
  if (statusOf(context, id) === 'stopping') return;
  enqueue.assign(withChild(context, id, { status: 'stopping' }));
  enqueue.sendTo(id, { type: 'shutdown' });
});

const start = supervisor.enqueueActions(({ context, enqueue }) => {
  const spec = specOf(context, toStart(context));
  // It may be running already, when the failure of another child interrupted its start.
  if (!spec || statusOf(context, spec.id) !== 'waiting') return;
  const status = spec.readyWithinMs === undefined ? 'running' : 'starting';
  enqueue.assign(withChild(context, spec.id, { status }));
  // Each binding has other children, so their names have no static type.
  const spawn = enqueue.spawnChild as unknown as SpawnByName;
  spawn(spec.id, { id: spec.id, systemId: spec.id });
  enqueue({ type: 'noteStart', params: { id: spec.id } });
});

const dropStarted = supervisor.assign(({ context }) => ({ toStart: context.toStart.slice(1) }));

const noteReady = supervisor.assign(({ context, event }) =>
  event.type === 'child.ready' && statusOf(context, event.id) === 'starting'
    ? withChild(context, event.id, { status: 'running' })
    : context,
);

const forgetRestart = supervisor.assign(({ context }) => ({
  recentRestarts: context.recentRestarts - 1,
}));

const endPause = supervisor.assign({ paused: false });

const planShutdown = supervisor.assign(({ context }) =>
  context.goal === 'run' ? planEnd(context, 'end') : context,
);

export const supervisorMachine = supervisor.createMachine({
  id: 'supervisor',
  description:
    'Starts its children in order, starts them again when they fail, and stops them in reverse order.',
  context: ({ input }) => initialContext(input),
  initial: 'deciding',
  on: {
    'xstate.done.actor.*': { target: '.deciding', actions: noteEnd },
    'xstate.error.actor.*': { target: '.deciding', actions: noteEnd },
    shutdown: { target: '.deciding', actions: planShutdown },
    'child.ready': { actions: noteReady },
    'restart.forgotten': { actions: forgetRestart },
  },
  states: {
    deciding: {
      description: 'It chooses the next child to stop or to start.',
      always: [
        { guard: 'mustKill', target: 'killing' },
        { guard: 'mustStop', target: 'stopping' },
        { guard: 'mustFail', target: 'failed' },
        { guard: 'mustEnd', target: 'stopped' },
        { guard: 'mustPause', target: 'pausing' },
        { guard: 'mustStart', target: 'starting' },
        { target: 'running' },
      ],
    },
    killing: {
      description: 'It stops a child by force.',
      entry: kill,
      always: 'deciding',
    },
    stopping: {
      description: 'It has asked a child to end, and waits for that within a time limit.',
      entry: askToStop,
      after: {
        shutdownLimit: {
          target: 'killing',
          actions: {
            type: 'reportKill',
            params: ({ context }) => ({ id: toStop(context) }),
          },
        },
      },
    },
    pausing: {
      description: 'It waits before a restart, longer with each recent failure.',
      tags: 'trouble',
      after: { backoff: { target: 'deciding', actions: endPause } },
    },
    starting: {
      description: 'It has started a child, and waits until that child is ready.',
      entry: start,
      always: { guard: 'isStarted', target: 'deciding', actions: dropStarted },
      after: { readyLimit: { target: 'deciding', actions: noteLate } },
    },
    running: {
      description: 'No child is due to be started or stopped.',
    },
    stopped: {
      description: 'All children have ended after a request to shut down.',
      type: 'final',
    },
    failed: {
      description:
        'Its children failed too often or beyond repair, so it has stopped them and passed the failure up.',
      tags: 'trouble',
      type: 'final',
      entry: { type: 'escalate', params: ({ context }) => ({ failure: context.failure }) },
    },
  },
  options: { maxIterations: 1000 },
});
