/** Names of index rows and what is computed from them. */

import { compoundKey, nameKey } from './table.ts';
import { nodesTable, servicesTable } from './tables.ts';
import type { StoreReader } from './view.ts';

/** Changes when the last instance of a service is removed. The index of all missing services. */
export const SERVICE_LAST_EXTINCTION = 'service_last_extinction';

/** The index row of a service name. */
export function serviceRowName(service: string): string {
  return `service.${nameKey(service)}`;
}

/** The index row of a service kind; `''` is a typical service. */
export function kindRowName(kind: string): string {
  return `service_kind.${kind === '' ? 'typical' : kind}`;
}

/** The highest of some index rows; those that do not exist count as 0. */
export function maxIndex(reader: StoreReader, ...names: readonly string[]): number {
  let highest = 0;
  for (const name of names) highest = Math.max(highest, reader.indexRow(name) ?? 0);
  return highest;
}

/** Tables whose index a missing service has, as long as no service was ever removed. */
export type MissingServiceTables = 'catalog' | 'health';

/**
 * Index of an answer about one service name. An existing service has its own row. A missing one has
 * the index at which the last service was removed or, if none ever was, the highest of the tables.
 * Those are not watched for a missing service: its first instance writes its own row.
 */
export function serviceIndex(
  reader: StoreReader,
  service: string,
  exists: boolean,
  tables: MissingServiceTables,
): number {
  const own = reader.indexRow(serviceRowName(service));
  if (exists && own !== undefined) return own;
  const registered = reader.unwatched.hasUnder(
    servicesTable.by.name,
    compoundKey(nameKey(service), ''),
  );
  const others = registered ? reader : reader.unwatched;
  const extinction = others.indexRow(SERVICE_LAST_EXTINCTION);
  if (extinction !== undefined && !exists) return extinction;
  return tables === 'catalog'
    ? maxIndex(others, nodesTable.name, servicesTable.name)
    : maxIndex(others, nodesTable.name, servicesTable.name, 'checks');
}

/** Prefix of the keys of everything on a node. */
export function onNode(node: string): string {
  return compoundKey(nameKey(node), '');
}
