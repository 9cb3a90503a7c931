/**
 * Tells the changes of state that repeat while nothing happens from those that are news. The live
 * inspector and the flight recorder both keep them apart.
 */

import type { AnyStateNode } from 'xstate';

/** Tag of states that an actor enters again and again, such as the pause between two runs of a check. */
const ROUTINE_TAG = 'routine';

/** Events by which an actor goes on by itself: a delay has passed, or its work has succeeded. */
const OWN_STEP = /^xstate\.(after|done)\./;

/** The cause of a change in a child process that was found at a ping. The child reports news at once. */
export const FOUND_AT_PING = 'process.answered';

/** What repeats while nothing happens: types of messages, and IDs of machines. */
export interface Routine {
  readonly messages: ReadonlySet<string>;
  readonly machines: ReadonlySet<string>;
}

/** The innermost states that are new in `nodes` and not tagged as routine, joined by ` | `. */
export function enteredStates(
  before: readonly AnyStateNode[],
  nodes: readonly AnyStateNode[],
): string {
  let text = '';
  for (const node of nodes) {
    const isInnermost = node.type === 'atomic' || node.type === 'final';
    if (!isInnermost || node.tags.includes(ROUTINE_TAG) || before.includes(node)) continue;
    text += `${text === '' ? '' : ' | '}${node.path.join('.')}`;
  }
  return text;
}

export function isFailure(cause: string): boolean {
  return cause.startsWith('xstate.error.') || cause.endsWith('failed');
}

/** The recent states of one actor. */
export class Loop {
  /** The states that it has entered since the last change that was not a step of its own. */
  #states: Set<string> | undefined;
  /** Whether a delay caused its latest change of state, so that the next is the answer to it. */
  #hasAsked = false;

  /**
   * Whether the actor only goes round a loop that it has shown before, such as wait, ping, answer.
   * Any news begins the loop again, so that a check that flaps, or a second rotation, is shown each
   * time.
   */
  repeats(state: string, cause: string): boolean {
    const isAnswer = this.#hasAsked && this.#states?.has(state) === true;
    const goesOn = isAnswer || OWN_STEP.test(cause);
    this.#hasAsked = cause.startsWith('xstate.after.');
    if (!goesOn || this.#states === undefined) this.#states = new Set();
    const isKnown = this.#states.has(state);
    this.#states.add(state);
    return isKnown;
  }
}
