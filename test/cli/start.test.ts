// First steps of a new user: one command, no configuration, and a hint when the start fails.

import { EventEmitter } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { startCommand } from '../../src/cli/commands/start.ts';
import { refusalText } from '../../src/cli/first-steps.ts';
import { loneAddressIn } from '../../src/cli/lone-address.ts';
import { programName } from '../../src/cli/program-name.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { systemError } from '../../src/world/errors.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { FolderInUseError, lockFolder } from '../../src/world/node/folder-lock.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

/** Separates test runs on the same machine. */
const ADDRESS = `127.${101 + (process.pid % 150)}.37.1`;
const KEY = `http://${ADDRESS}:8500/v1/kv/greeting`;

let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mobius-start-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function start(output: 'terminal' | 'pipe', ...args: readonly string[]) {
  const terminal = createMemoryTerminal();
  const log = createMemoryLog();
  const signals = new EventEmitter();
  const command = startCommand({
    world: createNodeWorld(),
    hostname: 'here',
    signals,
    pid: 4711,
    lockFolder,
    printMetrics: () => {},
    openLog: () => ({ ...log, setLevel: () => {}, close: async () => {} }),
    abort: () => {},
    output,
    program: 'mobius',
  });
  const ended = runCommandLine('mobius', [command], ['start', ...args], terminal);
  return { terminal, log, ended, stop: () => signals.emit('SIGINT') };
}

describe('a node without configuration', () => {
  const args = () => [`-address=${ADDRESS}`, `-data-dir=${join(folder, 'data')}`];

  it('answers, prints its address, stops on Ctrl-C and starts again with its data', async () => {
    const first = start('terminal', ...args());
    await expect.poll(first.terminal.stdout).toContain('Try, in another');
    expect(first.terminal.stdout()).toMatch(
      /^mobius .*: one server, here in datacenter dc1, ready/,
    );
    expect(first.terminal.stdout()).toContain(`HTTP API   http://${ADDRESS}:8500\n`);
    expect(first.terminal.stdout()).toContain(`mobius kv put -http-addr=http://${ADDRESS}:8500 gr`);
    expect(first.terminal.stdout()).toContain('`mobius --help` lists all commands');
    expect(await (await fetch(KEY, { method: 'PUT', body: 'hello' })).text()).toBe('true');
    expect(first.log.lines.filter(({ level }) => level === 'warn')).toEqual([]);
    const { disk } = createNodeWorld();
    expect(await loneAddressIn(disk, join(folder, 'data'))).toBe(`http://${ADDRESS}:8500`);
    first.stop();
    expect(await first.ended).toBe(0);
    expect(await loneAddressIn(disk, join(folder, 'data'))).toBeUndefined();

    const second = start('pipe', ...args());
    const ready = () => second.log.lines.find(({ text }) => text === 'ready')?.fields;
    await expect.poll(ready).toMatchObject({ data: 'continued' });
    expect(ready()).toMatchObject({ http: `http://${ADDRESS}:8500`, node: 'here' });
    expect(second.terminal.stdout()).toBe('');
    expect(await (await fetch(`${KEY}?raw`)).text()).toBe('hello');
    second.stop();
    expect(await second.ended).toBe(0);
  });

  it('gives a hint when the data folder cannot be written', async () => {
    writeFileSync(join(folder, 'data'), '');
    const { terminal, ended } = start('terminal', ...args());
    expect(await ended).toBe(1);
    expect(terminal.stderr()).toMatch(
      /^data_dir .* is not a directory\n.*mobius start -data-dir=DIRECTORY/,
    );
  });

  it('listens only on loopback', async () => {
    const { terminal, ended } = start('terminal', '-address=0.0.0.0');
    expect(await ended).toBe(1);
    expect(terminal.stderr()).toContain('-address must be a loopback address');
  });
});

describe('a failed start', () => {
  const names = { program: 'npx mobius', folder: './mobius-data' };

  it('suggests another folder and address when a node is already running', () => {
    const cause = new FolderInUseError('./mobius-data', 7);
    expect(refusalText(new Error('no', { cause }), names)).toBe(
      './mobius-data is in use by process 7: stop it, or choose another directory.\n' +
        'A second node beside it: ' +
        'npx mobius start -address=127.0.0.2 -data-dir=./mobius-data-2',
    );
  });

  it('suggests another address when a port is in use', () => {
    const cause = Object.assign(new Error('listen: in use'), { code: 'EADDRINUSE' });
    expect(refusalText(new Error('no', { cause }), names)).toMatch(
      /^listen: in use\n.*npx mobius start -address=127\.0\.0\.2$/,
    );
  });

  it('does not blame the directory for a port that needs root', () => {
    const cause = systemError('EACCES', 'listen udp 127.0.0.1:53');
    expect(refusalText(cause, names)).toMatch(/permission denied\n.*above 1023/);
  });

  it('does not send a node away from its data when the disk is full', () => {
    const text = refusalText(systemError('ENOSPC', 'write ./mobius-data/raft/vote'), names);
    expect(text).toMatch(/no space left on device\nFree space on that disk/);
    expect(text).not.toContain('-data-dir');
  });

  it('offers another directory only to a new node, when the files are of another user', () => {
    const cause = systemError('EACCES', 'open ./mobius-data/federation/node.json');
    expect(refusalText(cause, names)).toMatch(
      /such as root.*chown -R.* For a new node, .*npx mobius start -data-dir=DIRECTORY$/,
    );
  });

  it('prints only the error without a known solution', () => {
    expect(refusalText(new Error('no'), names)).toBe('no');
  });
});

it('suggests commands that can be typed like that', () => {
  expect(programName('/app/node_modules/.bin/mobius', '/app')).toBe('npx mobius');
  expect(programName('/usr/local/bin/mobius', '/app')).toBe('mobius');
  expect(programName('/app/dist/main.js', '/app')).toBe('node dist/main.js');
  expect(programName('/app/dist/main.js', '/data')).toBe('node /app/dist/main.js');
});
