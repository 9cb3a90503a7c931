/** Gives every call of a store a time limit, so that one that hangs fails like any other. */

import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { keeperOf } from '../../federation/backups/settings.ts';
import { type BackupStore, type Listing, listingOf } from '../../federation/backups/store.ts';
import { isDiskSilence } from '../../world/guarded-disk.ts';
import type { Clock, TimerId } from '../../world/world.ts';

const DISK_LIMIT_MS = MINUTE_MS;
/**
 * The time limit for one call to S3 or to a datacenter that keeps backups. It is longer than for a
 * disk, because their clients have shorter limits of their own and repeat requests.
 */
const NETWORK_LIMIT_MS = 5 * MINUTE_MS;
/** The limit of any store while the next backup, which the other stores need, waits for it. */
const AWAITED_LIMIT_MS = 15 * SECOND_MS;
/** The limit for an operator's list. A keeper answers after 10 s if one of its servers does not. */
const LISTING_LIMIT_MS = 15 * SECOND_MS;
/**
 * The slowest speed, 1 MB a second, that a store is allowed for writing a whole backup after it has
 * received the last piece. It extends the time limit for the end of an upload.
 */
const BYTES_PER_MS_MIN = 1000;

class StoreSilence extends Error {
  override readonly name = 'StoreSilence';
}

/** Whether a store has hung, as opposed to having answered with an error. */
export function isSilence(error: unknown): boolean {
  return error instanceof StoreSilence || isDiskSilence(error);
}

interface Limit {
  readonly clock: Clock;
  readonly limitMs: number;
  readonly isAwaited?: () => boolean;
}

/**
 * Wraps a store so that each call rejects when it exceeds its time limit. The call itself cannot be
 * cancelled and may go on, but an upload gets no more data. `isAwaited` says whether the next backup
 * is due, which shortens the limit.
 */
export function withTimeLimits(
  store: BackupStore,
  name: string,
  clock: Clock,
  isAwaited = () => false,
): BackupStore {
  const limit = { clock, limitMs: isRemote(name) ? NETWORK_LIMIT_MS : DISK_LIMIT_MS, isAwaited };
  return {
    list: () => watched(limit, () => store.list()),
    listReachable: () => watched(limit, () => listingOf(store)),
    piece: (backup, offset) => watched(limit, () => store.piece(backup, offset)),
    whole: (backup) => eachWatched(limit, store.whole?.(backup)),
    remove: (backup) => watched(limit, () => store.remove(backup)),
    prove: (backupName) => watched(limit, async () => store.prove?.(backupName)),
    put: (backupName, content) =>
      watched(limit, (renew) => {
        const lastMs = Math.floor(content.bytes / BYTES_PER_MS_MIN);
        const read = () => renewing(content.chunks, renew, lastMs);
        return store.put(backupName, { ...content, chunks: { [Symbol.asyncIterator]: read } });
      }),
  };
}

function isRemote(name: string): boolean {
  return name === 's3' || keeperOf(name) !== undefined;
}

/** Lists a store for an operator, who also waits for the others. A disk limits each call by itself. */
export function listedInTime(store: BackupStore, name: string, clock: Clock): Promise<Listing> {
  if (!isRemote(name)) return listingOf(store);
  return watched({ clock, limitMs: LISTING_LIMIT_MS }, () => listingOf(store));
}

/**
 * Runs optional disk work of a backup, and resolves without an error if the disk hangs for longer
 * than the time limit.
 */
export function unlessSilent(clock: Clock, work: () => Promise<void>): Promise<void> {
  return watched({ clock, limitMs: DISK_LIMIT_MS }, work).catch((error: unknown) => {
    if (!isSilence(error)) throw error;
  });
}

async function* eachWatched(
  limit: Limit,
  chunks: AsyncIterable<Uint8Array> | undefined,
): AsyncGenerator<Uint8Array> {
  const iterator = chunks?.[Symbol.asyncIterator]();
  if (iterator === undefined) return;
  try {
    for (;;) {
      const next = await watched(limit, () => iterator.next());
      if (next.done) return;
      yield next.value;
    }
  } finally {
    // Not awaited: a source that hangs does not end either.
    iterator.return?.().catch(() => {});
  }
}

/** Restarts the timer of a running call, with `extraMs` more. Throws if the old one has expired. */
type Renew = (extraMs: number) => void;

async function* renewing(
  chunks: AsyncIterable<Uint8Array>,
  renew: Renew,
  lastMs: number,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    renew(0);
    yield chunk;
  }
  renew(lastMs);
}

function watched<T>(limit: Limit, call: (renew: Renew) => Promise<T>): Promise<T> {
  const { clock, limitMs, isAwaited } = limit;
  return new Promise((resolve, reject) => {
    let isOver = false;
    /** Looks after `stepMs` whether the silence, of `silentMs` by then, is too long. */
    const look = (stepMs: number, silentMs: number, extraMs: number): TimerId =>
      clock.setTimeout(() => {
        if (silentMs < limitMs + extraMs && !isAwaited?.()) {
          timer = look(SECOND_MS, silentMs + SECOND_MS, extraMs);
          return;
        }
        isOver = true;
        const seconds = Math.round(silentMs / SECOND_MS);
        reject(new StoreSilence(`the store has not answered for ${seconds} s`));
      }, stepMs);
    const start = (extraMs: number) =>
      look(AWAITED_LIMIT_MS + extraMs, AWAITED_LIMIT_MS + extraMs, extraMs);
    let timer = start(0);
    const renew: Renew = (extraMs) => {
      if (isOver) throw new StoreSilence('the upload was given up');
      clock.clearTimeout(timer);
      timer = start(extraMs);
    };
    (async () => call(renew))()
      .finally(() => {
        isOver = true;
        clock.clearTimeout(timer);
      })
      .then(resolve, reject);
  });
}
