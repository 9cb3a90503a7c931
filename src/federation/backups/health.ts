/**
 * Computes the warnings of `federation status` and the metrics about backups. They follow from the
 * result that the leader has written to raft, so every server can report them.
 */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { StoreStatus, UNVERIFIED } from '../../model/federation/backup.ts';
import type { RouterView } from '../../rpc/router-view.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { GaugeValue } from '../../world/metrics/metrics.ts';
import { charterIn } from '../charter/charter.ts';
import { timeText } from '../links/faults.ts';
import { hubIn, sitesIn } from '../sites/records.ts';
import type { Warning } from '../status/warnings.ts';
import { warning } from '../status/warnings.ts';
import { findCurrentMs } from './names.ts';
import { ordersIn, resultOrDamageIn } from './records.ts';
import { type BackupSettings, keeperOf, LOCAL, storeNames } from './settings.ts';

/**
 * A backup is reported as missing or old only after this time, which covers an election and a big
 * backup.
 */
const GRACE_MS = 5 * MINUTE_MS;

export interface BackupWatch {
  readonly datacenter: string;
  readonly settings: BackupSettings;
  /** When this server was started. */
  readonly sinceMs: number;
}

/**
 * Returns the result of the last backup for each store: those in the configuration, and the
 * datacenters that an operator has added with `backup to`.
 */
export function storeStatuses(reader: StoreReader, settings: BackupSettings): StoreStatus[] {
  const result = resultOrDamageIn(reader);
  return storeNames(settings, ordersIn(reader)).map((Store) => {
    if (result instanceof Error) return StoreStatus.of({ Store, Error: result.message });
    const { held: _, ...status } = { ...result?.stores.find((one) => one.Store === Store) };
    return StoreStatus.of({ ...status, Store });
  });
}

export function backupWarnings(watch: BackupWatch, reader: StoreReader, nowMs: number): Warning[] {
  const { settings, sinceMs } = watch;
  return storeStatuses(reader, settings).flatMap((status): Warning[] => {
    const { Store, Error: error, Lack: lack } = status;
    const atMs = findCurrentMs(status);
    const store = storeOf(watch, Store);
    const newest = atMs === undefined ? '' : timeText(atMs);
    if (store.keeper !== undefined && charterIn(reader).Removed.includes(store.keeper)) {
      return [warning('backup.failing', { ...store, isKeeperRemoved: true })];
    }
    if (error !== '') return [warning('backup.failing', { ...store, newest, error })];
    const dueMs = Math.max(sinceMs + MINUTE_MS, (atMs ?? sinceMs) + GRACE_MS);
    if (nowMs < dueMs + (atMs === undefined ? 0 : settings.intervalMs)) {
      return lack === '' ? [] : [warning('backup.unmirrored', { ...store, error: lack })];
    }
    return [warning(atMs === undefined ? 'backup.missing' : 'backup.old', { ...store, newest })];
  });
}

/**
 * Warns of each store that saves new backups, but does not let the servers remove old ones or read
 * new ones back.
 */
export function retentionWarnings(watch: BackupWatch, reader: StoreReader): Warning[] {
  return storeStatuses(reader, watch.settings)
    .filter((status) => status.Warning !== '')
    .map(({ Store, Warning: error }) =>
      warning('backup.retention', {
        ...storeOf(watch, Store),
        error,
        isUnverified: error === UNVERIFIED,
      }),
    );
}

/** Warns of a datacenter whose backups would all be lost with its servers. */
export function noCopyWarnings(
  { datacenter, settings }: BackupWatch,
  reader: StoreReader,
  { router, primary }: { readonly router: RouterView; readonly primary: string },
): Warning[] {
  if (storeNames(settings, ordersIn(reader)).some((store) => store !== LOCAL)) return [];
  const hub = hubIn(reader)?.name;
  if (hub !== undefined)
    return [warning('backup.no-copy', { datacenter, candidate: hub, isSite: true })];
  // A single server without a federation or sites is taken for a trial, and gets no warning.
  const isAlone = router.datacenters.flatMap(({ servers }) => servers).length <= 1;
  if (isAlone && sitesIn(reader).length === 0) return [];
  const others = router.datacenters
    .map(({ name }) => name)
    .filter((name) => name !== datacenter)
    .sort((a, b) => Number(router.down?.has(a) ?? false) - Number(router.down?.has(b) ?? false));
  const candidate = others.includes(primary) && !router.down?.has(primary) ? primary : others[0];
  return [warning('backup.no-copy', { datacenter, candidate, isPrimary: datacenter === primary })];
}

/** The fields that name a store of backups in a warning. */
function storeOf({ datacenter, settings: { directory, s3 } }: BackupWatch, name: string) {
  const keeper = keeperOf(name);
  const store = name === LOCAL ? '' : (keeper ?? (name === 's3' ? s3.url : directory));
  return { datacenter, store, keeper };
}

export function backupGauges(watch: BackupWatch, reader: StoreReader, nowMs: number): GaugeValue[] {
  return storeStatuses(reader, watch.settings).flatMap((status) => {
    const { Store: store, Error: error } = status;
    // Without any backup, the age counts from the start of this server, so one alert covers missing
    // and old ones.
    const ageMs = nowMs - (findCurrentMs(status) ?? watch.sinceMs);
    return [
      { name: 'backup.age_seconds', labels: { store }, value: Math.floor(ageMs / SECOND_MS) },
      { name: 'backup.failing', labels: { store }, value: Number(error !== '') },
    ];
  });
}
