/**
 * Reads the value of `-restore`, which names a file, a directory, S3 or a datacenter that keeps
 * backups, and lists the backups in that place. `found.ts` then selects one of them.
 */

import { basename, dirname, join } from 'node:path';
import { fileErrorText } from '../../../base/errors/file.ts';
import { textOf } from '../../../base/errors/text.ts';
import { printable } from '../../../base/text/printable.ts';
import { BackupDirectory } from '../../../federation/backups/directory.ts';
import { type BackupLabel, factsOf, newestFirst } from '../../../federation/backups/names.ts';
import { s3History } from '../../../federation/backups/s3.ts';
import type { S3Settings } from '../../../federation/backups/s3-settings.ts';
import {
  type BackupSource,
  complete,
  type Listing,
  listingOf,
  piecesOf,
} from '../../../federation/backups/store.ts';
import { groupTicketFor, ticketFor } from '../../../federation/backups/tickets.ts';
import { ask } from '../../../federation/joining/redeem.ts';
import { timeText } from '../../../federation/links/faults.ts';
import { type StoredBackup, TicketRequest } from '../../../model/federation/backup.ts';
import { filePieces } from '../../../world/file-pieces.ts';
import type { Disk, World } from '../../../world/world.ts';
import { RestoreRefusal } from '../refusal.ts';
import {
  backupAmong,
  type FoundBackup,
  laterAmong,
  NOT_WRITTEN_THERE,
  namedBackup,
  type Opener,
} from './found.ts';
import type { BackupFile } from './inspection.ts';

