/** Writes the tables of docs/reference/limits.md. */

import type { Codec } from '../../wire/msgpack/codec.ts';
import { ENTRY_RECORDS } from '../config-entry/kinds.ts';
import { type LimitedField, limitedFields, pathText } from './fields.ts';
import { STORED_RECORDS } from './stored-records.ts';

const TABLES = /(<!-- limits -->)[\s\S]*(<!-- \/limits -->)/;

export function withLimitTables(page: string): string {
  const sections = Array.from(STORED_RECORDS, ([name, record]) =>
    [`### ${headingOf(name)}`, '', '| At most | Fields |', '| --- | --- |', ...rows(record)].join(
      '\n',
    ),
  );
  return page.replace(TABLES, (_, begin, end) => [begin, ...sections, end].join('\n\n'));
}

function headingOf(name: string): string {
  if (ENTRY_RECORDS.has(name)) return `Config entry \`${name}\``;
  return `${name.charAt(0).toUpperCase()}${name.slice(1)}`;
}

/** One row for each limit, with all fields that have it. */
function rows(record: Codec<unknown>): readonly string[] {
  const byWords = new Map<string, string[]>();
  for (const field of limitedFields(record)) {
    const words = wordsOf(field);
    byWords.set(words, [...(byWords.get(words) ?? []), `\`${pathText(field.path)}\``]);
  }
  return Array.from(byWords, ([words, paths]) => `| ${words} | ${paths.join(', ')} |`);
}

function wordsOf(field: LimitedField): string {
  if ('like' in field) return `as in \`${pathText(field.like)}\``;
  const { limit } = field;
  switch (limit.kind) {
    case 'text':
      return counted(limit.lengthMax, 'characters');
    case 'bytes':
      return counted(limit.lengthMax, 'bytes');
    case 'list':
      return counted(limit.countMax, 'items');
    case 'map':
      return `${counted(limit.countMax, 'keys')} of ${counted(limit.keyLengthMax, 'characters')}`;
    case 'setting':
      return `what \`${limit.key}\` allows`;
    case 'free form':
      return [
        counted(limit.depthMax, 'levels'),
        counted(limit.valuesMax, 'values'),
        `keys of ${counted(limit.keyLengthMax, 'characters')}`,
        `texts of ${counted(limit.textLengthMax, 'characters')}`,
      ].join(', ');
  }
}

function counted(count: number, unit: string): string {
  return `${count.toLocaleString('en-US')} ${unit}`;
}
