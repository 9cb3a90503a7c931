/**
 * The keeper's answer to `prove`: each of its servers reads the copy from its disk, and the owner
 * gets their hashes in place of the bytes.
 */

import { createHash } from 'node:crypto';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { newestFirst } from '../../federation/backups/names.ts';
import { piecesOf } from '../../federation/backups/store.ts';
import { KeeperReply, type KeeperRequest, MirrorRequest } from '../../model/federation/backup.ts';
import { RpcError } from '../../rpc/method.ts';
import { BACKUP_MIRROR } from '../../rpc/methods/backup.ts';
import type { RpcServerEntry } from '../../rpc/router-view.ts';
import { pause } from '../../world/pause.ts';
import { absentServers, askServer, otherServers } from './other-servers.ts';
import { type BackupDeps, keeperDirectoryOf } from './stores.ts';

/** The most copies with a later name that an answer lists. The owner needs only one from the past. */
const LATER_MAX = 4;

/** With this, a server of release 1.0 refuses to hash a copy. */
const CANNOT_HASH = 'Op must be index, list, read or take';

/** After a proof for a site, its next one waits so many times as long as that one took. */
const REST_FACTOR = 9;
/** Well below the 15 s that the owner waits for a proof. */
const REST_MS_MAX = 5 * SECOND_MS;

/**
 * Paces the proofs that untrusted sites ask for. One short request makes every server read a whole
 * copy, so a site gets one proof at a time, with a rest after each.
 */
export class SiteProofs {
  readonly #deps: BackupDeps;
  readonly #busy = new Set<string>();
  /** By the name of the site, on the monotonic clock. */
  readonly #restsUntilMs = new Map<string, number>();

  constructor(deps: BackupDeps) {
    this.#deps = deps;
  }

  async prove(request: KeeperRequest): Promise<KeeperReply> {
    const { Owner } = request;
    const { clock } = this.#deps.world;
    if (this.#busy.has(Owner)) throw new RpcError(`another copy of ${Owner} is being read`);
    this.#busy.add(Owner);
    const leftMs = (this.#restsUntilMs.get(Owner) ?? 0) - clock.monotonic();
    if (leftMs > 0) await pause(clock, leftMs);
    const beganMs = clock.monotonic();
    try {
      return await proveCopy(this.#deps, request);
    } finally {
      const nowMs = clock.monotonic();
      this.#restsUntilMs.set(Owner, nowMs + Math.min(REST_FACTOR * (nowMs - beganMs), REST_MS_MAX));
      this.#busy.delete(Owner);
    }
  }
}

export async function proveCopy(deps: BackupDeps, request: KeeperRequest): Promise<KeeperReply> {
  const { Owner, Name } = request;
  const directory = keeperDirectoryOf(deps);
  const answers = await Promise.all([
    directory.hashCopy(Owner, Name).then((Hash) => ({ Node: deps.node, Hash })),
    ...otherServers(deps).map(async (server) => {
      // The owner is told of a server that cannot answer, as of one that lacks the copy.
      return { Node: server.node, Hash: await hashAt(deps, server, request).catch(() => '') };
    }),
  ]);
  const all = newestFirst([{ Name, Bytes: 0, Node: '' }, ...(await directory.of(Owner).list())]);
  const later = all.slice(
    0,
    all.findIndex((one) => one.Name === Name),
  );
  return KeeperReply.of({
    Hashes: answers.filter(({ Hash }) => Hash !== ''),
    Unasked: [...answers.flatMap(({ Node, Hash }) => (Hash ? [] : Node)), ...absentServers(deps)],
    Backups: later.slice(-LATER_MAX),
  });
}

/** The SHA-256 of a copy as another server reads it from its disk; empty if it has no usable copy. */
async function hashAt(
  deps: BackupDeps,
  server: RpcServerEntry,
  { Owner, Name }: KeeperRequest,
): Promise<string> {
  const ask = (Op: string, Offset = 0) =>
    askServer(deps, server, BACKUP_MIRROR, MirrorRequest.of({ Op, Owner, Name, Offset }));
  try {
    return Buffer.from((await ask('hash')).Data ?? []).toString('hex');
  } catch (error) {
    if (!textOf(error).includes(CANNOT_HASH)) throw error;
  }
  // That server has not been upgraded yet. Its copy is read over the local network instead.
  const copy = (await ask('list')).Copies.find((one) => one.Name === Name && one.RemovedMs === 0);
  if (copy === undefined) return '';
  const piece = async (_: unknown, offset: number) =>
    (await ask('read', offset)).Data ?? new Uint8Array();
  const hash = createHash('sha256');
  for await (const chunk of piecesOf({ piece }, copy)) hash.update(chunk);
  return hash.digest('hex');
}
