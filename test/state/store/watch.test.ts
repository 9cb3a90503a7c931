/** Waiting queries are found by keys and prefixes of keys, all of them and no others. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ObjectTree } from '../../../src/state/store/object-tree.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import { WATCHES_PER_TREE_MAX, WaiterMap, WatchSet } from '../../../src/state/store/watch.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

const text = fc.string({ unit: fc.constantFrom('a', 'b', '\0'), maxLength: 4 });
const slot = fc.nat(2);
const watch = fc.record({ slot, text, kind: fc.constantFrom('key', 'prefix') });

describe('waiting queries', () => {
  it('are woken once by what they watch, like by a search of all of them', async () => {
    const round = fc.array(fc.record({ slot, text }), { maxLength: 5 });
    await fc.assert(
      fc.property(
        fc.array(fc.array(watch, { minLength: 1, maxLength: 4 }), { maxLength: 8 }),
        fc.array(round, { maxLength: 4 }),
        fc.nat(7),
        (waiters, rounds, givesUp) => {
          const map = new WaiterMap();
          const woken: number[] = [];
          const cancels = waiters.map((watches, who) => {
            const set = new WatchSet();
            for (const w of watches) {
              if (w.kind === 'key') set.key(w.slot, w.text);
              else set.prefix(w.slot, w.text);
            }
            return map.add(set, () => woken.push(who));
          });
          cancels[givesUp]?.();
          let waiting = waiters.map((_, who) => who).filter((who) => who !== givesUp);
          for (const touched of rounds) {
            const bySlot: (Set<string> | undefined)[] = [];
            for (const t of touched) bySlot[t.slot] = (bySlot[t.slot] ?? new Set()).add(t.text);
            const expected = waiting.filter((who) =>
              waiters[who]?.some((w) =>
                touched.some(
                  (t) =>
                    t.slot === w.slot &&
                    (w.kind === 'key' ? t.text === w.text : t.text.startsWith(w.text)),
                ),
              ),
            );
            woken.length = 0;
            map.wake(bySlot);
            expect([...woken].sort()).toEqual(expected);
            waiting = waiting.filter((who) => !expected.includes(who));
            expect(map.size).toBe(waiting.length);
          }
          map.wakeRestored();
          expect(map.size).toBe(0);
        },
      ),
      { numRuns: 500 },
    );
  });

  it('are woken by a deleted tree like by each of the deleted keys', async () => {
    const texts = fc.array(text, { maxLength: 8 });
    await fc.assert(
      fc.property(texts, text, fc.array(watch, { maxLength: 8 }), (keys, prefix, watches) => {
        fc.pre(keys.some((key) => key.startsWith(prefix)));
        const before = new ObjectTree<string>();
        for (const key of keys) before.set(key, key);
        const woken: number[][] = [[], []];
        const maps = woken.map((who) => {
          const map = new WaiterMap();
          for (const [number, w] of watches.entries()) {
            const set = new WatchSet();
            if (w.kind === 'key') set.key(0, w.text);
            else set.prefix(0, w.text);
            map.add(set, () => who.push(number));
          }
          return map;
        });
        maps[0]?.wake([keys.filter((key) => key.startsWith(prefix))]);
        maps[1]?.wake([[]], [{ slot: 0, prefix, before }]);
        expect(woken[1]?.sort()).toEqual(woken[0]?.sort());
      }),
      { numRuns: 500 },
    );
  });

  it('that watch too many keys watch the whole tree', () => {
    const map = new WaiterMap();
    const set = new WatchSet();
    for (let at = 0; at <= WATCHES_PER_TREE_MAX; at++) set.key(0, `k${at}`);
    expect([set.keys.size, [...(set.prefixes.get(0) ?? [])]]).toEqual([0, ['']]);
    let woken = 0;
    map.add(set, () => {
      woken += 1;
    });
    map.wake([undefined, new Set(['k1'])]);
    expect(woken).toBe(0);
    map.wake([new Set(['something else'])]);
    expect(woken).toBe(1);
  });
});

describe('cached responses', () => {
  it('are dropped by a write that changes them, before a waiting reader is woken', () => {
    const harness = new StoreHarness();
    const watches = new WatchSet();
    watches.key(kvsTable.slot, 'a');
    const seen: string[] = [];
    harness.store.watch(watches, () => seen.push('woken'));
    harness.store.keep(watches, () => seen.push('dropped'));
    harness.kv('set', 'b', { text: 'x' });
    expect(seen).toEqual([]);
    harness.kv('set', 'a', { text: 'x' });
    expect(seen.slice(0, 1)).toEqual(['dropped']);
  });
});
