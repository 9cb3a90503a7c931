/**
 * Makes the report with which a spoke's gateway greets its hubs: the stamp of its lineage, and the two
 * indexes that count until the host has begun its epoch. Those are where the Raft log ended when the process started,
 * and how far it has been committed since. A spoke with several servers reports neither a stamp nor a
 * commit, because its servers bring an old image up to date themselves.
 */

import type { Consensus } from '../../state/consensus.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { LogProgress } from '../../wire/tunnel/messages.ts';
import type { ManagedNode } from '../joining/node-folder.ts';
import { readStamp } from '../lineage/stamp.ts';

/** Returns the reader of this process's progress, which is `undefined` until its log is open. */
export function progressReader(
  consensus: Pick<Consensus, 'view' | 'lastIndexUpTo'>,
  store: StoreSource,
  node: Pick<ManagedNode, 'record'>,
): () => LogProgress | undefined {
  let began = 0;
  return () => {
    const { datacenter, tookOverAtMs = 0 } = node.record;
    const { role, term, lastIndex, commitIndex, configuration } = consensus.view();
    // The entries of a leader's own term were all written by this process.
    began ||= role === 'leader' ? consensus.lastIndexUpTo(term - 1) : lastIndex;
    const isAlone = role === 'leader' && configuration.servers.length === 1;
    if (lastIndex === 0) return undefined;
    const progress = { began, committed: isAlone ? commitIndex : 0, tookOverAtMs };
    const { servers } = configuration;
    const stamp = servers.length === 1 && readStamp(store.view(), { datacenter, servers, atMs: 0 });
    if (!stamp) return progress;
    // The lineage has a take-over only from the next epoch on.
    const chosenAtMs = Math.max(stamp.chosenAtMs, tookOverAtMs);
    return { ...progress, stamp: { ...stamp, chosenAtMs } };
  };
}
