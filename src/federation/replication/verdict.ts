/**
 * Decides whether an answer comes from the primary that a secondary has copied so far.
 * `lineage/judge.ts` compares the histories. This file reads the form of the stamp that all releases
 * use in replication, and judges the servers that send none.
 */

import type { PrimaryStamp } from '../../model/federation/primary-stamp.ts';
import {
  caConfiguration,
  caProviderStates,
  joinedPrimary,
} from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { judgeHistory } from '../lineage/judge.ts';
import { type Followed, followedIn, type Lineage, type Refused } from './identity.ts';

export type Verdict = 'follows' | Refused['why'];

/** Where a primary is. `epochs` selects the earlier epochs that the stamp lists. */
export function stampOf(
  lineage: Lineage,
  now: { readonly clusterId: string; readonly appliedIndex: number; readonly atMs: number },
  epochs: (epoch: string) => boolean,
): PrimaryStamp {
  return {
    ClusterID: now.clusterId,
    Generation: lineage.generation,
    Epoch: lineage.epoch,
    Earlier: Object.fromEntries(lineage.earlier.filter(([epoch]) => epochs(epoch))),
    AppliedIndex: now.appliedIndex,
    AtMs: Math.floor(now.atMs),
    RestoredAtMs: lineage.restoredAtMs,
  };
}

/** For a stamp with an epoch. `known` is `null` at the first contact. */
export function judgeStamp(known: Followed | null, stamp: PrimaryStamp): Verdict {
  if (known === null) return 'follows';
  const sameCluster = known.clusterId === '' || known.clusterId === stamp.ClusterID;
  if (known.epoch === '' && sameCluster) return 'follows';
  const unused = { changeIndex: 0, appliedIndex: 0, atMs: 0, earlier: [], servers: [] };
  // The secondary has followed every choice that an operator had made before its last copy.
  const copied = {
    ...unused,
    epoch: known.epoch,
    changeIndex: known.index,
    chosenAtMs: known.atMs,
  };
  const present = {
    ...unused,
    epoch: stamp.Epoch,
    appliedIndex: stamp.AppliedIndex,
    earlier: Object.entries(stamp.Earlier ?? {}),
    chosenAtMs: stamp.RestoredAtMs,
  };
  if (judgeHistory(copied, present, 'current') === 'continues') return 'follows';
  return sameCluster ? 'rolled-back' : 'other-cluster';
}

/**
 * For servers of Consul, which report only the cluster ID of their CA; it
 * is empty if they have none. With an `optional` mesh that proves nothing: while a primary is
 * upgraded, its old servers have the mesh off, and its new ones have it on.
 */
export function judgeClusterId(
  reader: StoreReader,
  known: Followed | null,
  clusterId: string,
  mesh: 'required' | 'optional',
): Verdict {
  if (known === null || known.clusterId === '') return 'follows';
  // Such a server cannot show that the lost writes are back.
  if (known.refused?.why === 'rolled-back') return 'rolled-back';
  if (known.clusterId === clusterId) return 'follows';
  const hadAuthority = caConfiguration(reader).result?.ClusterID === known.clusterId;
  return clusterId === '' && (mesh === 'optional' || !hadAuthority) ? 'follows' : 'other-cluster';
}

/**
 * What a secondary knows about its primary. Before this version it recorded nothing, but its CA has
 * the primary's cluster ID.
 */
export function knownOf(reader: StoreReader, primary: string): Followed | null {
  const followed = followedIn(reader);
  if (followed !== null) return followed.name === primary ? followed : null;
  const hasIntermediate = caProviderStates(reader).result.some(
    ({ IntermediateCert }) => IntermediateCert !== '',
  );
  const clusterId = caConfiguration(reader).result?.ClusterID ?? '';
  if (!hasIntermediate || (joinedPrimary(reader) ?? primary) !== primary) return null;
  return { name: primary, clusterId, generation: 0, epoch: '', index: 0, atMs: 0 };
}
