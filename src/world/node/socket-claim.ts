/**
 * A claim to a folder that the kernel ends with its process: a listening unix socket in the folder.
 * A connection to it succeeds from every container of the host, even while the process is stopped,
 * and is refused once the process has ended. No data is exchanged.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, open, readdir, rename, rm, symlink } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { resolve } from 'node:path';
import { codeOf } from '../errors.ts';
import { type Claim, type Life, removeClaimOf } from './process-claim.ts';

const CLAIM = /^lock-(\d+)-(\d+)-([0-9a-f]+)(\.new)?$/;
/** A socket's address holds 103 bytes on macOS, and Node cuts a longer one without an error. */
const ADDRESS_BYTES_MAX = 103;
const NAME_BYTES_MAX = 48;
/** How often to try again after another process has removed the socket before it listened. */
const TRIES_MAX = 5;

/** Processes of different containers can have the same ID and start time. */
export interface Claimant extends Life {
  readonly nonce?: string;
}

/** Rejects where no socket can be created. */
export async function claimBySocket(
  folder: string,
  life: Life,
): Promise<Claim & { own: Claimant }> {
  const own = { ...life, nonce: randomBytes(6).toString('hex') };
  const name = `lock-${own.pid}-${own.started}-${own.nonce}`;
  const server = await withShortPath(folder, (short) => listenAs(short, name));
  return {
    own,
    others: () => withShortPath(folder, (short) => othersIn(short, name)),
    giveBack: async () => {
      server.close();
      await rm(`${folder}/${name}`, { force: true });
    },
  };
}

/**
 * A socket refuses connections between `bind` and `listen`, as that of an ended process does. So it
 * gets the name of a claim only when it listens.
 */
async function listenAs(folder: string, name: string): Promise<Server> {
  for (let tries = 1; ; tries++) {
    const server = createServer((socket) => socket.destroy()).unref();
    try {
      // An agent of another user must be able to tell whether this one has ended.
      server.listen({ path: `${folder}/${name}.new`, writableAll: true });
      await once(server, 'listening');
      await rename(`${folder}/${name}.new`, `${folder}/${name}`);
      // A failed `accept` does not matter: the kernel has completed the connection by then.
      return server.on('error', () => {});
    } catch (error) {
      server.close();
      if (codeOf(error) !== 'ENOENT' || tries === TRIES_MAX) throw error;
    }
  }
}

async function othersIn(folder: string, ownName: string): Promise<readonly Claimant[]> {
  const living: Claimant[] = [];
  for (const name of await readdir(folder)) {
    const [, pid, started, nonce, unfinished] = CLAIM.exec(name) ?? [];
    if (nonce === undefined || name === ownName) continue;
    const life = { pid: Number(pid), started: Number(started) };
    if (await hasEnded(`${folder}/${name}`)) {
      // Where start times are unknown, as on macOS, only the socket shows that the claim by process ID
      // has ended, since another program may have that ID now. So the socket is removed last.
      if (!unfinished && life.started === 0) await removeClaimOf(folder, life);
      await rm(`${folder}/${name}`, { force: true });
    } else if (!unfinished) {
      // The owner of an unfinished claim will find this one.
      living.push({ ...life, nonce });
    }
  }
  return living;
}

/** Any other failure, such as the full backlog of a stopped process, proves no end. */
async function hasEnded(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return false;
  } catch (error) {
    return ['ECONNREFUSED', 'ENOENT', 'ENOTSOCK'].includes(codeOf(error) ?? '');
  } finally {
    socket.on('error', () => {}).destroy();
  }
}

/** Calls `use` with a path of the folder that leaves room for a name in a socket's address. */
async function withShortPath<T>(folder: string, use: (short: string) => Promise<T>): Promise<T> {
  const path = resolve(folder);
  if (Buffer.byteLength(path) + NAME_BYTES_MAX < ADDRESS_BYTES_MAX) return use(path);
  // A container may have no other writable folder.
  if (existsSync('/proc/self/fd')) {
    const handle = await open(path, 'r');
    return use(`/proc/self/fd/${handle.fd}`).finally(() => handle.close());
  }
  // Not `tmpdir()`, which is long on macOS.
  const place = await mkdtemp('/tmp/mobius-');
  return symlink(path, `${place}/folder`)
    .then(() => use(`${place}/folder`))
    .finally(() => rm(place, { recursive: true }));
}
