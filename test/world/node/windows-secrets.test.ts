import { expect, test } from 'vitest';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { withPrivateFiles } from '../../../src/world/node/windows-secrets.ts';

const content = Buffer.from('text');

test('a private file is restricted while it is empty, and a public one never', async () => {
  const plain = createMemoryDisk();
  const sizes: [string, number][] = [];
  const disk = withPrivateFiles(plain, async (path) => {
    sizes.push([path, (await plain.readFile(path)).length]);
  });
  await disk.makeDirectory('/keys');
  await disk.writeFileAtomic('/keys/ca.pem', content, 0o644);
  await (await disk.open('/keys/ca.pem', 'read')).close();
  await disk.writeFileAtomic('/keys/ca-key.pem', content, 0o600);
  await disk.writeFileAtomic('/keys/token', content);
  await (await disk.open('/keys/snap', 'exclusive')).close();
  expect(sizes).toEqual([
    ['/keys/ca-key.pem.unfinished', 0],
    ['/keys/token.unfinished', 0],
    ['/keys/snap', 0],
  ]);
  expect(await disk.list('/keys')).toEqual(['ca-key.pem', 'ca.pem', 'snap', 'token']);
  expect(Buffer.from(await disk.readFile('/keys/token'))).toEqual(content);
});

test('a secret that cannot be kept private is not written', async () => {
  const disk = withPrivateFiles(createMemoryDisk(), () => Promise.reject(new Error('no lists')));
  await disk.makeDirectory('/stick');
  await expect(disk.writeFileAtomic('/stick/key', content)).rejects.toThrow(
    'cannot be made private',
  );
  await expect(disk.open('/stick/snap', 'exclusive')).rejects.toThrow('no lists');
  expect(await disk.list('/stick')).toEqual([]);
});
