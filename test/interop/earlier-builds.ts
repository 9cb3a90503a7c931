// Builds earlier releases from the history of this repository, with the packages that it has now.
// Each test names the release that it needs, since it relies on what that one has or lacks.

import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { INSTALLED, type Peer } from './peers/find.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

const RELEASE_0_2_0 = '55689c09';
/** It adds fleets, and is the last release that is too old to run beside this one. */
export const RELEASE_1_0_0 = '880420d7';
/** Release 1.1.0. A federation of it is upgraded host by host. */
export const LAST_RELEASE = 'fdc0ba8a';
/**
 * The commits of the releases. The first has no `start`, the third adds backups and spokes, and the fourth
 * sites, the history and recordings.
 */
export const RELEASES = [
  '449ac89',
  '58d3023a',
  '18dcdde0',
  'dff5078a',
  RELEASE_0_2_0,
  RELEASE_1_0_0,
  LAST_RELEASE,
] as const;
type Build = (typeof RELEASES)[number];

/** The program of a release. It is missing only in a clone that lacks the commit. */
export function earlierMobiusPeer(commit: Build): Peer {
  const { status } = spawnSync('git', ['cat-file', '-e', commit], { cwd: ROOT });
  return status === 0 ? { path: programOf(commit) } : { missing: `this clone lacks ${commit}` };
}

/** The path of the program of a release, which is built when it is first needed. */
export function programOf(commit: Build): string {
  const dist = join(INSTALLED, `mobius-${commit}`, 'dist');
  if (!existsSync(dist)) build(commit, dist);
  return join(dist, 'main.js');
}

function build(commit: Build, dist: string): void {
  mkdirSync(join(dist, '..'), { recursive: true });
  const tree = mkdtempSync(`${dist}-sources-`);
  try {
    const archive = join(tree, 'sources.tar');
    execFileSync('git', ['archive', `--output=${archive}`, commit, '--', ':!test'], { cwd: ROOT });
    execFileSync('tar', ['-xf', archive], { cwd: tree });
    symlinkSync(join(ROOT, 'node_modules'), join(tree, 'node_modules'));
    execFileSync(process.execPath, ['src/build.mjs'], { cwd: tree });
    chmodSync(join(tree, 'dist/main.js'), 0o755);
    // Another run may have built the same release meanwhile.
    if (existsSync(dist)) return;
    renameSync(join(tree, 'package.json'), join(dist, '../package.json'));
    renameSync(join(tree, 'dist'), dist);
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}
