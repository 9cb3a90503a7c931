/** Goal: a file's new name is made durable wherever the system allows it, and is written where not. */

import * as files from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { diskOver } from '../../../src/world/node/disk.ts';

/** Writes a file on a disk that refuses as Windows does: it syncs nothing that is open for reading. */
async function writeOn(platform: NodeJS.Platform): Promise<string> {
  const folder = await files.mkdtemp(`${tmpdir()}/mobius-sync-`);
  const real = process.platform;
  Object.defineProperty(process, 'platform', { value: platform });
  onTestFinished(async () => {
    Object.defineProperty(process, 'platform', { value: real });
    await files.rm(folder, { recursive: true });
  });
  const refuse = () => Promise.reject(Object.assign(new Error('fsync'), { code: 'EPERM' }));
  const disk = diskOver({
    ...files,
    open: async (...given) => {
      const handle = await files.open(...given);
      return given[1] === 'r' ? Object.assign(handle, { sync: refuse }) : handle;
    },
  });
  await disk.writeFileAtomic(`${folder}/key.pem`, Buffer.from('a key'));
  return files.readFile(`${folder}/key.pem`, 'utf8');
}

it('writes a file where the platform is Windows, without a sync of its directory', async () => {
  expect(await writeOn('win32')).toBe('a key');
});

it('reports the same refusal on Linux, where it is a fault', async () => {
  await expect(writeOn('linux')).rejects.toMatchObject({ code: 'EPERM' });
});
