/**
 * Limits the long responses that one caller gets at once on one connection. The streams of a connection
 * take turns, so a short response would wait for a frame of each of a thousand lists, and the agent at the
 * other end would hold all of those half finished. Short responses never wait here.
 */

/** The most at once. Each response has a window of 256 KiB, so together they still move 40 MB a second at a round trip of 200 ms. */
export const LONG_RESPONSES_MAX = 32;

/**
 * Starts a waiting response, and identifies it. Called when a slot is free, or when `leave` cancels
 * the wait.
 */
type Start = () => void;

interface Responses {
  readonly sending: Set<Start>;
  /** The oldest is first. */
  readonly waiting: Set<Start>;
}

export class LongResponses {
  readonly #byCaller = new Map<string, Responses>();

  /** Returns whether the response may be sent now. Otherwise `start` is called later. */
  enter(caller: string, start: Start): boolean {
    const responses = this.#byCaller.get(caller) ?? { sending: new Set(), waiting: new Set() };
    this.#byCaller.set(caller, responses);
    const hasPlace = responses.sending.size < LONG_RESPONSES_MAX;
    (hasPlace ? responses.sending : responses.waiting).add(start);
    return hasPlace;
  }

  /** Gives up the place of a response, or its wait for one. */
  leave(caller: string, start: Start): void {
    const responses = this.#byCaller.get(caller);
    if (responses === undefined) return;
    const { sending, waiting } = responses;
    if (waiting.delete(start)) start();
    if (!sending.delete(start)) return;
    const [next] = waiting;
    if (next !== undefined) {
      waiting.delete(next);
      sending.add(next);
      next();
    } else if (sending.size === 0) this.#byCaller.delete(caller);
  }
}
