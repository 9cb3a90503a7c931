// The log format depends on its reader: text for a terminal, JSON for a pipe.

import { expect, it } from 'vitest';
import { lineText } from '../../../src/world/log/line.ts';
import type { LogLine } from '../../../src/world/log/log.ts';
import {
  createOutputLog,
  type LogSettings,
  WAITING_BYTES_MAX,
} from '../../../src/world/log/output.ts';

const NOW_MS = Date.UTC(2026, 11, 20, 10);

function written(isTTY: boolean, settings: LogSettings): readonly string[] {
  const lines: string[] = [];
  const stream = { isTTY, writableLength: 0, write: (line: string) => lines.push(line), on() {} };
  const log = createOutputLog(stream, { now: () => NOW_MS }, settings);
  log.child('server').info('leading', { term: 2 });
  log.debug('not shown');
  return lines;
}

const TEXT = '2026-12-20T10:00:00.000Z [INFO]  agent.server: leading: term=2\n';

it('is readable on a terminal and JSON in a pipe, unless configured', () => {
  expect(written(true, { level: 'info' })).toEqual([TEXT]);
  expect(written(false, { level: 'info', json: false })).toEqual([TEXT]);
  for (const lines of [
    written(false, { level: 'info' }),
    written(true, { level: 'info', json: true }),
  ]) {
    expect(lines).toHaveLength(1);
    const { time, ...line } = JSON.parse(lines[0] ?? '') as { time: number };
    expect(time).toBeGreaterThan(0);
    expect(line).toEqual({ level: 30, actor: 'server', term: 2, msg: 'leading' });
  }
});

it.each([true, false])('changes its level while it is used (terminal: %s)', (isTTY) => {
  const lines: string[] = [];
  const stream = { isTTY, writableLength: 0, write: (line: string) => lines.push(line), on() {} };
  const log = createOutputLog(stream, { now: () => NOW_MS }, { level: 'info' });
  const server = log.child('server');
  server.debug('one');
  log.setLevel('debug');
  server.debug('two');
  log.setLevel('error');
  server.warn('three');
  expect(lines.map((line) => /one|two|three/.exec(line)?.[0])).toEqual(['two']);
});

it('escapes terminal commands in names', () => {
  const line: LogLine = {
    level: 'warn',
    actor: '',
    text: 'joined: \u001b[2Jx\u202e\n',
    fields: { name: '\u009b1m' },
  };
  expect(lineText(line, NOW_MS, 'text')).toBe(
    '2026-12-20T10:00:00.000Z [WARN]  agent: joined: \\u001b[2Jx\\u202e\\u000a: name=\\u009b1m\n',
  );
});

it.each([true, false])(
  'drops lines beyond its limit, and marks the gap (terminal: %s)',
  (isTTY) => {
    const lines: string[] = [];
    let emptied = (): void => {};
    const write = (line: string, written?: () => void): void => {
      if (line !== '') lines.push(line);
      emptied = written ?? emptied;
    };
    const stream = { isTTY, writableLength: 0, write, on() {} };
    const log = createOutputLog(stream, { now: () => NOW_MS }, { level: 'error' });
    log.error('before');
    stream.writableLength = WAITING_BYTES_MAX;
    log.error('lost');
    log.error('lost');
    // The gap is one piece: it lasts until the buffer is empty.
    stream.writableLength -= 1;
    log.error('lost');
    stream.writableLength = 0;
    emptied();
    log.error('after');
    expect(lines).toEqual([
      expect.stringContaining('before'),
      expect.stringMatching(
        isTTY ? /WARN.* were dropped .*lines=3\n$/ : /"lines":3,.* were dropped /,
      ),
      expect.stringContaining('after'),
    ]);
  },
);

it('escapes in JSON what a terminal would obey', () => {
  const name = 'a\u009b2J\u202eb\u2028\u007f';
  const line: LogLine = { level: 'warn', actor: '', text: name, fields: { name } };
  const lines = [lineText(line, NOW_MS, 'json')];
  const stream = { writableLength: 0, write: (text: string) => lines.push(text), on() {} };
  createOutputLog(stream, { now: () => NOW_MS }, { level: 'info' }).warn(name, { name });
  expect(lines).toHaveLength(2);
  for (const text of lines) {
    expect(text).toMatch(/^[ -~]+\n$/);
    expect(JSON.parse(text)).toMatchObject({ name });
  }
});
