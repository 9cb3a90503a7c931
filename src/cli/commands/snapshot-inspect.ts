/** `snapshot inspect`: what a snapshot file contains, by type and by key. */

import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import { DirEntry } from '../../model/kv/kv.ts';
import type { ArchiveMeta } from '../../state/fsm/archive/meta.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { type RecordCount, RecordCounter } from '../../state/fsm/inspect.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import type { Disk } from '../../world/world.ts';
import { type Command, CommandError } from '../command.ts';
import { jsonForm } from '../json-output.ts';
import { byteSize, fileArgument, reading } from '../snapshot-file.ts';

/** Number of spaces between the columns. */
const PADDING = 6;
const FORMATS = ['pretty', 'json'];

export function snapshotInspectCommand(disk: Disk): Command {
  return {
    path: ['snapshot', 'inspect'],
    does: 'reads',
    synopsis: 'Shows what a snapshot file holds',
    examples: ['backup.snap'],
    parameters: 'FILE',
    flags: [
      {
        name: 'format',
        kind: 'string',
        help: 'Output format: pretty or json.',
        fallback: 'pretty',
      },
      {
        name: 'kvdetails',
        kind: 'bool',
        help: 'Also count the keys, grouped by the beginning of their path.',
      },
      {
        name: 'kvdepth',
        kind: 'int',
        help: 'With -kvdetails: number of path segments to group keys by.',
        fallback: '2',
      },
      { name: 'kvfilter', kind: 'string', help: 'Count only keys that begin with this.' },
    ],
    json: jsonForm('One object.', {
      Meta: 'The ID, Size, Index, Term and Version of the snapshot.',
      Stats: 'For each type of record, its Name, Count and Sum of bytes.',
      StatsKV: 'With -kvdetails: the same for each group of keys.',
      TotalSize: 'Bytes of all records.',
      TotalSizeKV: 'With -kvdetails: bytes of the counted keys.',
    }),
    async run(flags, terminal) {
      const format = flags.string('format') ?? 'pretty';
      if (!FORMATS.includes(format)) {
        throw new CommandError(
          `Error outputting enhanced snapshot data: Unknown format: ${format}`,
        );
      }
      const keys = new KeyCounter(flags.int('kvdepth') ?? 2, flags.string('kvfilter') ?? '');
      const withKeys = flags.bool('kvdetails');
      return reading(disk, fileArgument(flags), async (pieces) => {
        try {
          const counter = new RecordCounter((name, record, size) => {
            if (withKeys && name === 'KVS') keys.add(decode(DirEntry, record).Key, size);
          });
          const meta = await readArchive(pieces, (piece) => counter.add(piece));
          const found = { meta, types: counter.finish(), bytes: counter.bytes, keys };
          terminal.out(`${format === 'json' ? jsonOf(found) : textOfAll(found)}\n`);
          return 0;
        } catch (error) {
          terminal.err(`Error reading snapshot: ${textOf(error)}\n`);
          return 2;
        }
      });
    },
  };
}

interface Found {
  readonly meta: ArchiveMeta;
  readonly types: readonly RecordCount[];
  readonly bytes: number;
  readonly keys: KeyCounter;
}

/** Counts keys and their bytes by the first parts of their names. */
class KeyCounter {
  bytes = 0;
  readonly #depth: number;
  readonly #start: string;
  readonly #counts = new Map<string, { count: number; size: number }>();

  constructor(depth: number, start: string) {
    this.#depth = depth;
    this.#start = start;
  }

  add(key: string, size: number): void {
    if (!key.startsWith(this.#start)) return;
    const name = key.split('/').slice(0, this.#depth).join('/');
    const counted = this.#counts.get(name) ?? { count: 0, size: 0 };
    this.#counts.set(name, { count: counted.count + 1, size: counted.size + size });
    this.bytes += size;
  }

  /** Largest first, then by name. */
  get counts(): readonly RecordCount[] {
    return [...this.#counts]
      .map(([name, { count, size }]) => ({ name, count, size }))
      .sort((a, b) => b.size - a.size || (a.name < b.name ? -1 : 1));
  }
}

/** As in Consul 1.16. */
function jsonOf({ meta, types, bytes, keys }: Found): string {
  const { ID, Size, Index, Term, Version } = meta;
  const shown = (counts: readonly RecordCount[]) =>
    counts.map(({ name, count, size }) => ({ Name: name, Sum: size, Count: count }));
  const all = {
    Meta: { ID, Size, Index, Term, Version },
    Stats: shown(types),
    StatsKV: keys.bytes === 0 ? null : shown(keys.counts),
    TotalSize: bytes,
    TotalSizeKV: keys.bytes,
  };
  return JSON.stringify(all, null, 3);
}

function textOfAll({ meta, types, bytes, keys }: Found): string {
  const facts = [
    ['ID', meta.ID],
    ['Size', meta.Size],
    ['Index', meta.Index],
    ['Term', meta.Term],
    ['Version', meta.Version],
  ].map(([name, value]) => `${String(name).padEnd('Version'.length + PADDING)}${value}`);
  const tables = [
    ...table('Type', types, bytes),
    ...(keys.bytes === 0 ? [] : ['', ...table('Key Name', keys.counts, keys.bytes)]),
  ];
  return [...facts, '', '', ...tables].join('\n');
}

function table(title: string, counts: readonly RecordCount[], bytes: number): readonly string[] {
  const rows = counts.map(({ name, count, size }) => [printable(name), count, byteSize(size)]);
  const rule = ['----', '----', '----'];
  const lines = [[title, 'Count', 'Size'], rule, ...rows, rule];
  const widths = [0, 1, 2].map(
    (column) => Math.max(...lines.map((row) => String(row[column]).length)) + PADDING,
  );
  const line = (cells: readonly unknown[]): string =>
    ` ${cells.map((cell, column) => String(cell).padEnd(widths[column] ?? 0)).join('')}`;
  return [...lines.map(line), line(['Total', '', byteSize(bytes)]).trimEnd()];
}
