/**
 * Caches what other servers return about tokens. If no server responds, `down_policy` decides about
 * the rights of the caller.
 */

import { textOf } from '../base/errors/text.ts';
import { Cache, type SharedPart } from '../world/cache.ts';
import type { Clock } from '../world/world.ts';
import { type Authorizer, MANAGE_ALL, PolicyAuthorizer } from './authorizer.ts';
import { ACL_DISABLED, PERMISSION_DENIED } from './errors.ts';
import { TokenError } from './store-tokens.ts';

/** How long ACLs are not enforced after a datacenter has reported that it has none. */
const DISABLED_MS = 120_000;

export type DownPolicy = 'allow' | 'deny' | 'extend-cache' | 'async-cache';

export interface Answer {
  /** On the monotonic clock. */
  readonly freshUntilMs: number;
}

export interface TokenCacheOptions<Kept extends Answer> {
  readonly clock: Clock;
  readonly downPolicy: DownPolicy;
  readonly defaultPolicy: 'allow' | 'deny';
  /** What an answer keeps in memory: by itself, and together with other answers. */
  readonly sizeOf: (answer: Kept) => { bytes: number; parts?: readonly SharedPart[] };
  /**
   * How long a cached answer is used after a request without a response, before the next request.
   */
  readonly extendedMs: number;
  /** Whether this agent stops its own checks if the servers have no ACLs. */
  readonly whenDisabled: 'follow' | 'go on';
  /** Whether an answer says that there is no such token. It is not cached: the token may be new. */
  readonly isUnknown: (answer: Kept) => boolean;
  /** `before`: the last answer, parts of which may still be fresh. */
  readonly ask: (secret: string, before: Kept | undefined) => Promise<Kept>;
}

/** An answer, or an authorizer that is used instead of one. */
export type Found<Kept> = Kept | { readonly instead: Authorizer };

export class TokenCache<Kept extends Answer> {
  readonly #options: TokenCacheOptions<Kept>;
  readonly #kept = new Cache<string, Kept>('rights');
  /** Callers with the same token share one request. */
  readonly #asked = new Map<string, Promise<Kept>>();
  #disabledUntilMs = 0;

  constructor(options: TokenCacheOptions<Kept>) {
    this.#options = options;
  }

  /** Rejects with a `TokenError` if the caller has no rights at all. */
  async of(secret: string): Promise<Found<Kept>> {
    const nowMs = this.#options.clock.monotonic();
    if (nowMs < this.#disabledUntilMs) return { instead: MANAGE_ALL };
    const kept = this.#kept.get(secret);
    if (kept !== undefined && nowMs < kept.freshUntilMs) return kept;
    const asked = this.#ask(secret, kept);
    if (kept !== undefined && this.#options.downPolicy === 'async-cache') {
      // The result is for the next request. If it fails, the cached answer stays.
      asked.catch(() => {});
      return kept;
    }
    try {
      return await asked;
    } catch (error) {
      return this.#unanswered(secret, kept, error);
    }
  }

  #ask(secret: string, before: Kept | undefined): Promise<Kept> {
    const pending = this.#asked.get(secret);
    if (pending !== undefined) return pending;
    const asked = this.#options
      .ask(secret, before)
      .then((answer) => this.#keep(secret, answer))
      .catch((error: unknown) => {
        // A refusal is an answer too: `async-cache` must not go on with the earlier one.
        if (error instanceof TokenError) this.#kept.delete(secret);
        throw error;
      })
      .finally(() => this.#asked.delete(secret));
    this.#asked.set(secret, asked);
    return asked;
  }

  #keep(secret: string, answer: Kept): Kept {
    this.#kept.delete(secret);
    if (this.#options.isUnknown(answer)) return answer;
    const { bytes, parts } = this.#options.sizeOf(answer);
    this.#kept.set(secret, answer, bytes, parts);
    return answer;
  }

  #unanswered(secret: string, kept: Kept | undefined, error: unknown): Found<Kept> {
    if (error instanceof TokenError) throw error;
    const { clock, defaultPolicy, downPolicy, extendedMs, whenDisabled } = this.#options;
    const text = textOf(error);
    if (whenDisabled === 'follow' && text.includes(ACL_DISABLED)) {
      this.#disabledUntilMs = clock.monotonic() + DISABLED_MS;
      return { instead: MANAGE_ALL };
    }
    if (text.includes(PERMISSION_DENIED)) throw new TokenError(text, { cause: error });
    if (downPolicy === 'allow') return { instead: ALLOW_ALL };
    if (downPolicy === 'deny') throw new TokenError(PERMISSION_DENIED, { cause: error });
    if (kept === undefined) {
      // Without an error, callers would mistake a filtered list for an empty one.
      if (defaultPolicy === 'deny') throw new TokenError(PERMISSION_DENIED, { cause: error });
      return { instead: ALLOW_ALL };
    }
    // Otherwise each request would wait for a server that does not respond.
    return this.#keep(secret, { ...kept, freshUntilMs: clock.monotonic() + extendedMs });
  }
}

const ALLOW_ALL: Authorizer = new PolicyAuthorizer([], 'allow');

/** Whether a caller got these rights although no server has confirmed its token. */
export function isSubstitute(rights: Authorizer): boolean {
  return rights === ALLOW_ALL || rights === MANAGE_ALL;
}
