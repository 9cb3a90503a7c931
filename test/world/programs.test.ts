/** Goal: programs get their input, and end in time with all processes that they have started. */

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { nodePrograms } from '../../src/world/node/programs.ts';
import type { ProgramRequest } from '../../src/world/world.ts';

async function run(script: string, over: Partial<ProgramRequest> = {}) {
  const args = ['/bin/sh', '-c', script];
  const end = await nodePrograms.run({ args, outputBytesMax: 100, timeoutMs: 60_000, ...over });
  return { ...end, output: Buffer.from(end.output).toString() };
}

it('has arguments, environment, input, output and an exit code', async () => {
  const end = await run('cat; echo " $COLOUR" >&2; exit 3', {
    environment: { COLOUR: 'red' },
    input: 'given',
  });
  expect(end).toEqual({ code: 3, timedOut: false, output: 'given red\n', outputBytes: 10 });
});

it('keeps the end of a long output', async () => {
  const end = await run('i=0; while [ $i -lt 5000 ]; do echo $i; i=$((i+1)); done', {
    outputBytesMax: 10,
  });
  expect(end).toMatchObject({ output: '4998\n4999\n', outputBytes: 23_890 });
});

it('is killed at its timeout, with all processes that it has started', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  // The time passes once the shell has got so far.
  const onOutput = async (): Promise<void> => {
    vi.advanceTimersByTime(300);
    vi.useRealTimers();
  };
  const end = await run('sleep 600 & echo $!; sleep 600', { timeoutMs: 300, onOutput });
  expect(end).toMatchObject({ code: null, timedOut: true });
  const started = Number(end.output);
  expect(started).toBeGreaterThan(0);
  await expect.poll(() => isAlive(started)).toBe(false);
});

it('is killed when it is cancelled', async () => {
  const stop = new AbortController();
  const running = run('sleep 60', { signal: stop.signal });
  stop.abort();
  expect(await running).toMatchObject({ code: null, timedOut: false });
});

it('ends even if a process that it leaves behind keeps its output open', async () => {
  const end = await run('sleep 600 & echo $!');
  expect(end.code).toBe(0);
  process.kill(Number(end.output));
});

it.runIf(process.platform === 'linux').each([
  ['echo a >/dev/stderr; echo b >/dev/stdout; echo c | tee /dev/stderr', 'a\nb\nc\nc\n'],
  ['cat /dev/stdin', 'given'],
  ['sleep 0.05; cat /dev/stdin; cat /dev/stdin', 'given'],
  ['echo 1; echo 2 >&2; echo 3; echo 4 >&2', '1\n2\n3\n4\n'],
  ['test -p /dev/stdin -a -p /dev/stdout && echo pipes', 'pipes\n'],
])('gets real pipes: %s', async (script, output) => {
  expect(await run(script, { input: 'given' })).toMatchObject({ code: 0, output });
});

it.runIf(process.platform === 'linux')('keeps the outputs of many programs apart', async () => {
  const texts = Array.from({ length: 20 }, (_, at) => `text ${at}`);
  const ends = await Promise.all(texts.map((input) => run('cat /dev/stdin', { input })));
  expect(ends.map(({ output }) => output)).toEqual(texts);
  expect((await run('readlink /proc/self/fd/0')).output).toBe('/dev/null\n');
});

it('lets a background job print more than a pipe holds, long after its program has ended', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'mobius-job-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const job = 'until test -e go; do sleep 0.02; done; head -c 1000000 /dev/zero && touch done';
  expect(await run(`cd ${folder}; (${job}) &`)).toMatchObject({ code: 0, output: '' });
  writeFileSync(join(folder, 'go'), '');
  await expect.poll(() => existsSync(join(folder, 'done'))).toBe(true);
});

it('rejects when there is no such program', async () => {
  const request = { args: ['/nowhere/at/all'], outputBytesMax: 1, timeoutMs: 0 };
  await expect(nodePrograms.run(request)).rejects.toMatchObject({
    code: 'ENOENT',
    message: 'exec /nowhere/at/all: no such file or directory',
  });
});

/** A killed process without a parent may stay listed for a moment, as a zombie. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}
