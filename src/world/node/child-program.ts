/**
 * Says how to start a child process of exactly this release. An upgrade may have replaced every
 * file of the program since this process started, so nothing is read from where they were.
 */

import { lastingExecutable } from './own-program.ts';

/** A script with the text of `commands/child-process.cjs`. The whole bundle and its children have it; see `src/build.mjs`. */
declare const CHILD_PROGRAM: string;

/** The first word of a child's command line, and the name of its file in the build. */
const WORD = 'child-process';

export interface ChildProgram {
  readonly file: string;
  readonly args: readonly string[];
  /** For its standard input. */
  readonly input: string;
}

export function childProgram(kind: string, form: 'single executable' | 'script'): ChildProgram {
  const file = lastingExecutable();
  if (form === 'single executable') return { file, args: [WORD, kind], input: '' };
  const input = builtProgram();
  return { file, args: [...(input === '' ? fromSources() : ['-']), WORD, kind], input };
}

function builtProgram(): string {
  try {
    // Named once, because the build puts the whole text in each place that names it.
    return CHILD_PROGRAM;
  } catch {
    return '';
  }
}

/** Without a build, as in tests, the child translates the sources as it loads them. */
function fromSources(): readonly string[] {
  const { createRequire } = process.getBuiltinModule('node:module');
  const { fileURLToPath, pathToFileURL } = process.getBuiltinModule('node:url');
  const here = fileURLToPath(import.meta.url);
  const loader = pathToFileURL(createRequire(here).resolve('tsx')).href;
  return ['--import', loader, here.replace(/world.node.[^/\\]+$/, 'cli/child-main.ts')];
}
