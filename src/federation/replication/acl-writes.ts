/**
 * The commands that make the ACL objects of a secondary equal to those of the primary, in order.
 */

import type { AclKind, Write } from './acl.ts';

/** Limits of one command (Consul's). */
const REMOVED_MAX = 4096;
const UPDATE_BYTES_MAX = 256 * 1024;

type Writer<Row> = Pick<AclKind<never, never>, 'removal'> & {
  readonly id: (row: Row) => string;
  readonly replaces?: (row: Row, local: Row) => boolean;
  readonly bytes: (row: Row) => number;
  readonly update: (rows: readonly Row[]) => Write;
};

export interface RowsToWrite<Row> {
  readonly gone: readonly Row[];
  /** The rows as the primary has them. */
  readonly changed: readonly Row[];
  readonly local: readonly Row[];
}

/** Deletions come first, because they free names. */
export function replicationWrites<Row extends object>(
  kind: Writer<Row>,
  { gone, changed, local }: RowsToWrite<Row>,
): readonly Write[] {
  const ids = [...gone, ...replaced(kind, changed, local)].map(kind.id);
  const removals = Array.from({ length: Math.ceil(ids.length / REMOVED_MAX) }, (_, at) =>
    kind.removal(ids.slice(at * REMOVED_MAX, (at + 1) * REMOVED_MAX)),
  );
  const updates = [...withoutName(kind, changed, local), ...changed];
  return [...removals, ...batches(kind, updates).map(kind.update)];
}

function replaced<Row extends object>(
  { id, replaces }: Writer<Row>,
  changed: readonly Row[],
  local: readonly Row[],
): readonly Row[] {
  if (replaces === undefined || changed.length === 0) return [];
  const byId = new Map(changed.map((row) => [id(row), row]));
  return local.filter((row) => {
    const next = byId.get(id(row));
    return next !== undefined && replaces(next, row);
  });
}

/**
 * Objects whose name now belongs to another object get their ID as a temporary name. The store
 * rejects duplicate names, and two objects may have swapped theirs.
 */
function withoutName<Row extends object>(
  { id }: Writer<Row>,
  changed: readonly Row[],
  local: readonly Row[],
): readonly Row[] {
  const wanted = new Map(changed.map((row) => [nameOf(row), id(row)]));
  const written = new Set(changed.map(id));
  const holders = local.filter((row) => {
    const heir = wanted.get(nameOf(row));
    return nameOf(row) !== '' && heir !== undefined && heir !== id(row) && written.has(id(row));
  });
  return holders.map((row) => ({ ...row, Name: id(row) }));
}

/** Tokens have no names. Names are compared without case, as in the store. */
function nameOf(row: object): string {
  return 'Name' in row && typeof row.Name === 'string' ? row.Name.toLowerCase() : '';
}

function batches<Row>({ bytes }: Writer<Row>, rows: readonly Row[]): readonly (readonly Row[])[] {
  const all: Row[][] = [];
  let size = UPDATE_BYTES_MAX;
  for (const row of rows) {
    if (size >= UPDATE_BYTES_MAX) {
      all.push([]);
      size = 0;
    }
    all.at(-1)?.push(row);
    size += bytes(row);
  }
  return all;
}
