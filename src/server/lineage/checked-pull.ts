/**
 * Protects the replicas of shared keys from a source that has gone back in time. Such a source
 * looks like one that has deleted its later keys, and the replica may hold the last copy of them.
 * So each answer of the source is judged before its keys are written. `findGap` tries three ways,
 * in this order:
 *
 * 1. If the source is our primary, and replication has already refused it, that verdict holds.
 * 2. If the answer has no stamp, or we have never seen one, there is nothing to compare. A recorded
 *    gap holds then.
 * 3. Otherwise the stamp is compared with the known one. It may be outdated, so a doubt is settled
 *    by a full comparison with the source's leader (`compare.ts`).
 */

import { judgeHistory } from '../../federation/lineage/judge.ts';
import { type Neighbour, readNeighbour } from '../../federation/lineage/records.ts';
import { followStamp } from '../../federation/lineage/seen.ts';
import { followedOf } from '../../federation/replication/identity.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import type { Stamp } from '../../wire/lineage-stamp.ts';
import { hasSource } from '../shares/records.ts';
import type { PullFrom, SourceGap } from '../shares/replica.ts';
import { type CompareDeps, compareWith, parseStamp, storePart } from './compare.ts';

interface PullDeps extends CompareDeps {
  readonly rpc: RpcCaller;
}

/**
 * Wraps the call with which a replica fetches keys, and adds `gap` to a reply that must not be
 * applied. Keys are written only with the last page of a transfer. Its stamp is stored first, so
 * that the replica never holds keys that are newer than the stamp it remembers.
 */
export function checkPulls(deps: PullDeps, pull: PullFrom): PullFrom {
  return async (source, request, signal) => {
    const before = readNeighbour(deps.store.view(), source);
    const reply = await pull(source, request, signal);
    const bringsKeys = reply.Page?.Kind === 'last';
    const isSharing = reply.Offers.length > 0 || hasSource(deps.store.view(), source);
    if (request.Page === null ? !isSharing : !bringsKeys) return reply;
    const stamp = parseStamp(reply.Stamp, source);
    const gap = await findGap(deps, before, stamp, signal);
    if (gap === undefined && stamp && bringsKeys) await storeStamp(deps, source, stamp);
    return { gap, ...reply };
  };
}

/** `undefined` if the answer may be applied. Rejects if that cannot be decided yet. */
async function findGap(
  deps: PullDeps,
  { name, seen: seenBefore }: Neighbour,
  stamp: Stamp | undefined,
  signal: AbortSignal,
): Promise<SourceGap | undefined> {
  const readSeen = () => readNeighbour(deps.store.view(), name).seen;
  const refused = followedOf(deps.store.view(), name)?.refused;
  if (refused !== undefined) return refused.why === 'rolled-back' ? 'went-back' : 'another';
  if (stamp === undefined || seenBefore === undefined) {
    return readSeen()?.gap?.verdict;
  }
  const continues = judgeHistory(seenBefore.stamp, stamp, 'outdated') === 'continues';
  if (continues && readSeen()?.gap === undefined) return undefined;
  await compareWith(deps, name, signal);
  const seen = readSeen();
  if (seen?.gap !== undefined || seen?.stamp.epoch === stamp.epoch) return seen.gap?.verdict;
  throw new Error(`the history of ${name} cannot be judged yet`);
}

/** Stores the stamp as the known one, and tries again if the record has changed meanwhile. */
async function storeStamp(deps: PullDeps, name: string, stamp: Stamp): Promise<void> {
  for (let isStored = false; !isStored;) {
    const before = readNeighbour(deps.store.view(), name);
    const { seen } = before;
    // The regular comparison may have stored a later stamp while the page was on its way.
    const isCovered =
      seen?.stamp.epoch === stamp.epoch && seen.stamp.changeIndex >= stamp.changeIndex;
    if (isCovered && seen.gap === undefined) return;
    if (seen !== undefined && judgeHistory(seen.stamp, stamp, 'outdated') !== 'continues') {
      throw new Error(`the history of ${name} has changed meanwhile`);
    }
    isStored = await storePart(deps, before, 'seen', followStamp(seen, stamp));
  }
}
