/**
 * How a read is answered that somebody decides on rights by. It sees the withdrawals that this server has
 * only in memory, and fails while the server lacks one.
 */

import type { QueryMeta, QueryOptions } from '../../model/blocks.ts';
import { behindText, RpcError } from '../../rpc/errors.ts';
import type { RpcOrigin } from '../../rpc/method.ts';
import type { RightsSource } from '../../state/store/amended-store.ts';
import type { StoreQuery } from '../../state/store/blocking-query.ts';
import type { StoreView } from '../../state/store/view.ts';
import type { ReadDeps } from './deps.ts';
import { answerRead } from './read.ts';

/**
 * Amendments have no raft index, but a client waits for a higher one. So their answers get indexes from
 * here on, which no raft index reaches. When they end, the index goes back, as after a restore.
 */
const AMENDED_INDEX_MIN = 2 ** 48;
const INDEXES_OF_REVISION = 2 ** 32;

/** Throws an error that makes the caller try another server. */
export function requireCurrentRights(rights: RightsSource | undefined): void {
  const lack = rights?.lack();
  if (lack !== undefined) throw new RpcError(behindText(lack));
}

export function viewOfRights({ rights, store }: Pick<ReadDeps, 'rights' | 'store'>): StoreView {
  requireCurrentRights(rights);
  return (rights ?? store).view();
}

export function answerRightsRead<T extends object>(
  deps: ReadDeps,
  options: QueryOptions,
  origin: RpcOrigin,
  read: StoreQuery<T>,
): (T & QueryMeta) | Promise<T & QueryMeta> {
  const { rights } = deps;
  if (rights === undefined) return answerRead(deps, options, origin, read);
  const offset = (): number => {
    const revision = rights.revision();
    return revision && AMENDED_INDEX_MIN + (revision % 2 ** 16) * INDEXES_OF_REVISION;
  };
  const asked = options.MinQueryIndex;
  const isOfOtherRevision =
    asked >= AMENDED_INDEX_MIN && asked - (asked % INDEXES_OF_REVISION) !== offset();
  const waiting = isOfOtherRevision ? { ...options, MinQueryIndex: 0 } : options;
  return answerRead({ ...deps, store: rights }, waiting, origin, (reader) => {
    requireCurrentRights(rights);
    const { index, result } = read(reader);
    return { index: index + offset(), result };
  });
}
