/**
 * Opens a store of backups by its name, and names the directories below `DATA_DIR/backups`. Paths
 * and addresses come only from this server's own settings, never from a request.
 */

import { BackupDirectory } from '../../federation/backups/directory.ts';
import { findGroupOrder } from '../../federation/backups/groups.ts';
import { type KeeperAccess, keeperStore } from '../../federation/backups/keeper.ts';
import { KeeperDirectory } from '../../federation/backups/keeper-directory.ts';
import { ordersIn } from '../../federation/backups/records.ts';
import { s3Store } from '../../federation/backups/s3.ts';
import {
  type BackupSettings,
  keeperOf,
  LOCAL,
  recipientsOf,
  storeNames,
} from '../../federation/backups/settings.ts';
import { signerIn } from '../../federation/backups/signing.ts';
import type { BackupStore } from '../../federation/backups/store.ts';
import { readNeighbour } from '../../federation/lineage/records.ts';
import type { LineCounts } from '../../federation/lines/counts.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import type { RightsSource } from '../../state/store/amended-store.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { guardedDisk, type Patience } from '../../world/guarded-disk.ts';
import type { World } from '../../world/world.ts';
import type { RaftApply } from '../endpoints/deps.ts';
import { keeperAccess } from '../sites/keeper.ts';
import { withCountedBackups } from './line-bytes.ts';
import { shareStore } from './share.ts';

export interface BackupDeps extends KeeperAccess {
  /** The store with the removals of sites that this server has only in memory. */
  readonly rights?: RightsSource | undefined;
  readonly settings: BackupSettings;
  readonly world: World;
  readonly node: string;
  /** The server's data directory; `undefined` in dev mode, which makes no backups. */
  readonly dataDir: string | undefined;
  readonly store: StoreSource;
  /** With it, an untrusted site reaches its hub. */
  readonly rpc?: RpcCaller;
  readonly raftApply: RaftApply;
  readonly lines?: Pick<LineCounts, 'countBackup'>;
  /** Whether all servers can store system metadata; those of Consul 1.8 would crash. */
  readonly mayRecord: () => boolean;
  /** How long to wait for a disk that does not answer; `patient` if absent. */
  readonly patience?: Patience;
}

export const NEEDS_LATER_SERVERS = 'backups need Consul 1.9 or later, or mobius, on all servers';

function backupsPath({ dataDir, node }: BackupDeps): string {
  if (dataDir === undefined) throw new Error(`${node} has no data directory`);
  return `${dataDir}/backups`;
}

/** The disk of this datacenter's own backups in the data directory. */
function ownDisk({ world, patience }: BackupDeps) {
  return guardedDisk(world, 'own backups', patience);
}

/** The disk of the backups that this server keeps for other datacenters. */
export function keptDisk({ world, patience }: Pick<BackupDeps, 'world' | 'patience'>) {
  return guardedDisk(world, 'kept backups', patience);
}

export function localDirectory(deps: BackupDeps): BackupDirectory {
  return new BackupDirectory(ownDisk(deps), backupsPath(deps), deps.node);
}

/**
 * Returns the directory that holds the encrypted form of the newest backup while it is uploaded.
 */
export function outgoingDirectory(deps: BackupDeps): BackupDirectory {
  return new BackupDirectory(ownDisk(deps), `${backupsPath(deps)}/outgoing`);
}

export function keeperDirectoryOf(deps: BackupDeps): KeeperDirectory {
  const { world, node, settings } = deps;
  const path = `${backupsPath(deps)}/kept`;
  const limits = { mebibytesMax: settings.keeperMebibytesMax, delayMs: settings.keeperDelayMs };
  const findGapMs = (owner: string) =>
    readNeighbour(deps.store.view(), owner).seen?.gap?.noticedAtMs;
  return new KeeperDirectory({
    disk: keptDisk(deps),
    clock: world.clock,
    path,
    node,
    findGapMs,
    ...limits,
  });
}

export function storeNamed(deps: BackupDeps, name: string): BackupStore {
  const { settings, world } = deps;
  const orders = ordersIn(deps.store.view());
  if (!storeNames(settings, orders).includes(name)) {
    throw new Error(`${deps.datacenter} has no store ${JSON.stringify(name)}`);
  }
  const keeper = keeperOf(name);
  if (keeper !== undefined) {
    const group = findGroupOrder(deps.store.view());
    return keeperStore(
      withCountedBackups(keeperAccess(deps, deps.store.view(), keeper), deps.lines),
      keeper,
      recipientsOf(settings, orders),
      group && { ...group, signer: signerIn(deps.store.view()) },
    );
  }
  if (name === LOCAL) return localDirectory(deps);
  if (name === 's3') {
    // The files with credentials and certificates may be on a mount.
    const disk = guardedDisk(world, 'files for S3', deps.patience);
    return s3Store({ ...world, disk }, settings.s3);
  }
  return shareStore(deps);
}
