/** Reads which sites the file of their hub suspends. Such a site calls nobody through its hub, whatever the rules allow. */

import { listSuspended } from '../../model/fleet/suspensions.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { type StoreReader, WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import { readInventory } from './fleet.ts';

export function readSuspended(reader: StoreReader): readonly string[] {
  const inventory = readInventory(reader);
  return inventory === undefined ? [] : listSuspended(inventory);
}

export function isSuspended(reader: StoreReader, site: string): boolean {
  return readSuspended(reader).includes(site);
}

/** Calls `suspended` once the site is suspended, unless the returned function is called first. */
export function watchSuspension(store: StoreSource, site: string, suspended: () => void) {
  let unwatch = (): void => {};
  let isOver = false;
  const look = (): void => {
    if (isOver) return;
    const watches = new WatchSet();
    if (isSuspended(new WatchingReader(store.view(), watches), site)) {
      suspended();
      return;
    }
    try {
      // The store calls its watchers while it publishes; they must read only after that.
      unwatch = store.watch(watches, () => queueMicrotask(look));
    } catch {
      // Blocking queries have taken all places for watches. Only a definite denial ends a call.
    }
  };
  look();
  return (): void => {
    isOver = true;
    unwatch();
  };
}
