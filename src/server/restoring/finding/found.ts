/**
 * Selects, among the files of a store, the one backup that may be used, and loads it. `start
 * -restore`, `backup verify` and `backup fetch` all use this, so they take and refuse the same
 * backups.
 */

import { textOf } from '../../../base/errors/text.ts';
import { printable } from '../../../base/text/printable.ts';
import type { Label } from '../../../federation/backups/label.ts';
import {
  doubtAboutNewest,
  ENCRYPTED_ENDING,
  factsOf,
  newestFirst,
} from '../../../federation/backups/names.ts';
import { isDamage } from '../../../federation/backups/store.ts';
import { isAgeFile } from '../../../wire/age.ts';
import { RestoreRefusal } from '../refusal.ts';
import { choose, objectionTo, type Trust } from './choice.ts';
import { type BackupFile, beginningOf, inspect, snapshotIn } from './inspection.ts';

/** This many headers of backups are read at the same time. */
const READS_MAX = 4;
/**
 * After this many genuine backups, older files are not read: a bucket with versions may list years
 * of them.
 */
const PROVEN_MAX = 48;

export const NOT_WRITTEN_THERE = 'servers write only encrypted backups to this store';

export interface Opener extends Trust {
  readonly identities: readonly string[];
}

export interface Search {
  /**
   * The directory or URL of the store, which is put before a backup's name in messages, so that the
   * operator can paste it.
   */
  readonly place: string;
  /** A backup that the operator has named; else the newest is taken. */
  readonly wanted: string | undefined;
  /** The reason to refuse an unencrypted backup from this place; `undefined` if one is accepted. */
  readonly plainRefusal: string | undefined;
  /** Loads the recovery keys and the rules for signatures. Called only for an encrypted backup. */
  readonly opener: () => Promise<Opener>;
}

export interface FoundBackup {
  readonly name: string;
  readonly isEncrypted: boolean;
  readonly label: Label | undefined;
  /** What the operator should know about the choice. */
  readonly notes: readonly string[];
  /** How the operator would name the backup before this one, if there is one. */
  readonly earlier: string | undefined;
  /**
   * The Raft index in the name of the previous backup, if this one was chosen as the newest. A
   * lower index in its content shows that the file was renamed.
   */
  readonly indexMin?: number;
  /**
   * For each server that has a copy of the backup, a function that reads its decrypted snapshot.
   */
  readonly copies: readonly (() => AsyncIterable<Uint8Array>)[];
  /** For a backup that the operator has named: lists the later ones beside it, the newest first. */
  readonly later?: () => Promise<readonly (() => Promise<FoundBackup>)[]>;
}

const isEncrypted = ({ Name }: BackupFile): boolean => Name.endsWith(ENCRYPTED_ENDING);

/**
 * Selects the backup to restore, the named one or the newest genuine one, or throws a
 * `RestoreRefusal`. `files` are one or more backups of one datacenter; a name is repeated if
 * several servers have it.
 */
export async function backupAmong(files: readonly BackupFile[], search: Search) {
  const { place, wanted, plainRefusal } = search;
  const copiesOf = (name: string) => files.filter(({ Name }) => Name === name);
  const all = newestFirst(files).filter(
    (one, at, sorted) => sorted.findIndex(({ Name }) => Name === one.Name) === at,
  );
  if (wanted !== undefined) {
    const before = all.slice(all.findIndex(({ Name }) => Name === wanted) + 1);
    const earlier = before.find((one) => isEncrypted(one) === wanted.endsWith(ENCRYPTED_ENDING));
    const named = await namedBackup(copiesOf(wanted), search, earlier && place + earlier.Name);
    return { ...named, later: async () => laterAmong(files, wanted, search) };
  }
  const [newest, ...older] = all.filter(isEncrypted);
  if (newest === undefined) {
    const doubt = plainRefusal === undefined ? doubtAboutNewest(all, place) : undefined;
    if (doubt !== undefined) throw new RestoreRefusal(doubt);
    return namedBackup(copiesOf(all[0]?.Name ?? ''), search, all[1] && place + all[1].Name);
  }
  const opener = await search.opener();
  const judge = async (one: typeof newest) => ({
    ...one,
    finding: await inspectCopies(copiesOf(one.Name), opener),
  });
  const first = await judge(newest);
  const rest: (typeof first)[] = [];
  for (let at = 0; at < older.length; at += READS_MAX) {
    rest.push(...(await Promise.all(older.slice(at, at + READS_MAX).map(judge))));
    const proven = rest.filter(
      ({ finding }) => finding.kind === 'opens' && finding.label?.isProven,
    );
    if (proven.length >= PROVEN_MAX) break;
  }
  const choice = choose([first, ...rest], opener, place);
  if ('refusal' in choice) throw new RestoreRefusal(printable(choice.refusal));
  const { taken, earlier, notes } = choice;
  const plain = all.find((one) => !isEncrypted(one) && one.atMs > taken.atMs);
  if (plain !== undefined && plainRefusal === undefined) {
    throw new RestoreRefusal(
      `${plain.Name} is not encrypted, unlike the backups before it, so it may be forged. Name one: the newest encrypted backup is ${place}${taken.Name}`,
    );
  }
  const passed = plain === undefined ? [] : [`${plain.Name} is newer, but is not encrypted`];
  const label = taken.finding.kind === 'opens' ? taken.finding.label : undefined;
  return {
    ...opened(copiesOf(taken.Name), opener, label),
    notes: [...notes, ...passed],
    earlier: earlier && place + earlier.Name,
    indexMin: earlier?.index ?? 0,
  };
}

