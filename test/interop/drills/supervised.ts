/** What the drills of `operator restart` have in place of a service manager and of a later release. */

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { MOBIUS_VERSION } from '../../../src/base/version.ts';
import { BUNDLE } from '../program.ts';

/** Takes Node, and the flags of `start`. The node ends with its loop, which the test may kill. */
export const SUPERVISOR_LOOP = `while :; do
  MOBIUS_SUPERVISED=true setpriv --pdeathsig KILL "$0" installed/main.js start "$@"
  [ $? = 75 ] || exit; sleep 1
done`;

/** Copies this build to `dist`, with another version in it. */
export function copyAsRelease(dist: string, version: string): void {
  cpSync(dirname(BUNDLE), dist, {
    recursive: true,
    filter: (path) => !/\.(cache|map|tar)$|packages$/.test(path),
  });
  for (const name of readdirSync(dist, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.cjs')) continue;
    const text = readFileSync(join(dist, name), 'latin1');
    writeFileSync(
      join(dist, name),
      text.replace(`MOBIUS_VERSION="${MOBIUS_VERSION}"`, `MOBIUS_VERSION="${version}"`),
    );
  }
}
