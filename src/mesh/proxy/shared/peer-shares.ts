/**
 * Limits what one untrusted site or cluster peer can take of a sidecar through shared connections. A
 * gateway holds a site to its limits of connections, but cannot see the calls inside one. A call above
 * the share is declined, and so takes a connection of its own, which the gateway counts.
 *
 * With memory to spare there are further places, which any of them may take.
 */

import type { Clock } from '../../../world/world.ts';
import { DialQueue } from '../dial-queue.ts';

/** The calls that wait or are open. One that its caller has reset counts until its turn has come. */
const CALLS_MAX = 1_024;
/** Each so many bytes of the budget for windows allow one call. The largest budget then has 10,240. */
const BYTES_EACH = 32 * 1024;
/** So many are in the sidecar's common queue at a time, which leaves most of its places to others. */
const ARRIVALS_MAX = 32;

/** The place of one call in the share of its peer. */
export interface PeerCall {
  /** The queue of that peer. */
  readonly queue: Pick<DialQueue, 'run'>;
  /** Must be called once. */
  readonly end: () => void;
}

export class PeerShares {
  readonly #clock: Clock;
  /** Only of the peers that have calls. */
  readonly #shares = new Map<string, { readonly queue: DialQueue; calls: number }>();

  /** The free places for calls above a peer's own share. */
  #spare: number;

  constructor(clock: Clock, budgetBytes: number) {
    this.#clock = clock;
    this.#spare = Math.floor(budgetBytes / BYTES_EACH) - CALLS_MAX;
  }

  /** Returns `undefined` if the peer has used up its share. */
  admit(peer: string): PeerCall | undefined {
    const share = this.#shares.get(peer) ?? {
      queue: new DialQueue(this.#clock, ARRIVALS_MAX),
      calls: 0,
    };
    if (share.calls >= CALLS_MAX) {
      if (this.#spare <= 0) return undefined;
      this.#spare -= 1;
    }
    share.calls += 1;
    this.#shares.set(peer, share);
    const end = (): void => {
      share.calls -= 1;
      if (share.calls >= CALLS_MAX) this.#spare += 1;
      if (share.calls === 0) this.#shares.delete(peer);
    };
    return { queue: share.queue, end };
  }
}
