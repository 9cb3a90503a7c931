/**
 * The directory in which a server of a keeper holds the backups of other datacenters, their owners.
 * It answers an owner's requests to list, read, write and remove, within a limit of size for each
 * owner. A request may come from a stolen server of the owner, so it never replaces a copy, and
 * removes one only after a delay.
 */

import { HOUR_MS } from '../../base/time.ts';
import {
  KeeperReply,
  type KeeperRequest,
  type KeptCopy,
  type StoredBackup,
} from '../../model/federation/backup.ts';
import { isDiskSilence } from '../../world/guarded-disk.ts';
import type { Clock, Disk } from '../../world/world.ts';
import { timeText } from '../links/faults.ts';
import { BackupDirectory } from './directory.ts';
import { displaced, fits, type Holding, ROOM_SHARES } from './holding.ts';
import { KeptCopies, TICKETS_MAX } from './kept-copies.ts';
import { ENCRYPTED_ENDING, factsOf } from './names.ts';
import type { BackupSource } from './store.ts';
import { ticketHash } from './tickets.ts';

const MIB = 1024 * 1024;
/**
 * A backup is refused if the time in its name is further in the future than this. It would be taken
 * for the newest backup until that time.
 */
const AHEAD_MAX_MS = HOUR_MS;

export interface KeeperDirectoryPlace {
  readonly disk: Disk;
  readonly clock: Pick<Clock, 'now'>;
  readonly path: string;
  readonly node: string;
  /** The disk space, in MiB, that the backups of one other datacenter may take. */
  readonly mebibytesMax: number;
  /**
   * How long a backup stays on disk after its datacenter has asked to remove it. With 0, the sender
   * is trusted, and the backup is deleted at once.
   */
  readonly delayMs: number;
  /**
   * When it was noticed that an owner has gone back in time; `undefined` if it has not, or an operator
   * has agreed. Nothing deletes the backups that had arrived by then.
   */
  readonly findGapMs?: (owner: string) => number | undefined;
}

export class KeeperDirectory implements BackupSource {
  readonly #place: KeeperDirectoryPlace;

  constructor(place: KeeperDirectoryPlace) {
    this.#place = place;
  }

  /**
   * Answers another datacenter's request to list, read, write or remove its backups here. The
   * caller must have checked that the request really comes from the datacenter `Owner`.
   */
  async serve(request: KeeperRequest): Promise<KeeperReply> {
    const { Op, Owner, Name, Offset } = request;
    const { clock, delayMs } = this.#place;
    const kept = this.of(Owner);
    if (Op === 'list') {
      return KeeperReply.of({ Backups: (await kept.list()).filter((one) => one.RemovedMs === 0) });
    }
    if (factsOf(Name)?.datacenter !== Owner || !Name.endsWith(ENCRYPTED_ENDING)) {
      throw new Error(`only encrypted backups of ${Owner} are kept for it`);
    }
    if (Op === 'read') return KeeperReply.of({ Data: await kept.directory.piece(request, Offset) });
    if (Op === 'write') await this.#write(kept, request);
    else if (Op !== 'remove') {
      throw new Error(`Op must be list, read, write or remove, got ${JSON.stringify(Op)}`);
    } else if (this.#findHeld(await kept.list()).some((copy) => copy.Name === Name)) {
      throw new Error(`${Owner} has gone back in time, so its earlier backups stay`);
    } else if (delayMs === 0) await kept.delete(Name);
    else await kept.markRemoved(Name, clock.now());
    return KeeperReply.zero();
  }

  /**
   * Lists the backups kept for all datacenters, including those marked as removed. With `isShown`, it
   * lists only the datacenters that this accepts.
   */
  async list(isShown?: (owner: string) => Promise<boolean>): Promise<readonly KeptCopy[]> {
    const found: KeptCopy[] = [];
    for (const owner of await this.owners()) {
      if (isShown === undefined || (await isShown(owner)))
        found.push(...(await this.of(owner).list()));
    }
    return found;
  }

  async piece(backup: StoredBackup, offset: number): Promise<Uint8Array> {
    return this.of(factsOf(backup.Name)?.datacenter ?? '').directory.piece(backup, offset);
  }

  /**
   * Reads a copy from the disk, and resolves with its SHA-256. The result is empty if a restore could
   * not rely on the copy: it is missing, unreadable or about to be deleted, or no ticket opens it.
   */
  async hashCopy(owner: string, name: string): Promise<string> {
    const kept = this.of(owner);
    const copy = (await kept.list()).find(({ Name }) => Name === name);
    if (copy?.RemovedMs !== 0 || (await kept.knownTickets()).length === 0) return '';
    return kept.wholeHashOf(`${kept.directory.path}/${name}`).catch((error: unknown) => {
      // A new copy helps against a bad sector, but not against a disk that hangs.
      if (isDiskSilence(error)) throw error;
      return '';
    });
  }

  async admits(owner: string, ticket: string): Promise<boolean> {
    return (await this.of(owner).knownTickets()).includes(ticketHash(ticket));
  }

