/**
 * Writes and reads the file names of backups, such as `west-20270105T093000Z-4711.snap.age`. A name
 * gives the datacenter, the time and the raft index, so backups can be sorted without their key.
 */

const NAME = /^([a-z0-9_-]{1,128})-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-(\d{1,16})\.snap(\.age)?$/;

export const ENCRYPTED_ENDING = '.age';

export interface BackupLabel {
  readonly datacenter: string;
  /** Unix time; the name has whole seconds. */
  readonly atMs: number;
  /** The raft index of its state. */
  readonly index: number;
}

export function backupName({ datacenter, atMs, index }: BackupLabel): string {
  const time = new Date(atMs).toISOString().replace(/[-:]|\.\d+/g, '');
  return `${datacenter}-${time}-${index}.snap`;
}

/**
 * Reads the name of a backup. For any other name it returns `undefined`: such files are never
 * listed, read or removed.
 */
export function factsOf(name: string): BackupLabel | undefined {
  const [, datacenter, year, month, dayAndHour, minute, second, index] = NAME.exec(name) ?? [];
  const atMs = Date.parse(`${year}-${month}-${dayAndHour}:${minute}:${second}`);
  if (datacenter === undefined || Number.isNaN(atMs)) return undefined;
  return { datacenter, atMs, index: Number(index) };
}

/** The backups among `files`, of one datacenter if it is given. */
export function newestFirst<File extends { readonly Name: string }>(
  files: readonly File[],
  datacenter?: string,
): (File & BackupLabel)[] {
  return files
    .flatMap((file) => {
      const facts = factsOf(file.Name);
      return facts && (datacenter ?? facts.datacenter) === facts.datacenter
        ? { ...file, ...facts }
        : [];
    })
    .sort((a, b) => b.atMs - a.atMs || b.index - a.index);
}

/**
 * A backup with at least this Raft index is not taken for one of a datacenter that was started
 * again empty. `start -restore` always raises the index by more than this.
 */
const USED_INDEX = 1_000_000;

/**
 * Returns a warning if the newest backup may be empty; `undefined` if there is no such doubt. The
 * Raft index only grows, even across a restore, so a later backup with a lower index shows a start
 * without data or a wrong clock. `place` is the prefix of file names in the warning.
 */
export function doubtAboutNewest(
  ownNewestFirst: readonly (BackupLabel & { readonly Name: string })[],
  place: string,
): string | undefined {
  const [newest] = ownNewestFirst;
  const fall = ownNewestFirst.findIndex(
    (one, at) => one.index > (ownNewestFirst[at - 1] ?? one).index,
  );
  if (newest === undefined || fall < 0) return undefined;
  const fullest = ownNewestFirst.slice(fall).reduce((a, b) => (b.index > a.index ? b : a));
  if (newest.index >= Math.max(USED_INDEX, fullest.index)) return undefined;
  return (
    `${newest.datacenter} was started again without its data, or its clock was wrong, so the newest ` +
    `backup may be empty. Name one: ${place}${fullest.Name} has the most writes from before that, ` +
    `and ${place}${newest.Name} is the newest`
  );
}

/**
 * The latest time at which a store is known to have had the present data: when its newest backup was
 * made, or was last found to be unchanged. It is `undefined` without a backup.
 */
export function findCurrentMs(store: { readonly Name: string; readonly CurrentMs?: number }) {
  return store.CurrentMs || factsOf(store.Name)?.atMs;
}
