/**
 * What the data directories of `soak-federation` hold. A log grows to its limit and then drops its oldest
 * file, so it is held to that limit. All other files must level off.
 */

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { SEGMENT_BYTES_MAX } from '../../../actors/raft/log-store.ts';
import { LOG_MIB, type SoakedNode } from './nodes.ts';

const MIB = 2 ** 20;

/** The limit of each log on one node, in bytes. Raft drops a full segment after the next snapshot. */
const LIMITS = new Map([
  ['raft/wal/', 2 * SEGMENT_BYTES_MAX],
  ['history/', LOG_MIB * MIB],
  ['recorder/', LOG_MIB * MIB],
  ['calls/', LOG_MIB * MIB],
]);

const logOf = (file: string) => LIMITS.keys().find((log) => file.startsWith(log));

/** The size of each file, by its path in the data directory. */
function readSizes({ host }: SoakedNode): ReadonlyMap<string, number> {
  const directory = join(host.folder, 'mobius-data');
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
    // A file may be replaced meanwhile.
    const found = statSync(join(directory, name), { throwIfNoEntry: false });
    return found?.isFile() ? [[name, found.size] as const] : [];
  });
  return new Map(files);
}

function bytesOf(sizes: ReadonlyMap<string, number>, log: string | undefined): number {
  return sizes.entries().reduce((all, [file, size]) => all + (logOf(file) === log ? size : 0), 0);
}

/** Copies of the store are counted, since their size follows that of the records, which has its own figures. */
export function readOtherFiles(node: SoakedNode): { copies: number; otherKib: number } {
  const sizes = [...readSizes(node)];
  const others = new Map(sizes.filter(([file]) => !/^(raft\/snapshots|backups)\//.test(file)));
  return { copies: sizes.length - others.size, otherKib: bytesOf(others, undefined) / 1024 };
}

/** Keeps the peak of each log, and how often it has shrunk, for each kind of node. */
export class LogWatch {
  readonly #last = new Map<string, number>();
  readonly #seen = new Map<string, { limit: number; peak: number; shrinks: number }>();

  look(node: SoakedNode): void {
    const sizes = readSizes(node);
    for (const [log, limit] of LIMITS) {
      const bytes = bytesOf(sizes, log);
      const seen = this.#seen.getOrInsert(`${node.kind}: ${log}`, { limit, peak: 0, shrinks: 0 });
      seen.peak = Math.max(seen.peak, bytes);
      if (bytes < (this.#last.get(node.name + log) ?? 0)) seen.shrinks += 1;
      this.#last.set(node.name + log, bytes);
    }
  }

  /** Prints a table, and returns the logs that have passed their limits. */
  report(): readonly string[] {
    console.log('\n| Log | Peak on one node, MiB | Limit | Times that it shrank |');
    console.log('| --- | ---: | ---: | ---: |');
    for (const [title, { limit, peak, shrinks }] of this.#seen)
      console.log(`| ${title} | ${(peak / MIB).toFixed(2)} | ${limit / MIB} | ${shrinks} |`);
    return [...this.#seen].filter(([, { limit, peak }]) => peak > limit).map(([title]) => title);
  }
}
