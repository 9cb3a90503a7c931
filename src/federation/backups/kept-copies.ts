/**
 * The files in which a server keeps the backups ("copies") of one other datacenter, their owner. A
 * ticket is the password with which a restoring host may download them (`tickets.ts`); only hashes
 * of tickets are stored.
 *
 * | File | Holds |
 * | --- | --- |
 * | `NAME` | a copy, as the owner has sent it |
 * | `receipts/NAME.TIME.HASH` | the tickets that came with it; its name says when it arrived |
 * | `receipts/NAME.TIME.removed` | nothing; its name says when the owner asked to remove the copy |
 * | `tickets` | the tickets of all copies |
 *
 * Each fact is a file of its own, so that requests which run at the same time need no lock, and
 * one listing of a directory tells all but the tickets.
 */

import { createHash } from 'node:crypto';
import { DAY_MS } from '../../base/time.ts';
import type { KeptCopy } from '../../model/federation/backup.ts';
import { filePieces } from '../../world/file-pieces.ts';
import type { Disk } from '../../world/world.ts';
import { BackupDirectory, unlessGone } from './directory.ts';
import { factsOf, newestFirst } from './names.ts';

const RECEIPT = /^(.+)\.(\d{1,16})\.([0-9a-f]{32}|removed)$/;
const REMOVED = 'removed';
const TICKET = /^[0-9a-f]{64}$/;
/**
 * The most tickets that may be sent with one backup. A ticket is the password with which a
 * restoring host may download backups; there is one for each recovery key. If a datacenter has more
 * than this in total, old tickets that belong to no remaining backup are forgotten.
 */
export const TICKETS_MAX = 64;

interface Receipt {
  readonly file: string;
  readonly name: string;
  readonly atMs: number;
  /** The hash of the copy, or `removed`. */
  readonly says: string;
}

export type Arrival = Pick<KeptCopy, 'Name' | 'ReceivedMs' | 'RemovedMs' | 'Hash'>;

export class KeptCopies {
  readonly directory: BackupDirectory;
  readonly #disk: Disk;
  readonly #receipts: string;

  constructor(disk: Disk, path: string, node: string) {
    this.directory = new BackupDirectory(disk, path, node);
    this.#disk = disk;
    this.#receipts = `${path}/receipts`;
  }

  /**
   * Lists the kept backups in the order of their arrival, including those marked as removed. A
   * backup of an older format lacks the receipt file that records arrival and hash:
   * it has no `Hash`, and counts as received at the time in its name.
   */
  async list(): Promise<readonly KeptCopy[]> {
    const files = newestFirst(await this.directory.list()).reverse();
    const { arrivals, removals } = await this.#byName();
    return files
      .map(({ Name, Bytes, Node, atMs }) => ({
        ...{ Name, Bytes, Node },
        ReceivedMs: arrivals.get(Name)?.atMs ?? Math.max(0, atMs),
        RemovedMs: removals.get(Name)?.atMs ?? 0,
        Hash: arrivals.get(Name)?.says ?? '',
      }))
      .sort((a, b) => a.ReceivedMs - b.ReceivedMs);
  }

  /**
   * Returns a hash of the kept backups and their removal marks, by which two servers see whether
   * they have the same. It reads only the names of files.
   */
  async digest(): Promise<string> {
    const names = (await this.directory.names()).filter((name) => factsOf(name) !== undefined);
    const { arrivals, removals } = await this.#byName();
    const states = names.map((name) => [name, arrivals.get(name)?.says, removals.has(name)]);
    return createHash('sha256').update(JSON.stringify(states)).digest('hex');
  }

  /**
   * Lists the backups as `list` does, after writing the missing receipts: the small files that
   * record when each backup arrived, and its hash.
   */
  async listWithReceipts(nowMs: number): Promise<readonly KeptCopy[]> {
    const copies = await this.list();
    const lacking = copies.filter(({ Hash }) => Hash === '');
    for (const { Name, ReceivedMs } of lacking) {
      const hash = await unlessGone(this.hashOf(`${this.directory.path}/${Name}`));
      const atMs = Math.min(ReceivedMs, nowMs);
      if (hash !== undefined) await this.#writeReceipt(Name, atMs, hash, await this.tickets());
    }
    return lacking.length === 0 ? copies : this.list();
  }

  /** Returns the first half of a file's SHA-256 in hex, which is short enough for a file name. */
  async hashOf(path: string): Promise<string> {
    return (await this.wholeHashOf(path)).slice(0, 32);
  }

  async wholeHashOf(path: string): Promise<string> {
    const hash = createHash('sha256');
    const file = await this.#disk.open(path, 'read');
    try {
      for await (const piece of filePieces(file)) hash.update(piece);
    } finally {
      await file.close();
    }
    return hash.digest('hex');
  }

  /**
   * Moves the synced file at `path` into the directory as a kept backup, replacing any of the same
   * name, and records its arrival and the tickets (download passwords) that came with it.
   */
  async add(path: string, arrival: Arrival, tickets: readonly string[]): Promise<void> {
    const { Name, ReceivedMs, RemovedMs, Hash } = arrival;
    const valid = tickets.filter((hash) => TICKET.test(hash));
    await this.delete(Name);
    await this.#writeReceipt(Name, ReceivedMs, Hash, valid);
    if (RemovedMs > 0) await this.#writeReceipt(Name, RemovedMs, REMOVED, []);
    await this.#addTickets(valid);
    await this.directory.complete(path, Name);
  }

