/**
 * Waits until the peer of a TCP socket has acknowledged all that was written. A reset discards what the
 * system still holds, which can be megabytes, so an orderly reset must wait for that.
 *
 * The system has no event for it, so it is asked repeatedly: by a system call, or on a Node without
 * those in Linux's table of sockets. Elsewhere the bytes get a fixed time.
 */

import { fstatSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { hasSystemCalls, unacknowledgedBytes } from './system-calls.ts';

/** The pause between two looks is a quarter of the shortest wait so far, within these bounds. */
const PAUSE_MS = { min: 2, max: 250 } as const;
/** The table has all sockets of the host. Reading it may take this share of the time. */
const TABLE_SHARE = 0.1;
/** How long the bytes get on a system that does not tell. */
const BLIND_MS = 1_000;
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6'];
const COLUMN = { queues: 4, inode: 9 } as const;

const waiting = new Set<SendQueue>();
let timer: NodeJS.Timeout | undefined;
let dueAtMs = 0;
let isLooking = false;
let restsUntilMs = 0;

export class SendQueue {
  /** What the last look has found. */
  bytes = 0;
  readonly fd: number;
  /** Its name in the table, if that is needed. */
  readonly inode: string;
  readonly beganAtMs = performance.now();
  readonly #emptied: () => void;
  #wasMissing = false;

  /** `emptied` is called once, and never before this returns. */
  constructor(fd: number, emptied: () => void) {
    this.fd = fd;
    this.inode = hasSystemCalls() ? '' : inodeOf(fd);
    this.#emptied = emptied;
    waiting.add(this);
    if (hasSystemCalls()) queueMicrotask(() => this.ask());
    lookLater();
  }

  /** Must be called before the socket is closed, since another may get its descriptor. */
  stop(): void {
    waiting.delete(this);
  }

  ask(): void {
    if (waiting.has(this)) this.#note(unacknowledgedBytes(this.fd));
  }

  /** `table` has the bytes of each socket by its inode. */
  findIn(table: ReadonlyMap<string, number> | undefined): void {
    if (!waiting.has(this)) return;
    if (table === undefined || table.size === 0) {
      if (performance.now() - this.beganAtMs >= BLIND_MS) this.#note(0);
      return;
    }
    const bytes = table.get(this.inode);
    // A socket that was reset is not listed. But a table that changes while it is read can lack others too.
    if (bytes !== undefined || this.#wasMissing) this.#note(bytes ?? 0);
    this.#wasMissing = bytes === undefined;
  }

  #note(bytes: number): void {
    this.bytes = bytes;
    if (bytes > 0) return;
    this.stop();
    this.#emptied();
  }
}

/** Empty on a system whose sockets are no files. */
function inodeOf(fd: number): string {
  try {
    return String(fstatSync(fd).ino);
  } catch {
    return '';
  }
}

function lookLater(): void {
  if (isLooking || waiting.size === 0) return;
  const nowMs = performance.now();
  let pauseMs: number = PAUSE_MS.max;
  for (const { beganAtMs } of waiting) pauseMs = Math.min(pauseMs, (nowMs - beganAtMs) / 4);
  // A steady flow of new waits must not put the look off.
  if (timer !== undefined && dueAtMs <= nowMs + Math.max(pauseMs, PAUSE_MS.min)) return;
  clearTimeout(timer);
  dueAtMs = Math.max(nowMs + Math.max(pauseMs, PAUSE_MS.min), restsUntilMs);
  timer = setTimeout(() => void look(), dueAtMs - nowMs);
}

async function look(): Promise<void> {
  timer = undefined;
  isLooking = true;
  // The table says nothing of bytes that are written while it is read.
  const queues = [...waiting];
  if (hasSystemCalls()) for (const queue of queues) queue.ask();
  else if (queues.length > 0) {
    const beganAtMs = performance.now();
    const table = await readTable(queues.map(({ inode }) => inode));
    restsUntilMs = beganAtMs + Math.min((performance.now() - beganAtMs) / TABLE_SHARE, BLIND_MS);
    for (const queue of queues) queue.findIn(table);
  }
  isLooking = false;
  lookLater();
}

async function readTable(
  inodes: readonly string[],
): Promise<ReadonlyMap<string, number> | undefined> {
  if (process.platform !== 'linux') return undefined;
  const table = new Map<string, number>();
  for (const path of TABLES) {
    if (inodes.every((inode) => table.has(inode))) break;
    // A host without IPv6 has only the first file.
    const [read] = await Promise.allSettled([readFile(path, 'latin1')]);
    if (read.status === 'rejected') continue;
    for (const line of read.value.split('\n').slice(1, -1)) {
      const columns = line.trim().split(/ +/);
      table.set(columns[COLUMN.inode] ?? '', Number.parseInt(columns[COLUMN.queues] ?? '', 16));
    }
  }
  return table;
}
