/** The parts of answers that are the same for all clients, cached until the catalog changes. */

import { objectBytes } from '../../state/store/size.ts';
import type { DnsRecord } from '../../wire/dns/message.ts';
import type { Choice } from './instance-records.ts';

export type Prepared = FixedAnswer | ServiceAnswer | ServersAnswer;

export interface FixedAnswer {
  readonly kind: 'fixed';
  readonly code: number;
  readonly answers: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
  /** Whether the answer includes the zone's SOA record, as all negative answers do. */
  readonly authority: 'named' | 'none';
}

/** Instances of a service. An answer includes as many as fit. */
export interface ServiceAnswer {
  readonly kind: 'service';
  readonly choices: Draw<Choice>;
  /** Whether the answer is valid for all clients or only for the client's subnet (EDNS). */
  readonly scope: 'everybody' | 'the subnet';
}

/** The servers, which are the name servers of the zone. */
export interface ServersAnswer {
  readonly kind: 'servers';
  readonly servers: Draw<NameServer>;
}

export interface NameServer {
  readonly record: DnsRecord;
  readonly addresses: readonly DnsRecord[];
}

export function fixedAnswer(code: number, given: Partial<FixedAnswer> = {}): FixedAnswer {
  return { kind: 'fixed', code, answers: [], additionals: [], authority: 'none', ...given };
}

/** What an answer keeps in memory. */
export function estimatePreparedBytes(answer: Prepared | null): number {
  if (answer === null || answer.kind === 'fixed') return objectBytes(answer);
  return (answer.kind === 'service' ? answer.choices : answer.servers).estimateBytes();
}

/** The size of a list without items, and of the function that stands for an item. */
const DRAW_BYTES = 256;
const DEFERRED_ITEM_BYTES = 256;
/** The size of a list is computed from so many of its items. */
const SAMPLED_ITEMS = 8;

/** An item, or the function that makes it when it is first drawn. */
export type Drawable<T> = T | (() => T);

/** A list from which each answer takes some items: random ones, or the first ones. */
export class Draw<T extends object> {
  readonly #items: Drawable<T>[];
  readonly #order: 'random' | 'given';

  constructor(items: readonly Drawable<T>[], order: 'random' | 'given') {
    this.#items = [...items];
    this.#order = order;
  }

  get size(): number {
    return this.#items.length;
  }

  estimateBytes(): number {
    const step = Math.ceil(this.size / SAMPLED_ITEMS);
    let bytes = DRAW_BYTES;
    for (let at = 0; at < this.size; at += step) {
      const item = this.#items[at];
      const itemBytes = typeof item === 'function' ? DEFERRED_ITEM_BYTES : objectBytes(item);
      bytes += Math.min(step, this.size - at) * itemBytes;
    }
    return bytes;
  }

  /** Up to `count` different items. A random selection reorders the list, which does no harm. */
  take(count: number, random: { uint32(): number }): readonly T[] {
    const items = this.#items;
    const taken = Math.min(count, items.length);
    if (this.#order === 'random') {
      for (let at = 0; at < taken && at < items.length - 1; at += 1) {
        const other = at + (random.uint32() % (items.length - at));
        const kept = items[at] as Drawable<T>;
        items[at] = items[other] as Drawable<T>;
        items[other] = kept;
      }
    }
    for (let at = 0; at < taken; at += 1) {
      const item = items[at];
      if (typeof item === 'function') items[at] = item();
    }
    return items.slice(0, taken) as T[];
  }
}
