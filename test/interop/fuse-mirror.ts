// A FUSE daemon that shows the directory `FILES` at `MOUNT`: `fuse-mirror.ts FILES MOUNT KIND`.
// `hung-mount.ts` starts it, and stops it to make the mount hang. The kernel caches nothing, so
// every call on the mount waits for this process. Numbers and layouts are those of `linux/fuse.h`.

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';

const [files = '', mountPoint = '', kind = ''] = process.argv.slice(2);
const WRITE_BYTES_MAX = 128 * 1024;
const NOT_IMPLEMENTED = -38;
const BIG_WRITES = 1 << 5;
const PARALLEL_LOOKUPS = 1 << 18;
const DIRECT_IO = 1;
/** FORGET, INTERRUPT and BATCH_FORGET. */
const UNANSWERED = [2, 36, 42];

/** The path of each node that the kernel knows, by its number. The root has the number 1. */
const paths = ['', files];

const u32 = (...values: number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer);
const u64 = (...values: number[]): Buffer =>
  Buffer.from(BigUint64Array.from(values, (value) => BigInt(Math.floor(value))).buffer);
const numberAt = (body: Buffer, at: number): number => Number(body.readBigUInt64LE(at));
const namesAt = (body: Buffer, at: number): string[] => body.toString('utf8', at).split('\0');
const childAt = (path: string, body: Buffer, at: number) => join(path, namesAt(body, at)[0] ?? '');

function attributes(path: string): Buffer[] {
  const { ino, size, blocks, mtimeMs, mode, nlink, uid, gid } = fs.lstatSync(path);
  const seconds = mtimeMs / 1000;
  const numbers = u64(ino, size, blocks, seconds, seconds, seconds);
  return [numbers, u32(0, 0, 0, mode, nlink, uid, gid, 0, 4096, 0)];
}

function entry(path: string): Buffer[] {
  const found = attributes(path);
  if (!paths.includes(path)) paths.push(path);
  return [u64(paths.indexOf(path), 0, 0, 0, 0), ...found];
}

function open(path: string, flags: number, mode?: number): Buffer[] {
  const passed = kind === 'disk' ? flags : flags & ~fs.constants.O_DSYNC;
  return [u64(fs.openSync(path, passed, mode)), u32(DIRECT_IO, 0)];
}

function setAttributes(path: string, body: Buffer): Buffer[] {
  const given = body.readUInt32LE(0);
  if (given & 1) fs.chmodSync(path, body.readUInt32LE(68) & 0o7777);
  if (given & 8) fs.truncateSync(path, numberAt(body, 16));
  return [u64(0, 0), ...attributes(path)];
}

function rename(directory: string, body: Buffer): void {
  const [name = '', newName = ''] = namesAt(body, 8);
  const from = join(directory, name);
  const to = join(paths[numberAt(body, 0)] ?? '', newName);
  fs.renameSync(from, to);
  for (const [node, path] of paths.entries()) {
    if (path === to) paths[node] = '';
    else if (`${path}/`.startsWith(`${from}/`)) paths[node] = to + path.slice(from.length);
  }
}

function list(path: string, body: Buffer): Buffer[] {
  const records = fs.readdirSync(path).map((text, at) => {
    const name = Buffer.from(text);
    const padding = Buffer.alloc(-name.length & 7);
    return Buffer.concat([u64(1, at + 1), u32(name.length, 0), name, padding]);
  });
  let room = body.readUInt32LE(16);
  return records.slice(numberAt(body, 8)).filter(({ length }) => {
    room -= length;
    return room >= 0;
  });
}

function space(): Buffer[] {
  const { blocks, bfree, bavail, files: nodes, ffree, bsize } = fs.statfsSync(files);
  return [u64(blocks, bfree, bavail, nodes, ffree), u32(bsize, 255, bsize), Buffer.alloc(28)];
}

/** By operation code. */
type Operations = Record<number, (path: string, body: Buffer) => Buffer[] | undefined>;