  async owners(): Promise<readonly string[]> {
    return (await new BackupDirectory(this.#place.disk, this.#place.path).names()).filter(isName);
  }

  of(owner: string): KeptCopies {
    const { disk, path, node } = this.#place;
    if (isName(owner)) return new KeptCopies(disk, `${path}/${owner}`, node);
    throw new Error('the request names no datacenter');
  }

  /**
   * Whether one more backup of `bytes` fits without deleting any that is kept for its datacenter.
   */
  async hasRoom(kept: KeptCopies, bytes: number): Promise<boolean> {
    const copies = await kept.list();
    return fits(copies, bytes, (await this.#holding(kept, copies)).roomBytes);
  }

  /**
   * Makes room for a new backup of `bytes`: deletes the backups whose removal was requested long
   * enough ago, and others if it still does not fit. There is no clean-up by timer, so the backups
   * of a datacenter that sends no more stay.
   */
  async makeRoom(kept: KeptCopies, bytes: number): Promise<void> {
    const { node, mebibytesMax, clock, delayMs } = this.#place;
    if (mebibytesMax === 0) {
      throw new Error(`${node} keeps no backups of other datacenters: set backup.keeper_max_mb`);
    }
    const copies = await kept.listWithReceipts(clock.now());
    const holding = await this.#holding(kept, copies);
    const held = this.#findHeld(copies);
    const roomBytes = held.reduce((left, { Bytes }) => left - Bytes, holding.roomBytes);
    const others = copies.filter((copy) => !held.includes(copy));
    const gone = displaced(others, bytes, { ...holding, roomBytes });
    if (gone === undefined && held.length > 0) {
      throw new Error(
        `${node} has no room for ${bytes} more bytes beside the backups from before their datacenter went back in time: restore one, or accept the revert`,
      );
    }
    if (gone === undefined) {
      throw new Error(
        holding.roomBytes < mebibytesMax * MIB
          ? `the disk of ${node} has no room for ${bytes} more bytes`
          : `${node} keeps ${mebibytesMax} MiB for a datacenter, too little for ${delayMs > 0 ? ROOM_SHARES : 2} backups of ${bytes} bytes: raise its backup.keeper_max_mb`,
      );
    }
    for (const { Name } of gone) await kept.delete(Name);
    await kept.dropStrayReceipts(holding.nowMs);
  }

  #findHeld(copies: readonly KeptCopy[]): readonly KeptCopy[] {
    const owner = factsOf(copies[0]?.Name ?? '')?.datacenter;
    const gapMs = owner === undefined ? undefined : this.#place.findGapMs?.(owner);
    return gapMs === undefined ? [] : copies.filter(({ ReceivedMs }) => ReceivedMs <= gapMs);
  }

  async #holding({ directory }: KeptCopies, copies: readonly KeptCopy[]): Promise<Holding> {
    const { clock, delayMs, mebibytesMax } = this.#place;
    const onDisk = copies.reduce((sum, { Bytes }) => sum + Bytes, await directory.roomBytes());
    return { nowMs: clock.now(), delayMs, roomBytes: Math.min(onDisk, mebibytesMax * MIB) };
  }

  /**
   * Writes one piece of an uploaded backup to a partial file. The announced total size is part of
   * that file's name, so later pieces cannot claim a size for which no room was made.
   */
  async #write(kept: KeptCopies, request: KeeperRequest): Promise<void> {
    const { Owner, Name, Offset, Bytes, Data, Tickets } = request;
    const end = Offset + (Data?.length ?? 0);
    if (Data === null || end > Bytes) throw new Error('the piece is not within the backup');
    if (Tickets.length > TICKETS_MAX) {
      throw new Error(`a copy can have at most ${TICKETS_MAX} recovery keys`);
    }
    if (Offset === 0) {
      this.#refuseFuture(request);
      await this.makeRoom(kept, Bytes);
      await kept.directory.begin(Name, Bytes);
    }
    const partial = kept.directory.partialPath(Name, Bytes);
    const file = await this.#place.disk.open(partial, 'write');
    try {
      if ((await file.size()) < Offset) throw new Error('a piece before this one is missing');
      // Uploads that begin at the same moment miss each other, and room was made for only one.
      if (Offset > 0 && (await kept.directory.partials(Owner)).length > 1) {
        throw new Error(`another copy of ${Owner} is being sent at the same time`);
      }
      await file.write(Offset, [Data]);
      if (end < Bytes) return;
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#complete(kept, partial, request);
  }

  /**
   * Turns a finished upload into a kept backup. The same backup may arrive twice, from its
   * datacenter and from another local server; other content under a known name is refused.
   */
  async #complete(kept: KeptCopies, partial: string, { Name, Tickets }: KeeperRequest) {
    const { disk, clock, node } = this.#place;
    const Hash = await kept.hashOf(partial);
    const known = (await kept.list()).find((copy) => copy.Name === Name);
    if (known === undefined) {
      const ReceivedMs = Math.floor(clock.now());
      return kept.add(partial, { Name, Hash, ReceivedMs, RemovedMs: 0 }, Tickets);
    }
    await disk.remove(partial);
    if (known.Hash !== Hash) throw new Error(`${node} has another ${Name}, and replaces no copy`);
  }

  #refuseFuture({ Name, Owner }: KeeperRequest): void {
    const { clock, node, delayMs } = this.#place;
    if (delayMs === 0 || (factsOf(Name)?.atMs ?? 0) <= clock.now() + AHEAD_MAX_MS) return;
    throw new Error(
      `${Name} is named after a time in the future, since it is ${timeText(clock.now())} on ${node}: set the clocks of ${node} and of the servers of ${Owner}`,
    );
  }
}

function isName(datacenter: string): boolean {
  return /^[a-z0-9_-]{1,128}$/.test(datacenter);
}
