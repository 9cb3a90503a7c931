/**
 * Tells an old image of a spoke from a restart while the original is off. The spoke reports where
 * its Raft log ended when its process started, and how far the log has been committed since. A hub
 * remembers that for each process. A restart begins where its predecessor has ended, and a host that
 * begins before that lacks acknowledged writes.
 *
 * Only a spoke with one server counts as having committed something. Several servers bring an old
 * image up to date themselves.
 *
 * The report also has the stamp of the spoke's lineage, which a hub compares with the one in its store.
 * The two indexes are all that release 0.2.0 sends and reads, and they cover the seconds before a stamp
 * is stored.
 */

import type { Consensus } from '../../state/consensus.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { LogProgress } from '../../wire/tunnel/messages.ts';
import type { NodeRecord } from '../joining/node-folder.ts';
import { readStamp } from '../lineage/stamp.ts';

/** Returns the reader of this process's progress, which is `undefined` until its log is open. */
export function progressReader(
  consensus: Pick<Consensus, 'view' | 'lastIndexUpTo'>,
  store: StoreSource,
  { datacenter, tookOverAtMs = 0 }: Pick<NodeRecord, 'datacenter' | 'tookOverAtMs'>,
): () => LogProgress | undefined {
  let began = 0;
  return () => {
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
