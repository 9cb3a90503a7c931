/** Which shares hold after a restore. */

import { expect, test } from 'vitest';
import {
  forgetConsents,
  restoredSharesRow,
  sharesAfterRestore,
} from '../../../src/server/shares/restoring.ts';
import { Datacenter, share } from './datacenter.ts';

const AGREED = share('old/', 'a b', { overwrite: ['a'], mayEmpty: true });
const STORES = {
  none: () => new Datacenter(),
  ended: () => new Datacenter().shares(),
  damaged: () => new Datacenter().setRow('key-shares', '{'),
  old: () => new Datacenter().shares(AGREED),
  new: () => new Datacenter().shares(share('new/', 'a', { mayEmpty: true }), share('old/', 'b')),
};
const OLD = ['"old/" in a', '"old/" in b'];
const NEW = ['"new/" in a', '"old/" in b'];

test.each([
  ['new', 'old', [share('new/', 'a', { mayEmpty: true }), share('old/', 'b')], NEW, [OLD[0]]],
  ['ended', 'old', [], [], OLD],
  ['old', 'none', [AGREED], OLD, []],
  ['none', 'old', [share('old/', 'a b')], OLD, []],
  ['damaged', 'old', [share('old/', 'a b')], OLD, []],
  ['none', 'none', undefined, [], []],
  ['none', 'damaged', undefined, [], []],
] as const)(
  'with the present shares "%s" and "%s" in the snapshot, the restore and its plan agree',
  (now, then, shares, holding, ended) => {
    const [present, snapshot] = [STORES[now]().view, STORES[then]().view];
    const row = restoredSharesRow(present, snapshot);
    expect(row && [row.Key, JSON.parse(row.Value)]).toEqual(shares && ['key-shares', { shares }]);
    expect(sharesAfterRestore(present, snapshot)).toEqual({ holding, ended });
  },
);

test.each([{ overwrite: ['shop'] }, { mayEmpty: true }])(
  'a datacenter that is made from a backup forgets the consent %j',
  async (consent) => {
    const hub = new Datacenter().shares(share('a/'), share('b/', 'shop', consent));
    await forgetConsents(hub.view, hub.raftApply);
    expect(hub.row('key-shares')).toEqual({ shares: [share('a/'), share('b/')] });
  },
);

test('a backup without consents is not changed', async () => {
  for (const hub of [STORES.none(), STORES.damaged(), new Datacenter().shares(share('p/'))]) {
    const before = hub.state.index;
    await forgetConsents(hub.view, hub.raftApply);
    expect(hub.state.index).toBe(before);
  }
});
