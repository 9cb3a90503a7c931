// An output of the log or a backup store that hangs stops no write, and the server can still end.

import { spawn, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { hangingMount, lacksHungMounts } from '../hung-mount.ts';
import { killProgram, skipLoudly, startCommand, temporaryFolder, until } from '../program.ts';
import { LIMIT_MS, SteadyServer } from '../steady-server.ts';

const HAS_SCRIPT = spawnSync('script', ['-qec', 'true', '/dev/null']).status === 0;
if (!HAS_SCRIPT) skipLoudly('a terminal on hold', "it needs util-linux's script");

/** Hooks run in reverse order, so the folder goes last. */
function ownFolder(): string {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  return folder.path;
}

function launch([program = '', ...args]: readonly string[]) {
  const started = startCommand(program, args);
  onTestFinished(() => killProgram(started));
  return started;
}

async function writing(server: SteadyServer): Promise<void> {
  await server.beginWrites();
  onTestFinished(() => server.endWrites());
}

/** What a server logs at a reload. */
const LINE = 'configuration read again';

function untilHas(read: () => string, word: string): Promise<void> {
  return until(`the line with ${word}`, LIMIT_MS, () => read().includes(word));
}

const fileText = (path: string) => () => readFileSync(path, 'utf8');

test('a server whose standard output is full takes writes, and ends with 0', async () => {
  const server = new SteadyServer(ownFolder(), {});
  const child = spawn('/bin/sh', ['-c', 'exec "$@" > /dev/full', 'sh', ...server.words]);
  const code = new Promise((resolve) => child.on('close', resolve));
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await code;
  });
  await writing(server);
  await server.expectSteady();
  await server.endWrites();
  await server.call('PUT', 'agent/leave');
  expect(await code).toBe(0);
});

test.skipIf(!HAS_SCRIPT)('a terminal on hold stops neither writes nor log_file', async () => {
  const folder = ownFolder();
  const [file, pidFile] = [join(folder, 'agent.log'), join(folder, 'pid')];
  const server = new SteadyServer(folder, { log_file: file, pid_file: pidFile });
  const terminal = spawn('script', ['-qfec', `exec ${server.words.join(' ')}`, '/dev/null']);
  let shown = '';
  terminal.stdout.on('data', (chunk) => {
    shown += chunk;
  });
  const code = new Promise((resolve) => terminal.on('close', resolve));
  // The server gets SIGHUP, and reloads, when its terminal ends.
  onTestFinished(async () => {
    if (terminal.exitCode === null) process.kill(Number(fileText(pidFile)()), 'SIGKILL');
    await code;
  });
  await writing(server);
  terminal.stdin.write('\u0013');
  await server.expectSteady();
  await server.call('PUT', 'agent/reload');
  await untilHas(fileText(file), LINE);
  await server.expectSteady();
  expect(shown).not.toContain(LINE);
  terminal.stdin.write('\u0011');
  await untilHas(() => shown, LINE);
  await server.endWrites();
  await server.call('PUT', 'agent/leave');
  expect(await code).toBe(0);
  expect(shown).toContain(fileText(file)().trimEnd().split('\n').at(-1)?.slice(25));
});

test('the last lines come out at a crash, before its report', async () => {
  const folder = ownFolder();
  const [out, crash] = [join(folder, 'out'), join(folder, 'crash.cjs')];
  const lines = 'for (let at = 0; at < 5000; at += 1) process.stdout.write(at + "\\n");';
  writeFileSync(crash, `process.on('SIGUSR2', () => { ${lines} throw new Error('planted'); });`);
  const server = new SteadyServer(folder);
  const [node = '', ...rest] = server.words;
  const words = [node, '--require', crash, ...rest];
  const { child, ended } = launch(['sh', '-c', 'exec "$@" >"$0" 2>&1', out, ...words]);
  await writing(server);
  await server.endWrites();
  child.kill('SIGUSR2');
  expect(await ended).toEqual({ code: 1, signal: null });
  expect(fileText(out)()).toContain('\n4998\n4999\n==> Crashed: Error: planted');
});

describe.skipIf(lacksHungMounts('outputs and backups that hang'))('on a hung mount', () => {
  async function onShare(settings: (share: string) => object, wrap = (_: string): string[] => []) {
    const folder = ownFolder();
    const share = join(folder, 'share');
    const mount = await hangingMount(share);
    onTestFinished(() => mount.close());
    const server = new SteadyServer(folder, settings(share));
    const program = launch([...mount.enter, ...wrap(share), ...server.words]);
    onTestFinished(() => mount.resume());
    await writing(server);
    return { folder, mount, server, program };
  }

  test('standard output, and a log_file that is due to rotate, stop no write', async () => {
    const { mount, server } = await onShare(
      (share) => ({ log_file: `${share}/agent.log`, log_rotate_bytes: 1 }),
      (share) => ['sh', '-c', 'exec "$@" >"$0/out" 2>&1', share],
    );
    await mount.hang();
    await server.call('PUT', 'agent/reload');
    await server.expectSteady();
    mount.resume();
    await untilHas(fileText(join(mount.files, 'out')), LINE);
    await untilHas(() => spawnSync('grep', ['-r', LINE, mount.files]).stdout.toString(), '.log:');
  });

  test('backup.directory stops neither writes, nor the other stores, nor the exit', async () => {
    const { folder, mount, server, program } = await onShare((share) => ({
      backup: { enabled: true, directory: `${share}/mobius` },
    }));
    const key = launch(server.command('backup', 'key', `-recovery-key=${folder}/key`));
    expect((await key.ended).code, key.lines.join('\n')).toBe(0);
    await mount.hang();
    const now = launch(server.command('backup', 'now'));
    const lists = await Promise.all(
      Array.from({ length: 12 }, () => server.call('GET', 'operator/backups')),
    );
    for (const list of lists) {
      expect(list).toContain('the file system has not answered');
      expect(list).toMatch(/dc1-[^"]+\.snap"/);
    }
    // This takes threads of the pool.
    await server.call('PUT', 'agent/service/register', '{"Name":"stored"}');
    await server.expectSteady();
    expect((await now.ended).code).not.toBe(0);
    expect(now.lines.join('\n')).toContain('the file system has not answered');
    await server.endWrites();
    await server.call('PUT', 'agent/leave');
    expect(await program.ended).toEqual({ code: null, signal: 'SIGTERM' });
  });
});
