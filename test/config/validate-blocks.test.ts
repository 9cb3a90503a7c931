/** Goal: `validate` names the line of a mistake that a merge or a wiki has made, and that still parses. */

import { expect, it, onTestFinished } from 'vitest';
import { validateCommand } from '../../src/cli/commands/validate.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';
import { createFolderDisk } from '../support/world/folder-disk.ts';

async function validate(name: string, ...lines: readonly string[]) {
  const disk = await createFolderDisk();
  onTestFinished(() => disk.destroy());
  await disk.writeFileAtomic(name, Buffer.from(lines.join('\n')));
  const command = validateCommand({ ...createNodeWorld(), disk }, 'host1');
  const terminal = createMemoryTerminal();
  const exit = await runCommandLine('mobius', [command], ['validate', name], terminal);
  return { exit, stderr: terminal.stderr() };
}

it('warns of a field that a block of a host has twice', async () => {
  const settings = 'data_dir = "data", bind_addr = "127.0.0.1"';
  const block = ['reach "db.hq" {', 'as = "till"', 'port = 15432', 'port = 15433', '}'];
  expect(await validate('host.hcl', settings, ...block)).toEqual({
    exit: 0,
    stderr: expect.stringContaining('host.hcl:5:1: port is given twice'),
  });
});

it('refuses two prefixes of a fleet that typographic quotes have joined', async () => {
  const group = ['group "shops" {', 'sites = ["shop-1"]', 'keys = ["prices/”, “menus/"]', '}'];
  expect(await validate('fleet.hcl', 'hub = "hq"', ...group)).toEqual({
    exit: 1,
    stderr: expect.stringMatching(/fleet\.hcl:4:.* straight double quotes/),
  });
});
