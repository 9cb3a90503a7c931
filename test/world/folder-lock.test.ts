/** Goal: no two processes use the same data folder, and a killed process leaves no lock. */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, rename, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { FolderInUseError, lockFolder } from '../../src/world/node/folder-lock.ts';
import { bundleProgram } from '../support/bundle.ts';

/** Higher than any process ID of a system. */
const NO_PID = 99_999_999;

let folder: string;
const children: ChildProcess[] = [];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'mobius-lock-'));
});

afterEach(async () => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
  await rm(folder, { recursive: true });
});

interface Rival {
  readonly child: ChildProcess;
  readonly said: string;
}

/** Processes that lock the folder at the same moment, report the result, and keep running. */
async function rivals(count: number, wrapper: readonly string[] = []): Promise<readonly Rival[]> {
  const bundle = bundleProgram('test/support/world/folder-locker.ts');
  const [program = '', ...args] = [...wrapper, process.execPath, bundle.path, folder];
  const started = Array.from({ length: count }, () =>
    spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] }),
  );
  children.push(...started);
  await Promise.all(started.map(({ stdout }) => once(stdout, 'data')));
  bundle.remove();
  return Promise.all(
    started.map(async (child) => {
      const told = once(child.stdout, 'data');
      child.stdin.write('go');
      return { child, said: String((await told)[0]) };
    }),
  );
}

async function rival(): Promise<Rival> {
  const [only] = await rivals(1);
  return only as Rival;
}

test('a folder is locked by one process at a time, until it is released', async () => {
  const giveBack = await lockFolder(folder);
  expect((await rival()).said).toBe(
    `${folder} is in use by process ${process.pid}: stop it, or choose another directory`,
  );
  await giveBack();
  expect((await rival()).said).toBe('taken');
  await expect(lockFolder(folder)).rejects.toThrow(FolderInUseError);
});

test('a killed process leaves no lock', async () => {
  const { child } = await rival();
  child.kill('SIGKILL');
  await once(child, 'exit');
  const giveBack = await lockFolder(folder);
  await giveBack();
  expect(await readdir(folder)).toEqual([]);
});

test('when many find the lock of a dead process, one gets the folder', async () => {
  for (let round = 0; round < 5; round++) {
    await symlink('nowhere', join(folder, `in-use-${NO_PID}-1`));
    const all = await rivals(4);
    expect(all.filter(({ said }) => said === 'taken')).toHaveLength(1);
    for (const { said } of all) expect(said).toMatch(/^taken$| is in use by process /);
    for (const { child } of all) child.kill('SIGKILL');
  }
});

test.runIf(process.platform === 'linux')(
  'another process with the ID of a dead one is not mistaken for it',
  async () => {
    await symlink('nowhere', join(folder, `in-use-${process.ppid}-1`));
    await symlink('nowhere', join(folder, `in-use-${process.pid}-1`));
    const giveBack = await lockFolder(folder);
    await giveBack();
    expect(await readdir(folder)).toEqual([]);
  },
);

test('without start times, a dead socket shows that the ID of its process means nothing', async () => {
  const { child } = await rival();
  child.kill('SIGKILL');
  await once(child, 'exit');
  // As after a power cut on macOS, when a running program has got the ID.
  for (const name of await readdir(folder)) {
    await rename(join(folder, name), join(folder, name.replace(/\d+-\d+/, `${process.ppid}-0`)));
  }
  expect(await readdir(folder)).toHaveLength(2);
  await (await lockFolder(folder))();
  expect(await readdir(folder)).toEqual([]);
});

test('a path that is too long for the address of a socket is locked too', async () => {
  const long = join(folder, 'a'.repeat(120), 'data');
  const weakened = vi.fn();
  const giveBack = await lockFolder(long, weakened);
  await removeProcessClaims(long);
  await expect(lockFolder(long)).rejects.toThrow(FolderInUseError);
  // Its first 108 bytes are the same.
  await (await lockFolder(`${long}-2`, weakened))();
  await giveBack();
  expect(weakened).not.toHaveBeenCalled();
  expect([await readdir(folder), await readdir(long)]).toEqual([['a'.repeat(120)], []]);
});

test('the lock holds without its process ID, also while the process is stopped', async () => {
  const { child } = await rival();
  // In another PID namespace, this claim would count as that of an ended process.
  await removeProcessClaims(folder);
  child.kill('SIGSTOP');
  await expect(lockFolder(folder)).rejects.toThrow(`in use by process ${child.pid}:`);
  child.kill('SIGKILL');
  await once(child, 'exit');
  await (await lockFolder(folder))();
  expect(await readdir(folder)).toEqual([]);
});

const UNSHARE = ['unshare', '--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc'];
const hasNamespaces = spawnSync(UNSHARE[0] ?? '', [...UNSHARE.slice(1), 'true']).status === 0;

test.runIf(hasNamespaces)('of containers that start at once, one gets the folder', async () => {
  const said = (await rivals(3, UNSHARE)).map((one) => one.said).sort();
  const refusal = expect.stringContaining('in use by process 1 of another container');
  expect(said).toEqual([refusal, refusal, 'taken']);
});

test('earlier releases, which know only process IDs, are kept out and keep out', async () => {
  const giveBack = await lockFolder(folder);
  expect(await readdir(folder)).toContainEqual(expect.stringMatching(`^in-use-${process.pid}-`));
  await giveBack();
  await symlink('nowhere', join(folder, `in-use-${process.ppid}-0`));
  await expect(lockFolder(folder)).rejects.toThrow(`in use by process ${process.ppid}:`);
  expect(await readdir(folder)).toEqual([`in-use-${process.ppid}-0`]);
});

async function removeProcessClaims(from: string): Promise<void> {
  for (const name of await readdir(from))
    if (name.startsWith('in-use-')) await rm(join(from, name));
}
