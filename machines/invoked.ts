/**
 * Results of invoked promises, for actions defined outside the chart: XState types these events
 * only where they are handled, not in a machine's own events.
 */

import { textOf } from '../src/base/errors/text.ts';

/** Output of the promise that this `onDone` event belongs to. */
export function outputOf<T>(event: unknown): T {
  return (event as { readonly output: T }).output;
}

/** Error text of the promise that this `onError` event belongs to. */
export function failureOf(event: unknown): string {
  return textOf((event as { readonly error?: unknown }).error);
}
