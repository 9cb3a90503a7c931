/**
 * Follows the actors of a child process for the inspector and the flight recorder of its parent,
 * which `mirror.ts` serves. A change of state that is news is reported at once, and all others with
 * the next pong. Of contexts and messages, only the fields that may be recorded leave the child.
 */

import {
  type AnyActorRef,
  type AnyStateNode,
  type InspectionEvent,
  StateMachine,
  type StateValue,
} from 'xstate';
import { RECORDED } from '../../machines/recorded.ts';
import { ROUTINE } from '../../machines/routes/routine.ts';
import type { SnapshotLike } from '../../src/agent/recording/capture.ts';
import { declarationOf, declaredFields } from '../../src/agent/recording/declared.ts';
import { enteredStates, isFailure, Loop } from '../../src/agent/recording/routine.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { soon } from '../../src/world/microtask.ts';
import type { Envelope } from '../envelope.ts';

export type Inspect = (event: InspectionEvent) => void;

export interface ActorReport {
  readonly id: string;
  readonly systemId: string | undefined;
  readonly sessionId: string;
  readonly parentSessionId: string | undefined;
  /** The ID of its machine, if it has one. */
  readonly machine: string | undefined;
  /** The type of the event that has led to this state; '' if that is not known. */
  readonly cause: string;
  readonly status: string;
  readonly value: StateValue | undefined;
  readonly context: object;
  readonly error: string | undefined;
}

type Reported = AnyActorRef & { readonly logic?: unknown; readonly systemId?: string };

interface Followed {
  readonly actor: Reported;
  readonly parent: AnyActorRef | undefined;
  readonly loop: Loop;
  nodes: readonly AnyStateNode[];
  reported: SnapshotLike | undefined;
}

export class ActorList {
  /** Nothing is reported unless the parent has an inspector or a recorder. */
  isWatched = false;
  readonly #actors = new Map<AnyActorRef, Followed>();
  readonly #send: (reports: readonly ActorReport[]) => void;
  readonly #news: (readonly [Followed, SnapshotLike, cause: string])[] = [];

  constructor(send: (reports: readonly ActorReport[]) => void) {
    this.#send = send;
  }

  /** For one system of actors. Its root is shown below `above`. */
  inspectorBelow(above: AnyActorRef | undefined): Inspect {
    return (event) => {
      const actor = event.actorRef as Reported;
      if (event.type === '@xstate.actor') {
        const parent = actor._parent ?? above;
        this.#actors.set(actor, {
          actor,
          parent,
          loop: new Loop(),
          nodes: [],
          reported: undefined,
        });
      } else if (event.type === '@xstate.snapshot' && this.isWatched) {
        const followed = this.#actors.get(actor);
        if (followed !== undefined) this.#changed(followed, event.snapshot, event.event.type);
      }
    };
  }

  /** What has changed since the last report of each actor. Forgets those that have ended. */
  sweep(): readonly ActorReport[] {
    const reports = this.#takeNews();
    for (const [actor, followed] of this.#actors) {
      const snapshot: SnapshotLike | undefined = actor.getSnapshot();
      const isActive = snapshot?.status === 'active';
      const isShown = isActive ? this.isWatched : followed.reported?.status === 'active';
      if (snapshot && isShown && snapshot !== followed.reported) {
        this.#report(followed, snapshot, '', reports);
      }
      if (!isActive) this.#actors.delete(actor);
    }
    return reports;
  }

  #changed(followed: Followed, snapshot: SnapshotLike, cause: string): void {
    const { _nodes: nodes } = snapshot;
    if (nodes === undefined) return;
    const entered = enteredStates(followed.nodes, nodes);
    const hasMoved = nodes !== followed.nodes;
    followed.nodes = nodes;
    const isRoutine =
      ROUTINE.machines.has(machineOf(followed.actor) ?? '') ||
      entered === '' ||
      followed.loop.repeats(entered, cause);
    if (isRoutine && snapshot.status === 'active' && !(hasMoved && isFailure(cause))) return;
    // A child starts within the first step of its parent, which has no snapshot until that ends.
    if (this.#news.push([followed, snapshot, cause]) > 1) return;
    soon(() => {
      const reports = this.#takeNews();
      if (reports.length > 0) this.#send(reports);
    });
  }

  #takeNews(): ActorReport[] {
    const reports: ActorReport[] = [];
    for (const news of this.#news.splice(0)) this.#report(...news, reports);
    return reports;
  }

  /** Parents are reported before their children. */
  #report(followed: Followed, snapshot: SnapshotLike, cause: string, into: ActorReport[]): void {
    const { actor, parent } = followed;
    const above = parent && this.#actors.get(parent);
    const ofParent = above?.reported === undefined ? above?.actor.getSnapshot() : undefined;
    if (above && ofParent) this.#report(above, ofParent, 'xstate.init', into);
    followed.reported = snapshot;
    const { id, systemId, sessionId } = actor;
    const machine = machineOf(actor);
    into.push({
      ...{ id, systemId, sessionId, parentSessionId: parent?.sessionId, machine, cause },
      status: snapshot.status,
      value: snapshot.value as StateValue | undefined,
      context: recordedOf(snapshot.context, RECORDED.contexts[machine ?? '']),
      error: snapshot.error === undefined ? undefined : textOf(snapshot.error),
    });
  }
}

/** A message within the child, with the fields that may be recorded. */
export function recordedLetter({ from, to, message }: Envelope): Envelope {
  const declared: Readonly<Record<string, readonly string[] | undefined>> = RECORDED.messages;
  const { type } = message;
  return { from, to, message: { ...recordedOf(message, declared[type]), type } };
}

function recordedOf(value: unknown, paths: readonly string[] | undefined): object {
  return paths === undefined ? {} : declaredFields(value, declarationOf(paths));
}

function machineOf({ logic }: Reported): string | undefined {
  return logic instanceof StateMachine ? logic.id : undefined;
}
