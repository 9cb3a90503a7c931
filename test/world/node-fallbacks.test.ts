/** Goal: a host that lacks `ps`, or cannot make pipes, still runs programs, and is told what they lack. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { familyOf } from '../../src/world/node/process-family.ts';
import { nodePrograms } from '../../src/world/node/programs.ts';

vi.mock('node:child_process', async (original) => {
  const real = await original<typeof import('node:child_process')>();
  const withoutShell = (file: string, args: readonly string[], options: object) =>
    real.spawn(args.includes('mobius-pipes') ? '/missing/sh' : file, args, options);
  return { ...real, spawn: withoutShell };
});

test.skipIf(process.platform !== 'linux')('without pipes, a program gets sockets', async () => {
  const onSockets = vi.fn();
  const request = { args: ['/bin/cat'], input: 'fine', outputBytesMax: 100, timeoutMs: 0 };
  const { output } = await nodePrograms.run({ ...request, onSockets });
  expect(Buffer.from(output).toString()).toBe('fine');
  expect(onSockets).toHaveBeenCalledOnce();
});

test('without ps, the program itself is signalled', async () => {
  const child = spawn('/bin/cat', [], {});
  const ended = once(child, 'exit');
  vi.stubEnv('PATH', '/missing');
  onTestFinished(() => void vi.unstubAllEnvs());
  const warn = vi.fn();
  await familyOf(child.pid ?? expect.unreachable(), 'shared', warn).signal('SIGTERM');
  expect(await ended).toEqual([null, 'SIGTERM']);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('only the program itself'));
});
