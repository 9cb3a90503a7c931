/** The root CAs that this host trusts: those of its distribution, or of the user's environment. */

import { env } from 'node:process';
import type { Disk } from '../../world/world.ts';

/** Files in which distributions keep all roots. The first one that exists is used (Go's order). */
const FILES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/**
 * The variables of OpenSSL and Go: one file that replaces the default files, and additional
 * folders, separated by `:`.
 */
export interface RootsEnvironment {
  readonly SSL_CERT_FILE?: string | undefined;
  readonly SSL_CERT_DIR?: string | undefined;
}

type RootsDisk = Pick<Disk, 'exists' | 'readFile' | 'list'>;

/** PEM texts; empty when the host has none. */
export async function readSystemRoots(
  disk: RootsDisk,
  { SSL_CERT_FILE: file = '', SSL_CERT_DIR: folders = '' }: RootsEnvironment = env,
): Promise<readonly string[]> {
  const roots: string[] = [];
  for (const path of file === '' ? FILES : [file]) {
    if (!(await disk.exists(path))) continue;
    roots.push(await readText(disk, path));
    break;
  }
  for (const folder of folders.split(':').filter((name) => name !== '')) {
    // Skips entries that are not files or cannot be read, and folders that do not exist.
    const names = await disk.list(folder).catch(() => []);
    const texts = names.map((name) => readText(disk, `${folder}/${name}`).catch(() => ''));
    roots.push(...(await Promise.all(texts)).filter((text) => text.includes('BEGIN CERTIFICATE')));
  }
  return roots;
}

async function readText(disk: RootsDisk, path: string): Promise<string> {
  return Buffer.from(await disk.readFile(path)).toString('latin1');
}
