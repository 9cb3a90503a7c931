/**
 * Detects that the leader's process has ended, long before its heartbeats are missed: its
 * connections break, and its address refuses new ones. Neither alone proves it. Connections break
 * for many reasons, and a host that is cut off does not answer at all.
 */

import type { RaftLeader } from '../../src/state/consensus.ts';
import { codeOf } from '../../src/world/errors.ts';
import { pause } from '../../src/world/pause.ts';
import type { ByteStream, Clock } from '../../src/world/world.ts';
import type { RaftDial } from './peer.ts';

/** Pause between attempts to connect. */
const AGAIN_MS = 10;

export interface LeaderWatchDeps {
  readonly clock: Clock;
  readonly dial: RaftDial;
  /**
   * How long to check whether the leader still listens. The system closes the sockets of a process
   * one by one, slowly on a busy machine, so a listener that is about to close may still accept a
   * connection. There is time for this until the leader's lease ends, because no server may stand
   * for election before.
   */
  lookMs(): number;
  leader(): RaftLeader | undefined;
  gone(address: string): void;
}

export class LeaderWatch {
  readonly #deps: LeaderWatchDeps;
  #looking = false;

  constructor(deps: LeaderWatchDeps) {
    this.#deps = deps;
  }

  /**
   * Called when a connection has ended on which the server at `address` sent requests as leader.
   */
  async connectionEnded(address: string): Promise<void> {
    const leader = this.#deps.leader();
    if (leader === undefined || leader.address !== address || this.#looking) return;
    this.#looking = true;
    const gone = await this.#isGone(leader);
    this.#looking = false;
    if (gone) this.#deps.gone(address);
  }

  async #isGone(leader: RaftLeader): Promise<boolean> {
    const { clock, dial, lookMs } = this.#deps;
    const untilMs = clock.monotonic() + lookMs();
    while (clock.monotonic() < untilMs) {
      try {
        await this.#holds(await dial(leader), untilMs);
      } catch (error) {
        if (codeOf(error) === 'ECONNREFUSED') return true;
      }
      await pause(clock, AGAIN_MS);
    }
    return false;
  }

  /** Resolves when the stream is closed, at `untilMs` at the latest. */
  #holds(stream: ByteStream, untilMs: number): Promise<void> {
    const { clock } = this.#deps;
    return new Promise((resolve) => {
      const timer = clock.setTimeout(() => stream.destroy(), untilMs - clock.monotonic());
      stream.listen({
        data: () => {},
        end: () => stream.destroy(),
        closed: () => {
          clock.clearTimeout(timer);
          resolve();
        },
      });
    });
  }
}
