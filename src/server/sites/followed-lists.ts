/** Reads the lists of ports that a server follows from its own store, so it needs no link to the hub. */

import { textOf } from '../../base/errors/text.ts';
import { readInventory, readKeyText } from '../../federation/sites/fleet.ts';
import { hubIn } from '../../federation/sites/records.ts';
import type { FollowedList } from '../../model/fleet/declared-ports.ts';
import { parsePortList, portListKey } from '../../model/fleet/keys.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { type StoreReader, WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import { sourcesIn } from '../shares/records.ts';

/**
 * Only two kinds of key count: a replica, which nobody here can write, and the hub's own key, which
 * needs `operator:write`. After a share has ended, any application in the site may write its keys.
 */
function readList(reader: StoreReader, group: string): FollowedList {
  const key = portListKey(group);
  const text = readKeyText(reader, key);
  const isReplica = sourcesIn(reader).some(({ claims }) =>
    claims.some(({ prefix, isSettled }) => isSettled && key.startsWith(prefix)),
  );
  const isOwn = hubIn(reader) === null && readInventory(reader) !== undefined;
  if (text === undefined) {
    return { group, error: `no applied file gives this datacenter a group ${group}` };
  }
  if (!isReplica && !isOwn) return { group, error: `no hub shares the key ${key} any more` };
  const ports = parsePortList(text);
  return ports ? { group, ports } : { group, error: `the key ${key} is not a list of ports` };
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