const OF_A_DISK: Operations = {
  // Node has no `mknod`. Connections never reach this listener: the kernel ties them to the mount.
  8: (path, body) => {
    createServer()
      .on('error', () => {})
      .listen(childAt(path, body, 16));
    return entry(childAt(path, body, 16));
  },
  20: (_, body) => void fs.fsyncSync(numberAt(body, 0)),
  30: (path) => {
    const directory = fs.openSync(path, 'r');
    fs.fsyncSync(directory);
    return void fs.closeSync(directory);
  },
};

/** The kernel takes a sync or flush that is not implemented for done. */
const OPERATIONS: Operations = {
  ...(kind === 'disk' && OF_A_DISK),
  1: (path, body) => entry(childAt(path, body, 0)),
  3: (path) => [u64(0, 0), ...attributes(path)],
  4: setAttributes,
  5: (path) => [fs.readlinkSync(path, 'buffer')],
  6: (path, body) => {
    fs.symlinkSync(namesAt(body, 0)[1] ?? '', childAt(path, body, 0));
    return entry(childAt(path, body, 0));
  },
  9: (path, body) => {
    fs.mkdirSync(childAt(path, body, 8), body.readUInt32LE(0) & 0o7777);
    return entry(childAt(path, body, 8));
  },
  10: (path, body) => void fs.unlinkSync(childAt(path, body, 0)),
  11: (path, body) => void fs.rmdirSync(childAt(path, body, 0)),
  12: (path, body) => void rename(path, body),
  14: (path, body) => open(path, body.readUInt32LE(0)),
  15: (_, body) => {
    const bytes = Buffer.alloc(body.readUInt32LE(16));
    const count = fs.readSync(numberAt(body, 0), bytes, 0, bytes.length, numberAt(body, 8));
    return [bytes.subarray(0, count)];
  },
  16: (_, body) => [
    u32(fs.writeSync(numberAt(body, 0), body, 40, body.readUInt32LE(16), numberAt(body, 8)), 0),
  ],
  17: space,
  18: (_, body) => void fs.closeSync(numberAt(body, 0)),
  26: () => [u32(7, 31, 0, BIG_WRITES | PARALLEL_LOOKUPS, 0, WRITE_BYTES_MAX), Buffer.alloc(40)],
  27: () => [u64(0, 0)],
  28: list,
  29: () => [],
  35: (path, body) => {
    const opened = open(childAt(path, body, 16), body.readUInt32LE(0), body.readUInt32LE(4));
    return [...entry(childAt(path, body, 16)), ...opened];
  },
};

function outcomeOf(request: Buffer): readonly [error: number, parts: Buffer[]] {
  const operation = OPERATIONS[request.readUInt32LE(4)];
  if (operation === undefined) return [NOT_IMPLEMENTED, []];
  try {
    return [0, operation(paths[numberAt(request, 16)] ?? '', request.subarray(40)) ?? []];
  } catch (error) {
    return [(error as NodeJS.ErrnoException).errno ?? NOT_IMPLEMENTED, []];
  }
}

const device = fs.openSync('/dev/fuse', 'r+');
const options = 'fd=3,rootmode=40000,user_id=0,group_id=0,allow_other';
const mounted = spawnSync('mount', ['-i', '-t', 'fuse', '-o', options, 'mirror', mountPoint], {
  stdio: ['ignore', 'inherit', 'inherit', device],
});
if (mounted.status !== 0) process.exit(1);
fs.writeSync(1, 'mounted\n');

const buffer = Buffer.alloc(2 * WRITE_BYTES_MAX);
for (;;) {
  try {
    const request = buffer.subarray(0, fs.readSync(device, buffer));
    if (UNANSWERED.includes(request.readUInt32LE(4))) continue;
    const [error, parts] = outcomeOf(request);
    const body = Buffer.concat(parts);
    fs.writeSync(
      device,
      Buffer.concat([u32(16 + body.length, error), request.subarray(8, 16), body]),
    );
  } catch (error) {
    // The caller has been killed, or this process was stopped and continued.
    if (!['ENOENT', 'EINTR'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
