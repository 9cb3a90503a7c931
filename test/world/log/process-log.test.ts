/** Goal: the log is also written to a file, which is rotated in time, with Consul's names. */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { HOUR_MS } from '../../../src/base/time.ts';
import { openProcessLog, type ProcessLogSettings } from '../../../src/cli/process-log.ts';

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mobius-log-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

let nowMs = 0;

function open(
  file: Partial<ProcessLogSettings['file']> = {},
  over: Partial<ProcessLogSettings> = {},
) {
  nowMs = Date.UTC(2026, 11, 20, 10);
  const shown: string[] = [];
  const output = {
    isTTY: true,
    writableLength: 0,
    write: (line: string) => shown.push(line),
    on() {},
  };
  const path = join(folder, 'agent.log');
  const log = openProcessLog(
    output,
    { now: () => nowMs },
    {
      level: 'info',
      file: { path, rotateAfterMs: HOUR_MS, rotateBytes: 0, filesMax: 0, ...file },
      ...over,
    },
  );
  return { log, shown };
}

const files = (): readonly string[] => readdirSync(folder).sort();
const read = (name: string): string => readFileSync(join(folder, name), 'utf8');

it('has the lines of the configured level, in the same format as the output', async () => {
  const { log, shown } = open();
  log.child('server').info('leading', { term: 2 });
  log.debug('hidden');
  log.setLevel('debug');
  log.debug('seen');
  await log.close();
  expect(read('agent.log')).toBe(shown.join(''));
  expect(shown.map((line) => line.split(' ').slice(2).join(' ').trim())).toEqual([
    'agent.server: leading: term=2',
    'agent: seen',
  ]);
});

it('has the JSON format of Consul with log_json', async () => {
  const { log } = open({}, { json: true });
  log.info('leading', { term: 2 });
  await log.close();
  expect(JSON.parse(read('agent.log'))).toMatchObject({ '@level': 'info', '@message': 'leading' });
});

it('starts a new file after a time or size, and keeps the configured number of files', async () => {
  writeFileSync(join(folder, 'agent-audit.log'), 'not ours');
  const { log } = open({ rotateBytes: 100, filesMax: 2 });
  for (let line = 1; line <= 4; line += 1) {
    log.info(`line ${line} ${'x'.repeat(100)}`);
    nowMs += 1;
  }
  nowMs += HOUR_MS;
  log.info('last');
  await log.close();
  expect(files()).toHaveLength(5);
  expect(files()).toContain('agent-audit.log');
  expect(read('agent.log')).toContain('last');
  const kept = files().filter((name) => /^agent-\d{19}\.log$/.test(name));
  expect(kept.map((name) => /line \d|last/.exec(read(name))?.[0])).toEqual([
    'line 3',
    'line 4',
    'last',
  ]);
});

it('rejects a file that cannot be written', () => {
  writeFileSync(join(folder, 'file'), '');
  expect(() => open({ path: join(folder, 'file', 'agent.log') })).toThrow(
    /^Failed to setup logging: open .*agent\.log: /,
  );
});
