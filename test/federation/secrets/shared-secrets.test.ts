/** Goal: datacenters end with the same facts in whichever order they hear of them. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { digestOf } from '../../../src/federation/members/digest.ts';
import {
  merged,
  NO_SHARED_SECRETS,
  type SharedSecrets,
  sharedSecretsDigest,
} from '../../../src/federation/secrets/shared-secrets.ts';

const version = fc.integer({ min: 1, max: 3 });
const word = fc.constantFrom('a', 'b');
const maybe = <T>(some: fc.Arbitrary<T>) => fc.option(some, { nil: undefined });
const tokens = maybe(fc.record({ alone: fc.boolean(), mark: word, version }));
const name = fc.constantFrom('east', 'west', 'constructor', '__proto__');
const facts: fc.Arbitrary<SharedSecrets> = fc.record({
  gossip: maybe(fc.record({ keys: fc.array(word, { maxLength: 2 }), version })),
  management: tokens,
  datacenters: fc.array(fc.tuple(name, fc.record({ tokens })), { maxLength: 3 }),
});

const all = (offers: readonly SharedSecrets[]): SharedSecrets =>
  offers.reduce(merged, NO_SHARED_SECRETS);

test('order and repetition do not matter, also after a trip through JSON', async () => {
  const property = fc.property(facts, facts, facts, (a, b, c) => {
    const sent = JSON.parse(JSON.stringify(all([c, b])));
    expect(JSON.stringify(all([sent, a, b, sent]))).toBe(JSON.stringify(all([a, b, c])));
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('no fact goes back, and one of another shape is refused', () => {
  const known = all([{ gossip: { version: 2, keys: ['new'] }, datacenters: [] }]);
  expect(merged(known, { gossip: { version: 1, keys: ['old'] } }).gossip?.keys).toEqual(['new']);
  expect(() => merged(known, JSON.parse('{"gossip":{"version":3}}'))).toThrow();
});

test('what a later release has stored survives a merge, and does not change the digest', () => {
  const tokens = { version: 1, mark: 'a', alone: false };
  const plain = all([{ management: tokens, datacenters: [['east', { tokens }]] }]);
  const more = { ...tokens, added: 1 };
  const json = JSON.stringify({
    management: more,
    datacenters: [['east', { tokens: more, added: 2 }]],
    added: 3,
  });
  expect(JSON.stringify(merged(JSON.parse(json), plain))).toBe(json);
  expect(sharedSecretsDigest(JSON.parse(json))).toBe(digestOf(JSON.stringify(plain)));
});
