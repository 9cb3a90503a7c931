/**
 * The latest 256 user events that an agent has received, and the callers that wait for the next.
 */

/** Maximum number of events kept; older ones are dropped. */
const EVENTS_MAX = 256;

export class EventLog<Event> {
  #events: readonly Event[] = [];
  readonly #waiting = new Set<() => void>();

  /** Oldest first. */
  get events(): readonly Event[] {
    return this.#events;
  }

  add(event: Event): void {
    this.#events = [...this.#events, event].slice(-EVENTS_MAX);
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const seen of waiting) seen();
  }

  /** Calls `seen` once at the next event. Returns a function that cancels it. */
  onNext(seen: () => void): () => void {
    this.#waiting.add(seen);
    return () => this.#waiting.delete(seen);
  }
}
