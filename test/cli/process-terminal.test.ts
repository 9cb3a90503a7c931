/** Goal: colours and progress on a terminal, plain text in a pipe. */

import { expect, it } from 'vitest';
import { tinted } from '../../src/cli/colours.ts';
import { createProcessTerminal } from '../../src/cli/process-terminal.ts';

type Streams = Parameters<typeof createProcessTerminal>[0];

/** Standard streams that record what is written, in order. */
function streams(kind: 'terminal' | 'pipe', env: NodeJS.ProcessEnv = {}) {
  const written: string[] = [];
  const stream = {
    isTTY: kind === 'terminal',
    columns: 20,
    write: (text: string) => written.push(text),
  };
  return { written, streams: { stdout: stream, stderr: stream, env } as unknown as Streams };
}

it('replaces the status by the next output', () => {
  const { written, streams: terminalStreams } = streams('terminal');
  const terminal = createProcessTerminal(terminalStreams);
  terminal.status?.('Saving: 1MB');
  terminal.status?.('Saving: 2MB, and more than fits');
  terminal.out('Saved\n');
  terminal.out(`${tinted(terminal, 'red', 'failed')}\n`);
  const erase = '\r\u001b[K';
  expect(written).toEqual([
    'Saving: 1MB',
    erase,
    'Saving: 2MB, and mo',
    erase,
    'Saved\n',
    '\u001b[31mfailed\u001b[39m\n',
  ]);
});

it('writes plain text into a pipe, and without colours if NO_COLOR is set', () => {
  const pipe = streams('pipe');
  const terminal = createProcessTerminal(pipe.streams);
  terminal.status?.('Saving: 1MB');
  terminal.out(`${tinted(terminal, 'red', 'failed')}\n`);
  expect(pipe.written).toEqual(['failed\n']);
  const grey = createProcessTerminal(streams('terminal', { NO_COLOR: '1' }).streams);
  expect(tinted(grey, 'red', 'failed')).toBe('failed');
});

it.each(['terminal', 'pipe'] as const)('escapes control characters of a text in a %s', (kind) => {
  const { written, streams: both } = streams(kind);
  const terminal = createProcessTerminal(both);
  const name = 'a\u001b[2J\u009b\u202e\rb';
  terminal.out(`${name}\tc\r\n`);
  terminal.err(JSON.stringify(name));
  expect(written[0]).toBe('a\\u001b[2J\\u009b\\u202e\\u000db\tc\r\n');
  expect(JSON.parse(written[1] ?? '')).toBe(name);
});

it('gives a raw value to a pipe unchanged, but not to a terminal', () => {
  const value = Buffer.from('\u001b[2J');
  const [pipe, screen] = [streams('pipe'), streams('terminal')];
  for (const one of [pipe, screen]) createProcessTerminal(one.streams).out(value);
  expect([pipe.written, screen.written]).toEqual([[value], ['\\u001b[2J']]);
});
