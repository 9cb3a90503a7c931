/**
 * Results of invoked promises, for actions defined outside the chart: XState gives these events
 * their exact types only where they are handled.
 */

import type { DoneActorEvent, ErrorActorEvent } from 'xstate';
import { textOf } from '../src/base/errors/text.ts';

/** A chart lists this among its events if such an action runs in `onDone` or `onError`. */
export type Settled = DoneActorEvent | ErrorActorEvent;

/** The event of an action or a guard that runs only for the chart's own messages. */
export function messageOf<Event>(event: Event): Exclude<Event, Settled> {
  return event as Exclude<Event, Settled>;
}

/** Output of the promise that this `onDone` event belongs to. */
export function outputOf<T>(event: unknown): T {
  return (event as { readonly output: T }).output;
}

/** Error text of the promise that this `onError` event belongs to. */
export function failureOf(event: unknown): string {
  return textOf((event as { readonly error?: unknown }).error);
}
