/** What the peers of one gRPC server may hold together: connections, calls, and parts of messages. */

import { GrpcError } from './status.ts';

export interface GrpcLimits {
  readonly connectionsMax: number;
  /** Open calls of all connections. */
  readonly callsMax: number;
  /** Lower than `callsMax`, so that one peer cannot take all places. */
  readonly callsPerConnectionMax: number;
  readonly messageBytesMax: number;
  /** All messages that have not arrived in full. At least `messageBytesMax`. */
  readonly unfinishedBytesMax: number;
}

/** Whether a call has a valid token. `unchecked`: its token has not been read. */
export type CallerKind = 'unchecked' | 'anonymous' | 'known';

/** Memory that the calls share with other users of their port. */
export interface CallRoom {
  /**
   * Returns the function that gives the bytes back, or `null` if there is no room. `evict` is called if
   * they have gone to another request.
   */
  takeCall(bytes: number, caller: CallerKind, evict: () => void): (() => void) | null;
}

interface Holder {
  end(code: 'ResourceExhausted', text: string): void;
}

/** Counts things of one kind, and refuses those beyond the limit. */
export class Places {
  readonly #max: number;
  readonly #what: string;
  #taken = 0;

  constructor(max: number, what: string) {
    this.#max = max;
    this.#what = what;
  }

  /** Throws a `GrpcError` if no place is free. */
  check(): void {
    if (this.#taken < this.#max) return;
    const text = `the limit of ${this.#max} ${this.#what} is reached; close some, or use another agent`;
    throw new GrpcError('ResourceExhausted', text);
  }

  take(): void {
    this.#taken += 1;
  }

  free(): void {
    this.#taken -= 1;
  }
}

/** Beyond the limit, the call that holds the most is ended: small messages always get through. */
export class UnfinishedMessages {
  readonly #bytesMax: number;
  readonly #held = new Map<Holder, number>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Notes what `call` holds now. A call that ends must report 0. */
  hold(call: Holder, bytes: number): void {
    const grown = bytes - (this.#held.get(call) ?? 0);
    this.#bytes += grown;
    if (bytes === 0) this.#held.delete(call);
    else this.#held.set(call, bytes);
    if (grown <= 0) return;
    while (this.#bytes > this.#bytesMax) {
      let [largest, most] = [call, 0];
      for (const [holder, held] of this.#held) if (held > most) [largest, most] = [holder, held];
      this.hold(largest, 0);
      const text = `unfinished messages exceed ${this.#bytesMax} bytes together, and this one is the largest; send it again later`;
      largest.end('ResourceExhausted', text);
    }
  }
}
