/** Detects changes of the catalog and of rights on this server, after which cached answers are invalid. */

import type { StoreSource } from '../../state/store/store.ts';
import {
  aclPoliciesTable,
  aclRolesTable,
  aclTokensTable,
  checksTable,
  configEntriesTable,
  importedChecksTable,
  importedNodesTable,
  importedServicesTable,
  nodesTable,
  servicesTable,
} from '../../state/store/tables.ts';

/** The tables behind all answers. Config entries link ingress gateways to their services. */
const CATALOG = [nodesTable, servicesTable, checksTable, configEntriesTable];
const IMPORTS = [importedNodesTable, importedServicesTable, importedChecksTable];
const RIGHTS = [aclTokensTable, aclPoliciesTable, aclRolesTable];
const SLOTS = [...CATALOG, ...IMPORTS, ...RIGHTS].map(({ slot }) => slot);

/**
 * Returns a different number after each change, also of the token with which DNS reads. Cheap: an
 * unchanged table keeps its tree.
 */
export function catalogVersion(store: StoreSource, token: () => string): () => number {
  let view = store.view();
  let secret = token();
  let version = 0;
  return () => {
    if (token() !== secret) [secret, version] = [token(), version + 1];
    const latest = store.view();
    if (latest === view) return version;
    if (SLOTS.some((slot) => latest.trees[slot] !== view.trees[slot])) version += 1;
    view = latest;
    return version;
  };
}
