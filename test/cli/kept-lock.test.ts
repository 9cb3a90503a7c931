/**
 * Goal: a node whose data directory holds no unix sockets starts again and again, with the weaker
 * lock, and one whose disk has become read-only says so. Only the two refusals of the file system
 * are imitated: the lock, the disk and the node are real.
 */

import { EventEmitter } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { startCommand } from '../../src/cli/commands/start.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { lockFolder } from '../../src/world/node/folder-lock.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

const disk = vi.hoisted(() => ({
  isReadOnly: false,
  refuse: (code: string) => Promise.reject(Object.assign(new Error(code), { code })),
}));
vi.mock('../../src/world/node/socket-claim.ts', () => ({
  claimBySocket: () => disk.refuse(disk.isReadOnly ? 'EROFS' : 'ENOTSUP'),
}));
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof import('node:fs/promises')>();
  const symlink: typeof real.symlink = (...given) =>
    disk.isReadOnly ? disk.refuse('EROFS') : real.symlink(...given);
  return { ...real, symlink };
});

const ADDRESS = `127.${101 + (process.pid % 150)}.39.1`;
const FOUNDING = [`-address=${ADDRESS}`, `-wan-address=${ADDRESS}:8443`];

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mobius-kept-lock-'));
  disk.isReadOnly = false;
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Starts the node, and stops it when it is ready. */
async function runOnce(...args: readonly string[]) {
  const [terminal, log, signals] = [createMemoryTerminal(), createMemoryLog(), new EventEmitter()];
  const command = startCommand({
    ...{ world: createNodeWorld(), hostname: 'here', signals, pid: 4711, lockFolder },
    ...{ printMetrics: () => {}, abort: () => {}, output: 'pipe', program: 'mobius' },
    openLog: () => ({ ...log, setLevel: () => {}, close: async () => {} }),
  });
  const line = ['start', `-data-dir=${folder}`, ...args];
  const ended = runCommandLine('mobius', [command], line, terminal);
  const ready = () => log.lines.find(({ text }) => text === 'ready')?.fields;
  await expect.poll(() => ready() ?? terminal.stderr(), { timeout: 30_000 }).toBeTruthy();
  const claims = readdirSync(folder).filter((name) => name.startsWith('in-use-'));
  signals.emit('SIGINT');
  const warnings = log.lines.filter(({ level }) => level === 'warn').map(({ text }) => text);
  return { code: await ended, error: terminal.stderr(), ready: ready(), claims, warnings };
}

test('a federated node starts again without sockets, and names a disk that is read-only', async () => {
  for (const [data, args] of [['new', FOUNDING] as const, ['continued', []] as const]) {
    const run = await runOnce(...args);
    expect(run).toMatchObject({ code: 0, error: '', ready: { data } });
    expect(run.claims).toHaveLength(1);
    expect(run.warnings).toContainEqual(expect.stringContaining('holds no sockets'));
    expect(readdirSync(folder)).not.toContain(run.claims[0]);
  }
  disk.isReadOnly = true;
  const { code, error } = await runOnce();
  expect(code).toBe(1);
  expect(error).toContain(`lock ${folder}: `);
  expect(error).toContain('The disk of the data directory is mounted read-only.');
}, 90_000);
