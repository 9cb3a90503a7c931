/**
 * Spreads the backups ("copies") that this datacenter keeps for others (their owners) to all its
 * servers, so that they outlast the loss or the replacement of servers. A ticket is the password
 * with which a restoring host may download a copy. The servers speak `Backup.Mirror`:
 *
 * | `Op` | Asks |
 * | --- | --- |
 * | `index` | for a digest of the copies of each owner |
 * | `list` | for the copies of one owner |
 * | `read` | for a piece of a copy; the first comes with its tickets |
 * | `hash` | the other server to read a copy, and for its SHA-256 |
 * | `take` | the other server to fetch a copy that has just arrived at `From` |
 *
 * A server only ever fetches. It deletes by its own rules, and never because another one lacks a
 * copy.
 */

import { textOf } from '../../base/errors/text.ts';
import { HOUR_MS } from '../../base/time.ts';
import { BackupDirectory } from '../../federation/backups/directory.ts';
import { isExpired } from '../../federation/backups/holding.ts';
import { piecesOf } from '../../federation/backups/store.ts';
import { type KeptCopy, MirrorReply, MirrorRequest } from '../../model/federation/backup.ts';
import { RpcError } from '../../rpc/method.ts';
import { BACKUP_MIRROR } from '../../rpc/methods/backup.ts';
import { askServer, otherServers, serverNamed } from './other-servers.ts';
import { type BackupDeps, keeperDirectoryOf, keptDisk } from './stores.ts';

/**
 * For this long after it has arrived, a kept backup may be replaced by another server's file of the
 * same name that arrived earlier. A stolen server of the sending datacenter could send junk to a
 * new local server under the name of a backup that it lacks. Older files are never replaced,
 * because a stolen local server could claim any time of arrival.
 */
const REPLACEABLE_MS = HOUR_MS;

/**
 * The subdirectory into which a backup is downloaded from another local server. There are two,
 * because a newly arrived backup and the periodic catch-up may be fetched at the same time.
 */
type Staging = 'arriving' | 'catching-up';

function ask(deps: BackupDeps, node: string, request: Partial<MirrorRequest>) {
  return askServer(deps, serverNamed(deps, node), BACKUP_MIRROR, MirrorRequest.of(request));
}

/**
 * Answers `Backup.Mirror`. The caller must have checked that it comes from a server of this
 * datacenter.
 */
export async function serveMirror(deps: BackupDeps, request: MirrorRequest): Promise<MirrorReply> {
  const { Op, Owner, Name, Offset, From } = request;
  const keeperDirectory = keeperDirectoryOf(deps);
  if (Op === 'index') {
    const Owners = [];
    for (const owner of await keeperDirectory.owners()) {
      Owners.push({ Owner: owner, Digest: await keeperDirectory.of(owner).digest() });
    }
    return MirrorReply.of({ Owners });
  }
  const kept = keeperDirectory.of(Owner);
  if (Op === 'list') {
    return MirrorReply.of({ Copies: await kept.listWithReceipts(deps.world.clock.now()) });
  }
  if (Op === 'read') {
    const Tickets = Offset === 0 ? await kept.ticketsOf(Name) : [];
    return MirrorReply.of({ Tickets, Data: await kept.directory.piece(request, Offset) });
  }
  if (Op === 'hash') {
    return MirrorReply.of({
      Data: Buffer.from(await keeperDirectory.hashCopy(Owner, Name), 'hex'),
    });
  }
  if (Op !== 'take') {
    throw new RpcError(`Op must be index, list, read, hash or take, got ${JSON.stringify(Op)}`);
  }
  const { Copies } = await ask(deps, From, { Op: 'list', Owner });
  const copy = Copies.find((one) => one.Name === Name);
  if (copy === undefined) throw new RpcError(`${From} no longer has ${Name}`);
  const own = (await kept.list()).find((one) => one.Name === Name);
  if (own?.Hash === copy.Hash) return MirrorReply.zero();
  if (own !== undefined) throw new RpcError(`${deps.node} has another ${Name}`);
  await keeperDirectory.makeRoom(kept, copy.Bytes);
  await fetchCopy(deps, Owner, copy, 'arriving');
  return MirrorReply.zero();
}

/**
 * Asks all other local servers to fetch a backup that has just arrived from the datacenter `Owner`.
 * Resolves with the name of the first that has it, or with an empty list: that datacenter then
 * sends it to a second server itself, and so learns what is in the way.
 */
export function passOn(deps: BackupDeps, Owner: string, Name: string): Promise<readonly string[]> {
  const taken = otherServers(deps).map(({ node }) =>
    ask(deps, node, { Op: 'take', Owner, Name, From: deps.node }).then(() => [node]),
  );
  return Promise.any(taken).catch(() => []);
}

/** The result of one comparison with the other servers. */
export interface MirrorRound {
  /** Servers that have not answered. */
  readonly unasked: readonly string[];
  /**
   * Why a backup could not be fetched from another server, by the datacenter that owns the backup.
   */
  readonly failures: ReadonlyMap<string, string>;
}

/**
 * Fetches the backups of other datacenters that the other local servers keep and this one lacks.
 */
