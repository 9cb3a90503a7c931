/** Reads of prepared queries, and the search for the query that a name refers to. */

import type { PreparedQuery } from '../../../model/prepared-query/prepared-query.ts';
import {
  compileTemplate,
  isTemplate,
  valueViolation,
} from '../../../model/prepared-query/template.ts';
import { uuidViolation } from '../../../model/uuid.ts';
import type { Indexed } from '../blocking-query.ts';
import { maxIndex } from '../index-rows.ts';
import { nameKey } from '../table.ts';
import { preparedQueriesTable } from '../tables.ts';
import { StoreError } from '../transaction.ts';
import type { StoreReader } from '../view.ts';

export function preparedQueries(reader: StoreReader): Indexed<readonly PreparedQuery[]> {
  const result = reader.unwatched.scan(preparedQueriesTable, '');
  return { index: maxIndex(reader, preparedQueriesTable.name), result };
}

/** Index: that of the table. */
export function preparedQuery(reader: StoreReader, id: string): Indexed<PreparedQuery | null> {
  const row = reader.first(preparedQueriesTable, nameKey(id));
  return { index: maxIndex(reader.unwatched, preparedQueriesTable.name), result: row ?? null };
}

/**
 * Finds a query by its ID or by its exact name. Otherwise renders the template whose name is the
 * longest prefix of the given name. Throws a StoreError or a TemplateError.
 */
export function resolvedQuery(
  reader: StoreReader,
  idOrName: string,
  source: { readonly Segment: string },
): PreparedQuery | null {
  if (idOrName === '') throw new StoreError('Missing Query ID');
  const byId =
    uuidViolation(idOrName) === null
      ? reader.first(preparedQueriesTable, nameKey(idOrName))
      : undefined;
  if (byId !== undefined && isTemplate(byId)) {
    throw new StoreError('prepared query templates can only be resolved up by name, not by ID');
  }
  if (byId !== undefined) return byId;
  const [named] = reader.lookup(preparedQueriesTable.by.name, nameKey(idOrName));
  const found = named ?? templateFor(reader, idOrName);
  if (found === undefined || !isTemplate(found)) return found ?? null;
  const violation = valueViolation(found, idOrName) ?? valueViolation(found, source.Segment);
  if (violation !== null) throw new StoreError(violation);
  return compileTemplate(found).render(idOrName, source);
}

/** Looking up each beginning of a name takes time with the square of its length. */
const LOOKED_UP_LENGTH_MAX = 256;

function templateFor(reader: StoreReader, name: string): PreparedQuery | undefined {
  const key = nameKey(name);
  if (key.length > LOOKED_UP_LENGTH_MAX) {
    const matching = reader
      .scan(preparedQueriesTable, '')
      .filter((query) => isTemplate(query) && key.startsWith(nameKey(query.Name)));
    return matching.sort((a, b) => b.Name.length - a.Name.length)[0];
  }
  for (let length = key.length; length >= 0; length--) {
    const [found] = reader.lookup(preparedQueriesTable.by.template, key.slice(0, length));
    if (found !== undefined) return found;
  }
  return undefined;
}
