/**
 * The machine's disk. `diskOver` says which system calls each operation makes, and in which order.
 * They run in Node's pool of threads, or for raft in threads of its own (`disk-threads.ts`).
 */

import {
  constants,
  mkdir,
  open,
  readdir,
  readFile,
  realpath,
  rename,
  rm,
  stat,
  statfs,
} from 'node:fs/promises';
import { dirname } from 'node:path';
import { codeOf, systemErrorFrom } from '../errors.ts';
import type { Disk, DiskFile } from '../world.ts';
import { descriptors, noDescriptorError } from './descriptors.ts';
import type { FileCalls, OpenFile } from './disk-calls.ts';
import { plainBytes } from './stream.ts';

const { O_WRONLY, O_DSYNC, S_IFMT, S_IFREG, S_IFDIR } = constants;
const OPEN_FLAGS = { read: 'r', write: 'r+', create: 'a+', exclusive: 'wx+' } as const;
const DURABLE_FLAGS = O_WRONLY | O_DSYNC;
/** On macOS `O_DSYNC` leaves the data in the drive's cache; Node's `datasync` flushes that too. */
const FLAG_IS_DURABLE = process.platform === 'linux';

/** Only the owner can access new files and folders, because they hold keys and tokens. */
const FILE_MODE = 0o600;
const FOLDER_MODE = 0o700;

/** How SMB and many FUSE mounts say that they cannot sync a directory. A failed sync is `EIO`. */
const NO_DIRECTORY_SYNC = ['EINVAL', 'ENOTSUP', 'ENOSYS'];
/** The same for mounts that fix the modes of their files. A new file has at most the wanted mode. */
const NO_MODES = ['EPERM', 'ENOTSUP', 'ENOSYS'];

/** Makes the names of temporary files unique within this process. */
let temporaryFiles = 0;

export const nodeDisk: Disk = diskOver({
  readFile,
  readdir,
  mkdir,
  rename,
  rm,
  realpath,
  stat,
  statfs,
  open: async (...given) => {
    const handle = await open(...given);
    if (descriptors.admits(handle.fd, 'file')) return handle;
    await handle.close();
    throw noDescriptorError('open');
  },
});

export function diskOver(calls: FileCalls): Disk {
  return {
    open: (path, mode) => attempt(`open ${path}`, () => openFile(calls, path, mode)),
    readFile: (path) => attempt(`open ${path}`, async () => plainBytes(await calls.readFile(path))),
    writeFileAtomic: (path, content, mode = FILE_MODE) =>
      attempt(`write ${path}`, () => replaceFile(calls, path, content, mode)),
    list: (path) => attempt(`open ${path}`, async () => (await calls.readdir(path)).sort()),
    makeDirectory: (path) =>
      attempt(`mkdir ${path}`, async () => {
        await calls.mkdir(path, { recursive: true, mode: FOLDER_MODE });
      }),
    rename: (from, to) => attempt(`rename ${from} ${to}`, () => calls.rename(from, to)),
    remove: (path) =>
      attempt(`remove ${path}`, () => calls.rm(path, { recursive: true, force: true })),
    exists: (path) =>
      attempt(`stat ${path}`, () =>
        calls.stat(path).then(
          () => true,
          (error: unknown) => {
            if (systemErrorFrom(error, '').code === 'ENOENT') return false;
            throw error;
          },
        ),
      ),
    inspect: (path) =>
      attempt(`open ${path}`, async () => {
        const realPath = await calls.realpath(path);
        const found = await calls.stat(realPath);
        const type = found.mode & S_IFMT;
        if (type === S_IFREG) return { realPath, kind: 'file', bytes: found.size };
        return { realPath, kind: type === S_IFDIR ? 'directory' : 'other', bytes: 0 };
      }),
    syncDirectory: (path) => attempt(`sync ${path}`, () => syncDirectory(calls, path)),
    space: (path) =>
      attempt(`statfs ${path}`, async () => {
        const { bsize, blocks, bavail, files, ffree } = await calls.statfs(path);
        const bytes = { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
        return { path, ...bytes, files, filesFree: ffree };
      }),
  };
}

async function attempt<T>(what: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw systemErrorFrom(error, what);
  }
}

async function openFile(
  calls: FileCalls,
  path: string,
  mode: 'read' | 'write' | 'create' | 'exclusive',
): Promise<DiskFile> {
  if (mode === 'create') {
    // `a+` creates the file, but then ignores write offsets: create it, then open it for writing.
    await (await calls.open(path, OPEN_FLAGS.create, FILE_MODE)).close();
    return new NodeFile(calls, path, await calls.open(path, OPEN_FLAGS.write, FILE_MODE));
  }
  return new NodeFile(calls, path, await calls.open(path, OPEN_FLAGS[mode], FILE_MODE));
}

