/**
 * Limits how many requests a server takes per second (`limits.request_limits`): calls of other
 * agents, and those that its own agent makes for HTTP and DNS. Reads and writes have separate
 * limits.
 */

import { endpointText } from '../../world/errors.ts';
import type { Log } from '../../world/log/log.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import { type Bucket, type BucketRules, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { Clock, Endpoint } from '../../world/world.ts';
import type { RequestKind } from '../effect.ts';
import { LEADER_RATE_EXCEEDED, RpcError, SERVER_RATE_EXCEEDED } from '../errors.ts';
import type { LimitedMethod } from '../method.ts';

/** `permissive` only reports the requests above the limit; `enforcing` rejects them. */
export type RequestLimitMode = 'disabled' | 'permissive' | 'enforcing';

export interface RequestLimitRules {
  readonly mode: RequestLimitMode;
  /** Requests per second; `null` = no limit. */
  readonly readRate: number | null;
  readonly writeRate: number | null;
}

export interface RequestLimitDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: Pick<Metrics, 'count'>;
  /** Whether this server is the leader: no other server can then take a rejected write. */
  readonly leading: () => boolean;
}

/** A server that was idle takes as many requests at once as in this time, in seconds. */
const BURST_S = 10;

/** The services of operators. Consul exempts them as a whole too. */
const EXEMPT_SERVICE = /^(?:Operator|Restart|Status)\./;

export function requestKind({ name, effect, limitedAs }: LimitedMethod): RequestKind {
  if (limitedAs !== undefined) return limitedAs;
  if (EXEMPT_SERVICE.test(name)) return 'exempt';
  return effect.does === 'change' ? 'write' : 'read';
}

export class RequestLimit {
  readonly #deps: RequestLimitDeps;
  #rules: RequestLimitRules;
  #read: Allowance;
  #write: Allowance;

  constructor(rules: RequestLimitRules, deps: RequestLimitDeps) {
    this.#deps = deps;
    this.#rules = rules;
    this.#read = new Allowance(rules.readRate);
    this.#write = new Allowance(rules.writeRate);
  }

  /** Applies new rules. Requests that a rate has already counted stay counted while it is equal. */
  set(rules: RequestLimitRules): void {
    if (rules.readRate !== this.#rules.readRate) this.#read = new Allowance(rules.readRate);
    if (rules.writeRate !== this.#rules.writeRate) this.#write = new Allowance(rules.writeRate);
    this.#rules = rules;
  }

  /**
   * Call it before a request is carried out. Throws an `RpcError` to reject it. `remote` is `null`
   * for a request of the server's own agent.
   */
  admit(method: LimitedMethod, remote: Endpoint | null): void {
    if (this.#rules.mode !== 'disabled') this.#count(method.name, remote, requestKind(method));
  }

  #count(method: string, remote: Endpoint | null, kind: RequestKind): void {
    if (kind === 'exempt') return;
    const { clock, leading } = this.#deps;
    const allowance = kind === 'write' ? this.#write : this.#read;
    if (allowance.take(clock.monotonic())) return;
    this.#report(method, remote, kind);
    if (this.#rules.mode !== 'enforcing') return;
    const isFinal = kind === 'write' && leading();
    throw new RpcError(isFinal ? LEADER_RATE_EXCEEDED : SERVER_RATE_EXCEEDED);
  }

  #report(method: string, remote: Endpoint | null, kind: RequestKind): void {
    const { log, metrics } = this.#deps;
    const { mode } = this.#rules;
    const limit = `global/${kind}`;
    log.debug('RPC exceeded allowed rate limit', {
      rpc: method,
      source_addr: remote === null ? '' : endpointText(remote),
      limit_type: limit,
      limit_enforced: mode === 'enforcing',
    });
    metrics.count('rpc.rate_limit.exceeded', { limit_type: limit, op: method, mode });
  }
}

/** Counts the requests of one kind, and how many more are allowed. */
class Allowance {
  readonly #rules: BucketRules | null;
  #bucket: Bucket;

  constructor(rate: number | null) {
    // Rates far below 1 allow one request at a time. A rate of 0 allows none.
    const burst = rate === null || rate === 0 ? 0 : Math.max(1, rate * BURST_S);
    this.#rules = rate === null ? null : { rate, burst };
    this.#bucket = fullBucket({ rate: 0, burst });
  }

  /** Returns whether another request is within the limit. */
  take(nowMs: number): boolean {
    if (this.#rules === null) return true;
    const { bucket } = takeToken(this.#bucket, this.#rules, nowMs);
    if (bucket.tokens < 0) return false;
    this.#bucket = bucket;
    return true;
  }
}
