/**
 * Binds the supervisor machine: contained failures are logged here, and an escalation is thrown so
 * that the parent sees this supervisor fail.
 */

import {
  type AnyActorLogic,
  type AnyActorRef,
  type AnyActorScope,
  createActor,
  type InspectionEvent,
} from 'xstate';
import { supervisorMachine } from '../machines/supervisor.ts';
import type { SupervisorInput } from '../machines/supervisor.types.ts';
import type { Capture } from '../src/agent/recording/capture.ts';
import type { Log } from '../src/world/log/log.ts';
import type { Clock } from '../src/world/world.ts';
import type { Bus } from './bus.ts';
import { captureSystem } from './captured-actors.ts';
import { supervised } from './supervised.ts';
import { tell } from './tell.ts';

export interface SupervisorDeps {
  readonly log: Log;
  /** Sends restarted children the latest state reports again; absent where that is not needed. */
  readonly bus?: Pick<Bus, 'starting' | 'ended'>;
}

/**
 * Logic of a supervisor; its input is a `SupervisorInput`. At each start, the children's logic
 * becomes the chart's named actors, and the chart gets the rest, which is plain data.
 */
export function createSupervisorActor(deps: SupervisorDeps): typeof supervisorMachine {
  const chart = withActions(deps);
  const start = (scope: AnyActorScope, { children, ...rules }: SupervisorInput) => {
    const actors = Object.fromEntries(children.map((child) => [child.id, supervised(child)]));
    return chart.provide({ actors }).getInitialSnapshot(scope, {
      ...rules,
      children: children.map(({ logic: _logic, input: _input, ...child }) => child),
    });
  };
  const transition: typeof chart.transition = (snapshot, event, scope) =>
    snapshot.machine.transition(snapshot, event, scope);
  return Object.create(chart, {
    getInitialSnapshot: { value: start },
    transition: { value: transition },
  });
}

function withActions({ log, bus }: SupervisorDeps): typeof supervisorMachine {
  return supervisorMachine.provide({
    actions: {
      noteStart: (_, { id }) => bus?.starting(id),
      noteStop: (_, { id }) => bus?.ended(id),
      reportEnd: (_, params) => {
        if ('error' in params) log.error('child failed', { child: params.id, error: params.error });
        else log.debug('child finished', { child: params.id });
      },
      stopOrphans: ({ self }, { id }) => {
        const failed: AnyActorRef | undefined = self.getSnapshot().children[id];
        for (const orphan of orphansOf(failed)) orphan.send(STOP);
      },
      reportKill: (_, { id }) => log.warn('child did not finish in time', { child: id }),
      escalate: (_, { failure }) => {
        throw failure;
      },
    },
  });
}

/** The event with which XState stops an actor; only the parent may call `stop` itself. */
const STOP = { type: 'xstate.stop' } as const;

/** Children of a failed actor that are still running. */
function orphansOf(failed: AnyActorRef | undefined): readonly AnyActorRef[] {
  const children = failed?.getSnapshot()?.children as
    | Readonly<Record<string, AnyActorRef | undefined>>
    | undefined;
  return Object.values(children ?? {}).filter(
    (child): child is AnyActorRef => child?.getSnapshot().status === 'active',
  );
}

export interface RootOptions {
  /** Logic of the root, usually a supervisor. It must end after the event `shutdown`. */
  readonly logic: AnyActorLogic;
  readonly input?: unknown;
  /** `systemId` of the root. */
  readonly name: string;
  readonly clock: Clock;
  readonly bus: Bus;
  /** Receives every event of the actor system. */
  readonly inspect?: (event: InspectionEvent) => void;
  /** Gets the changes of all actors, and the messages, for the flight recorder. */
  readonly capture?: Capture | undefined;
}

export interface Root {
  readonly actor: AnyActorRef;
  /** Resolves when the root has finished; rejects with a failure that was not contained. */
  readonly ended: Promise<void>;
  /** Sends `shutdown` to the root and waits for its end. Can be called repeatedly. */
  shutdown(): Promise<void>;
}

/** Starts an actor system on the world's clock and attaches it to its bus. */
export function startRoot(options: RootOptions): Root {
  const actor = createActor(options.logic, {
    id: options.name,
    systemId: options.name,
    clock: options.clock,
    ...(options.input === undefined ? {} : { input: options.input }),
    ...(options.inspect ? { inspect: options.inspect } : {}),
  });
  options.bus.attach(actor.system);
  if (options.capture !== undefined) {
    captureSystem(actor, options.capture);
    options.bus.observe(options.capture.delivered);
  }
  const ended = new Promise<void>((resolve, reject) => {
    // The error observer is required: without one, XState throws in a timer, which ends the
    // process.
    actor.subscribe({ complete: resolve, error: reject });
  });
  // `ended` may reject before any caller awaits it; that must not count as an unhandled rejection.
  ended.catch(() => {});
  actor.start();
  return {
    actor,
    ended,
    shutdown: () => {
      tell(actor, { type: 'shutdown' });
      return ended;
    },
  };
}
