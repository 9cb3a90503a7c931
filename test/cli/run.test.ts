/** Goal: a mistyped command prints a hint, `-h` prints help, and exit codes equal Consul's. */

import { expect, it } from 'vitest';
import { printableLines } from '../../src/base/text/printable.ts';
import { withColours } from '../../src/cli/colours.ts';
import { type Command, CommandError } from '../../src/cli/command.ts';
import { completionCommand } from '../../src/cli/commands/completion.ts';
import { completionRequest, completions } from '../../src/cli/completion.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryTerminal, runLine } from '../support/agents/terminal.ts';
import { createFolderDisk } from '../support/world/folder-disk.ts';

const command = (words: string): Command => ({
  path: words.split(' '),
  does: 'acts',
  undo: { needless: 'it is a test' },
  json: 'prints one value',
  synopsis: `Does ${words}`,
  examples: [],
  parameters: '',
  flags: [{ name: 'detailed', kind: 'bool', help: 'More.' }],
  run: async () => 0,
});
const COMMANDS: readonly Command[] = [
  { ...command('members'), group: 'Federation' },
  { ...command('kv get'), group: 'Data' },
  command('kv put'),
  { ...command('operator raft list-peers'), group: 'Operate' },
];
const run = (line: string) => runLine(COMMANDS, line, {});

it.each([
  ['kv', 1, 'stderr'],
  ['kv -h', 0, 'stdout'],
  ['operator -help', 0, 'stdout'],
  ['operator raft', 1, 'stderr'],
  ['help kv', 0, 'stdout'],
] as const)('%j lists its commands', async (line, exit, stream) => {
  const seen = await run(line);
  expect(seen.exit).toBe(exit);
  expect(seen[stream]).toMatch(/^Usage: consul.* <command>.*\n\nCommands:\n {4}\w/);
  expect(seen[stream === 'stdout' ? 'stderr' : 'stdout']).toBe('');
});

it.each([
  ['--help', 0, 'stdout'],
  ['', 127, 'stderr'],
] as const)('%j lists the first words by subject', async (line, exit, stream) => {
  const seen = await run(line);
  expect(seen.exit).toBe(exit);
  expect(seen[stream]).toMatch(/^Usage: consul <command>.*\n\nEveryday commands:\n/);
  expect(seen[stream]).toMatch(
    /All commands:\n +Federation +members\n +Data +kv\n +Operate +operator\n/,
  );
  expect(seen[stream === 'stdout' ? 'stderr' : 'stdout']).toBe('');
});

it('lists the subcommands of a command that also runs by itself', async () => {
  const commands = [command('people'), command('people invite'), command('members')];
  const help = async (line: string) => (await runLine(commands, line, {})).stdout;
  expect(await help('people -h')).toMatch(/\nSubcommands:\n\n {2}consul people invite +Does/);
  expect(await help('people invite -h')).not.toContain('Subcommands');
  expect(await help('members -h')).not.toContain('Subcommands');
});

it('takes `help COMMAND` for `COMMAND -h`', async () => {
  expect(await run('help kv get')).toEqual(await run('kv get -h'));
});

it.each([
  ['memebrs', 127, 'Did you mean: consul members'],
  ['kv gte', 1, 'Did you mean: consul kv get'],
  ['operator raft list-peer', 1, 'Did you mean: consul operator raft list-peers'],
  ['members -detaled', 1, 'Did you mean: -detailed'],
])('%j gets a hint', async (line, exit, hint) => {
  const seen = await run(line);
  expect(seen.exit).toBe(exit);
  expect(seen.stderr.split('\n')[1]).toBe(hint);
});

it('gives no hint without a similar command', async () => {
  expect((await run('frobnicate')).stderr).not.toContain('Did you mean');
});

const LOADERS = [
  { words: ['members'], load: async () => COMMANDS.slice(0, 1) },
  { words: ['kv'], load: async () => COMMANDS.slice(1, 3) },
  { words: ['operator'], load: async () => COMMANDS.slice(3) },
];

it.each([
  ['mobius ', ['kv', 'members', 'operator']],
  ['mobius m', ['members']],
  ['mobius kv ', ['get', 'put']],
  ['mobius operator raft l', ['list-peers']],
  ['mobius kv get -d', ['-detailed']],
  ['mobius kv get ', []],
  ['mobius nothing ', []],
])('completes %j', async (line, words) => {
  const request = completionRequest({ COMP_LINE: `${line} rest`, COMP_POINT: `${line.length}` });
  expect(await completions(LOADERS, request as never)).toEqual(words);
});

it('adds the completion to the settings of a shell once, and removes it again', async () => {
  const disk = await createFolderDisk();
  const { folder: HOME } = disk;
  const change = (flag: string) =>
    runLine([completionCommand(disk, ['mobius'])], flag, { HOME }).then(({ exit }) => exit);
  expect(await change('-autocomplete-install')).toBe(1);
  await disk.writeFileAtomic('.bashrc', Buffer.from('alias ll="ls -l"'));
  const settings = async () => Buffer.from(await disk.readFile('.bashrc')).toString();
  for (const _ of [1, 2]) expect(await change('-autocomplete-install')).toBe(0);
  expect(await settings()).toBe('alias ll="ls -l"\ncomplete -o default -C \'mobius\' mobius\n');
  await change('-autocomplete-uninstall');
  expect(await settings()).toBe('alias ll="ls -l"\n');
  await disk.destroy();
});

it('prints errors in red on a terminal, and escapes terminal commands in names', async () => {
  const refusing = {
    ...command('fail'),
    run: () => Promise.reject(new CommandError('no\u001b[2J')),
  };
  const terminal = { ...createMemoryTerminal(), colours: true };
  await runCommandLine('consul', [refusing], ['fail'], terminal);
  expect(withColours(printableLines(terminal.stderr()))).toBe('\u001b[31mno\\u001b[2J\u001b[39m\n');
  expect((await runLine([refusing], 'fail', {})).stderr).toBe('no\u001b[2J');
});
