/** Goal: DER is written and read as node-forge does it, and nothing malformed is accepted. */

import * as fc from 'fast-check';
import forge from 'node-forge';
import { expect, it } from 'vitest';
import {
  childrenOf,
  contentOf,
  type Der,
  decodeDer,
  encodeDer,
  objectIdentifier,
  octetString,
  sequence,
  tagged,
} from '../../../src/wire/tls/pki/der.ts';

const { asn1 } = forge;
const { Class, Type } = asn1;
const RUNS = { numRuns: 300, seed: 31 };

type Tree = Uint8Array | { readonly tag: number | null; readonly items: readonly Tree[] };

const contents = fc.oneof(
  fc.uint8Array(),
  fc.constantFrom(127, 128, 255, 256, 65_536).map((length) => new Uint8Array(length)),
);
const { tree: trees } = fc.letrec<{ tree: Tree }>((tie) => ({
  tree: fc.oneof(
    { maxDepth: 3 },
    contents,
    fc.record({ tag: fc.option(fc.nat(30)), items: fc.array(tie('tree'), { maxLength: 3 }) }),
  ),
}));

function ours(tree: Tree): Der {
  if (tree instanceof Uint8Array) return octetString(tree);
  const items = tree.items.map(ours);
  return tree.tag === null ? sequence(...items) : tagged(tree.tag, ...items);
}

function theirs(tree: Tree): forge.asn1.Asn1 {
  if (tree instanceof Uint8Array) {
    return asn1.create(
      Class.UNIVERSAL,
      Type.OCTETSTRING,
      false,
      Buffer.from(tree).toString('latin1'),
    );
  }
  const kind = tree.tag === null ? Class.UNIVERSAL : Class.CONTEXT_SPECIFIC;
  return asn1.create(kind, tree.tag ?? Type.SEQUENCE, true, tree.items.map(theirs));
}

function holds(value: Der, tree: Tree): boolean {
  if (tree instanceof Uint8Array) return contentOf(value).equals(tree);
  const items = childrenOf(value);
  const isComplete = items.length === tree.items.length;
  return isComplete && items.every((item, at) => holds(item, tree.items[at] as Tree));
}

it('writes the bytes that node-forge writes, and reads them back', async () => {
  const agrees = (tree: Tree): boolean => {
    const bytes = Buffer.from(asn1.toDer(theirs(tree)).getBytes(), 'latin1');
    return encodeDer(ours(tree)).equals(bytes) && holds(decodeDer(bytes), tree);
  };
  await fc.assert(fc.property(trees, agrees), RUNS);
});

it('writes the identifier of ECDSA with SHA-256', () => {
  const bytes = encodeDer(objectIdentifier('1.2.840.10045.4.3.2'));
  expect(bytes.toString('hex')).toBe('06082a8648ce3d040302');
});

it('accepts a changed value only if its items still fill it exactly', async () => {
  const isWhole = (value: Der): boolean => {
    if ((value.charCodeAt(0) & 0x20) === 0) return true;
    const items = childrenOf(value);
    return sequence(...items).slice(1) === value.slice(1) && items.every(isWhole);
  };
  const holdsAfterChange = (tree: Tree, at: number, byte: number): boolean => {
    const bytes = encodeDer(ours(tree));
    bytes[at % bytes.length] = byte;
    try {
      return isWhole(decodeDer(bytes));
    } catch (error) {
      return String(error).endsWith('not a DER value');
    }
  };
  await fc.assert(fc.property(trees, fc.nat(20), fc.nat(255), holdsAfterChange), RUNS);
});

it.each([
  ['nothing', ''],
  ['a tag alone', '04'],
  ['missing content', '040201'],
  ['a missing length', '0482ff'],
  ['bytes after the value', '040000'],
  ['an item that is longer than its sequence', '30020401ff'],
  ['an indefinite length', '3080'],
  ['a length that could be shorter', '048101ff'],
  ['a length of 127 bytes', `04${'ff'.repeat(128)}`],
  ['a tag of several bytes', '1f0100'],
])('refuses %s', (_, hex) => {
  expect(() => decodeDer(Buffer.from(hex, 'hex'))).toThrow('not a DER value');
});

it('refuses deep nesting', () => {
  let value = sequence();
  for (let depth = 0; depth < 40; depth++) value = tagged(0, value);
  expect(() => decodeDer(encodeDer(value))).toThrow('not a DER value');
});
