// A layered map has the same content as a plain one, and the maps below it stay unchanged.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LayeredMap } from '../../src/base/layered-map.ts';

const SIZE_MAX = 120;
const KEYS = Array.from({ length: SIZE_MAX + 1 }, (_, key) => key);

const write = fc.record({
  key: fc.nat(SIZE_MAX),
  value: fc.option(fc.nat(), { nil: null, freq: 3 }),
});

test('equals a plain map, through generations of writes', async () => {
  await fc.assert(
    fc.property(
      fc.nat(SIZE_MAX),
      fc.array(fc.array(write, { maxLength: 50 }), { maxLength: 12 }),
      (size, generations) => {
        let map: ReadonlyMap<number, number> = new Map(
          Array.from({ length: size }, (_, at) => [at, at]),
        );
        let plain = new Map(map);
        for (const writes of generations) {
          const before = map;
          const known = [...before];
          const next = LayeredMap.over(before);
          plain = new Map(plain);
          for (const { key, value } of writes) {
            if (value === null) {
              next.delete(key);
              plain.delete(key);
            } else {
              next.set(key, value);
              plain.set(key, value);
            }
          }
          map = next;
          expect([...before]).toEqual(known);
          expect(map.size).toBe(plain.size);
          expect(new Map(map)).toEqual(plain);
          expect([...map.keys()].sort()).toEqual([...plain.keys()].sort());
          expect([...map.values()].sort()).toEqual([...plain.values()].sort());
          const differs = (key: number): boolean =>
            map.get(key) !== plain.get(key) || map.has(key) !== plain.has(key);
          expect(KEYS.filter(differs)).toEqual([]);
          const visited: [number, number][] = [];
          map.forEach((value, key) => void visited.push([key, value]));
          expect(visited).toEqual([...map]);
        }
      },
    ),
  );
});

test('equals a plain map when it is large enough for several layers', async () => {
  const plain = new Map(Array.from({ length: 5_000 }, (_, at) => [at, at]));
  let map: ReadonlyMap<number, number> = new Map(plain);
  const kept: (readonly [ReadonlyMap<number, number>, ReadonlyMap<number, number>])[] = [];
  const writes = await fc.sample<number>(fc.nat(6_000), {
    numRuns: 3_000,
    seed: 1,
    plugins: [fc.unbiased()],
  });
  for (const [at, key] of writes.entries()) {
    const next: Map<number, number> | LayeredMap<number, number> = LayeredMap.over(map);
    for (const one of [next, plain]) {
      if (at % 3 === 0) one.delete(key);
      else one.set(key, -at);
    }
    map = next;
    if (at % 500 === 499) kept.push([map, new Map(plain)]);
  }
  const text = (one: ReadonlyMap<number, number>) =>
    `${one.size} ${[...one].sort(([a], [b]) => a - b)}`;
  for (const [layered, expected] of kept) {
    expect(text(layered)).toBe(text(expected));
    expect(writes.filter((key) => layered.get(key) !== expected.get(key))).toEqual([]);
  }
});
