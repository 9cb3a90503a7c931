/**
 * Random writes compared with a simple model: the tree equals it, and frozen versions stay
 * unchanged, while leaves are split and merged and live rows are moved out of slabs.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PackedTree, type RowForm } from '../../../../src/state/store/packed/packed-tree.ts';
import { SLAB_BYTES } from '../../../../src/state/store/packed/slabs.ts';
import type { Rows } from '../../../../src/state/store/rows.ts';

interface Row {
  readonly key: string;
  readonly version: number;
  /** Size in bytes, without its version. */
  readonly weight: number;
}

const VERSION_BYTES = 4;

const form: RowForm<Row> = {
  bytesMax: ({ weight }) => VERSION_BYTES + weight,
  put: (into, at, { version, weight }) => into.writeUInt32LE(version, at) + weight,
  take: (slab, from, to, key) => ({
    key,
    version: slab.readUInt32LE(from),
    weight: to - from - VERSION_BYTES,
  }),
  indexOf: (slab, from) => slab.readUInt32LE(from),
};

/** A tree and its expected content. */
class Pair {
  readonly tree = new PackedTree(form);
  readonly #model = new Map<string, Row>();
  readonly #frozen: { readonly rows: Rows<Row>; readonly expected: readonly Row[] }[] = [];
  #version = 0;

  set(key: string, weight: number): void {
    this.#version += 1;
    const row = { key, version: this.#version, weight };
    this.tree.set(key, row);
    this.#model.set(key, row);
  }

  delete(key: string): void {
    this.tree.delete(key);
    this.#model.delete(key);
  }

  deleteUnder(prefix: string): void {
    expect(this.tree.hasUnder(prefix)).toBe(this.#sorted(prefix).length > 0);
    this.tree.deleteUnder(prefix);
    for (const { key } of this.#sorted(prefix)) this.#model.delete(key);
  }

  freeze(): void {
    this.#frozen.push({ rows: this.tree.freeze(), expected: this.#sorted('') });
  }

  check(prefixes: readonly string[]): void {
    this.freeze();
    for (const { rows, expected } of this.#frozen) {
      expect(rows.size).toBe(expected.length);
      expect([...rows.entries()].map(([, row]) => row)).toEqual(expected);
    }
    for (const prefix of prefixes) {
      const expected = this.#sorted(prefix);
      expect(this.tree.scan(prefix, 0)).toEqual(expected);
      const range = this.tree.range(prefix);
      expect([...range]).toEqual(expected);
      expect(range.length).toBe(expected.length);
      expect(range.newest).toBe(Math.max(0, ...expected.map(({ version }) => version)));
      for (const from of prefixes) {
        const keys = expected.map(({ key }) => key).filter((key) => key >= from);
        expect([...range.keys(from)]).toEqual(keys);
      }
      expect(this.tree.get(prefix)).toEqual(this.#model.get(prefix));
    }
  }

  #sorted(prefix: string): Row[] {
    return [...this.#model.values()]
      .filter(({ key }) => key.startsWith(prefix))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }
}

/** Few letters, so that keys share prefixes; of one or two bytes, and halves of surrogate pairs. */
const letter = fc.constantFrom('a', 'b', '\0', 'é', '\uffff', '語', '\ud83d', '\ude00');
const key = fc.array(letter, { maxLength: 4 }).map((letters) => letters.join(''));

const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ do: fc.constant('set' as const), key }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('delete' as const), key }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('freeze' as const), key }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('deleteUnder' as const), key: letter }),
  },
);

async function randomly(weight: fc.Arbitrary<number>, steps: number, numRuns: number) {
  const steps_ = fc.array(fc.tuple(step, weight), { maxLength: steps, size: 'max' });
  await fc.assert(
    fc.property(steps_, fc.array(key, { maxLength: 5 }), (taken, prefixes) => {
      const pair = new Pair();
      for (const [what, bytes] of taken) {
        if (what.do === 'set') pair.set(what.key, bytes);
        else if (what.do === 'delete') pair.delete(what.key);
        else if (what.do === 'deleteUnder') pair.deleteUnder(what.key);
        else pair.freeze();
      }
      pair.check(prefixes);
    }),
    { numRuns },
  );
}

describe('a packed tree', () => {
  it('equals the model, with small rows', async () => {
    await randomly(fc.nat(50), 1000, 200);
  });

  it('equals the model, with rows that fill slabs or have their own', async () => {
    await randomly(fc.oneof(fc.nat(SLAB_BYTES / 8), fc.nat(2 * SLAB_BYTES)), 200, 50);
  });

  it('accepts more when all dead rows are in a slab that is full to the last byte', () => {
    const pair = new Pair();
    // Sixteen of them fill a slab. The first sixteen are in smaller ones.
    const keys = Array.from({ length: 32 }, (_, at) => String.fromCharCode(0x8a9e + at));
    const around = 8 + 2 + VERSION_BYTES;
    for (const each of keys) pair.set(each, SLAB_BYTES / 16 - around);
    for (const each of keys) pair.delete(each);
    pair.set('a', 1);
    pair.check(['', 'a']);
  });

  it('keeps live rows while most of the written ones are deleted', () => {
    const pair = new Pair();
    const keys = Array.from({ length: 5000 }, (_, number) => `key/${(number * 7919) % 5000}`);
    for (const each of keys) pair.set(each, 500);
    pair.freeze();
    for (let round = 0; round < 5; round++) {
      for (const each of keys.filter((_, at) => at % 3 !== round % 3)) pair.set(each, 500);
    }
    pair.deleteUnder('key/2');
    pair.freeze();
    for (let round = 0; round < 3; round++) for (const each of keys) pair.set(each, 500);
    for (const each of keys.slice(100)) pair.delete(each);
    pair.check(['key/1', 'key/', 'kez']);
  });
});