  async delete(name: string): Promise<void> {
    await this.directory.remove({ Name: name });
    await this.#dropReceipts((receipt) => receipt.name === name);
  }

  /**
   * Records when the sending datacenter asked to remove a backup, which is deleted only after a
   * delay. A repeated request does not change that time.
   */
  async markRemoved(name: string, nowMs: number): Promise<void> {
    const isThere = (await this.directory.names()).includes(name);
    if (!isThere || (await this.#byName()).removals.has(name)) return;
    await this.#writeReceipt(name, nowMs, REMOVED, []);
  }

  unmarkRemoved(name: string): Promise<void> {
    return this.#dropReceipts((receipt) => receipt.name === name && receipt.says === REMOVED);
  }

  /**
   * Removes the receipts (records of arrival) that are over a day old and have no backup file,
   * because a crash interrupted the upload or the file was deleted by hand.
   */
  async dropStrayReceipts(nowMs: number): Promise<void> {
    const names = new Set(await this.directory.names());
    await this.#dropReceipts(({ name, atMs }) => !names.has(name) && atMs < nowMs - DAY_MS);
  }

  /**
   * Returns the hashes of the tickets: the passwords with which a restoring host, which has no
   * certificate yet, may download these backups.
   */
  tickets(): Promise<readonly string[]> {
    return this.#ticketsIn(`${this.directory.path}/tickets`);
  }

  /**
   * Returns the hashes of all known tickets (download passwords). In case the file `tickets` is
   * damaged or missing, those that came with the newest backup count too.
   */
  async knownTickets(): Promise<readonly string[]> {
    const newest = [...(await this.#byName()).arrivals.values()].sort((a, b) => b.atMs - a.atMs)[0];
    const ofNewest = newest ? await this.#ticketsIn(`${this.#receipts}/${newest.file}`) : [];
    return [...(await this.tickets()), ...ofNewest];
  }

  async ticketsOf(name: string): Promise<readonly string[]> {
    const receipt = (await this.#byName()).arrivals.get(name);
    return receipt ? this.#ticketsIn(`${this.#receipts}/${receipt.file}`) : this.tickets();
  }

  /**
   * Adds hashes of tickets (download passwords) to the file `tickets`. Beyond `TICKETS_MAX` old
   * ones are dropped, but never one that came with a backup that is still here.
   */
  async #addTickets(added: readonly string[]): Promise<void> {
    const known = await this.tickets();
    if (added.every((hash) => known.includes(hash))) return;
    const kept = new Set([...added, ...known].slice(0, TICKETS_MAX));
    for (const { file } of await this.#allReceipts()) {
      for (const hash of await this.#ticketsIn(`${this.#receipts}/${file}`)) kept.add(hash);
    }
    const path = `${this.directory.path}/tickets`;
    await this.#disk.writeFileAtomic(path, Buffer.from([...kept].join('\n')));
  }

  async #ticketsIn(path: string): Promise<readonly string[]> {
    const text = Buffer.from((await unlessGone(this.#disk.readFile(path))) ?? []).toString(
      'latin1',
    );
    return text.split('\n').filter((hash) => TICKET.test(hash));
  }

  async #writeReceipt(name: string, atMs: number, says: string, tickets: readonly string[]) {
    const file = `${name}.${Math.floor(atMs)}.${says}`;
    if (factsOf(name) === undefined || !RECEIPT.test(file)) {
      throw new Error(`${JSON.stringify(file.slice(0, 300))} is not the name of a receipt`);
    }
    await this.#disk.makeDirectory(this.#receipts);
    await this.#disk.writeFileAtomic(`${this.#receipts}/${file}`, Buffer.from(tickets.join('\n')));
  }

  async #dropReceipts(isMeant: (receipt: Receipt) => boolean): Promise<void> {
    for (const { file } of (await this.#allReceipts()).filter(isMeant)) {
      await this.#disk.remove(`${this.#receipts}/${file}`);
    }
  }

  async #allReceipts(): Promise<readonly Receipt[]> {
    return ((await unlessGone(this.#disk.list(this.#receipts))) ?? []).flatMap((file) => {
      const [, name, time, says] = RECEIPT.exec(file) ?? [];
      return name && says ? { file, name, atMs: Number(time), says } : [];
    });
  }

  /**
   * Returns the recorded arrivals and removal requests by the name of the backup. If one is
   * recorded twice, the earlier time counts.
   */
  async #byName() {
    const latestFirst = (await this.#allReceipts()).toSorted((a, b) => b.atMs - a.atMs);
    const named = (all: readonly Receipt[]) => new Map(all.map((one) => [one.name, one]));
    return {
      arrivals: named(latestFirst.filter(({ says }) => says !== REMOVED)),
      removals: named(latestFirst.filter(({ says }) => says === REMOVED)),
    };
  }
}
