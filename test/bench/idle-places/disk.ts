/** Counts what a program and its children write to the disk, and how often they sync. */

import { constants, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { pathOr, presentPeer } from '../../interop/peers/find.ts';
import { type Program, startCommand, until } from '../../interop/program.ts';
import { READY_MS } from '../../interop/started-nodes.ts';
import { listProcesses } from '../places/network.ts';

const STRACE = pathOr('the number of syncs', presentPeer('strace'));

export interface DiskCounts {
  /** The bytes of all pages that were made dirty. The file system's journal comes on top. */
  readonly bytes: number;
  /** Calls of fsync and fdatasync, and writes to files that are open with `O_DSYNC`; `NaN` without strace. */
  readonly syncs: number;
}

/** A parent's count includes the children that have ended. */
function readWrittenBytes(program: Program): number {
  return listProcesses([program]).reduce((sum, pid) => {
    const counts = readFileSync(`/proc/${pid}/io`, 'utf8');
    return sum + Number(/^write_bytes: (\d+)$/m.exec(counts)?.[1]);
  }, 0);
}

/** The files of a process in which each write is a sync. */
function listDurableFiles(pid: number): readonly string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((fd) => {
    try {
      const flags = /^flags:\s+(\d+)$/m.exec(readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'utf8'));
      const isDurable = Number.parseInt(flags?.[1] ?? '0', 8) & constants.O_DSYNC;
      return isDurable ? readlinkSync(`/proc/${pid}/fd/${fd}`) : [];
    } catch {
      // It was closed meanwhile, so nothing more is written to it.
      return [];
    }
  });
}

/** `durable` has the files that were open with `O_DSYNC` before the first of strace's lines. */
function countSyncsIn(lines: readonly string[], durable: readonly string[]): number {
  const files = new Set(durable);
  let syncs = 0;
  for (const line of lines) {
    const opened = /openat\([^"]*"([^"]*)", \S*O_D?SYNC/.exec(line)?.[1];
    const written = /pwrite\w*\(\d+<([^>]*)>/.exec(line)?.[1];
    if (opened !== undefined) files.add(opened.replace(/^\.\//, ''));
    const isDurable = written !== undefined && [...files].some((file) => written.endsWith(file));
    if (isDurable || line.includes('sync(')) syncs += 1;
  }
  return syncs;
}

async function traceSyncs(program: Program): Promise<() => number> {
  if (STRACE === null) return () => Number.NaN;
  const pids = listProcesses([program]);
  const traced = ['-fy', '-s0', '-esignal=none', '-etrace=fsync,fdatasync,openat,/^pwrite'];
  const { lines, child } = startCommand(STRACE, [...traced, ...pids.map((pid) => `-p${pid}`)]);
  const count = (pattern: RegExp) => lines.filter((line) => pattern.test(line)).length;
  await until('the start of strace', READY_MS, () => {
    return count(/ attached/) >= pids.length || child.exitCode !== null;
  });
  const durable = pids.flatMap(listDurableFiles);
  return () => {
    if (child.exitCode !== null) throw new Error(`strace has ended: ${lines.at(-1)}`);
    return countSyncsIn(lines, durable);
  };
}

/** Resolves with what reads the counts so far. */
export async function watchDisk(program: Program): Promise<() => DiskCounts> {
  if (readWrittenBytes(program) === 0)
    throw new Error('This file system counts no writes. Set TMPDIR to a directory on a disk.');
  const countSyncs = await traceSyncs(program);
  return () => ({ bytes: readWrittenBytes(program), syncs: countSyncs() });
}
