import type { PageFiles } from './files.ts';

export interface BuiltFiles extends PageFiles {
  /** The files that the first view needs. */
  readonly first: readonly string[];
  /** Paths of all sources, with those of packages. */
  readonly inputs: readonly string[];
}

export function buildFiles(): Promise<BuiltFiles>;
