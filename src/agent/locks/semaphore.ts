/**
 * A semaphore: a lock with several holders. Each contender holds a key of its own below the prefix.
 * The key `.lock` next to these keys lists the holders and is changed only by compare-and-set
 * (Consul's API client).
 */

import { textOf } from '../../base/errors/text.ts';
import { type Claim, type ClaimOptions, lookMs, sessionThat, whileHeld } from './claim.ts';
import { joinKey, KvClient, type Pair } from './kv-client.ts';
import type { Session } from './session.ts';

const SEMAPHORE_FLAGS = String(0xe0f69a2baa414de0n);
export const LOCK_KEY = '.lock';

interface Places {
  readonly limit: number;
  readonly holders: ReadonlySet<string>;
  /** Modify index of the key `.lock`. */
  readonly index: string;
}

export class Semaphore implements Claim {
  readonly #options: ClaimOptions & { readonly limit: number };
  readonly #prefix: string;
  readonly #kv: KvClient;
  #session: Session | undefined;

  constructor(prefix: string, options: ClaimOptions & { readonly limit: number }) {
    this.#prefix = joinKey(prefix);
    this.#options = options;
    this.#kv = new KvClient(options.ask);
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    const acquire = (session: string): Promise<boolean> => this.#acquireBy(session, signal);
    // `delete`: the key of the contender is deleted when its session ends.
    this.#session = await sessionThat(acquire, this.#options, 'delete', signal);
    return this.#session !== undefined;
  }

  async #acquireBy(session: string, signal: AbortSignal): Promise<boolean> {
    const { clock, limit } = this.#options;
    const contender = { key: joinKey(this.#prefix, session), value: Buffer.alloc(0), session };
    if (!(await this.#kv.write('acquire', { ...contender, flags: SEMAPHORE_FLAGS }))) {
      throw new Error('failed to make contender entry');
    }
    const startedAt = clock.monotonic();
    let index: string | undefined;
    for (let looks = 0; !signal.aborted; looks++) {
      const waitMs = lookMs(this.#options, startedAt);
      if (waitMs === undefined && looks > 0) return false;
      const seen = await this.#kv.list(`${this.#prefix}/`, {
        signal,
        waitMs: waitMs ?? 0,
        ...(index !== undefined && { index }),
      });
      if (!seen.found.some((pair) => pair.session === session)) {
        throw new Error('the session has ended while it waited for a place');
      }
      const places = this.#placesIn(seen.found);
      if (places.limit !== limit) {
        throw new Error(`semaphore limit conflict (lock: ${places.limit}, local: ${limit})`);
      }
      index = places.holders.size >= limit ? seen.index : undefined;
      if (index !== undefined) continue;
      if (await this.#write(places, [...places.holders, session])) return true;
    }
    return false;
  }

  /** Holders whose session has ended do not count. */
  #placesIn(pairs: readonly Pair[]): Places {
    const key = joinKey(this.#prefix, LOCK_KEY);
    const lock = pairs.find((pair) => pair.key === key);
    const alive = new Set(pairs.map(({ session }) => session));
    const places = this.#decode(lock);
    return { ...places, holders: new Set([...places.holders].filter((id) => alive.has(id))) };
  }

  #decode(lock: Pair | undefined): Places {
    if (lock === undefined) return { limit: this.#options.limit, holders: new Set(), index: '0' };
    if (lock.flags !== SEMAPHORE_FLAGS) {
      throw new Error('Existing key does not match semaphore use');
    }
    try {
      const { Limit, Holders } = JSON.parse(lock.value.toString('utf8')) as {
        readonly Limit: number;
        readonly Holders: Readonly<Record<string, boolean>> | null;
      };
      return { limit: Limit, holders: new Set(Object.keys(Holders ?? {})), index: lock.index };
    } catch (cause) {
      throw new Error(`lock decoding failed: ${textOf(cause)}`, { cause });
    }
  }

  #write({ limit, index }: Places, holders: readonly string[]): Promise<boolean> {
    const Holders = Object.fromEntries(holders.map((id) => [id, true]));
    return this.#kv.write('cas', {
      key: joinKey(this.#prefix, LOCK_KEY),
      value: Buffer.from(JSON.stringify({ Limit: limit, Holders })),
      flags: SEMAPHORE_FLAGS,
      session: '',
      index,
    });
  }

  lost(signal: AbortSignal): Promise<void> {
    return whileHeld(this.#options, this.#session, signal, async (index) => {
      const desired = { consistent: true, signal, ...(index !== undefined && { index }) };
      const seen = await this.#kv.list(`${this.#prefix}/`, desired);
      const holds = this.#placesIn(seen.found).holders.has(this.#session?.id ?? '');
      return holds ? seen.index : undefined;
    });
  }

  async release(): Promise<void> {
    const session = this.#session;
    if (session === undefined) throw new Error('Semaphore not held');
    try {
      for (;;) {
        const { found } = await this.#kv.get(joinKey(this.#prefix, LOCK_KEY));
        const places = this.#decode(found);
        const others = [...places.holders].filter((id) => id !== session.id);
        if (others.length === places.holders.size || (await this.#write(places, others))) break;
      }
      await this.#kv.delete(joinKey(this.#prefix, session.id));
    } finally {
      await session.end();
    }
  }

  async cleanUp(): Promise<boolean> {
    const { found } = await this.#kv.list(`${this.#prefix}/`);
    const places = this.#placesIn(found);
    if (places.index === '0') return true;
    if (places.holders.size > 0) return false;
    return this.#kv.delete(joinKey(this.#prefix, LOCK_KEY), places.index);
  }
}
