/** The backups that one server keeps for other datacenters, each within a limit. */

import { ShelfReply, type ShelfRequest, type StoredBackup } from '../../model/backup.ts';
import type { Disk } from '../../world/world.ts';
import { BackupDirectory, makeRoom } from './directory.ts';
import { ENCRYPTED_ENDING, factsOf, newestFirst } from './names.ts';
import type { BackupSource } from './store.ts';
import { ticketHash } from './tickets.ts';

/** Thinning leaves about 90 of a year. */
const BACKUPS_MAX = 200;
/** Those of earlier recovery keys stay, for the backups of their time. */
const TICKETS_MAX = 64;
const TICKETS_FILE = 'tickets';
const MIB = 1024 * 1024;

export interface ShelfPlace {
  readonly disk: Disk;
  readonly path: string;
  readonly node: string;
  /** For each datacenter. */
  readonly mebibytesMax: number;
}

export class Shelf implements BackupSource {
  readonly #place: ShelfPlace;

  constructor(place: ShelfPlace) {
    this.#place = place;
  }

  /** For a caller that has shown that it is `Owner`. */
  async serve(request: ShelfRequest): Promise<ShelfReply> {
    const { Op, Owner, Name, Offset } = request;
    const directory = this.#of(Owner);
    if (Op === 'list') return ShelfReply.of({ Backups: await directory.list() });
    if (factsOf(Name)?.datacenter !== Owner || !Name.endsWith(ENCRYPTED_ENDING)) {
      throw new Error(`only encrypted backups of ${Owner} are kept for it`);
    }
    if (Op === 'read') return ShelfReply.of({ Data: await directory.piece(request, Offset) });
    if (Op === 'remove') await directory.remove(request);
    else if (Op === 'write') await this.#write(directory, request);
    else throw new Error(`Op must be list, read, write or remove, got ${JSON.stringify(Op)}`);
    return ShelfReply.zero();
  }

  /** Those of all datacenters, or those that the ticket is for. */
  async list(ticket?: string): Promise<readonly StoredBackup[]> {
    const found: StoredBackup[] = [];
    for (const owner of await new BackupDirectory(this.#place.disk, this.#place.path).names()) {
      const isShown = isName(owner) && (ticket === undefined || (await this.admits(owner, ticket)));
      if (isShown) found.push(...(await this.#of(owner).list()));
    }
    return found;
  }

  async piece(backup: StoredBackup, offset: number): Promise<Uint8Array> {
    return this.#of(factsOf(backup.Name)?.datacenter ?? '').piece(backup, offset);
  }

  async admits(owner: string, ticket: string): Promise<boolean> {
    return (await this.#tickets(this.#of(owner))).includes(ticketHash(ticket));
  }

  /** The size is in the name of the partial file, so later pieces cannot claim another one. */
  async #write(directory: BackupDirectory, request: ShelfRequest): Promise<void> {
    const { Name, Offset, Bytes, Data } = request;
    const end = Offset + (Data?.length ?? 0);
    if (Data === null || end > Bytes) throw new Error('the piece is not within the backup');
    if (Offset === 0) {
      await this.#makeRoom(directory, Bytes);
      await directory.begin(Name, Bytes);
    }
    const partial = directory.partialPath(Name, Bytes);
    const file = await this.#place.disk.open(partial, 'write');
    try {
      if ((await file.size()) < Offset) throw new Error('a piece before this one is missing');
      await file.write(Offset, [Data]);
      if (end < Bytes) return;
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#addTickets(directory, request.Tickets);
    await directory.complete(partial, Name);
  }

  async #makeRoom(directory: BackupDirectory, bytes: number): Promise<void> {
    const { node, mebibytesMax } = this.#place;
    if (mebibytesMax === 0) {
      throw new Error(`${node} keeps no backups of other datacenters: set backup.keeper_max_mb`);
    }
    const all = newestFirst(await directory.list());
    for (const backup of all.splice(BACKUPS_MAX - 1)) await directory.remove(backup);
    const allowed = all.reduce((left, { Bytes }) => left - Bytes, mebibytesMax * MIB);
    const free = await directory.roomBytes();
    if (await makeRoom(directory, all, bytes, Math.min(allowed, free))) return;
    throw new Error(
      free < allowed
        ? `the disk of ${node} has no room for ${bytes} more bytes`
        : `${node} keeps ${mebibytesMax} MiB for a datacenter, too little for two backups of ${bytes} bytes: raise its backup.keeper_max_mb`,
    );
  }

  async #tickets({ path }: BackupDirectory): Promise<readonly string[]> {
    const { disk } = this.#place;
    const file = `${path}/${TICKETS_FILE}`;
    if (!(await disk.exists(file))) return [];
    return Buffer.from(await disk.readFile(file))
      .toString('latin1')
      .split('\n');
  }

  async #addTickets(directory: BackupDirectory, hashes: readonly string[]): Promise<void> {
    const all = [...new Set([...hashes, ...(await this.#tickets(directory))])];
    const kept = all.filter((hash) => /^[0-9a-f]{64}$/.test(hash)).slice(0, TICKETS_MAX);
    const path = `${directory.path}/${TICKETS_FILE}`;
    await this.#place.disk.writeFileAtomic(path, Buffer.from(kept.join('\n')));
  }

  #of(owner: string): BackupDirectory {
    const { disk, path, node } = this.#place;
    if (isName(owner)) return new BackupDirectory(disk, `${path}/${owner}`, node);
    throw new Error('the request names no datacenter');
  }
}

function isName(datacenter: string): boolean {
  return /^[a-z0-9_-]{1,128}$/.test(datacenter);
}
