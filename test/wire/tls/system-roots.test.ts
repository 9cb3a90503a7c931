/** HTTPS checks trust the CAs of the host, or those in environment variables instead, as in Go. */

import { expect, it } from 'vitest';
import { type RootsEnvironment, readSystemRoots } from '../../../src/wire/tls/system-roots.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';

const pem = (name: string): string => `-----BEGIN CERTIFICATE-----\n${name}\n`;

async function roots(environment: RootsEnvironment): Promise<readonly string[]> {
  const disk = createMemoryDisk();
  const files: Readonly<Record<string, string>> = {
    '/etc/ssl/cert.pem': pem('host'),
    '/own/ca.pem': pem('own'),
    '/own/readme.txt': 'no certificate',
    '/more/one.pem': pem('one'),
  };
  for (const [path, text] of Object.entries(files)) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf('/')));
    await disk.writeFileAtomic(path, Buffer.from(text));
  }
  return (await readSystemRoots(disk, environment)).map((text) => text.split('\n')[1] ?? '');
}

it.each<[string, RootsEnvironment, readonly string[]]>([
  ['nothing is named', {}, ['host']],
  ['a file is named', { SSL_CERT_FILE: '/own/ca.pem' }, ['own']],
  ['the named file is missing', { SSL_CERT_FILE: '/own/none.pem' }, []],
  ['folders are named', { SSL_CERT_DIR: '/own:/none:/more' }, ['host', 'own', 'one']],
  ['both are named', { SSL_CERT_FILE: '/own/ca.pem', SSL_CERT_DIR: '/more' }, ['own', 'one']],
])('when %s', async (_, environment, expected) => {
  expect(await roots(environment)).toEqual(expected);
});
