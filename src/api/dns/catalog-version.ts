/** Detects changes of the catalog on this server, after which cached answers are invalid. */

import type { StoreSource } from '../../state/store/store.ts';
import {
  checksTable,
  configEntriesTable,
  nodesTable,
  servicesTable,
} from '../../state/store/tables.ts';

/** The tables behind all answers. Config entries link ingress gateways to their services. */
const SLOTS = [nodesTable, servicesTable, checksTable, configEntriesTable].map(({ slot }) => slot);

/** Returns a different number after each change. Cheap: an unchanged table keeps its tree. */
export function catalogVersion(store: StoreSource): () => number {
  let view = store.view();
  let version = 0;
  return () => {
    const latest = store.view();
    if (latest === view) return version;
    if (SLOTS.some((slot) => latest.trees[slot] !== view.trees[slot])) version += 1;
    view = latest;
    return version;
  };
}
