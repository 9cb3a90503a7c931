/** Goal: the nodes' output of a job is printed and counted, and all keys are deleted afterwards. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { runJob } from '../../src/agent/exec/run-job.ts';
import { execCommand } from '../../src/cli/commands/exec.ts';
import { kvCommands } from '../../src/cli/commands/kv.ts';
import { silentLog } from '../../src/world/log/log.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { type BoxedServer, startBoxedServer } from '../replay/in-process.ts';
import { readRecordedRun, runLine } from '../support/agents/terminal.ts';

const world = createNodeWorld();
let server: BoxedServer;
/** Nodes that accept the jobs. */
let nodes: readonly string[] = [];
beforeAll(async () => {
  server = await startBoxedServer('open', {
    fireEvent: async (_datacenter, { payload }) => {
      for (const node of nodes) {
        void runJob(payload, {
          world,
          rpc: server.rpc,
          log: silentLog,
          datacenter: 'dc1',
          node,
          token: () => '',
          shell: '/bin/sh',
        });
      }
      return 'event-1';
    },
  });
});
afterAll(() => server.close());

function run(line: string, input = '') {
  const commands = [execCommand(world, () => {}), ...kvCommands(world.disk)];
  return runLine(commands, line, { CONSUL_HTTP_ADDR: server.target.baseUrl }, input);
}

it('requires a program, as recorded', async () => {
  const { command, exit, stderr } = readRecordedRun('exec-no-args');
  const seen = await run(command);
  expect(seen.exit).toBe(exit);
  expect(seen.stderr.split('\n')[0]).toBe(stderr.split('\n')[0]);
});

it('prints the output of a node, as recorded, and removes all keys', async () => {
  nodes = ['golden1'];
  const { command, exit, stdout } = readRecordedRun('exec-node');
  expect(await run(command.replace('exec', 'exec -wait=4s'))).toEqual({
    exit,
    stdout,
    stderr: '',
  });
  expect((await run('kv get -keys _rexec')).stdout).toBe('');
});

it('runs on several nodes, with scripts and arguments, and prints all output', async () => {
  nodes = ['a', 'b'];
  const seen = await run('exec -wait=4s -', '#!/bin/sh\nseq 1 3000');
  expect(seen.exit).toBe(0);
  expect(seen.stdout).toContain('2 / 2 node(s) completed / acknowledged');
  const said = seen.stdout.match(/^ {4}a: ?.*$/gm)?.map((line) => line.slice(6).trim());
  expect(said?.join('').length).toBe(Array.from({ length: 3000 }, (_, i) => i + 1).join('').length);
  nodes = ['a'];
  const plain = await run('exec -wait=4s -shell=false echo $HOME');
  expect(plain.stdout).toContain('a: $HOME\n');
  nodes = [];
  expect(await run('exec -wait=50ms true')).toMatchObject({
    exit: 0,
    stdout: '0 / 0 node(s) completed / acknowledged\n',
  });
});

it.each([
  ['node', 'web(', 'missing closing )'],
  ['service', '(?:(?:^|$){40}){25}'.repeat(20), 'expression too large'],
])('names the %s filter that it cannot compile, and the cause', async (name, filter, cause) => {
  const { exit, stderr } = await run(`exec -${name}=${filter} true`);
  expect(exit).toBe(1);
  expect(stderr).toContain(
    `Failed to compile ${name} filter regexp: error parsing regexp: ${cause}`,
  );
});
