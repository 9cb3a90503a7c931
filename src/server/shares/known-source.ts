/**
 * Whether the primary that shares keys is still the one that this secondary has replicated. Offers
 * carry only digests, so a primary on an old copy of its disk would look like one that has deleted
 * its later keys, of which the replica may have the last copy.
 */

import { textOf } from '../../base/errors/text.ts';
import { NO_AUTHORITY } from '../../federation/replication/checked-calls.ts';
import { followedOf } from '../../federation/replication/identity.ts';
import { judgeStamp } from '../../federation/replication/verdict.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { STAMPED_ROOTS } from '../../rpc/methods/copied.ts';
import type { StoreSource } from '../../state/store/store.ts';

/** Whether replication has found that `source` is not the known primary. */
export function isRefusedPrimary(store: StoreSource, source: string): boolean {
  return followedOf(store.view(), source)?.refused !== undefined;
}

/**
 * Asks the leader of `source`, since the keys may arrive before replication has judged anything.
 * False for a source that is not the primary: only a primary records its history.
 */
export async function isUnknownPrimary(
  { store, rpc }: { readonly store: StoreSource; readonly rpc: RpcCaller },
  source: string,
  signal: AbortSignal,
): Promise<boolean> {
  const known = followedOf(store.view(), source);
  if (known === null || known.epoch === '' || known.refused) return isRefusedPrimary(store, source);
  const request = DCSpecificRequest.of({ Datacenter: source, RequireConsistent: true });
  try {
    const question = { ...request, PrimaryEpoch: known.epoch };
    const { PrimaryStamp: stamp } = await rpc.call(STAMPED_ROOTS, question, signal);
    if (stamp?.Epoch) return judgeStamp(known, stamp) !== 'follows';
  } catch (error) {
    if (!textOf(error).includes(NO_AUTHORITY)) throw error;
  }
  return isRefusedPrimary(store, source);
}
