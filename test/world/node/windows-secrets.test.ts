import { expect, test } from 'vitest';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { withSecretWarnings } from '../../../src/world/node/windows-secrets.ts';

test('each directory that gets a private file is named once, and no other', async () => {
  const warnings: string[] = [];
  const disk = withSecretWarnings(createMemoryDisk(), (text) => warnings.push(text));
  for (const directory of ['/public', '/keys', '/snapshots']) await disk.makeDirectory(directory);
  const content = Buffer.from('text');
  await disk.writeFileAtomic('/public/ca.pem', content, 0o644);
  await (await disk.open('/public/ca.pem', 'read')).close();
  await disk.writeFileAtomic('/keys/ca-key.pem', content, 0o600);
  await disk.writeFileAtomic('/keys/token', content);
  await (await disk.open('/snapshots/one', 'exclusive')).close();
  expect(warnings.map((text) => /may read (\S+) can/.exec(text)?.[1])).toEqual([
    '/keys',
    '/snapshots',
  ]);
});
