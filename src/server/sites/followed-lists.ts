/** Reads the lists of ports that a server follows from its own store, so it needs no link to the hub. */

import { textOf } from '../../base/errors/text.ts';
import { readInventory, readKeyText } from '../../federation/sites/fleet.ts';
import { hubIn } from '../../federation/sites/records.ts';
import { listStrayCallers } from '../../federation/sites/stray-callers.ts';
import { followedGroup, followOrigin, ORIGIN_META } from '../../model/catalog/own-sidecar.ts';
import type { FollowedList } from '../../model/fleet/declared-ports.ts';
import { digestCallers } from '../../model/fleet/devices.ts';
import { isAppliedList } from '../../model/fleet/digests.ts';
import { INVENTORY_KEY, parseGroupList, portListKey } from '../../model/fleet/keys.ts';
import { serviceRows } from '../../state/store/read/catalog.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { type StoreReader, WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import { sourcesIn } from '../shares/records.ts';

function listNamesakes(reader: StoreReader, name: string) {
  return [...serviceRows(reader, { service: name, connect: true }, 'catalog').rows]
    .filter(({ service }) => followedGroup(service.Meta?.[ORIGIN_META] ?? '') === '')
    .map(({ node }) => ({ service: name, node }));
}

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
  const claims = sourcesIn(reader).flatMap((one) =>
    one.claims.filter(({ prefix }) => key.startsWith(prefix)),
  );
  const shared = claims.flatMap(({ prefix, isSettled }) => (isSettled ? prefix : []));
  if (shared.length === 0 && hubIn(reader) !== null) {
    return {
      group,
      error: `no hub shares the key ${key} any more`,
      isUnshared: claims.length === 0,
    };
  }
  const list = parseGroupList(text);
  if (list === undefined) return { group, error: `the key ${key} is not a list of ports` };
  const { Ports: ports, Devices: devices } = list;
  const namesakes = (devices ?? []).flatMap(({ Service }) => listNamesakes(reader, Service));
  const strays = (devices ?? []).flatMap((device) =>
    listStrayCallers(reader, device).map((caller) => ({ service: device.Service, caller })),
  );
  const followed = { group, ports, ...(devices && { devices, namesakes, strays }) };
  const isReplicaAlone =
    shared.length > 0 && !shared.some((prefix) => INVENTORY_KEY.startsWith(prefix));
  if (isReplicaAlone) return followed;
  const inventory = readInventory(reader);
  if (inventory === undefined) return notApplied;
  return isAppliedList(inventory, group, list)
    ? followed
    : { group, error: `"mobius apply" has not written the list in the key ${key}` };
}

/** Whether the stored list gives this device the callers whose digest `origin` has. */
export function isCurrentDevice(reader: StoreReader, service: string, origin: string): boolean {
  const group = followedGroup(origin);
  const devices = parseGroupList(readKeyText(reader, portListKey(group)) ?? '')?.Devices ?? [];
  return devices.some(
    ({ Service, Allow }) =>
      Service === service && followOrigin(group, digestCallers(Allow)) === origin,
  );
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
