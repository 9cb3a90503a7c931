/** Writes the tables of docs/reference/limits.md. */

import { counted } from '../../base/text/counted.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { ENTRY_RECORDS } from '../config-entry/kinds.ts';
import {
  META_KEY_BYTES_MAX,
  META_PAIRS_MAX,
  META_VALUE_BYTES_MAX,
} from '../config-entry/meta-rules.ts';
import { type LimitedField, limitedFields, pathText } from './fields.ts';
import { STORED_RECORDS } from './stored-records.ts';

const TABLES = /(<!-- limits -->)[\s\S]*(<!-- \/limits -->)/;

/** The rule for the `Meta` of config entries, which allows less than the field's own limit. */
const ENTRY_META: ReadonlyMap<string, string> = new Map([
  ['Meta', `${counted(META_PAIRS_MAX, 'key')} of ${counted(META_KEY_BYTES_MAX, 'byte')}`],
  ['Meta[key]', counted(META_VALUE_BYTES_MAX, 'byte')],
]);

export function withLimitTables(page: string): string {
  const sections = Array.from(STORED_RECORDS, ([name, record]) =>
    [
      `### ${headingOf(name)}`,
      '',
      '| At most | Fields |',
      '| --- | --- |',
      ...rows(name, record),
    ].join('\n'),
  );
  return page.replace(TABLES, (_, begin, end) => [begin, ...sections, end].join('\n\n'));
}

function headingOf(name: string): string {
  if (ENTRY_RECORDS.has(name)) return `Config entry \`${name}\``;
  return `${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

/** One row for each limit, with all fields that have it. */
function rows(name: string, record: Codec<unknown>): readonly string[] {
  const isEntry = ENTRY_RECORDS.has(name);
  const byWords = new Map<string, string[]>();
  for (const field of limitedFields(record)) {
    // The leader writes the status of a gateway or route. One that a caller sends is dropped unchecked.
    if (field.path[0] === 'Status' && isEntry) continue;
    const words = (isEntry && ENTRY_META.get(pathText(field.path))) || wordsOf(field);
    byWords.set(words, [...(byWords.get(words) ?? []), `\`${pathText(field.path)}\``]);
  }
  return Array.from(byWords, ([words, paths]) => `| ${words} | ${paths.join(', ')} |`);
}

function wordsOf(field: LimitedField): string {
  if ('like' in field) return `as in \`${pathText(field.like)}\``;
  const { limit } = field;
  switch (limit.kind) {
    case 'text':
      return counted(limit.lengthMax, 'character');
    case 'bytes':
      return counted(limit.lengthMax, 'byte');
    case 'list':
      return counted(limit.countMax, 'item');
    case 'map':
      return `${counted(limit.countMax, 'key')} of ${counted(limit.keyLengthMax, 'character')}`;
    case 'setting':
      return `what \`${limit.key}\` allows`;
    case 'free form':
      return [
        counted(limit.depthMax, 'level'),
        counted(limit.valuesMax, 'value'),
        `keys of ${counted(limit.keyLengthMax, 'character')}`,
        `texts of ${counted(limit.textLengthMax, 'character')}`,
      ].join(', ');
  }
}
