/** Goal: servers that get the same `peers.json` share an era, and no other recovery does. */

import { expect, test } from 'vitest';
import { ERA_TERMS, recoverHardState } from '../../../machines/raft/eras.ts';

const group = (ids: string) => ({
  servers: [...ids].map((id) => ({ suffrage: 'voter' as const, id, address: `${id}:8300` })),
});

function recover(named: string, more: { term?: number; supersededBy?: number } = {}) {
  const hardState = { term: 7, votedFor: 'a:8300', ...more };
  return recoverHardState({
    hardState,
    lastTerm: 6,
    former: group('abcde'),
    recovered: group(named),
  });
}

test('a recovery that keeps a majority keeps its term and its vote', () => {
  expect(recover('abc')).toEqual({ term: 7, votedFor: 'a:8300', catchingUp: false });
});

test('the same file gives the same term, in any order, and when it is repeated', () => {
  const { term } = recover('ab');
  expect(term).toBeGreaterThanOrEqual(ERA_TERMS);
  const again = [{ term: 9 }, { term }, { supersededBy: term + 3 }];
  expect(again.map((more) => recover('ba', more).term)).toEqual([term, term, term]);
});

test('another file gives another era, and on a superseded server a later one', () => {
  const { term } = recover('ab');
  expect(Math.abs(recover('cd').term - term)).toBeGreaterThanOrEqual(ERA_TERMS);
  for (const named of ['c', 'cd', 'cde']) {
    expect(recover(named, { supersededBy: term + 3 }).term).toBeGreaterThan(term + 3);
  }
});
