/** Reads the lists of ports that a server follows from its own store, so it needs no link to the hub. */

import { textOf } from '../../base/errors/text.ts';
import { readInventory, readKeyText } from '../../federation/sites/fleet.ts';
import { hubIn } from '../../federation/sites/records.ts';
import type { FollowedList } from '../../model/fleet/declared-ports.ts';
import { isAppliedList } from '../../model/fleet/digests.ts';
import { INVENTORY_KEY, parsePortList, portListKey } from '../../model/fleet/keys.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { type StoreReader, WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import { sourcesIn } from '../shares/records.ts';

/**
 * A list counts only if `apply` has written it, since an application may have stored one before the
 * keys were guarded. The inventory proves that. A replica usually comes without one, and relies on its
 * source, which begins to share only such lists, and guards them from then on. After the share has
 * ended, any application in the site may write the key.
 */
function readList(reader: StoreReader, group: string): FollowedList {
  const key = portListKey(group);
  const text = readKeyText(reader, key);
  const notApplied = { group, error: `no applied file gives this datacenter a group ${group}` };
  if (text === undefined) return notApplied;
  const shared = sourcesIn(reader).flatMap(({ claims }) =>
    claims.flatMap(({ prefix, isSettled }) => (isSettled && key.startsWith(prefix) ? prefix : [])),
  );
  if (shared.length === 0 && hubIn(reader) !== null) {
    return { group, error: `no hub shares the key ${key} any more` };
  }
  const ports = parsePortList(text);
  if (ports === undefined) return { group, error: `the key ${key} is not a list of ports` };
  const isReplicaAlone =
    shared.length > 0 && !shared.some((prefix) => INVENTORY_KEY.startsWith(prefix));
  if (isReplicaAlone) return { group, ports };
  const inventory = readInventory(reader);
  if (inventory === undefined) return notApplied;
  return isAppliedList(inventory, group, ports)
    ? { group, ports }
    : { group, error: `"mobius apply" has not written the list in the key ${key}` };
}

/** Reads the lists, and calls `changed` once when they may differ, unless `cancel` is called first. */
export function watchFollowedLists(
  store: StoreSource,
  groups: readonly string[],
  changed: () => void,
) {
  const watches = new WatchSet();
  const reader = new WatchingReader(store.view(), watches);
  const lists = groups.map((group): FollowedList => {
    try {
      return readList(reader, group);
    } catch (error) {
      return { group, error: textOf(error) };
    }
  });
  return { lists, cancel: store.watch(watches, changed) };
}
