/** The last changes that this server has seen. They are lost when it stops. */

import { reportedName } from '../../base/text/short-name.ts';
import type { Change } from '../../model/federation/change-log.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { Clock } from '../../world/world.ts';
import { timeText } from '../links/faults.ts';

/** Of each kind, so that a thousand failing checks do not push out the change of a leader. */
const CHANGES_PER_KIND_MAX = 100;

export type NewChange = Omit<Change, 'ID' | 'Time'>;

export class ChangeLog {
  readonly #clock: Clock;
  readonly #byKind = new Map<string, Change[]>();
  readonly #waiting = new Set<() => void>();
  #lastId = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Grows with each change; never 0. */
  get index(): number {
    return this.#lastId + 1;
  }

  /** The oldest first. */
  all(): readonly Change[] {
    return [...this.#byKind.values()].flat().sort((a, b) => a.ID - b.ID);
  }

  add(changes: readonly NewChange[]): void {
    if (changes.length === 0) return;
    const Time = timeText(this.#clock.now());
    for (const change of changes) {
      const kept = this.#byKind.get(change.Kind) ?? [];
      this.#byKind.set(change.Kind, kept);
      this.#lastId += 1;
      const [Node, Service] = [reportedName(change.Node), reportedName(change.Service)];
      kept.push({ ...change, ID: this.#lastId, Time, Node, Service });
      if (kept.length > CHANGES_PER_KIND_MAX) kept.shift();
    }
    for (const wake of [...this.#waiting]) wake();
  }

  /** Resolves at once for any other index than the present one, which may be of another server. */
  async wait(index: number, ms: number, signal: AbortSignal): Promise<void> {
    if (index !== this.index || signal.aborted) return;
    const over = new AbortController();
    const wake = (): void => over.abort();
    this.#waiting.add(wake);
    signal.addEventListener('abort', wake);
    await pauseUnless(over.signal, this.#clock, ms);
    signal.removeEventListener('abort', wake);
    this.#waiting.delete(wake);
  }
}
