// The tests of hung mounts prove nothing unless the mount really hangs.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hangingMount, lacksHungMounts } from '../hung-mount.ts';
import { pause, startCommand, temporaryFolder } from '../program.ts';

describe.skipIf(lacksHungMounts('a hung mount'))('a hung mount', () => {
  test('holds a write until it is resumed', { timeout: 90_000 }, async () => {
    const folder = temporaryFolder();
    const path = join(folder.path, 'share');
    const mount = await hangingMount(path);
    onTestFinished(() => mount.close().then(folder.remove));
    await mount.hang();
    const [program, ...args] = mount.enter;
    const { ended } = startCommand(program, [...args, 'sh', '-c', 'echo one >"$0/file"', path]);
    // The write must not end in this time.
    expect(await Promise.race([ended, pause(300)])).toBeUndefined();
    mount.resume();
    expect((await ended).code).toBe(0);
    expect(readFileSync(join(mount.files, 'file'), 'utf8')).toBe('one\n');
  });
});
