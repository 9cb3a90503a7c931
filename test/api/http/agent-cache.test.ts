import { describe, expect, it } from 'vitest';
import {
  AgentCache,
  CACHE_ENTRIES_MAX,
  type CacheRequest,
  CERTIFICATE_ENTRIES_MAX,
  type Fetched,
} from '../../../src/api/http/agent-cache.ts';
import { longAnswer } from '../../../src/api/http/long-list.ts';
import { sequence, str, via } from '../../../src/model/json/output.ts';
import { FetchLimit } from '../../../src/rpc/fetch-limit.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { settle } from '../../support/world/stream-pair.ts';

/** A server with one value, which a test can change. */
class Source {
  index = 1;
  readonly #waiting = new Set<() => void>();

  change(): void {
    this.index += 1;
    for (const wake of [...this.#waiting]) wake();
  }

  readonly fetch = (minIndex: number, signal: AbortSignal): Promise<Fetched<string>> =>
    new Promise((resolve, reject) => {
      const look = (): void => {
        if (this.index <= minIndex) return;
        this.#waiting.delete(look);
        signal.removeEventListener('abort', giveUp);
        resolve({ value: `value ${this.index}`, index: this.index });
      };
      const giveUp = (): void => {
        this.#waiting.delete(look);
        reject(signal.reason as Error);
      };
      this.#waiting.add(look);
      signal.addEventListener('abort', giveUp);
      look();
    });
}

const ask = (more: Partial<CacheRequest> = {}): CacheRequest => ({
  key: 'k',
  options: { maxAgeMs: null, mustRevalidate: false },
  minIndex: 0,
  timeoutMs: 300_000,
  refresh: 'blocking',
  signal: new AbortController().signal,
  ...more,
});

describe('the cache of the agent', () => {
  it('keeps few entries with long keys, and ordinary ones beside them', async () => {
    const cache = new AgentCache(new ManualClock());
    const { fetch } = new Source();
    const keys = [...['a', 'b', 'c'].map((letter) => letter.repeat(100_000)), 'short'];
    const hits = async () => {
      const all = await Promise.all(keys.map((key) => cache.get(ask({ key }), fetch)));
      return all.map(({ hit }) => hit);
    };
    await hits();
    expect(await hits()).toEqual([true, true, false, true]);
    cache.close();
  });

  it('answers waiting requests after a change, also when others requested fresh data', async () => {
    const clock = new ManualClock();
    const cache = new AgentCache(clock);
    const source = new Source();
    await cache.get(ask(), source.fetch);
    let news = '';
    void cache.get<string>(ask({ minIndex: 1 }), source.fetch).then(({ value }) => {
      news = value;
    });
    await clock.advance(20_000);
    const options = { maxAgeMs: 10_000, mustRevalidate: false };
    expect((await cache.get(ask({ options }), source.fetch)).value).toBe('value 1');
    source.change();
    await settle();
    expect(news).toBe('value 2');
    cache.close();
  });

  it('answers waiting requests when a restore has lowered the index', async () => {
    const cache = new AgentCache(new ManualClock());
    let restore = (_: Fetched<string>): void => {};
    const fetch = async (minIndex: number): Promise<Fetched<string>> =>
      minIndex === 0
        ? { value: 'newest', index: 9 }
        : new Promise((resolve) => {
            restore = resolve;
          });
    let news = '';
    void cache.get(ask({ minIndex: 9 }), fetch).then(({ value }) => {
      news = value;
    });
    await settle();
    restore({ value: 'restored', index: 4 });
    await settle();
    expect(news).toBe('restored');
    cache.close();
  });

  it('lets callers with the latest index wait, whatever maximum age they accept', async () => {
    const clock = new ManualClock();
    const cache = new AgentCache(clock);
    const source = new Source();
    const options = { maxAgeMs: 0, mustRevalidate: false };
    const heard: string[] = [];
    for (const more of [{ minIndex: 1 }, { minIndex: 1, options }]) {
      void cache.get<string>(ask(more), source.fetch).then(({ value }) => heard.push(value));
      await clock.advance(1);
    }
    expect(heard).toEqual([]);
    source.change();
    await settle();
    expect(heard).toEqual(['value 2', 'value 2']);
    cache.close();
  });

  it('does not wait for changes of entries without a refresh', async () => {
    const clock = new ManualClock();
    const cache = new AgentCache(clock);
    const source = new Source();
    const once = ask({ refresh: 'none', minIndex: 1 });
    await cache.get(once, source.fetch);
    let answer: unknown;
    void cache.get(once, source.fetch).then((cached) => {
      answer = cached;
    });
    await settle();
    expect(answer).toMatchObject({ value: 'value 1', hit: true });
  });

  it('answers at once when the signal is already aborted', async () => {
    const clock = new ManualClock();
    const cache = new AgentCache(clock);
    const source = new Source();
    let answer = '';
    void cache
      .get<string>(ask({ minIndex: 1, signal: AbortSignal.abort() }), source.fetch)
      .then(({ value }) => {
        answer = value;
      });
    await settle();
    expect(answer).toBe('value 1');
    cache.close();
  });

  it('replaces outdated entries without a refresh when it is full', async () => {
    const clock = new ManualClock();
    const cache = new AgentCache(clock);
    const source = new Source();
    for (let n = 0; n < CACHE_ENTRIES_MAX; n++) {
      await cache.get(ask({ key: `query ${n}`, refresh: 'none' }), source.fetch);
    }
    await clock.advance(60_000);
    await cache.get(ask(), source.fetch);
    expect(await cache.get(ask(), source.fetch)).toMatchObject({ hit: true });
    cache.close();
  });

  it('fetches an entry that changes often only as often as configured', async () => {
    const clock = new ManualClock();
    const limit = new FetchLimit(clock, { rate: 2, burst: 5 });
    const cache = new AgentCache(clock, limit);
    const source = new Source();
    let fetches = 0;
    const fetch: typeof source.fetch = (...wanted) => {
      fetches += 1;
      return source.fetch(...wanted);
    };
    const changeFor10s = async (): Promise<number> => {
      const before = fetches;
      for (let at = 0; at < 100; at++) {
        source.change();
        await clock.advance(100);
      }
      return fetches - before;
    };
    await cache.get(ask(), fetch);
    // Two fetches of the first burst have already begun.
    expect([await changeFor10s(), await changeFor10s()]).toEqual([23, 20]);
    expect((await cache.get(ask(), fetch)).ageSeconds).toBe(0);
    limit.set(null);
    await clock.advance(1_000);
    expect(await changeFor10s()).toBe(100);
  });
});

it('keeps a certificate although other entries have filled the cache', async () => {
  const cache = new AgentCache(new ManualClock());
  const source = new Source();
  for (let n = 0; n < CACHE_ENTRIES_MAX; n++)
    await cache.get(ask({ key: `${n}`, refresh: 'none' }), source.fetch);
  const isKept = async (request: CacheRequest): Promise<boolean> => {
    await cache.get(request, source.fetch);
    return (await cache.get(request, source.fetch)).hit;
  };
  expect(await isKept(ask())).toBe(false);
  expect(await isKept(ask({ entriesMax: CERTIFICATE_ENTRIES_MAX }))).toBe(true);
  cache.close();
});

it('lets a blocking read wait at the servers when the cache is full', async () => {
  const cache = new AgentCache(new ManualClock());
  const source = new Source();
  for (let n = 0; n < CACHE_ENTRIES_MAX; n++) await cache.get(ask({ key: `${n}` }), source.fetch);
  const waiting = cache.get(ask({ minIndex: 1 }), source.fetch);
  await settle();
  source.change();
  expect(await waiting).toMatchObject({ index: 2, hit: false });
  cache.close();
});

describe('large answers', () => {
  /** A cache of 250 KB, and a source whose answer grows by 100 KB with each change. */
  function createGrowing(bytesMax = 250_000) {
    const source = new Source();
    const fetch = async (minIndex: number, signal: AbortSignal) => {
      const { index } = await source.fetch(minIndex, signal);
      return { index, value: { Nodes: Array(100 * index).fill('a'.repeat(1_000)) } };
    };
    return { source, fetch, cache: new AgentCache(new ManualClock(), undefined, bytesMax) };
  }

  it('share a limit, which holds up no small answer, also when they grow', async () => {
    const { source, fetch, cache } = createGrowing();
    const listCached = async () => {
      const cached: string[] = [];
      for (const key of ['a', 'b', 'c', 'small']) {
        const { hit } = await cache.get<unknown>(
          ask({ key }),
          key === 'small' ? source.fetch : fetch,
        );
        if (hit) cached.push(key);
      }
      return cached;
    };
    await listCached();
    expect(await listCached()).toEqual(['a', 'b', 'small']);
    source.change();
    await settle();
    expect(await listCached()).toEqual(['b', 'small']);
    cache.close();
  });

  it.each([
    { room: 'has', bytesMax: 1_000_000, made: 200 },
    { room: 'lacks', bytesMax: 250_000, made: 3 * 200 },
  ])('make $made items for three woken readers if the cache $room room for JSON', async (given) => {
    const { source, fetch, cache } = createGrowing(given.bytesMax);
    let made = 0;
    const countItem = (item: string): string => {
      made += 1;
      return item;
    };
    const json = sequence(via(countItem, str));
    await cache.get(ask(), fetch);
    const readers = [1, 2, 3].map(() => cache.get(ask({ minIndex: 1 }), fetch));
    source.change();
    for (const { value } of await Promise.all(readers)) {
      const { body } = longAnswer(json, value.Nodes, {}, new ManualClock());
      expect(JSON.parse(String(body))).toEqual(value.Nodes);
    }
    expect(made).toBe(given.made);
    cache.close();
  });

  it('can be waited for when they no longer fit', async () => {
    const { source, fetch, cache } = createGrowing();
    for (const minIndex of [1, 2, 3]) {
      const waiting = cache.get(ask({ minIndex }), fetch);
      await settle();
      source.change();
      expect((await waiting).index).toBe(minIndex + 1);
    }
  });
});
