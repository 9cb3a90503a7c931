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

export const RELEASE_0_2_0 = '55689c09';
/** It adds fleets, and is the last release whose leaders carry all calls of untrusted sites. */
export const RELEASE_1_0_0 = '880420d7';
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
] as const;
/** The last build without `federation explain`. Unlike the first release, it serves a unix socket. */
export const BEFORE_EXPLAIN = '8480e940';
type Build = (typeof RELEASES)[number] | typeof BEFORE_EXPLAIN;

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