export async function catchUp(deps: BackupDeps, signal: AbortSignal): Promise<MirrorRound> {
  const keeperDirectory = keeperDirectoryOf(deps);
  const unasked: string[] = [];
  const indexes = await Promise.all(
    otherServers(deps).map(({ node }) =>
      ask(deps, node, { Op: 'index' }).then(
        ({ Owners }) => Owners.map((one) => ({ node, ...one })),
        () => void unasked.push(node),
      ),
    ),
  );
  const entries = indexes.flatMap((index) => index ?? []);
  const failures = new Map<string, string>();
  for (const Owner of new Set(entries.map((one) => one.Owner))) {
    const holders = entries.filter((one) => one.Owner === Owner);
    try {
      const own = await keeperDirectory.of(Owner).digest();
      if (holders.every(({ Digest }) => Digest === own)) continue;
      const lists = await Promise.all(
        holders.map(({ node }) => ask(deps, node, { Op: 'list', Owner })),
      );
      const theirs = lists.flatMap(({ Copies }) => Copies);
      await catchUpWith(deps, Owner, theirs, signal);
    } catch (error) {
      signal.throwIfAborted();
      failures.set(Owner, textOf(error));
    }
  }
  return { unasked, failures };
}

/**
 * Fetches those of the other servers' backups of `owner` (`theirs`) that this server lacks. It goes
 * on after one that cannot be fetched, and at the end rejects with the first error.
 */
async function catchUpWith(
  deps: BackupDeps,
  owner: string,
  theirs: readonly KeptCopy[],
  signal: AbortSignal,
): Promise<void> {
  const keeperDirectory = keeperDirectoryOf(deps);
  const kept = keeperDirectory.of(owner);
  const time = { nowMs: deps.world.clock.now(), delayMs: deps.settings.keeperDelayMs };
  const own = await kept.listWithReceipts(time.nowMs);
  // The same backup is on several servers, and the sending datacenter asks each. So a backup counts as
  // removed only when every server that has it was
  // asked to remove it.
  const wanted = new Set(theirs.flatMap(({ Name, RemovedMs }) => (RemovedMs === 0 ? Name : [])));
  for (const { Name, RemovedMs } of own) {
    if (RemovedMs > 0 && wanted.has(Name)) await kept.unmarkRemoved(Name);
  }
  const latestMs = Math.max(...[...own, ...theirs].map(({ ReceivedMs }) => ReceivedMs));
  const errors: unknown[] = [];
  for (const first of lacking(own, theirs)) {
    signal.throwIfAborted();
    const RemovedMs = wanted.has(first.Name) ? 0 : first.RemovedMs;
    if (isExpired({ ...first, RemovedMs }, time)) continue;
    const sources = theirs.filter(({ Name, Hash }) => Name === first.Name && Hash === first.Hash);
    try {
      const rival = own.find(({ Name }) => Name === first.Name);
      if (rival !== undefined && rival.ReceivedMs < time.nowMs - REPLACEABLE_MS) {
        throw new Error(
          `${first.Node} has another file under the name ${first.Name}. Delete the wrong one from ${kept.directory.path} on its server`,
        );
      }
      // Only the latest backup may cause others to be deleted for room. Otherwise a full server
      // would fetch and delete the same backups without end.
      if (first.ReceivedMs === latestMs) await keeperDirectory.makeRoom(kept, first.Bytes);
      else if (!(await keeperDirectory.hasRoom(kept, first.Bytes))) continue;
      const { ReceivedMs } = first;
      const tries = sources.map((source) => ({ ...source, ReceivedMs, RemovedMs }));
      await fetchFromAny(deps, owner, tries);
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}

/**
 * Returns the backups that this server must fetch from the others: the latest arrival first, and
 * then the rest from the earliest on. If servers have different files under one name, the one that
 * arrived first is taken for the genuine one.
 */
function lacking(own: readonly KeptCopy[], theirs: readonly KeptCopy[]): readonly KeptCopy[] {
  const latestFirst = [...theirs, ...own].sort((a, b) => b.ReceivedMs - a.ReceivedMs);
  const firsts = new Map(latestFirst.map((copy) => [copy.Name, copy]));
  const hashes = new Map(own.map(({ Name, Hash }) => [Name, Hash]));
  const all = [...firsts.values()].filter(({ Name, Hash }) => hashes.get(Name) !== Hash);
  return [...all.slice(0, 1), ...all.slice(1).reverse()];
}

async function fetchFromAny(deps: BackupDeps, owner: string, sources: readonly KeptCopy[]) {
  for (const [at, source] of sources.entries()) {
    try {
      return await fetchCopy(deps, owner, source, 'catching-up');
    } catch (error) {
      if (at === sources.length - 1) throw error;
    }
  }
}

async function fetchCopy(deps: BackupDeps, Owner: string, copy: KeptCopy, staging: Staging) {
  const { Name, Node, Hash } = copy;
  const kept = keeperDirectoryOf(deps).of(Owner);
  const directory = new BackupDirectory(keptDisk(deps), `${kept.directory.path}/${staging}`);
  const read = (Offset: number) => ask(deps, Node, { Op: 'read', Owner, Name, Offset });
  const first = await read(0);
  const piece = async (_: unknown, offset: number) =>
    (offset === 0 ? first : await read(offset)).Data ?? new Uint8Array();
  // Removes the files that a crash has left in the staging directory.
  for (const left of await directory.list()) await directory.remove(left);
  await directory.put(Name, { chunks: piecesOf({ piece }, copy) });
  try {
    const path = `${directory.path}/${Name}`;
    if ((await kept.hashOf(path)) !== Hash) throw new Error(`${Name} is damaged on ${Node}`);
    const isHere = (await kept.list()).some((own) => own.Name === Name && own.Hash === Hash);
    if (!isHere) await kept.add(path, copy, first.Tickets);
  } finally {
    await directory.remove(copy);
  }
}
