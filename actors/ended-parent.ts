/**
 * For an actor that is made with `createActor` and a `parent`. XState does not stop such an actor
 * with its parent, so it may finish later, when it has closed what it holds.
 */

import type { AnyActorRef } from 'xstate';

/**
 * Keeps the actor from reporting its end to a parent that has already ended. XState would warn of
 * an event for a stopped actor. Call it before the actor starts.
 */
export function mayOutliveParent(actor: AnyActorRef): void {
  const detach = (): void => {
    if (actor._parent?.getSnapshot().status !== 'active') actor._parent = undefined as never;
  };
  // XState calls the observers first, and then tells the parent. With a live parent, a failure goes there.
  actor.subscribe({ complete: detach, error: () => {} });
}
