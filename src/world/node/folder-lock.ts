/**
 * Prevents two processes of a host from using the same folder. Node has no file locks, so each
 * process creates a claim in the folder. One that then finds no other claim has the lock: of two
 * processes, at least the later one finds the other's. It does so twice, first with a socket and
 * then with its process ID. Neither claim takes space on a full disk.
 */

import { setTimeout as passed } from 'node:timers/promises';
import { systemErrorFrom } from '../errors.ts';
import { nodeDisk } from './disk.ts';
import { type Claim, claimByProcess, goesOn, ownLife } from './process-claim.ts';
import { type Claimant, claimBySocket } from './socket-claim.ts';

/**
 * A process that finds an older one removes its claim within this time. If a younger process still
 * has its claim then, it had the lock before.
 */
const GIVES_WAY_MS = 1_000;
const LOOKS_AGAIN_MS = 10;

/** Another process uses the folder. */
export class FolderInUseError extends Error {
  override readonly name = 'FolderInUseError';
  constructor(folder: string, pid: number, place: 'here' | 'elsewhere' = 'here') {
    const user = place === 'here' ? `process ${pid}` : `process ${pid} of another container`;
    super(`${folder} is in use by ${user}: stop it, or choose another directory`);
  }
}

/**
 * Locks `folder`, which is created if missing, until this process ends or calls the returned
 * function. Rejects with a `FolderInUseError`, or with a `SystemError` where no claim can be
 * created. Calls `weakened` if the lock holds only against processes of this container.
 */
export async function lockFolder(
  folder: string,
  weakened: (cause: unknown) => void = () => {},
): Promise<() => Promise<void>> {
  await nodeDisk.makeDirectory(folder);
  const own = await ownLife();
  const socket = await claimBySocket(folder, own).catch((cause: unknown) => {
    weakened(cause);
    return undefined;
  });
  let link: Claim | undefined;
  // The socket last: the next process to get it must not find this one's link.
  const giveBack = async (): Promise<void> => {
    await link?.giveBack();
    await socket?.giveBack();
  };
  try {
    if (socket) await prevail(folder, socket, socket.own);
    link = await claimByProcess(folder, own).catch((error: unknown) => {
      // Where no link can be created, no other process has such a claim either.
      if (socket) return undefined;
      throw error;
    });
    if (link) await prevail(folder, link, own);
    return giveBack;
  } catch (error) {
    await giveBack();
    throw error instanceof FolderInUseError ? error : systemErrorFrom(error, `lock ${folder}`);
  }
}

/** Rejects if another process has the lock. Of several that start at once, the oldest gets it. */
async function prevail(folder: string, claim: Claim, own: Claimant): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += LOOKS_AGAIN_MS) {
    const others = await claim.others();
    const [first] = others;
    if (first === undefined) return;
    const older = others.find((other) => isOlder(other, own));
    if (older !== undefined || waitedMs >= GIVES_WAY_MS) {
      const rival = older ?? first;
      const isHere = rival.pid !== own.pid && (await goesOn(rival));
      throw new FolderInUseError(folder, rival.pid, isHere ? 'here' : 'elsewhere');
    }
    await passed(LOOKS_AGAIN_MS);
  }
}

function isOlder(one: Claimant, other: Claimant): boolean {
  if (one.started !== other.started) return one.started < other.started;
  return one.pid === other.pid ? (one.nonce ?? '') < (other.nonce ?? '') : one.pid < other.pid;
}
