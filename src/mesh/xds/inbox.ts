/**
 * The requests of one proxy that have arrived and are still undecoded. They wait while the rights of
 * the stream are checked, and they let other work go first when handling them takes long.
 */

import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { createProxyJob } from '../../world/queue/job.ts';
import { Turns } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';

/** What a waiting message takes besides its bytes. */
const MESSAGE_BYTES = 128;
/** A message of this size waits for a turn: one packet can complete those of hundreds of streams. */
const LARGE_MESSAGE_BYTES = 4 * 1024;

export interface InboxOwner {
  /** A promise postpones this message and all later ones; the message is then offered again. */
  handle(message: Uint8Array): Promise<unknown> | undefined;
  /** Reports the bytes that wait, which count toward the limit of the port. */
  keeps(bytes: number): void;
  /** `handle` has thrown or rejected. No further calls follow. */
  failed(error: unknown): void;
}

export class Inbox {
  readonly #clock: Clock;
  readonly #owner: InboxOwner;
  #waiting: Uint8Array[] = [];
  #bytes = 0;
  #state: 'idle' | 'working' | 'closed' = 'idle';

  constructor(clock: Clock, owner: InboxOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  add(message: Uint8Array): void {
    if (this.#state === 'closed') return;
    this.#waiting.push(message);
    this.#bytes += message.length + MESSAGE_BYTES;
    if (this.#state === 'working') this.#owner.keeps(this.#bytes);
    else void this.#work();
  }

  close(): void {
    this.#state = 'closed';
    this.#waiting = [];
  }

  /** The first message is handled before this returns, unless it is postponed or waits for a turn. */
  async #work(): Promise<void> {
    this.#state = 'working';
    const job = createProxyJob();
    const queue = findFairQueue(this.#clock);
    const turns = new Turns(this.#clock, job);
    try {
      while (this.#waiting.length > 0) {
        for (const message of this.#waiting.splice(0)) {
          const turn = message.length < LARGE_MESSAGE_BYTES ? undefined : queue.awaitTurn(job);
          if (turn !== undefined) {
            this.#owner.keeps(this.#bytes);
            await turn;
          }
          for (let wait = this.#offer(message); wait; wait = this.#offer(message)) {
            this.#owner.keeps(this.#bytes);
            await wait;
          }
          this.#bytes -= message.length + MESSAGE_BYTES;
          if (turns.over) await turns.next();
        }
        // The rest of this chunk then arrives first, and shares the time of this turn.
        await undefined;
      }
      this.#owner.keeps(0);
      if (this.#state === 'working') this.#state = 'idle';
    } catch (error) {
      this.close();
      this.#owner.failed(error);
    }
  }

  #offer(message: Uint8Array): Promise<unknown> | undefined {
    return this.#state === 'closed' ? undefined : this.#owner.handle(message);
  }
}
