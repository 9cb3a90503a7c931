/** Goal: commands and flags of Consul for parts that mobius lacks are refused with the reason. */

import { expect, it } from 'vitest';
import { AGENT_FLAGS } from '../../src/cli/agent-api.ts';
import type { Command } from '../../src/cli/command.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

const COMMANDS = [['login'], ['connect', 'envoy']].map(
  (path): Command => ({
    path,
    does: 'acts',
    undo: { needless: 'it is a test' },
    json: 'prints one value',
    synopsis: '',
    examples: [],
    parameters: '',
    flags: AGENT_FLAGS,
    run: async () => 0,
  }),
);

it.each([
  ['connect envoy pipe-bootstrap', 1, '"connect envoy pipe-bootstrap" is not supported'],
  ['login -aws-region x', 1, 'The flag -aws-region is not supported: mobius has no auth method'],
  ['login -namespace shop', 1, '-namespace can only be "default": mobius has no namespaces'],
  ['login -partition=shop', 1, 'mobius has no admin partitions'],
  ['login -namespace default -partition=', 0, ''],
  ['connect envoy', 0, ''],
])('%s', async (line, exit, text) => {
  const terminal = createMemoryTerminal({});
  expect(await runCommandLine('mobius', COMMANDS, line.split(' '), terminal)).toBe(exit);
  expect(terminal.stderr()).toContain(text);
});
