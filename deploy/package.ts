/**
 * `npm run package -- --node PATH [--target PATH] [OPTIONS]` builds mobius as one executable for
 * Linux, and packs it as a tarball and as a Debian package. docs/start/install.md explains it.
 *
 *     --node PATH      `bin/node` of Node 26 for this machine, in an unpacked download with its LICENSE
 *     --target PATH    the same of another architecture, to build for that one
 *     --out DIRECTORY  where the files go (default: dist/packages)
 *     --maintainer WHO `NAME <ADDRESS>` for the Debian package (default: DEBFULLNAME and DEBEMAIL)
 */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { textOf } from '../src/base/errors/text.ts';
import { MOBIUS_VERSION } from '../src/base/version.ts';
import { writeDebianPackage, writeTarball } from './package/archives.ts';
import { contentsOf, licencesOf } from './package/contents.ts';
import { debianVersion, maintainerOf } from './package/debian-identity.ts';
import { buildExecutable, DIST } from './package/executable.ts';
import { builderAt, targetAt } from './package/node-binary.ts';

const CHECKSUMS = 'SHA256SUMS';

/** Covers all files in the directory, so that builds for two architectures share one list. */
function writeChecksums(out: string): void {
  const names = readdirSync(out).filter((name) => name.startsWith('mobius'));
  const lineOf = (name: string): string =>
    `${createHash('sha256')
      .update(readFileSync(join(out, name)))
      .digest('hex')}  ${name}\n`;
  writeFileSync(join(out, CHECKSUMS), names.sort().map(lineOf).join(''));
}

async function buildPackages(work: string): Promise<void> {
  const { values } = parseArgs({
    options: {
      node: { type: 'string' },
      target: { type: 'string' },
      maintainer: { type: 'string' },
      out: { type: 'string', default: join(DIST, 'packages') },
    },
  });
  if (values.node === undefined) {
    throw new Error('Name the binary of Node 26 to build with: npm run package -- --node PATH');
  }
  const identity = { version: debianVersion(), maintainer: maintainerOf(values.maintainer) };
  const builder = builderAt(resolve(values.node));
  const target = values.target === undefined ? builder : targetAt(resolve(values.target), builder);
  const out = resolve(values.out);
  mkdirSync(out, { recursive: true });
  const name = `mobius-${MOBIUS_VERSION}-linux-${target.architecture}`;
  const executable = join(out, name);
  await buildExecutable({ builder, target, work, file: executable });
  const manPage = execFileSync(process.execPath, [join(DIST, 'main.js'), 'help', '-man'], {
    encoding: 'utf8',
  });
  const release = {
    executable,
    manPage,
    identity,
    licences: licencesOf(target),
    contents: contentsOf(builder),
  };
  writeFileSync(`${executable}.cdx.json`, release.contents);
  const archives = [
    writeTarball(release, work, `${executable}.tar.gz`),
    writeDebianPackage(release, target.architecture, work, out),
  ];
  writeChecksums(out);
  for (const file of [executable, `${executable}.cdx.json`, ...archives, join(out, CHECKSUMS)]) {
    process.stdout.write(`Wrote ${file}\n`);
  }
}

process.umask(0o022);
const work = mkdtempSync(join(tmpdir(), 'mobius-package-'));
try {
  await buildPackages(work);
} catch (error) {
  process.stderr.write(`${textOf(error)}\n`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true });
}
