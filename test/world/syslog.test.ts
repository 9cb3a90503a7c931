/** Goal: syslog needs only the options that every `logger` has, and lost lines are reported. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Syslog } from '../../src/world/node/syslog.ts';

/** Puts a script in the place of `logger`; returns the file that it may write. */
function loggerThatRuns(script: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-'));
  const out = join(folder, 'out');
  writeFileSync(join(folder, 'logger'), `#!/bin/sh\nout=${out}\n${script}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  return out;
}

it('passes the facility and the level as an option', async () => {
  const out = loggerThatRuns('while read -r line; do echo "$* $line" >> "$out"; done');
  const syslog = new Syslog('LOCAL0', () => {});
  syslog.write('info', 'one');
  syslog.write('error', 'two');
  syslog.write('info', 'three');
  await syslog.close();
  expect(readFileSync(out, 'utf8').trim().split('\n').sort()).toEqual([
    '-t mobius -p local0.err two',
    '-t mobius -p local0.notice one',
    '-t mobius -p local0.notice three',
  ]);
});

it('reports a logger that ends', async () => {
  loggerThatRuns('exit 3');
  const failures: string[] = [];
  new Syslog('daemon', ({ message }) => failures.push(message)).write('warn', 'lost');
  await expect.poll(() => failures).toContain('logger has ended with 3');
});
