/** How many expulsions and seals the membership record takes. */

import { expect, test } from 'vitest';
import { spkiOf } from '../../../src/federation/joining/authority.ts';
import { isFull, limitRefusal, surplusSealKeys } from '../../../src/federation/members/limits.ts';
import { authority, digest, expulsion, numbered, seal } from '../../server/members/builders.ts';
import { Stored } from '../../server/members/stored.ts';

const SERVER = expulsion('db', { Role: 'server' });
const CLIENT = expulsion('web');

/** Seals that were made under this CA, one in each millisecond. */
function withSeals(stored: Stored, keys: readonly string[], under: string): Stored {
  const Authorities = [digest(spkiOf(authority(under).certPem))];
  const sealed = (PublicKey: string, at: number) =>
    expulsion(PublicKey, { Key: '', AtMs: at + 1, Seal: seal({ PublicKey, Authorities }) });
  return stored.sealKeys(...keys).expelled(...keys.map(sealed));
}

test.each([
  [31, []],
  [32, ['s01']],
  [34, ['s01', 's02', 's03']],
])('of %i seals of a replaced CA, the oldest go so that one more fits', (count, surplus) => {
  const { view } = withSeals(
    new Stored().founded().expelled(CLIENT),
    numbered('s', count),
    'east 2',
  );
  expect(surplusSealKeys(view)).toEqual(surplus);
  expect(limitRefusal(view, SERVER)).toBeUndefined();
});

test('no seal goes while there is room', () => {
  expect(
    surplusSealKeys(withSeals(new Stored().founded(), numbered('s', 20), 'east 2').view),
  ).toEqual([]);
});

test('a seal without an expulsion goes first', () => {
  const stored = withSeals(new Stored().founded(), numbered('s', 31), 'east 2').sealKeys('orphan');
  expect(surplusSealKeys(stored.view)).toEqual(['orphan']);
});

test('seals of the present CA never go, so the 33rd is refused, and a client agent is not', () => {
  const stored = withSeals(new Stored().founded(), numbered('s', 31), 'east');
  expect(limitRefusal(stored.view, SERVER)).toBeUndefined();
  const { view } = withSeals(stored, ['last'], 'east');
  expect(surplusSealKeys(view)).toEqual([]);
  expect(limitRefusal(view, SERVER)).toBe(
    '32 expelled nodes may know the key of the certificate authority of east, which is the limit. Run "mobius federation rotate -agent-ca east" first.',
  );
  expect(limitRefusal(view, CLIENT)).toBeUndefined();
});

test('the last 1,000 of 5,000 expulsions are kept for servers', () => {
  const stored = new Stored();
  const fullAt = (count: number) => {
    const IDs = numbered('x', count).slice(stored.expulsions.length);
    stored.expelled(...IDs.map((ID) => ({ ...CLIENT, ID })));
    return ['client', 'server'].filter((role) => isFull(stored.view, role));
  };
  expect([3_999, 4_000].map(fullAt)).toEqual([[], ['client']]);
  expect(limitRefusal(stored.view, CLIENT)).toBe(
    'The federation has 4000 expulsions, and takes no more of a client. Stop web, erase its data directory, and run "mobius force-leave -prune web".',
  );
  expect([4_999, 5_000].map(fullAt)).toEqual([['client'], ['client', 'server']]);
});
