/**
 * Caches what other servers return about tokens. If no server responds, `down_policy` decides about
 * the rights of the caller. An answer is used until it expires, or until gossip reports a withdrawal.
 */

import { textOf } from '../base/errors/text.ts';
import { Cache, type SharedPart } from '../world/cache.ts';
import type { Clock } from '../world/world.ts';
import { type Authorizer, MANAGE_ALL, PolicyAuthorizer } from './authorizer.ts';
import { ACL_DISABLED, PERMISSION_DENIED } from './errors.ts';
import { TokenError } from './store-tokens.ts';

/** How long ACLs are not enforced after a datacenter has reported that it has none. */
const DISABLED_MS = 120_000;
/** An answer counts as confirmed for so long, so that a burst of requests needs one question. */
const CONFIRMED_MS = 1000;
/** The memory of an `Entry`, without its answer. */
const ENTRY_BYTES = 150;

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
  /** `before`: the last answer. Parts of it may still be fresh, unless it `isDoubted`. */
  readonly ask: (secret: string, before: Kept | undefined, isDoubted: boolean) => Promise<Kept>;
  /** The position of the latest withdrawal that this agent has heard of. Absent: it hears of none. */
  readonly position?: (() => number) | undefined;
  /** How long the answer about a token is used while no server responds. Absent: without a limit. */
  readonly extensionMaxMs?: ((secret: string, need: Need) => number) | undefined;
  /** Whether the error says that a server has answered, but may not vouch for any token. */
  readonly isRefusal?: (text: string) => boolean;
}

/** `confirmed`: a server is asked again, even if the answer has not expired. */
export type Need = 'cached' | 'confirmed';

interface Entry<Kept> {
  readonly answer: Kept;
  /** When, and at which position, the question was asked that a server has answered. */
  readonly askedMs: number;
  readonly position: number;
  /** Set after a question without a response: until when, and at which position, none is asked. */
  readonly extended?: { readonly untilMs: number; readonly position: number };
}

/** An answer, or an authorizer that is used instead of one. */
export type Found<Kept> = Kept | { readonly instead: Authorizer };

export class TokenCache<Kept extends Answer> {
  readonly #options: TokenCacheOptions<Kept>;
  readonly #kept = new Cache<string, Entry<Kept>>('rights');
  /** Callers with the same token share one request. */
  readonly #asked = new Map<string, Promise<Kept>>();
  #disabledUntilMs = 0;

  constructor(options: TokenCacheOptions<Kept>) {
    this.#options = options;
  }

  /** Rejects with a `TokenError` if the caller has no rights at all. */
  async of(secret: string, need: Need = 'cached'): Promise<Found<Kept>> {
    const nowMs = this.#options.clock.monotonic();
    if (nowMs < this.#disabledUntilMs) return { instead: MANAGE_ALL };
    const kept = this.#kept.get(secret);
    const position = this.#options.position?.() ?? 0;
    const isDoubted =
      kept !== undefined &&
      (kept.position !== position || (need === 'confirmed' && nowMs > kept.askedMs + CONFIRMED_MS));
    if (kept !== undefined && !isDoubted && nowMs < kept.answer.freshUntilMs) return kept.answer;
    const mayExtend = kept !== undefined && this.#mayExtend(secret, kept, need);
    if (mayExtend && kept.extended?.position === position && nowMs < kept.extended.untilMs) {
      return kept.answer;
    }
    const asked = this.#ask(secret, kept, isDoubted);
    if (mayExtend && !isDoubted && this.#options.downPolicy === 'async-cache') {
      // The result is for the next request. If it fails, the cached answer stays.
      asked.catch(() => {});
      return kept.answer;
    }
    try {
      return await asked;
    } catch (error) {
      return this.#unanswered(secret, kept, need, error);
    }
  }

  #mayExtend(secret: string, { askedMs }: Entry<Kept>, need: Need): boolean {
    const { clock, extensionMaxMs } = this.#options;
    return clock.monotonic() - askedMs <= (extensionMaxMs?.(secret, need) ?? Infinity);
  }

  #ask(secret: string, before: Entry<Kept> | undefined, isDoubted: boolean): Promise<Kept> {
    const pending = this.#asked.get(secret);
    if (pending !== undefined) return pending;
    const { clock, ask, position, isRefusal } = this.#options;
    const now = { askedMs: clock.monotonic(), position: position?.() ?? 0 };
    const asked = ask(secret, before?.answer, isDoubted)
      .then((answer) => this.#keep(secret, { answer, ...now }))
      .catch((error: unknown) => {
        // A refusal is an answer too: `async-cache` must not go on with the earlier one.
        const isFinal = error instanceof TokenError;
        if (!isFinal && !isRefusal?.(textOf(error))) throw error;
        this.#kept.delete(secret);
        throw isFinal ? error : new TokenError(textOf(error), { cause: error });
      })
      .finally(() => this.#asked.delete(secret));
    this.#asked.set(secret, asked);
    return asked;
  }

  #keep(secret: string, entry: Entry<Kept>): Kept {
    const { answer } = entry;
    this.#kept.delete(secret);
    if (this.#options.isUnknown(answer)) return answer;
    const { bytes, parts } = this.#options.sizeOf(answer);
    this.#kept.set(secret, entry, ENTRY_BYTES + bytes, parts);
    return answer;
  }

  #unanswered(
    secret: string,
    kept: Entry<Kept> | undefined,
    need: Need,
    error: unknown,
  ): Found<Kept> {
    if (error instanceof TokenError) throw error;
    const { clock, defaultPolicy, downPolicy, extendedMs, whenDisabled, position } = this.#options;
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
    if (!this.#mayExtend(secret, kept, need)) {
      throw new TokenError(`no server confirms the token: ${text}`, { cause: error });
    }
    // Otherwise each request would wait for a server that does not respond.
    const extended = { untilMs: clock.monotonic() + extendedMs, position: position?.() ?? 0 };
    return this.#keep(secret, { ...kept, extended });
  }
}

const ALLOW_ALL: Authorizer = new PolicyAuthorizer([], 'allow');

/** Whether a caller got these rights although no server has confirmed its token. */
export function isSubstitute(rights: Authorizer): boolean {
  return rights === ALLOW_ALL || rights === MANAGE_ALL;
}
