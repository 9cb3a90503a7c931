/**
 * Finds what a suspended site can still get of the services that its hub's file owns. `apply` takes the
 * site out of their exports and intentions, but somebody may have added others by hand, such as an
 * export of `*`.
 */

import { parseObjectKey } from '../../model/fleet/objects.ts';
import { listSuspended } from '../../model/fleet/suspensions.ts';
import { consumersOf } from '../../state/store/read/exports.ts';
import { matchingIntentions } from '../../state/store/read/intentions.ts';
import type { StoreReader } from '../../state/store/view.ts';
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
