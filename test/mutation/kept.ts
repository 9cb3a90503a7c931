/** The directory in which the command keeps its work between runs. Git ignores it. */

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../support/bundle.ts';

/** The path of a file in that directory. Its parent exists afterwards. */
export function keptPath(...names: readonly string[]): string {
  const path = join(ROOT, 'test/mutation/.kept', ...names);
  mkdirSync(dirname(path), { recursive: true });
  return path;
}

export function readKept<Value>(path: string): Value | undefined {
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
}

/** A run that is stopped meanwhile leaves the earlier file, or none. */
export function keep(path: string, value: unknown): void {
  writeFileSync(`${path}.part`, JSON.stringify(value));
  renameSync(`${path}.part`, path);
}

export function digest(...parts: readonly (string | number)[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 12);
}

export function textOf(file: string): string {
  return readFileSync(join(ROOT, file), 'utf8');
}
