/** How a replica collects pages, what it refuses of them, and the transaction that they make. */

import { describe, expect, test } from 'vitest';
import { ShareCursor, ShareOffer, SharePage } from '../../../src/model/kv/key-share.ts';
import { Draft, memoryRefusal } from '../../../src/server/shares/draft.ts';
import { ALL_BUCKETS, differingBuckets } from '../../../src/server/shares/tally.ts';
import { atOnce } from '../../../src/world/turns.ts';
import { entry, type Keys, tallyOf } from './datacenter.ts';

const MIB = 2 ** 20;
const Cursor = ShareCursor.of({ Journal: 'j', Position: 1 });
const part = (more: Partial<SharePage> = {}) => SharePage.of({ Kind: 'part', Cursor, ...more });
const last = (keys: Keys, more: Partial<SharePage> = {}) =>
  part({ Kind: 'last', Digest: tallyOf(keys).digest, ...more });
const COMPARE = SharePage.of({ Kind: 'compare' });

function draftOf(local: Keys, ...pages: readonly SharePage[]): Draft {
  const draft = new Draft('p/', tallyOf(local));
  for (const page of pages) draft.take(page);
  return draft;
}

const operationsOf = (draft: Draft) =>
  atOnce(draft.operations()).map(
    ({ KV }) => `${KV?.Verb} ${KV?.DirEnt.Key}=${KV?.DirEnt.Value ?? ''}`,
  );

test('a draft asks with its digest, with its sums if the source wants them, and then with the cursor', () => {
  const draft = draftOf({ 'p/a': '1' });
  const first = { Prefix: 'p/', Digest: draft.base.digest, Sums: null, Cursor: null };
  expect(draft.nextRequest()).toEqual(first);
  draft.take(COMPARE);
  expect(draft.nextRequest().Sums).toBe(draft.base.sums);
  draft.take(part());
  expect(draft.nextRequest()).toEqual({ ...first, Cursor });
});

describe('the transaction', () => {
  test('has the last version of each key that differs', () => {
    const draft = draftOf(
      { 'p/same': '1', 'p/gone': '1', 'p/kept': '1' },
      part({ Set: [entry('p/same', '1'), entry('p/new', '1'), entry('p/brief', '1')] }),
      last(
        { 'p/same': '1', 'p/kept': '1', 'p/new': '2' },
        { Set: [entry('p/new', '2')], Deleted: ['p/gone', 'p/brief'] },
      ),
    );
    expect(operationsOf(draft)).toEqual(['set p/new=2', 'delete p/gone=']);
  });

  test('deletes the local keys of the replaced buckets that the source has not listed', () => {
    const local = { 'p/kept': '1', 'p/gone': '1', 'p/changed': '1', 'q/other': '1' };
    const theirs = { 'p/kept': '1', 'p/changed': '2' };
    const Replaced = differingBuckets(tallyOf(local).sums, tallyOf(theirs).sums);
    const first = part({ Replaced, Set: [entry('p/changed', '2')] });
    expect(operationsOf(draftOf(local, first, last(theirs)))).toEqual([
      'delete p/gone=',
      'set p/changed=2',
    ]);
  });

  test('takes the replaced buckets only from the first page', () => {
    const keys = { 'p/a': '1' };
    expect(operationsOf(draftOf(keys, part(), last(keys, { Replaced: ALL_BUCKETS })))).toEqual([]);
  });

  test('keeps no value that is a part of its page', () => {
    const sent = entry('p/a', '1');
    const draft = draftOf({}, last({ 'p/a': '1' }, { Set: [sent] }));
    sent.Value?.fill(0);
    expect(operationsOf(draft)).toEqual(['set p/a=1']);
  });

  test('is not made of pages that do not add up to the digest of the last one', () => {
    const draft = draftOf({}, last({ 'p/a': '1' }, { Set: [entry('p/a', '2')] }));
    expect(() => operationsOf(draft)).toThrow(
      'the keys that the source has sent do not add up to its digest',
    );
  });
});

test.each([
  ['compare', [COMPARE, COMPARE]],
  ['part', [part({ Cursor: null })]],
  ['x'.repeat(20), [part({ Kind: 'x'.repeat(21) })]],
])('an unexpected page (%s) is refused', (kind, pages) => {
  expect(() => draftOf({}, ...pages)).toThrow(`the source has sent an unexpected page (${kind})`);
});

test.each([{ Set: [entry('q/p/', '1')] }, { Deleted: ['p'] }])(
  'a source changes no key outside the prefix (%#)',
  (page) => {
    expect(() => draftOf({}, part(page))).toThrow(
      'the source has sent a key that is not under the shared prefix',
    );
  },
);

describe('a transfer may delete a whole share and bring another, but no more', () => {
  const TOO_MUCH = 'the source has sent more than a share may have';

  test('in keys', () => {
    const Deleted = Array.from({ length: 400_000 }, (_, at) => `p/${at}`);
    const draft = draftOf({}, part({ Deleted }));
    expect(() => draft.take(part({ Deleted: ['p/further'] }))).toThrow(TOO_MUCH);
  });

  test('in bytes, where a key that comes again counts once', () => {
    const large = { Key: 'p/a', Flags: 0n, Value: new Uint8Array(128 * MIB - 6) };
    const draft = draftOf({}, part({ Set: [entry('p/a', 'small'), large], Deleted: ['p/b'] }));
    draft.take(part({ Deleted: ['p/b'] }));
    expect(() => draft.take(part({ Set: [entry('p/b', '1')] }))).toThrow(TOO_MUCH);
  });
});

describe('the memory of the smallest server', () => {
  const room = {
    heapBytes: 3 * 4096 - 1,
    heapNode: 'small',
    totalBytes: 8 * MIB,
    totalNode: 'tiny',
  };
  const refusal = (offer: Partial<ShareOffer>, local: Keys = {}) =>
    memoryRefusal(ShareOffer.of(offer), tallyOf(local), room);
  const HEAP =
    'the prefix has 3 keys, and the heap of the server small is enough for a share of 2: restart it with a larger heap (NODE_OPTIONS=--max-old-space-size=<MiB>), or share several longer prefixes in its place';

  test('allows a key for each 4 KiB of its heap, whether it comes or goes', () => {
    expect(refusal({ Keys: 2 })).toBe('');
    expect(refusal({ Keys: 3 })).toBe(HEAP);
    expect(refusal({ Keys: 1 }, { 'p/a': '', 'p/b': '', 'p/c': '' })).toBe(HEAP);
  });

  test('allows an eighth of itself in bytes', () => {
    expect(refusal({ Bytes: MIB })).toBe('');
    expect(refusal({ Bytes: 2 * MIB })).toBe(
      'the prefix has 2 MiB, and the memory of the server tiny is enough for a share of 1 MiB: give it more memory, or share several longer prefixes in its place',
    );
  });
});