async function replaceFile(
  calls: FileCalls,
  path: string,
  content: Uint8Array,
  mode: number,
): Promise<void> {
  const temporary = `${path}.tmp${temporaryFiles++}`;
  try {
    const handle = await calls.open(temporary, 'w', mode);
    try {
      await handle.chmod(mode).catch(ignoring(NO_MODES));
      await writeAll(handle, 0, [content]);
      await handle.datasync();
    } finally {
      await handle.close();
    }
    await calls.rename(temporary, path);
  } catch (error) {
    await calls.rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(calls, dirname(path));
}

async function syncDirectory(calls: FileCalls, path: string): Promise<void> {
  // Windows refuses to sync what is open only for reading. Only commands run there, no agents.
  if (process.platform === 'win32') return;
  const handle = await calls.open(path, 'r');
  try {
    await handle.sync().catch(ignoring(NO_DIRECTORY_SYNC));
  } finally {
    await handle.close();
  }
}

function ignoring(codes: readonly string[]): (error: unknown) => void {
  return (error) => {
    if (!codes.includes(codeOf(error) ?? '')) throw error;
  };
}

class NodeFile implements DiskFile {
  readonly path: string;
  readonly #calls: FileCalls;
  readonly #handle: OpenFile;
  /** A second handle with `O_DSYNC` for durable writes, opened by the first of them. */
  #durable: OpenFile | undefined;
  #opening: Promise<OpenFile> | undefined;

  constructor(calls: FileCalls, path: string, handle: OpenFile) {
    this.#calls = calls;
    this.path = path;
    this.#handle = handle;
  }

  size(): Promise<number> {
    return attempt(`stat ${this.path}`, async () => (await this.#handle.stat()).size);
  }

  async otherOwner(): Promise<number | undefined> {
    const { uid } = await attempt(`stat ${this.path}`, () => this.#handle.stat());
    return uid === 0 || uid === process.geteuid?.() ? undefined : uid;
  }

  read(offset: number, length: number): Promise<Uint8Array> {
    return attempt(`read ${this.path}`, async () => {
      const buffer = new Uint8Array(length);
      let filled = 0;
      while (filled < length) {
        const left = length - filled;
        const { bytesRead } = await this.#handle.read(buffer, filled, left, offset + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return filled === length ? buffer : buffer.subarray(0, filled);
    });
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return attempt(`write ${this.path}`, () => writeAll(this.#handle, offset, chunks));
  }

  writeDurably(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    if (!FLAG_IS_DURABLE) return this.write(offset, chunks).then(() => this.sync());
    return attempt(`write ${this.path}`, async () => {
      // If the handle is already open, the write starts before this function returns, in parallel
      // to what the caller does next.
      await writeAll(this.#durable ?? (await this.#openDurable()), offset, chunks);
    });
  }

  truncate(size: number): Promise<void> {
    return attempt(`truncate ${this.path}`, () => this.#handle.truncate(size));
  }

  sync(): Promise<void> {
    return attempt(`sync ${this.path}`, () => this.#handle.datasync());
  }

  close(): Promise<void> {
    return attempt(`close ${this.path}`, async () => {
      await this.#handle.close();
      const durable = await this.#opening;
      await durable?.close();
    });
  }

  /** When opening fails, the current write is rejected; the next one tries to open again. */
  async #openDurable(): Promise<OpenFile> {
    this.#opening ??= this.#calls.open(this.path, DURABLE_FLAGS);
    try {
      this.#durable = await this.#opening;
      return this.#durable;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
  }
}

async function writeAll(
  handle: OpenFile,
  offset: number,
  chunks: readonly Uint8Array[],
): Promise<void> {
  let position = offset;
  let left: Uint8Array[] = chunks.filter((chunk) => chunk.length > 0);
  while (left.length > 0) {
    const { bytesWritten } = await handle.writev(left, position);
    position += bytesWritten;
    left = withoutFirst(left, bytesWritten);
  }
}

/** The rest of `chunks` after their first `count` bytes. */
function withoutFirst(chunks: readonly Uint8Array[], count: number): Uint8Array[] {
  let skipped = 0;
  for (const [place, chunk] of chunks.entries()) {
    if (skipped + chunk.length > count) {
      return [chunk.subarray(count - skipped), ...chunks.slice(place + 1)];
    }
    skipped += chunk.length;
  }
  return [];
}
