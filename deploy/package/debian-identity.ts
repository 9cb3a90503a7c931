/** The version and the maintainer of the Debian package. */

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { MOBIUS_VERSION } from '../../src/base/version.ts';
import { ROOT } from './executable.ts';

export interface DebianIdentity {
  readonly version: string;
  readonly maintainer: string;
}

/** Debian requires the field. No address below `.invalid` exists (RFC 2606). */
const NO_MAINTAINER = 'No maintainer <none@mobius.invalid>';

/**
 * Such as `0.1.0+20261229.150119.1cf52fcf`. With the release alone, apt could take a later build for
 * the one that is installed, and leave that in place.
 */
export function debianVersion(): string {
  if (!existsSync(join(ROOT, '.git'))) return MOBIUS_VERSION;
  const args = ['log', '-1', '--abbrev=8', '--date=format-local:%Y%m%d.%H%M%S', '--format=%cd.%h'];
  const env = { ...process.env, TZ: 'UTC' };
  const commit = spawnSync('git', args, { cwd: ROOT, env, encoding: 'utf8' }).stdout?.trim() ?? '';
  return /^[\da-f.]+$/.test(commit) ? `${MOBIUS_VERSION}+${commit}` : MOBIUS_VERSION;
}

/** Without `named`, it takes the variables of Debian's own tools. Throws if it is malformed. */
export function maintainerOf(named: string | undefined): string {
  const { DEBFULLNAME: name = '', DEBEMAIL: address = '' } = process.env;
  if (named === undefined && address === '') return NO_MAINTAINER;
  const who = named ?? (address.includes('<') ? address : `${name} <${address}>`);
  if (/^[^\s<>][^<>\p{Cc}]* <[^\s<>@]+@[^\s<>@]+>$/u.test(who)) return who;
  throw new Error(
    `${JSON.stringify(who)} is no maintainer. Add --maintainer 'NAME <ADDRESS>', or set both DEBFULLNAME and DEBEMAIL.`,
  );
}
