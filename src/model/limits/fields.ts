/** Lists the limited fields of a record, for the manual and for tests. */

import type { Codec } from '../../wire/msgpack/codec.ts';
import type { FieldNotes } from '../record.ts';
import { type Limit, limitOf } from './limit.ts';

/** In a path, the steps to any item of a list, and to any value of a map. */
export const ITEM = '[]';
export const VALUE = '[key]';

export type LimitedField =
  | {
      readonly path: readonly string[];
      readonly codec: Codec<unknown>;
      readonly limit: Exclude<Limit, { kind: 'of parts' }>;
    }
  /** A record that has occurred before, at the path `like`. */
  | { readonly path: readonly string[]; readonly like: readonly string[] };

/** In order of declaration. It leaves out the fields that JSON does not have. */
export function limitedFields(root: Codec<unknown>): readonly LimitedField[] {
  const found: LimitedField[] = [];
  const seen = new Map<object, readonly string[]>();

  function visit(codec: Codec<unknown> & { notes?: FieldNotes }, path: readonly string[]): void {
    if (codec.notes?.internal) return;
    const { shape } = codec;
    const limit = limitOf(codec);
    if (limit !== undefined && limit.kind !== 'of parts') found.push({ path, codec, limit });
    if ('fields' in codec) visitFields(codec.fields as Record<string, Codec<unknown>>, path);
    else if (shape?.kind === 'pointer') visit(shape.of, path);
    else if (shape?.kind === 'list') visit(shape.of, [...path, ITEM]);
    else if (shape?.kind === 'map') visit(shape.of, [...path, VALUE]);
  }

  function visitFields(fields: Record<string, Codec<unknown>>, path: readonly string[]): void {
    const like = seen.get(fields);
    if (like !== undefined) return void found.push({ path, like });
    const before = found.length;
    for (const [name, field] of Object.entries(fields)) visit(field, [...path, name]);
    if (found.length > before) seen.set(fields, path);
  }

  visit(root, []);
  return found;
}

/** Such as `Proxy.Upstreams[].Datacenter`. */
export function pathText(path: readonly string[]): string {
  return path.join('.').replaceAll('.[', '[');
}
