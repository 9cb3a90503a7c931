/** Goal: the trial before a restart gets the variables that systemd would give the next start. */

import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { tryInstalledProgram } from '../../src/agent/installed-program.ts';
import { environmentText } from '../../src/cli/service/unit.ts';
import {
  followEnvironmentFile,
  parseEnvironmentFile,
} from '../../src/world/node/environment-file.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';

test('reads quotes, escapes, continued lines and comments', () => {
  const written = { PROXY: 'http://a:p"$`\\w@proxy', LINES: 'one\nB=two' };
  const text = `# A=1\n ; A=2\nno assignment\n C = a "b" \\$ # c \nD=one\\\ntwo\nE='\\n' "x"\nF=\n`;
  expect(parseEnvironmentFile(text + environmentText(written))).toEqual({
    ...{ C: 'a "b" $ # c', D: 'onetwo', E: '\\nx', F: '' },
    ...written,
  });
});

test('the trial meets an added, a removed and an unreadable variable', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'environment-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'environment');
  writeFileSync(path, `HOME=${process.env['HOME']}\n`);
  utimesSync(path, 1, 1);
  const change = followEnvironmentFile(path);
  const script = 'test -n "$HOME$WRONG" && test -z "$WRONG" && echo "Setting Value From -"';
  const nextStart = async () => ({ program: ['sh', '-c', script], args: [], ...(await change()) });
  const trial = () => tryInstalledProgram({ programs: createNodeWorld().programs, nextStart });
  expect(await trial()).toBe('accepted');
  for (const text of ['HOME=/\nWRONG=1\n', '# nothing\n']) {
    writeFileSync(path, text);
    await expect(trial()).rejects.toThrow('exits with 1');
  }
  rmSync(path);
  mkdirSync(path);
  await expect(trial()).rejects.toThrow('was edited, and the node may not read it');
});
