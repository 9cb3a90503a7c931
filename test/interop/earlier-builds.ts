// Builds earlier releases from the history of this repository, with the packages that it has now.

import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

/** The commits of the releases. The first has no `start`, the third adds backups and spokes, and the last sites. */
export const RELEASES = ['449ac89', '58d3023a', '18dcdde0', 'dff5078a'] as const;

/** Returns the path of the program, which is built below `folder`. */
export function buildRelease(commit: string, folder: string): string {
  const [tree, archive] = [join(folder, commit), join(folder, `${commit}.tar`)];
  mkdirSync(tree, { recursive: true });
  execFileSync('git', ['archive', `--output=${archive}`, commit, '--', ':!test'], { cwd: ROOT });
  execFileSync('tar', ['-xf', archive], { cwd: tree });
  symlinkSync(join(ROOT, 'node_modules'), join(tree, 'node_modules'));
  execFileSync(process.execPath, ['src/build.mjs'], { cwd: tree });
  return join(tree, 'dist/main.js');
}
