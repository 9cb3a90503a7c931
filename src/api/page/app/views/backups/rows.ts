/** What the status of a datacenter's backups amounts to. */

import { findCurrentMs } from '../../../../../federation/backups/names.ts';
import type { ReplyOf } from '../../../../../wire/http/api.ts';

export type BackupStatus = ReplyOf<'GET /v1/operator/backups/status'>;
export type Store = BackupStatus['Stores'][number];

const LOCAL = 'local';
const KEEPER = 'datacenter:';
const STORE_NAMES: ReadonlyMap<string, string> = new Map([
  [LOCAL, 'its own servers'],
  ['directory', 'the backup directory'],
  ['s3', 'S3'],
  ['kept', 'kept for another datacenter'],
]);

/** The datacenter that is this store, if it is one. */
export function keeperOf(store: string): string | undefined {
  return store.startsWith(KEEPER) ? store.slice(KEEPER.length) : undefined;
}

export function storeName(store: string): string {
  return keeperOf(store) ?? STORE_NAMES.get(store) ?? store;
}

export function causeOf(error: string): string {
  return error.replace(/^(\S+: )?(rpc error making call: )+/, '');
}

export interface Newest {
  readonly store: string;
  readonly atMs: number;
}

export function newestIn(
  { Stores }: BackupStatus,
  where: 'own disks' | 'elsewhere',
): Newest | undefined {
  return Stores.filter(({ Store: store }) => (store === LOCAL) === (where === 'own disks'))
    .flatMap(({ Store: store, ...result }) => {
      const atMs = findCurrentMs(result);
      return atMs === undefined ? [] : { store, atMs };
    })
    .sort((a, b) => b.atMs - a.atMs)[0];
}

export interface Verdict {
  readonly health: 'passing' | 'warning' | 'critical' | 'unknown';
  readonly text: string;
}

/**
 * `problem` is what the overview says of these backups. Only the servers know the interval, and so
 * whether a backup is too old.
 */
export function verdictOf(status: BackupStatus, problem: string | undefined): Verdict {
  if (!status.Enabled) return { health: 'warning', text: 'Backups are off: set backup.enabled.' };
  const failing = status.Stores.find(({ Error: error }) => error !== '');
  if (failing) {
    return {
      health: 'critical',
      text: `Fails in ${storeName(failing.Store)}: ${causeOf(failing.Error)}`,
    };
  }
  if (status.Stores.every(({ Store: store }) => store === LOCAL)) {
    return { health: 'warning', text: 'No backup elsewhere: all are lost with its servers.' };
  }
  const flaw = problem ?? status.Stores.flatMap(({ Warning, Lack }) => Warning || Lack || [])[0];
  if (flaw !== undefined) return { health: 'warning', text: flaw };
  if (newestIn(status, 'elsewhere') === undefined) {
    return { health: 'unknown', text: 'The first backup elsewhere has not been made yet.' };
  }
  return { health: 'passing', text: 'Backed up' };
}
