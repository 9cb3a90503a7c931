/** Goal: a restore on an old image keeps what either history has shared, and ends what either has ended. */

import { expect, test } from 'vitest';
import { sharesAfterRestore } from '../../../src/server/shares/restoring.ts';
import { Datacenter, share } from './datacenter.ts';

const LINEAGE = { name: 'hub', clusterId: '', generation: 1, term: 1, restoredAtMs: 0 };
const IMAGE = ['a/ shop', 'a/ west', 'b/ shop'];
const ALL = [...IMAGE, 'a/ kiosk', 'c/ shop'];

/** Makes a history in which each of `changed` is shared or ended after the image. */
async function makeBranch(
  epoch: string,
  changed: readonly string[],
  image: 'recorded' | 'unrecorded',
) {
  const hub = new Datacenter();
  const begin = (id: string, earlier: readonly unknown[]) =>
    hub.setRow('primary-lineage', { epoch: id, earlier, ...LINEAGE });
  const change = (kind: 'share' | 'unshare', text: string) =>
    hub.change(kind, share(text.slice(0, 2), text.slice(3)));
  if (image === 'recorded') begin('image', []);
  for (const one of IMAGE) await change('share', one);
  begin(epoch, epoch === 'image' ? [] : [['image', hub.view.appliedIndex]]);
  for (const one of changed) await change(IMAGE.includes(one) ? 'unshare' : 'share', one);
  return hub.view;
}

test.each(['recorded', 'unrecorded'] as const)('any changes of %s shares', async (image) => {
  const makeAll = (epoch: string) =>
    Promise.all(
      Array.from({ length: 2 ** ALL.length }, async (_, bits) => {
        const changed = ALL.filter((_one, at) => bits & (1 << at));
        return { changed, view: await makeBranch(epoch, changed, image) };
      }),
    );
  const snapshots = await makeAll('image');
  for (const present of await makeAll('reverted')) {
    for (const snapshot of snapshots) {
      const changed = [...present.changed, ...snapshot.changed];
      const wanted = ALL.filter((one) => IMAGE.includes(one) !== changed.includes(one)).sort();
      expect(sharesAfterRestore(present.view, snapshot.view).holding).toEqual(
        wanted.map((one) => `"${one.replace(' ', '" in ')}`),
      );
    }
  }
});
