/**
 * Reads the records that mobius stores as JSON in rows of system metadata, and checks their shape.
 *
 * A record is returned as it was stored, with any fields that a later release has added, so writing it
 * back loses nothing. A damaged record is an error. It must never be taken for a missing one: no
 * expulsions, or no removed datacenters, would let hosts in that must stay out.
 */

import type { SystemMetadataEntry } from '../../../model/cluster/system-metadata.ts';
import type { Rewritten, Row, Rows } from '../../rows/row.ts';
import { systemMetadataTable } from '../tables.ts';
import type { StoreReader } from '../view.ts';
import { systemMetadata } from './small-tables.ts';

/** A stored record is not JSON, or does not have its shape. The message names the row. */
export class DamagedRecordError extends Error {
  override readonly name = 'DamagedRecordError';
}

/** Rows are immutable, so each is parsed and checked once, and its record keeps its identity. */
const CHECKED = new WeakMap<object, { readonly shape: object; readonly record: unknown }>();

/** The record of a row; `null` if there is no such row. Throws if it is damaged. */
export function checkedRecordIn<Shape>(reader: StoreReader, row: Row<Shape>): Shape | null {
  const stored = systemMetadata(reader, row.name).result;
  return stored === null ? null : checkedRow(stored, row);
}

/** The records of all these rows. Throws if one is damaged. */
export function checkedRecordsIn<Shape>(reader: StoreReader, rows: Rows<Shape>): readonly Shape[] {
  return reader.scan(systemMetadataTable, rows.prefix).map((row) => checkedRow(row, rows));
}

/** The record of a row that the leader writes again, with the defaults of its shape. Throws if it is damaged. */
export function rewrittenRecordIn<Shape>(
  reader: StoreReader,
  row: Row<Shape> & Rewritten,
): Shape | null {
  const record = recordOrDamageIn(reader, row);
  if (record instanceof DamagedRecordError) throw record;
  return record;
}

/** The same for work that must go on, and that reports the damage or repairs it. */
export function recordOrDamageIn<Shape>(
  reader: StoreReader,
  row: Row<Shape> & Rewritten,
): Shape | DamagedRecordError | null {
  try {
    const record = checkedRecordIn(reader, row);
    return record === null ? null : row.shape.parse(record);
  } catch (cause) {
    if (!(cause instanceof DamagedRecordError)) throw cause;
    const text = `the stored record ${row.name} cannot be read. The leader writes it again with its next backup`;
    return new DamagedRecordError(text, { cause });
  }
}

/** The JSON of a row of any kind, also of one that a later release has written. Throws if it is none. */
export function jsonIn(row: SystemMetadataEntry): unknown {
  try {
    return JSON.parse(row.Value);
  } catch {
    // The parser's own message quotes the text, which may be a private key.
    throw damaged(row, 'it is not JSON', new SyntaxError('invalid JSON'));
  }
}

export function checkedRow<Shape>(
  row: SystemMetadataEntry,
  { shape }: Row<Shape> | Rows<Shape>,
): Shape {
  const known = CHECKED.get(row);
  if (known?.shape === shape) return known.record as Shape;
  const record = jsonIn(row);
  const { error } = shape.safeParse(record);
  if (error !== undefined) {
    const path = error.issues[0]?.path.join('.') ?? '';
    throw damaged(
      row,
      path === '' ? 'it has the wrong type' : `${path} is missing or wrong`,
      error,
    );
  }
  CHECKED.set(row, { shape, record });
  return record as Shape;
}

function damaged({ Key }: SystemMetadataEntry, why: string, cause: unknown): Error {
  return new DamagedRecordError(
    `the stored record ${Key} cannot be read: ${why}. If a later release has written it, upgrade this server; otherwise rebuild the datacenter from a backup`,
    { cause },
  );
}
