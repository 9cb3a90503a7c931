/**
 * A claim to a folder that is judged by its process ID: a dangling symbolic link with the ID and
 * the start time in its name. Some file systems hold no
 * sockets. It means nothing in another PID namespace.
 */

import { readdir, readFile, rm, symlink } from 'node:fs/promises';
import { codeOf } from '../errors.ts';

const CLAIM = /^in-use-(\d+)-(\d+)$/;

/** One run of a process. */
export interface Life {
  readonly pid: number;
  /** Start time in clock ticks; 0 where it is unknown. */
  readonly started: number;
}

export interface Claim {
  /** Running processes that have a claim of this kind. Removes the claims of ended ones. */
  others(): Promise<readonly Life[]>;
  giveBack(): Promise<void>;
}

export async function ownLife(): Promise<Life> {
  return { pid: process.pid, started: await startOf(process.pid) };
}

export async function claimByProcess(folder: string, own: Life): Promise<Claim> {
  try {
    await symlink('nowhere', claimOf(folder, own));
  } catch (error) {
    if (codeOf(error) !== 'EEXIST') throw error;
  }
  return {
    others: () => othersIn(folder, own),
    giveBack: () => removeClaimOf(folder, own),
  };
}

export function removeClaimOf(folder: string, life: Life): Promise<void> {
  return rm(claimOf(folder, life), { force: true });
}

function claimOf(folder: string, { pid, started }: Life): string {
  return `${folder}/in-use-${pid}-${started}`;
}

async function othersIn(folder: string, own: Life): Promise<readonly Life[]> {
  const living: Life[] = [];
  for (const name of await readdir(folder)) {
    const [, pid, started] = CLAIM.exec(name) ?? [];
    const life = { pid: Number(pid), started: Number(started) };
    if (pid === undefined || (life.pid === own.pid && life.started === own.started)) continue;
    if (await goesOn(life)) living.push(life);
    else await removeClaimOf(folder, life);
  }
  return living;
}

/** Whether the process runs in this PID namespace. */
export async function goesOn({ pid, started }: Life): Promise<boolean> {
  if (!runs(pid)) return false;
  const now = await startOf(pid);
  return now === started || now === 0 || started === 0;
}

function runs(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}

/**
 * Start time of a process. It is only known on Linux: elsewhere, a new process with the ID of an
 * ended one is mistaken for it.
 */
async function startOf(pid: number): Promise<number> {
  try {
    // The start time is the 22nd field. The 2nd is a name in brackets, which may contain anything.
    const stat = await readFile(`/proc/${pid}/stat`, 'latin1');
    return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]);
  } catch {
    return 0;
  }
}
