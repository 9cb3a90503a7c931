/**
 * Splits long work into turns of about a millisecond, so that other tasks on the event loop run in
 * between. Each later turn waits in the fair queue. A snapshot of a million keys is
 * encoded and decoded without delaying heartbeats.
 */

import { pause } from './pause.ts';
import { findFairQueue } from './queue/fair-queue.ts';
import type { Job } from './queue/job.ts';
import type { Clock } from './world.ts';

/** Length of one turn, after which other tasks run. */
export const TURN_MS = 1;
/**
 * Bytes that are processed between two checks of the clock: a small part of a turn, even in cold
 * code.
 */
const PIECE_BYTES = 4_096;

/** Long work that yields after each step. A step takes well below a millisecond. */
export type Steps<T> = Generator<undefined, T>;

/** Whose work it is. That of raft and gossip goes on in each round of the event loop, past the queue. */
type Owner = Job | 'raft or gossip';

/** Whoever waits for long work. Its signal is read only if the work takes several turns. */
export interface Abortable {
  readonly signal: Pick<AbortSignal, 'throwIfAborted'>;
}

export class Turns {
  readonly #clock: Clock;
  readonly #owner: Owner;
  #beganMs: number;

  constructor(clock: Clock, owner: Owner = findFairQueue(clock).current) {
    this.#clock = clock;
    this.#owner = owner;
    this.#beganMs = clock.monotonic();
  }

  /** Whether the turn is over. Check it between steps of a millisecond or less. */
  get over(): boolean {
    return this.#clock.monotonic() - this.#beganMs >= TURN_MS;
  }

  /** Resolves when other tasks have run, and starts a new turn. */
  async next(): Promise<void> {
    if (this.#owner === 'raft or gossip') await pause(this.#clock, 0);
    else await findFairQueue(this.#clock).yieldTurn(this.#owner);
    this.#beganMs = this.#clock.monotonic();
  }
}

/**
 * Runs all steps, however long that takes; short work is done when this returns. Rejects with the
 * reason of `signal` when it is aborted.
 */
export async function inTurns<T>(steps: Steps<T>, clock: Clock, signal?: AbortSignal): Promise<T> {
  return atOnceOrInTurns(steps, clock, signal);
}

/** The same for work that no request has begun, such as what a peer has sent. Its first turn may wait too. */
export async function runInTurnsOf<T>(
  job: Job,
  steps: Steps<T>,
  clock: Clock,
  signal?: AbortSignal,
): Promise<T> {
  const turn = findFairQueue(clock).awaitTurn(job);
  if (turn !== undefined) {
    await turn;
    signal?.throwIfAborted();
  }
  return atOnceOrInTurns(steps, clock, signal);
}

/** Like `inTurns`, but work that takes only one turn returns or throws without a promise. */
export function atOnceOrInTurns<T>(
  steps: Steps<T>,
  clock: Clock,
  by?: AbortSignal | Abortable,
): T | Promise<T> {
  const turns = new Turns(clock);
  const step = runTurn(steps, turns);
  return step.done === true
    ? step.value
    : inLaterTurns(steps, turns, by && 'signal' in by ? by.signal : by);
}

async function inLaterTurns<T>(
  steps: Steps<T>,
  turns: Turns,
  signal?: Abortable['signal'],
): Promise<T> {
  for (;;) {
    await turns.next();
    signal?.throwIfAborted();
    const step = runTurn(steps, turns);
    if (step.done === true) return step.value;
  }
}

/** Returns the last step of this turn. */
function runTurn<T>(steps: Steps<T>, turns: Turns): IteratorResult<undefined, T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true || turns.over) return step;
  }
}

/** Runs all steps without a pause. */
export function atOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Yields the same bytes in small pieces, and pauses after each turn. */
export async function* paced(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  clock: Clock,
  owner?: Owner,
  pieceBytes = PIECE_BYTES,
): AsyncGenerator<Uint8Array> {
  const turns = new Turns(clock, owner);
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += pieceBytes) {
      if (turns.over) await turns.next();
      yield chunk.subarray(at, at + pieceBytes);
    }
  }
}
