/** Goal: `kv share` and `kv unshare` say who gets how many keys, from the listings around them. */

import { expect, test } from 'vitest';
import { shareEffect, unshareEffect } from '../../src/cli/share-effect.ts';
import { KeyReplicaStatus, KeyShareStatus } from '../../src/model/kv/key-share.ts';

/** A replica is `NAME` if it is current, else `NAME:STATE`. */
function share(Prefix: string, Keys: number, ...replicas: string[]): KeyShareStatus {
  const Replicas = replicas.map((text) => {
    const [Replica = '', State = 'current'] = text.split(':');
    return KeyReplicaStatus.of({ Prefix, Replica, State });
  });
  return KeyShareStatus.of({ Prefix, Keys, Replicas, To: ['*'] });
}

test('a share names each group of places with its difference', () => {
  const before = [share('p', 9, 'wide'), share('p/q/', 2, 'part', 'held')];
  const after = [
    ...before,
    share('p/', 5, 'a', 'b', 'held:own-keys', 'off:unknown', 'part', 'wide'),
  ];
  expect(shareEffect({ before, after, prefix: 'p/', to: ['*'] }).split('\n')).toEqual([
    'p/ (5 keys) now goes to a, b.',
    'p/ (5 keys) does not go yet to held.',
    'p/ (5 keys) is offered to off.',
    'p/ (5 keys, 3 more than before) now goes to part.',
    'p/ (5 keys) already went to wide.',
    '',
  ]);
});

test('a prefix with a star is said to have no key', () => {
  const after = [share('p/*', 0, 'a')];
  expect(shareEffect({ before: [], after, prefix: 'p/*', to: ['a'] })).toBe(
    'p/* (0 keys) now goes to a.\nNo key begins with p/* now. A prefix is no pattern: leave out the *.\n',
  );
});

test('the consent to an empty prefix names every replica that it empties', () => {
  const before = [share('p/', 0, 'a:empty-source', 'b:empty-source')];
  const after = [share('p/', 0, 'a', 'b')];
  expect(shareEffect({ before, after, prefix: 'p/', to: ['a'] })).toContain(
    'The keys under p/ are deleted in a, b.',
  );
});

test('the end of a share names all that still get keys under the prefix', () => {
  const wider = share('p/', 3, 'c++', 'shop-1');
  const before = [wider, share('p/q/', 1, 'plant', 'shop-1', 'shop-2', 'shop-7')];
  const after = [wider, share('p/q/', 1, 'plant', 'shop-7')];
  expect(unshareEffect({ before, after, prefix: 'p/q/', to: ['shop-*'] }).split('\n')).toEqual([
    'p/q/ (1 key) is no longer shared with shop-2. The keys stay there, and become writable.',
    'The share of p/q/ with shop-* has ended, but keys under it are still replicated in shop-1, shop-7.',
    'These shares still give keys under p/q/ away:',
    '  p/ (3 keys) with c++, shop-1',
    '  p/q/ (1 key) with plant, shop-7',
    '',
  ]);
});

test('the end of a share does not call a place a replica that has not taken the keys', () => {
  const narrower = share('p/q/', 1, 'plant', 'shop:own-keys');
  const before = [share('p/', 3, 'shop:own-keys'), narrower];
  expect(unshareEffect({ before, after: [narrower], prefix: 'p/', to: [] }).split('\n')).toEqual([
    'p/ (3 keys) is no longer shared with shop. The keys stay there, and become writable.',
    'These shares still give keys under p/ away:',
    '  p/q/ (1 key) with plant; not yet taken by shop',
    '',
  ]);
});
