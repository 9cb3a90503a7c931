/**
 * A rule grants only its own spelling of a name, while the store finds nodes, services and config entries in any letter case. So a
 * request for `PAYMENTS` needs its right on `payments` too, if that is the name of what it would reach.
 */

import type { Authorizer, Right } from '../../acl/authorizer.ts';
import { nodeByName } from '../../state/store/read/catalog.ts';
import { configEntry } from '../../state/store/read/small-tables.ts';
import { compoundKey, nameKey } from '../../state/store/table.ts';
import { servicesTable, serviceTags } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';

/** The name as the stored entry spells it; `undefined` if there is none, or it is spelled the same. */
export function otherSpelling(stored: StoreReader, kind: string, name: string): string | undefined {
  const known = configEntry(stored, kind, name).result?.Name;
  return known === name ? undefined : known;
}

/** Whether the token has the right on the stored names of the entries of these kinds that `name` finds. */
export function allowsOnEntries(
  may: Authorizer,
  right: Right,
  stored: StoreReader,
  kinds: Iterable<string>,
  name: string,
): boolean {
  for (const kind of kinds) {
    const other = otherSpelling(stored, kind, name);
    if (other !== undefined && !may.allows(right, other)) return false;
  }
  return true;
}

/** Whether the token has the right on this name, and on that of the node which it finds. */
export function allowsOnNode(
  may: Authorizer,
  right: Right,
  stored: StoreReader,
  name: string,
): boolean {
  if (!may.allows(right, name)) return false;
  const known = nodeByName(stored, name);
  return known === undefined || may.allows(right, known.Node);
}

/**
 * Whether the token may add an instance to those that this name finds. If they have several spellings
 * already, the right to one is enough, so that each owner can still update its own.
 */
export function mayJoinInstances(may: Authorizer, stored: StoreReader, name: string): boolean {
  let isUnused = true;
  for (const { value } of stored.rows(serviceTags, compoundKey(nameKey(name), ''))) {
    if (may.allows('service:write', value[0])) return true;
    isUnused = false;
  }
  if (!isUnused) return false;
  // The mesh also reaches a service that has only proxies.
  for (const { service } of stored.lookupUnder(servicesTable.by.connect, nameKey(name), '')) {
    if (may.allows('service:write', service.Proxy.DestinationServiceName)) return true;
    isUnused = false;
  }
  return isUnused;
}
