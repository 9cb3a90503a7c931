/**
 * The store `backup.directory`, which is often a network share. When the share is not mounted, its
 * path is missing or empty, and can be written all the same: the copies would then land on the
 * server's own disk. So raft remembers which servers have saved copies there, and on which mount.
 */

import { inSentence, programCommand } from '../../base/shell/command.ts';
import { BackupDirectory } from '../../federation/backups/directory.ts';
import { isWithin, type Mounting, mountingOf } from '../../federation/backups/mounts.ts';
import { factsOf } from '../../federation/backups/names.ts';
import { resultIn } from '../../federation/backups/records.ts';
import { type BackupSettings, DIRECTORY } from '../../federation/backups/settings.ts';
import type { BackupStore } from '../../federation/backups/store.ts';
import type { WriteCommand } from '../../federation/replication/identity.ts';
import type { StoreStatus } from '../../model/federation/backup.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { guardedDisk, type Patience } from '../../world/guarded-disk.ts';
import type { World } from '../../world/world.ts';

interface ShareDeps {
  readonly settings: Pick<BackupSettings, 'directory'>;
  readonly world: Pick<World, 'disk' | 'clock'>;
  readonly patience?: Patience;
  readonly node: string;
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly raftApply: WriteCommand;
}

const USES_MAX = 16;
/**
 * An operator creates this file in the backup directory to confirm that it is the right one,
 * although it looks like an unmounted share. The next successful backup removes it.
 */
const CONSENT_FILE = 'mobius-use-this-directory';

export type DirectoryUse = RecordOf<typeof ROWS.backupDirectoryUses>[number];

export function directoryUsesIn(reader: StoreReader): readonly DirectoryUse[] {
  return checkedRecordIn(reader, ROWS.backupDirectoryUses) ?? [];
}

export function writeDirectoryUses(raftApply: WriteCommand, uses: readonly DirectoryUse[]) {
  return writeRecord(raftApply, ROWS.backupDirectoryUses, uses.slice(-USES_MAX));
}

function shareDisk({ world, patience }: ShareDeps) {
  return guardedDisk(world, 'backup.directory', patience);
}

/**
 * Returns `backup.directory` as a store that refuses to list and write while the directory looks
 * like the empty mount point of a network share that is not mounted.
 */
export function shareStore(deps: ShareDeps): BackupStore {
  const directory = new BackupDirectory(shareDisk(deps), deps.settings.directory, deps.node);
  return {
    list: () => requireShare(deps, directory).then(() => directory.list()),
    put: (name, content) => requireShare(deps, directory).then(() => directory.put(name, content)),
    piece: (backup, offset) => directory.piece(backup, offset),
    remove: (backup) => directory.remove(backup),
  };
}

/**
 * After a backup that has reached the directory, records on which mount this server has found it.
 */
export async function rememberShare(deps: ShareDeps, results: readonly StoreStatus[]) {
  const { node, store, settings } = deps;
  if (!results.some((one) => one.Store === DIRECTORY && one.Error === '')) return;
  const path = settings.directory;
  const mount = (await mountingOf(shareDisk(deps), path)).present;
  const uses = directoryUsesIn(store.view());
  if (!uses.some((use) => use.node === node && use.path === path && use.mount === mount)) {
    const others = uses.filter((use) => use.node !== node);
    await writeDirectoryUses(deps.raftApply, [...others, { node, path, mount }]);
  }
  // If the share allows no removal, the operator's confirmation file stays on it. That is harmless,
  // since the file is visible only while the share is mounted.
  await shareDisk(deps)
    .remove(`${path}/${CONSENT_FILE}`)
    .catch(() => {});
}

async function requireShare(deps: ShareDeps, directory: BackupDirectory): Promise<void> {
  const { node, datacenter, store } = deps;
  const { path } = directory;
  const names = await directory.names();
  if (names.includes(CONSENT_FILE)) return;
  const view = store.view();
  const last = resultIn(view)?.stores.find(({ Store }) => Store === DIRECTORY)?.Name ?? '';
  const doubt = doubtAboutShare({
    node,
    mounting: await mountingOf(shareDisk(deps), path),
    uses: directoryUsesIn(view).filter((use) => use.path === path),
    hasCopies: names.some((name) => factsOf(name)?.datacenter === datacenter),
    hasLast: names.includes(last),
  });
  if (doubt === undefined) return;
  const consent = programCommand('install', '-D', '/dev/null', `${path}/${CONSENT_FILE}`);
  throw new Error(
    `${path} on ${node} ${doubt}. Mount the share again. If the directory is meant to be as it is, ` +
      `run ${inSentence(consent)} there, as the user of mobius`,
  );
}

interface ShareState {
  readonly node: string;
  readonly mounting: Mounting;
  /**
   * The records of which servers have saved backups under this directory's path before, and on
   * which mount point it was then. A different mount now suggests that the share is not mounted.
   */
  readonly uses: readonly DirectoryUse[];
  /**
   * Whether the directory has any backup of this datacenter (`hasCopies`), and whether it has the
   * most recent one (`hasLast`).
   */
  readonly hasCopies: boolean;
  readonly hasLast: boolean;
}

/**
 * Says why the backup directory looks like a network share that is not mounted; `undefined` if it
 * can be used. Each server may have a directory of its own, so a server that has never been the
 * leader may rightly find it empty.
 */
function doubtAboutShare(state: ShareState): string | undefined {
  const { node, mounting, uses, hasCopies, hasLast } = state;
  const { present, missing } = mounting;
  const own = uses.find((use) => use.node === node);
  const isAccepted = own?.mount === present && hasCopies;
  if (isAccepted) return undefined;
  if (missing !== undefined) return `is not mounted, although /etc/fstab lists ${missing}`;
  if (hasLast) return undefined;
  const isGone = ({ mount }: DirectoryUse): boolean =>
    present !== '' && mount !== present && isWithin(mount, present);
  const gone = (own ? [own] : hasCopies ? [] : uses).find(isGone);
  if (gone !== undefined)
    return `is not mounted: the earlier copies went to a mount at ${gone.mount}`;
  return own && !hasCopies
    ? 'has none of the earlier copies, as if it were not mounted'
    : undefined;
}
