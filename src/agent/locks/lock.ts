/** An exclusive lock: a key that is held by a session, in the form that Consul's clients use. */

import { pauseUnless } from '../../world/pause.ts';
import { type Claim, type ClaimOptions, lookMs, sessionThat, whileHeld } from './claim.ts';
import { KvClient, type Pair } from './kv-client.ts';
import type { Session } from './session.ts';

/** Flags of lock keys, by which a semaphore at the same key is detected (Consul's API client). */
const LOCK_FLAGS = String(0x2ddccbc058a50c18n);
/** Pause between attempts during the key's lock delay: no blocking query reports its end. */
const DELAYED_MS = 5_000;

export class Lock implements Claim {
  readonly #options: ClaimOptions;
  readonly #key: string;
  readonly #kv: KvClient;
  #session: Session | undefined;

  constructor(key: string, options: ClaimOptions) {
    this.#key = key;
    this.#options = options;
    this.#kv = new KvClient(options.ask);
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    const acquire = (session: string): Promise<boolean> => this.#acquireBy(session, signal);
    this.#session = await sessionThat(acquire, this.#options, 'release', signal);
    return this.#session !== undefined;
  }

  async #acquireBy(session: string, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#options;
    const startedAt = clock.monotonic();
    let index: string | undefined;
    for (let looks = 0; !signal.aborted; looks++) {
      const waitMs = lookMs(this.#options, startedAt);
      if (waitMs === undefined && looks > 0) return false;
      const seen = await this.#kv.get(this.#key, {
        signal,
        waitMs: waitMs ?? 0,
        ...(index !== undefined && { index }),
      });
      const holder = this.#holderOf(seen.found);
      if (holder === session) return true;
      index = seen.index;
      if (holder !== '') continue;
      if (await this.#kv.write('acquire', this.#entry(session))) return true;
      const now = await this.#kv.get(this.#key, { signal });
      index = now.index;
      if (this.#holderOf(now.found) !== '') continue;
      index = undefined;
      await pauseUnless(signal, clock, Math.min(DELAYED_MS, waitMs ?? 0));
    }
    return false;
  }

  #entry(session: string) {
    return { key: this.#key, value: Buffer.alloc(0), flags: LOCK_FLAGS, session };
  }

  /** Throws when the key is used for something else. */
  #holderOf(pair: Pair | undefined): string {
    if (pair !== undefined && pair.flags !== LOCK_FLAGS) {
      throw new Error('Existing key does not match lock use');
    }
    return pair?.session ?? '';
  }

  lost(signal: AbortSignal): Promise<void> {
    return whileHeld(this.#options, this.#session, signal, async (index) => {
      const desired = { consistent: true, signal, ...(index !== undefined && { index }) };
      const seen = await this.#kv.get(this.#key, desired);
      return seen.found?.session === this.#session?.id ? seen.index : undefined;
    });
  }

  async release(): Promise<void> {
    const session = this.#session;
    if (session === undefined) throw new Error('Lock not held');
    try {
      await this.#kv.write('release', this.#entry(session.id));
    } finally {
      await session.end();
    }
  }

  async cleanUp(): Promise<boolean> {
    const { found } = await this.#kv.get(this.#key);
    if (found === undefined) return true;
    return this.#holderOf(found) === '' && this.#kv.delete(this.#key, found.index);
  }
}
