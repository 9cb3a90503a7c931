/** The part of `node:fs/promises` that `disk.ts` needs, so that other threads can offer it too. */

export interface FileCalls {
  open(path: string, flags: string | number, mode?: number): Promise<OpenFile>;
  readFile(path: string): Promise<Buffer>;
  readdir(path: string): Promise<string[]>;
  mkdir(path: string, options: { recursive: true; mode: number }): Promise<unknown>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options: { recursive?: true; force: true }): Promise<void>;
  realpath(path: string): Promise<string>;
  stat(path: string): Promise<{ readonly size: number; readonly mode: number }>;
  statfs(path: string): Promise<Record<'bsize' | 'blocks' | 'bavail' | 'files' | 'ffree', number>>;
}

export interface OpenFile {
  stat(): Promise<{ readonly size: number; readonly uid?: number }>;
  read(
    into: Uint8Array,
    at: number,
    length: number,
    position: number,
  ): Promise<{ readonly bytesRead: number }>;
  writev(chunks: Uint8Array[], position: number): Promise<{ readonly bytesWritten: number }>;
  chmod(mode: number): Promise<void>;
  truncate(size: number): Promise<void>;
  datasync(): Promise<void>;
  sync(): Promise<void>;
  /** Waits for the calls that are open. Later ones fail with `EBADF`. */
  close(): Promise<void>;
}
