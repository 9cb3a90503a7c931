import { expect, it, onTestFinished } from 'vitest';
import { validateCommand } from '../../src/cli/commands/validate.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';
import { createFolderDisk } from '../support/world/folder-disk.ts';

it.each(['', '\ufeff\r\n'])('names an empty file, unless others complete it: %j', async (text) => {
  const disk = await createFolderDisk();
  onTestFinished(() => disk.destroy());
  const settings = 'data_dir = "data"\nbind_addr = "127.0.0.1"\n';
  await disk.writeFileAtomic('empty.hcl', Buffer.from(text));
  await disk.writeFileAtomic('good.hcl', Buffer.from(settings));
  const command = validateCommand({ ...createNodeWorld(), disk }, 'host1');
  const terminal = createMemoryTerminal();
  const validate = (...paths: string[]) =>
    runCommandLine('mobius', [command], ['validate', ...paths], terminal);
  expect(await validate('empty.hcl')).toBe(1);
  expect(terminal.stderr()).toContain('empty.hcl is empty.');
  expect(await validate('empty.hcl', 'good.hcl')).toBe(0);
});