const KEEPER = /^([\w-]+)@([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?$/i;
const GATEWAY_PORT = 8443;

export interface SourceOptions {
  /** Selects one datacenter, if the place has backups of several. */
  readonly datacenter: string | undefined;
  /** Whether the operator has given a recovery key, so that unencrypted backups are suspect. */
  readonly expectsEncrypted: boolean;
  /** The source is an argument of the command, and not the value of `-restore`. */
  readonly isArgument?: boolean;
  /** The tickets of the host's invitation, which open the backups of a removed site. */
  readonly invited?: readonly string[];
  /** The settings of S3 and the recovery keys are read only for a source that needs them. */
  readonly s3: () => Promise<S3Settings>;
  readonly keys: () => Promise<Opener & { readonly recipients: readonly string[] }>;
}

/**
 * Finds the backup that `text`, the value of `-restore`, stands for: a file, the newest backup of a
 * store, or the one whose name follows the store after a `/`.
 */
export async function findBackup(
  world: World,
  text: string,
  options: SourceOptions,
): Promise<FoundBackup> {
  const { disk } = world;
  const kind = (await disk.inspect(text).catch(() => undefined))?.kind;
  const opener = options.keys;
  if (kind === 'file') return backupInFile(disk, text, opener);
  const wanted = factsOf(basename(text)) && kind === undefined ? basename(text) : undefined;
  const place = (wanted === undefined ? text : dirname(text)).replace(/(^\/|[^/])\/+$/, '$1');
  const source = await sourceAt(world, place, options, kind);
  if (source === undefined) {
    const missing = await disk.inspect(text).then(
      () => `${text} is no regular file`,
      (error: unknown) => fileErrorText('open', text, error),
    );
    throw new RestoreRefusal(
      `${missing}. -restore takes a file, a directory, s3://BUCKET/PREFIX or DATACENTER@HOST:PORT`,
    );
  }
  const { backups, unasked } = await listingOf(source).catch((cause: unknown) => {
    const reason = printable(textOf(cause));
    throw new RestoreRefusal(`${place} cannot be listed: ${reason}`, { cause });
  });
  const all = newestFirst(backups);
  refuseIfUnasked(place, all, unasked, wanted, options);
  const files = ofDatacenter(place, all, wanted, options.datacenter).map(
    (backup): BackupFile => ({ Name: backup.Name, chunks: () => piecesOf(source, backup) }),
  );
  const plainRefusal = plainRefusalAt(kind, options);
  const found = await backupAmong(files, { place: `${place}/`, wanted, plainRefusal, opener });
  if (unasked.length === 0) return found;
  // The servers that are off stand for one more later backup, which cannot be read.
  const cause = `a later backup may be on ${unasked.join(', ')} of ${place}, which could not be asked`;
  const unlisted = () => Promise.reject(new RestoreRefusal(cause));
  return { ...found, later: async () => [unlisted, ...((await found.later?.()) ?? [])] };
}

/** Lists the backups of one datacenter in a store, without a choice among them. */
export async function listBackups(
  world: World,
  place: string,
  options: SourceOptions,
): Promise<readonly BackupFile[]> {
  const kind = await world.disk.inspect(place).then(
    (found) => found.kind,
    // It may be the address of a store.
    () => undefined,
  );
  if (kind === 'file') return [fileAt(world.disk, place)];
  const source = await sourceAt(world, place, options, kind);
  if (source === undefined) throw new RestoreRefusal(`${place} is no file, directory or store`);
  const all = newestFirst((await listingOf(source)).backups);
  return ofDatacenter(place, all, undefined, options.datacenter)
    .filter((one, at, own) => own.findIndex(({ Name }) => Name === one.Name) === at)
    .map((backup) => ({ Name: backup.Name, chunks: () => piecesOf(source, backup) }));
}

/**
 * Says why an unencrypted backup is refused from this kind of place; `undefined` if it is accepted.
 * Only a directory can hold such backups: a server's own, or a copy of it.
 */
function plainRefusalAt(kind: string | undefined, { expectsEncrypted }: SourceOptions) {
  if (kind !== 'directory') return NOT_WRITTEN_THERE;
  if (!expectsEncrypted) return undefined;
  return 'the recovery key cannot show who has made it. To take it, name the file or leave out -recovery-key';
}

async function backupInFile(disk: Disk, path: string, opener: SourceOptions['keys']) {
  const search = { plainRefusal: undefined, opener };
  const found = await namedBackup([fileAt(disk, path)], search);
  const later = async () => {
    // Without a time in its name, no other file is known to be later.
    if (factsOf(found.name) === undefined) return [];
    const names = await disk.list(dirname(path));
    const files = names.map((name) => fileAt(disk, join(dirname(path), name)));
    return laterAmong(files, found.name, search);
  };
  return { ...found, later };
}

function fileAt(disk: Disk, path: string): BackupFile {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    const file = await disk.open(path, 'read');
    try {
      yield* filePieces(file);
    } finally {
      await file.close();
    }
  }
  return { Name: basename(path), chunks };
}

async function sourceAt(world: World, place: string, options: SourceOptions, kind?: string) {
  if (kind === 'directory') return new BackupDirectory(world.disk, place);
  if (/^s3:\/\//i.test(place)) return s3History(world, { ...(await options.s3()), url: place });
  const keeper = KEEPER.test(place) ? keeperIn(place) : undefined;
  if (keeper === undefined) return undefined;
  const { recipients, signer } = await options.keys();
  const own = recipients.flatMap((one) => [
    ticketFor(keeper.datacenter, one),
    ...(signer === undefined ? [] : [groupTicketFor(keeper.datacenter, one, signer)]),
  ]);
  return keeperAt(world, keeper.datacenter, keeper.address, [...own, ...(options.invited ?? [])]);
}

/** The datacenter and the gateway that a value of `-restore` names, if it names any. */
export function keeperIn(text: string) {
  const [, name, host, port = GATEWAY_PORT] = KEEPER.exec(text.split('/')[0] ?? '') ?? [];
  return name === undefined
    ? undefined
    : { datacenter: name.toLowerCase(), address: `${host}:${port}` };
}

/**
 * Returns the backups that the datacenter `host` keeps, fetched through its gateway at `address`
 * with these tickets. Its certificate is not verified, and need not be:
 * the signature of a backup shows who has made it.
 */
function keeperAt(
  world: World,
  host: string,
  address: string,
  offered: readonly string[],
): BackupSource {
  const tickets = new Map<string, string>();
  const call = async (request: Partial<TicketRequest>) => {
    const question = { Backups: TicketRequest.of(request) };
    const answer = await ask(world, { address, host, caPem: [] }, question);
    const reply = answer.KeeperDirectory;
    if (reply === null) throw new Error(answer.Failure || 'its server has sent no list of backups');
    return reply;
  };
  const listReachable = async (): Promise<Listing> => {
    const [backups, unasked] = [[] as StoredBackup[], new Set<string>()];
    for (const Ticket of offered) {
      const { Backups, Unasked } = await call({ Ticket });
      for (const { Name } of Backups) tickets.set(Name, Ticket);
      for (const node of Unasked) unasked.add(node);
      backups.push(...Backups);
    }
    if (backups.length + unasked.size > 0) return { backups, unasked: [...unasked] };
    throw new Error(
      `${host} keeps no backups for this recovery key. For those of a removed site, invite it again and give "mobius start" that invitation as -join, or use "mobius backup fetch" in ${host}. The key of a group of sites needs -signer`,
    );
  };
  return {
    listReachable,
    list: () => listReachable().then(complete),
    piece: async ({ Name, Bytes, Node }, Offset) =>
      (await call({ Ticket: tickets.get(Name) ?? '', Backup: { Name, Bytes, Node }, Offset }))
        .Data ?? new Uint8Array(),
  };
}

/**
 * Refuses to choose the newest backup while a server of the datacenter that keeps the backups does
 * not answer, since it may have a newer one. The operator can name a backup instead.
 */
function refuseIfUnasked(
  place: string,
  all: readonly (StoredBackup & BackupLabel)[],
  unasked: readonly string[],
  wanted: string | undefined,
  { datacenter, isArgument }: SourceOptions,
): void {
  if (unasked.length === 0 || all.some(({ Name }) => Name === wanted)) return;
  const own = all.filter((backup) => backup.datacenter === (datacenter ?? backup.datacenter));
  const newest = wanted === undefined ? own[0] : undefined;
  const [servers, them] = unasked.length === 1 ? ['server', 'it'] : ['servers', 'them'];
  const otherWay =
    newest === undefined
      ? ''
      : `. To go on without ${them}, name the newest that the others have, of ${timeText(newest.atMs)}: ${isArgument ? '' : '-restore='}${place}/${newest.Name}`;
  throw new RestoreRefusal(
    printable(
      `${wanted ?? (newest ? 'a newer backup' : 'a backup')} may be on the ${servers} ${unasked.join(', ')} of ${place}, ` +
        `which could not be asked. Start ${them}, and run this again${otherWay}`,
    ),
  );
}

/** The backups of the one datacenter that is meant. */
function ofDatacenter<Backup extends StoredBackup & BackupLabel>(
  place: string,
  all: readonly Backup[],
  wanted: string | undefined,
  datacenter = wanted && factsOf(wanted)?.datacenter,
): readonly Backup[] {
  const names = [...new Set(all.map((backup) => backup.datacenter))].sort();
  if (datacenter === undefined && names.length > 1) {
    throw new RestoreRefusal(`${place} has backups of ${names.join(', ')}: add -datacenter`);
  }
  const own = all.filter((backup) => backup.datacenter === (datacenter ?? backup.datacenter));
  if (own.some(({ Name }) => Name === (wanted ?? Name))) return own;
  const what = wanted ?? (datacenter === undefined ? 'backups' : `backups of ${datacenter}`);
  const others = names.length === 0 || wanted ? '' : `, only of ${names.join(', ')}`;
  throw new RestoreRefusal(`${place} has no ${what}${others}`);
}