/** For each backup of the same datacenter that is newer than `name`, a function that checks it. */
export function laterAmong(
  files: readonly BackupFile[],
  name: string,
  search: Pick<Search, 'plainRefusal' | 'opener'>,
): readonly (() => Promise<FoundBackup>)[] {
  const own = factsOf(name);
  if (own === undefined) return [];
  const sorted = newestFirst([{ Name: name }, ...files], own.datacenter);
  const names = [...new Set(sorted.map(({ Name }) => Name))];
  const copiesOf = (later: string) => files.filter(({ Name }) => Name === later);
  return names.slice(0, names.indexOf(name)).map((one) => () => namedBackup(copiesOf(one), search));
}

/**
 * Checks the one backup that was selected by name, and throws a `RestoreRefusal` if it cannot be
 * trusted. `copies` are its files on different servers; their name may be any file name.
 */
export async function namedBackup(
  copies: readonly BackupFile[],
  { plainRefusal, opener: open }: Pick<Search, 'plainRefusal' | 'opener'>,
  earlier?: string,
): Promise<FoundBackup> {
  const [file] = copies;
  if (file === undefined) throw new RestoreRefusal('there is no such backup');
  const name = file.Name;
  if (!/\.age$/i.test(name)) {
    if (plainRefusal !== undefined) {
      throw new RestoreRefusal(`${name} is not encrypted: ${plainRefusal}`);
    }
    // A file that cannot be read fails again when it is loaded, and is reported then.
    if (!(await beginningOf(file).then(isAgeFile, () => false))) {
      const plain = copies.map((copy) => () => copy.chunks());
      return { name, isEncrypted: false, label: undefined, notes: [], earlier, copies: plain };
    }
  }
  const opener = await open();
  const finding = await inspectCopies(copies, opener);
  const objection = objectionTo(name, finding, opener);
  if (objection !== undefined) {
    throw new RestoreRefusal(
      printable(objection + (finding.kind === 'bad' ? before(earlier) : '')),
    );
  }
  const label = finding.kind === 'opens' ? finding.label : undefined;
  return { ...opened(copies, opener, label), notes: [], earlier };
}

/**
 * Reads the headers of the copies of one backup until the recovery key opens one. The backup is
 * reported as bad only if no copy was merely unreadable, and so may still be good.
 */
async function inspectCopies(copies: readonly BackupFile[], { identities }: Opener) {
  const findings = [];
  for (const copy of copies) {
    const finding = await inspect(copy, identities);
    if (finding.kind === 'opens') return finding;
    findings.push(finding);
  }
  const unreadable = findings.find(({ kind }) => kind === 'unreadable');
  return unreadable ?? findings[0] ?? ({ kind: 'unreadable', reason: 'it is gone' } as const);
}

function opened(copies: readonly BackupFile[], { identities }: Opener, label: Label | undefined) {
  return {
    name: label?.name ?? copies[0]?.Name ?? '',
    isEncrypted: true,
    label,
    copies: copies.map((copy) => () => snapshotIn(copy, identities, label)),
  };
}

/** Calls `load` with the snapshot from each copy of the backup in turn, until one call succeeds. */
export async function loadBackup<T>(
  { name, copies, earlier }: FoundBackup,
  load: (snapshot: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const errors: unknown[] = [];
  for (const copy of copies) {
    try {
      return await load(copy());
    } catch (error) {
      errors.push(error);
    }
  }
  const cause = errors.find((error) => !isDamage(error)) ?? errors[0];
  const reason = textOf(cause).replace(/^failed to [\w :]+: (?=its? )/, '');
  const text = isDamage(cause)
    ? `${name} cannot be read: ${reason}${before(earlier)}`
    : `${name} was not loaded: ${reason}. The backup may be good: remove that cause, and try again`;
  throw new RestoreRefusal(printable(text), { cause });
}

/**
 * Refuses an old backup that was renamed to look like the newest. An unsigned backup does not
 * contain its name, but its Raft `index` is then lower than that of the backup before it.
 */
export function refuseIfRenamed(
  { name, label, indexMin = 0, earlier }: FoundBackup,
  index: number,
) {
  if (label !== undefined || index >= indexMin) return;
  throw new RestoreRefusal(
    `${name} was renamed: it ends at raft index ${index}, and so is not the newest${before(earlier)}`,
  );
}

function before(earlier: string | undefined): string {
  return earlier === undefined ? '' : `. The backup before it is ${earlier}`;
}

/**
 * Returns when the backup was made: the time in its name if that is signed, otherwise the time in
 * the snapshot, and the name's only if the snapshot has none.
 */
export function timeOf({ name, label }: FoundBackup, snapshotMs: number | undefined) {
  return (label === undefined ? snapshotMs : undefined) ?? factsOf(name)?.atMs;
}
