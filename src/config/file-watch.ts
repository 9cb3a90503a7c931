/** Detects changes of configuration and certificate files (`auto_reload_config`). */

import { createHash } from 'node:crypto';
import { readCaPath } from '../world/regular-files.ts';
import type { Clock, Disk } from '../world/world.ts';

/** Consul's interval. */
const PAUSE_MS = 1_000;

export interface FileWatch {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Files and folders. */
  readonly paths: readonly string[];
  /** Paths of certificate authorities, whose subdirectories count too. */
  readonly trees?: readonly string[];
  /** Called once per change, after two equal readings in a row, so that no file is half written. */
  readonly changed: () => void;
}

/** Polls the files until the returned function is called. */
export function watchFiles({ disk, clock, paths, trees = [], changed }: FileWatch): () => void {
  let known: string | undefined;
  let last: string | undefined;
  let timer: ReturnType<Clock['setTimeout']> | undefined;
  let stopped = false;
  const look = async (): Promise<void> => {
    const seen = await fingerprint(disk, paths, trees);
    if (stopped) return;
    const settled = seen === last;
    last = seen;
    if (known === undefined) known = seen;
    else if (settled && seen !== known) {
      known = seen;
      changed();
    }
    timer = clock.setTimeout(() => void look(), PAUSE_MS);
  };
  void look();
  return () => {
    stopped = true;
    if (timer !== undefined) clock.clearTimeout(timer);
  };
}

/** A hash that changes with any of the files. An unreadable file counts as missing. */
async function fingerprint(
  disk: Disk,
  paths: readonly string[],
  trees: readonly string[],
): Promise<string> {
  const hash = createHash('sha256');
  for (const path of paths) {
    const names = await disk.list(path).catch(() => undefined);
    for (const file of names?.map((name) => `${path}/${name}`) ?? [path]) {
      const content = await disk.readFile(file).catch(() => undefined);
      hash.update(`${file}\0${content?.length ?? 'missing'}\0`).update(content ?? '');
    }
  }
  for (const tree of trees) {
    for (const { path, bytes } of await readCaPath(disk, tree).catch(() => [])) {
      hash.update(`${path}\0${bytes.length}\0`).update(bytes);
    }
  }
  return hash.digest('hex');
}
