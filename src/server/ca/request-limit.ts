/**
 * Limits the certificate requests that a leader signs. After a change of roots all services request
 * new certificates, and signing takes a whole core. Requests that cannot be signed soon are
 * rejected; callers retry them. A caller with few waiting requests takes a turn of the one with the most.
 */

import type { ProviderConfig } from '../../model/ca/provider-config.ts';
import { pause } from '../../world/pause.ts';
import { type Bucket, type BucketRules, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { Clock } from '../../world/world.ts';

/** Callers of all versions recognize the error by this text. */
export const RATE_LIMITED = 'Rate limit reached, try again later';
/** Maximum time that a request waits, as in Consul. */
const WAIT_MS_MAX = 500;
const POLL_MS = 10;

type Limits = Pick<ProviderConfig, 'requestsPerSecond' | 'requestsAtOnce'>;

/** A time at which a waiting request is signed. */
interface Turn {
  caller: string;
  settle: (error?: Error) => void;
}

export class RequestLimit {
  readonly #clock: Clock;
  #rules: BucketRules = { rate: 0, burst: 1 };
  #bucket: Bucket = fullBucket(this.#rules);
  #signing = 0;
  /** The earliest first. */
  readonly #turns = new Set<Turn>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `sign` within the limits; rejects with `RATE_LIMITED` if the wait would be too long. */
  async run<T>(limits: Limits, sign: () => Promise<T>, caller = ''): Promise<T> {
    const { requestsPerSecond, requestsAtOnce } = limits;
    if (requestsPerSecond > 0) await this.#atRate(requestsPerSecond, caller);
    if (requestsPerSecond > 0 || requestsAtOnce === 0) return sign();
    await this.#takePlace(requestsAtOnce);
    try {
      return await sign();
    } finally {
      this.#signing -= 1;
    }
  }

  async #atRate(rate: number, caller: string): Promise<void> {
    if (this.#rules.rate !== rate) {
      this.#rules = { rate, burst: 1 };
      this.#bucket = fullBucket(this.#rules);
    }
    const { bucket } = takeToken(this.#bucket, this.#rules, this.#clock.monotonic());
    // A negative number of tokens is the number of waiting requests.
    const waitMs = Math.max(0, (-bucket.tokens / rate) * 1000);
    if (waitMs > WAIT_MS_MAX) return awaitTurn(this.#takeOver(caller));
    this.#bucket = bucket;
    if (waitMs === 0) return;
    const turn: Turn = { caller, settle: () => {} };
    this.#turns.add(turn);
    this.#clock.setTimeout(() => {
      this.#turns.delete(turn);
      turn.settle();
    }, waitMs);
    return awaitTurn(turn);
  }

  /** Gives `caller` the last turn of the caller with the most. Throws if that would be no fairer. */
  #takeOver(caller: string): Turn {
    const byCaller = Map.groupBy(this.#turns, (one) => one.caller);
    const own = byCaller.get(caller)?.length ?? 0;
    const most = byCaller.values().reduce((a, b) => (b.length > a.length ? b : a), []);
    const turn = most.length > own + 1 ? most.at(-1) : undefined;
    if (turn === undefined) throw new Error(RATE_LIMITED);
    turn.settle(new Error(RATE_LIMITED));
    turn.caller = caller;
    return turn;
  }

  async #takePlace(most: number): Promise<void> {
    const until = this.#clock.monotonic() + WAIT_MS_MAX;
    while (this.#signing >= most) {
      if (this.#clock.monotonic() >= until) throw new Error(RATE_LIMITED);
      await pause(this.#clock, POLL_MS);
    }
    this.#signing += 1;
  }
}

function awaitTurn(turn: Turn): Promise<void> {
  return new Promise((resolve, reject) => {
    turn.settle = (error) => (error === undefined ? resolve() : reject(error));
  });
}
