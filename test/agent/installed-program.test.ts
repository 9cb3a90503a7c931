import { expect, test } from 'vitest';
import { tryInstalledProgram } from '../../src/agent/installed-program.ts';
import { settingsTable } from '../../src/cli/settings-table.ts';
import type { ProgramRequest } from '../../src/world/world.ts';

function tryProgram(code: number | null, text: string, args: readonly string[] = []) {
  const asked: string[] = [];
  const run = async (request: ProgramRequest) => {
    asked.push(...request.args);
    if (text === 'ENOENT') throw new Error(text);
    const output = Buffer.from(text);
    return { code, timedOut: text === 'hangs', output, outputBytes: output.length };
  };
  const nextStart = async () => ({ program: ['mobius'], args });
  return { asked, outcome: tryInstalledProgram({ programs: { run }, nextStart }) };
}

test.each([
  [[], 'mobius start -plan'],
  [['agent', '-config-dir=/etc', 'stray'], 'mobius agent -plan -config-dir=/etc stray'],
])('the trial of %j is "%s"', async (args, line) => {
  const { asked, outcome } = tryProgram(0, `==> a warning\n${settingsTable([])}`, args);
  expect([await outcome, asked.join(' ')]).toEqual(['accepted', line]);
});

test.each([
  [0, '', 'exits without reading its files'],
  [1, 'flag provided but not defined: -dns', 'exits with 1: flag provided but not defined: -dns'],
  [1, settingsTable([]), 'exits with 1'],
  [null, '', 'is killed'],
  [null, 'hangs', 'has not ended within 60 s'],
  [null, 'ENOENT', 'cannot be run: ENOENT'],
])('the code %s with the output %j refuses the restart', async (code, output, reason) => {
  await expect(tryProgram(code, output).outcome).rejects.toThrow(reason);
});
