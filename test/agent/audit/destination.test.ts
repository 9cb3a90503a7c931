/** Goal: other programs can read the audit stream, in real files and pipes. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { destinationAt } from '../../../src/agent/audit/destination.ts';
import { AuditStream } from '../../../src/agent/audit/stream.ts';
import { createMemoryLog } from '../../../src/world/log/log.ts';
import { nodeDisk } from '../../../src/world/node/disk.ts';
import { nodeOutputs } from '../../../src/world/node/outputs.ts';
import type { Outputs } from '../../../src/world/output-types.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

let folder: string;
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'audit-'));
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

async function streamAt(path: string, outputs: Outputs = nodeOutputs) {
  const [clock, log] = [new ManualClock(), createMemoryLog()];
  const limits = { fileBytesMax: 1_000, filesMax: 9 };
  const destination = await destinationAt({ path, ...limits, disk: nodeDisk, outputs, clock, log });
  const stream = new AuditStream({ destination, clock, reads: false, node: 'n', datacenter: 'dc' });
  await stream.open();
  const write = (lines: number) => {
    for (let line = 0; line < lines; line++) stream.add('http', { Operation: 'PUT /v1/kv/é' });
    return stream.write();
  };
  return { stream, write, clock, log };
}

/** A group that this user may give to a file: root any, others one of their own. */
const GROUP = process.getuid?.() === 0 ? 4711 : (process.getgroups?.().at(-1) ?? 0);
const permissionsOf = (path: string) => [fs.statSync(path).mode & 0o7777, fs.statSync(path).gid];

function permit(path: string, mode: number): void {
  fs.chownSync(path, -1, GROUP);
  fs.chmodSync(path, mode);
}

it('keeps group and mode at a rotation, also one by another program', async () => {
  const path = join(folder, 'a.jsonl');
  const { write } = await streamAt(path);
  expect(permissionsOf(path)[0]).toBe(0o600);
  permit(path, 0o640);
  await write(30);
  fs.renameSync(path, join(folder, 'moved'));
  await write(1);
  const files = fs.readdirSync(folder);
  expect(files).toEqual(['a.jsonl', 'a.jsonl.1', 'a.jsonl.2', 'a.jsonl.3', 'moved']);
  for (const file of files) expect(permissionsOf(join(folder, file))).toEqual([0o640, GROUP]);
});

it('makes its directory again as it was', async () => {
  const [directory, path] = [join(folder, 'log'), join(folder, 'log/a.jsonl')];
  const { write } = await streamAt(path);
  permit(directory, 0o750);
  permit(path, 0o640);
  await write(1);
  fs.rmSync(directory, { recursive: true });
  await write(1);
  expect([directory, path].map(permissionsOf)).toEqual([
    [0o750, GROUP],
    [0o640, GROUP],
  ]);
  expect(JSON.parse(fs.readFileSync(path, 'utf8'))).toMatchObject({ Seq: 3 });
});

it('goes on in a private file, and warns, if it cannot keep the group', async () => {
  const path = join(folder, 'a.jsonl');
  const { write, log } = await streamAt(path, {
    ...nodeOutputs,
    permit: () => Promise.reject(new Error('EPERM')),
  });
  permit(path, 0o640);
  await write(12);
  expect([permissionsOf(path)[0], log.lines.map(({ level }) => level)]).toEqual([0o600, ['warn']]);
});

it.each([
  ['.', 'it is a directory'],
  ['device', 'it is a device or a socket'],
  ['file/a.jsonl', 'not a directory'],
])('refuses the path %s at the start', async (name, reason) => {
  fs.symlinkSync('/dev/zero', join(folder, 'device'));
  fs.writeFileSync(join(folder, 'file'), '');
  await expect(streamAt(join(folder, name))).rejects.toThrow(
    new RegExp(`${reason}.*Set audit.path`),
  );
});

it('gives each line once to the readers of a named pipe, which come late, stall and restart', async () => {
  const path = join(folder, 'pipe');
  execFileSync('mkfifo', [path]);
  const { stream, write, clock } = await streamAt(path);
  const openReader = () => fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  /** Lets the time pass until the write has ended, and calls `meanwhile` now and then. */
  const outcomeOf = async (writing: Promise<void>, stepMs: number, meanwhile = () => {}) => {
    let outcome: string | undefined;
    void writing
      .then(() => 'written', String)
      .then((text) => {
        outcome = text;
      });
    for (; outcome === undefined; await clock.advance(stepMs)) meanwhile();
    return outcome;
  };
  await expect(write(2_000)).rejects.toThrow('no program reads the pipe');
  const stalled = openReader();
  expect(await outcomeOf(write(0), 100)).toContain('takes no more lines');
  fs.closeSync(stalled);
  await expect(write(1)).rejects.toThrow('no program reads the pipe');
  const [reader, pieces] = [openReader(), [] as Buffer[]];
  const read = (): void => {
    const piece = Buffer.alloc(2 ** 20);
    try {
      pieces.push(piece.subarray(0, fs.readSync(reader, piece)));
    } catch (error) {
      expect(error).toMatchObject({ code: 'EAGAIN' });
    }
  };
  stream.noteStop();
  expect(await outcomeOf(write(0), 1, read)).toBe('written');
  read();
  fs.closeSync(reader);
  const lines = Buffer.concat(pieces).toString().trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).Seq)).toEqual(
    Array.from({ length: 2_003 }, (_, at) => at + 1),
  );
});

it('begins a new pipe with a gap, and with the line that the old one has torn', async () => {
  const path = join(folder, 'pipe');
  const makePipe = () => {
    fs.rmSync(path, { force: true });
    execFileSync('mkfifo', [path]);
    return fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  };
  const wholeLinesIn = (reader: number) => {
    const lines = fs.readFileSync(reader, 'utf8').split('\n').slice(0, -1);
    fs.closeSync(reader);
    return lines.map((line) => JSON.parse(line));
  };
  const hung = makePipe();
  const { stream, write } = await streamAt(path);
  await write(0);
  const next = makePipe();
  // These are more than one pipe holds, and less than two.
  await write(700);
  stream.noteStop();
  await write(0);
  const [gap, ...later] = wholeLinesIn(next);
  expect(gap).toMatchObject({ Type: 'gap', Seq: 0 });
  expect([...wholeLinesIn(hung), ...later].map(({ Seq }) => Seq)).toEqual(
    Array.from({ length: 702 }, (_, at) => at + 1),
  );
});

it('escapes what a terminal would obey', async () => {
  const [path, name] = [join(folder, 'a.jsonl'), 'a\u009b2J\u202eb'];
  const { stream } = await streamAt(path);
  stream.add('http', { Object: name });
  await stream.write();
  const text = fs.readFileSync(path, 'utf8');
  expect(text).toContain(String.raw`"Object":"a\u009b2J\u202eb"`);
});
