/** Goal: flags may follow arguments, and every line that had a meaning without that keeps it. */

import { expect, it } from 'vitest';
import type { Command } from '../../src/cli/command.ts';
import { aclCommands } from '../../src/cli/commands/acl/index.ts';
import { connectEnvoyCommand } from '../../src/cli/commands/connect-envoy.ts';
import { execCommand } from '../../src/cli/commands/exec.ts';
import { federationCommands } from '../../src/cli/commands/federation.ts';
import { intentionCommands } from '../../src/cli/commands/intention.ts';
import { kvCommands } from '../../src/cli/commands/kv.ts';
import { lockCommand } from '../../src/cli/commands/lock.ts';
import { watchCommand } from '../../src/cli/commands/watch.ts';
import { allFlagsOf, jsonFormsOf } from '../../src/cli/derived.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { allCommands } from '../support/agents/all-commands.ts';
import { runLine } from '../support/agents/terminal.ts';

const world = createNodeWorld();
const ignore = (): void => {};

/** The real commands, which only print their arguments and the names of their flags. */
const commands = [
  ...aclCommands(world.disk),
  ...federationCommands(world),
  ...intentionCommands(world.disk),
  ...kvCommands(world.disk),
  connectEnvoyCommand(world),
  execCommand(world, ignore),
  lockCommand({ world, startChild: () => Promise.reject(), onInterrupt: ignore }),
  watchCommand(world, ignore),
].map(
  (command): Command => ({
    ...command,
    ...(command.undo ? { does: 'acts', undo: command.undo } : { does: 'reads', undo: undefined }),
    json: jsonFormsOf(command),
    run: async (flags, terminal) => {
      const names = allFlagsOf(command)
        .map(({ name }) => name)
        .filter((name) => flags.has(name));
      terminal.out(`${flags.rest.join(' ')}|${names.sort().join(' ')}`);
      return 0;
    },
  }),
);
const run = (line: string) => runLine(commands, line, {});

it.each([
  ['federation promote west -yes', 'west|yes'],
  ['federation invite -server east-2 --ttl 2h', 'east-2|server ttl'],
  ['federation explain east -json west', 'east west|format json'],
  ['kv get shop/ -recurse -datacenter=west', 'shop/|datacenter recurse'],
  ['kv put key 12 -cas -modify-index=3', 'key 12|cas modify-index'],
  ['kv put key -5 -cas', 'key -5|cas'],
  ['kv put key - -base64', 'key -|base64'],
  ['kv put key -base64 -- -cas', 'key -cas|base64'],
  ['intention create web db -deny', 'web db|deny'],
])('%s has flags after an argument', async (line, stdout) => {
  expect(await run(line)).toEqual({ exit: 0, stdout, stderr: '' });
});

it.each([
  ['kv put key -5', 'key -5|'],
  ['kv put key -h', 'key -h|'],
  ['kv put key -Xmx512m', 'key -Xmx512m|'],
  ['kv put -- key -cas', 'key -cas|'],
  ['exec -- ls -node=a', 'ls -node=a|'],
  ['kv put key --', 'key --|'],
  ['kv put -- -key -cas', '-key -cas|'],
  ['kv get -- -key', '-key|'],
  ['intention delete web -db', 'web -db|'],
  ['lock -n=2 jobs ./job -verbose -n 3 -- -h', 'jobs ./job -verbose -n 3 -- -h|n'],
  ['exec ls -verbose', 'ls -verbose|'],
  ['watch -type=nodes ./handler -type=x', './handler -type=x|type'],
  ['connect envoy -sidecar-for=web -- -l debug -bootstrap', '-l debug -bootstrap|sidecar-for'],
])('%s keeps its arguments', async (line, stdout) => {
  expect(await run(line)).toMatchObject({ exit: 0, stdout });
});

it.each([
  ['kv put price -datacenter=shop', '-datacenter=shop price VALUE', '-- price -datacenter=shop'],
  ['kv put price -datcenter=shop', '-datacenter=shop price VALUE', '-- price -datcenter=shop'],
  ['kv put key -cas', '-cas key VALUE', '-- key -cas'],
  ['kv put key -token=secret', '-token=TOKEN key VALUE', "-- key -token='…'"],
  ['intention create web -deny', '-deny web VALUE', '-- web -deny'],
  ['exec reboot -node=a', '-node=a reboot', '-- reboot -node=a'],
])('%s is refused, with the command for each reading', async (line, asFlag, asArgument) => {
  const { exit, stdout, stderr } = await run(line);
  const name = line.split(' ', line.startsWith('exec') ? 1 : 2).join(' ');
  expect([exit, stdout, ...stderr.split('\n').slice(1)]).toEqual([
    ...[1, ''],
    `  mobius ${name} ${asFlag}  # it is a flag`,
    `  mobius ${name} ${asArgument}  # it is an argument`,
  ]);
});

it.each([
  ['acl policy delete -name=a b', 'takes no arguments, and would ignore "b".'],
  ['kv delete -recurse my folder/', 'takes one argument, and would ignore "folder/".'],
  ['kv put a b c', 'takes two arguments, and would ignore "c".'],
  [`acl token delete ${'a'.repeat(36)}`, 'would ignore a word that may be a secret.'],
  ['kv put -datacenter= price 1', '-datacenter is empty.'],
  ['exec -node= reboot', '-node is empty.'],
])('%s does not run', async (line, words) => {
  expect(await run(line)).toEqual({ exit: 1, stdout: '', stderr: expect.stringContaining(words) });
});

it('warns of the flags that a stray word cuts off, without printing their values', async () => {
  expect(await run('acl token list -meta true -token=secret --datacenter west')).toEqual({
    exit: 0,
    stdout: 'true -token=secret --datacenter west|meta',
    stderr:
      'Warning: this command takes no arguments, and ignores the flags after one: -token, ' +
      '-datacenter. Remove the argument, or join it to its flag with "=".',
  });
});

it('refuses a mistyped flag after the only argument', async () => {
  const { exit, stdout, stderr } = await run('kv delete key -datcenter=west');
  expect([exit, stdout, stderr.split('\n')[1]]).toEqual([1, '', 'Did you mean: -datacenter']);
});

it.each(['kv get key -h', 'intention delete web db -h', 'help kv put key', 'help lock jobs'])(
  '%s only helps',
  async (line) => {
    expect((await run(line)).stdout).toMatch(/^Usage: /);
  },
);

it.each([
  ['acl token list -meta false', 'no arguments, and ignores "false".'],
  ['kv export a/ b/ c/', 'one argument, and ignores "b/" and 1 more.'],
  ['acl token list -token= root', 'no arguments, and ignores a word that may be a secret.'],
  [`acl token read ${'a'.repeat(36)}`, 'no arguments, and ignores a word that may be a secret.'],
])('%s runs, and names what it ignores', async (line, words) => {
  const stderr = expect.stringContaining(`Warning: this command takes ${words}`);
  expect(await run(line)).toMatchObject({ exit: 0, stderr });
});

it('a command that can take several arguments says so, and gets no warning for them', () => {
  const undeclared = allCommands(world).filter(
    ({ parameters, argumentKind = 'one' }) =>
      argumentKind === 'one' && /\.\.\.|[A-Z\]] [[A-Z]/.test(parameters),
  );
  expect(undeclared.map(({ path }) => path.join(' '))).toEqual([]);
});
