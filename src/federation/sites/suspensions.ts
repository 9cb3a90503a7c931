/**
 * Finds what a suspended site can still get of the services that its hub's file owns. `apply` takes the
 * site out of their exports and intentions, but somebody may have added others by hand, such as an
 * export of `*`.
 */

import { parseObjectKey } from '../../model/fleet/objects.ts';
import { listSuspended } from '../../model/fleet/suspensions.ts';
import { consumersOf } from '../../state/store/read/exports.ts';
import { matchingIntentions } from '../../state/store/read/intentions.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { type StoreReader, WatchingReader } from '../../state/store/view.ts';
import { WatchSet } from '../../state/store/watch.ts';
import { readInventory } from './fleet.ts';

/** The services of the file that are exported to a suspended site. */
export interface Suspension {
  /** An intention allows a caller of the site, so the operator has let it in again. */
  readonly reopened: readonly string[];
  /** No intention does. The hub's gateways end and refuse the site's connections to these. */
  readonly withheld: readonly string[];
}

/** By the names of the suspended sites. With `only`, the others are left out. */
export function readSuspensions(
  reader: StoreReader,
  only?: string,
): ReadonlyMap<string, Suspension> {
  const inventory = readInventory(reader);
  const suspended = inventory === undefined ? [] : listSuspended(inventory);
  const sites = suspended.filter((site) => only === undefined || site === only);
  if (inventory === undefined || sites.length === 0) return new Map();
  const services = inventory.Objects.flatMap(([key]) => {
    const object = parseObjectKey(key);
    if (object?.kind !== 'intentions') return [];
    const { name } = object;
    const { result } = matchingIntentions(reader, 'destination', name);
    const allowed = result.flatMap(({ SourcePeer, Action }) =>
      Action === 'deny' ? [] : SourcePeer,
    );
    return { name, consumers: consumersOf(reader, name), allowed: new Set(allowed) };
  });
  return new Map(
    sites.map((site) => {
      const exported = services.filter(({ consumers }) => consumers.has(site));
      const where = (isAllowed: boolean) =>
        exported.flatMap(({ name, allowed }) => (allowed.has(site) === isAllowed ? name : []));
      return [site, { reopened: where(true), withheld: where(false) }];
    }),
  );
}

/** Whether the hub's file suspends this site. The hub then relays none of its calls to other sites. */
export function isSuspended(reader: StoreReader, site: string): boolean {
  const inventory = readInventory(reader);
  return inventory !== undefined && listSuspended(inventory).includes(site);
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
