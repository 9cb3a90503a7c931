/**
 * Recognises the servers that a recovery with `peers.json` has left out. The file is deleted when it has
 * been read, so this goes by what it leaves behind: a server that is known from before the start of this
 * one, has no place in the raft group, and has not been heard since. A server of `start` that has merely
 * failed keeps its place.
 */

import { CONSUL_SERVICE } from '../../model/catalog/catalog.ts';
import type { MembersView } from '../../model/cluster/member.ts';
import { compoundKey, nameKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { memberIn } from '../members/records.ts';

export interface GroupEvidence {
  readonly reader: StoreReader;
  readonly lan: MembersView | undefined;
  /** The names of all servers in the raft group; `undefined` for one whose name is not known. */
  readonly group: readonly (string | undefined)[];
  /** Whether this server leads a datacenter of `start`. */
  readonly keepsFailedServers: boolean;
  /** When this server was started, in Unix milliseconds. */
  readonly startedMs: number;
}

export function isLeftOut(evidence: GroupEvidence, node: string): boolean {
  const { reader, lan, group, keepsFailedServers, startedMs } = evidence;
  const key = nameKey(node);
  if (group.length === 0 || group.some((name) => name === undefined || nameKey(name) === key)) {
    return false;
  }
  const status = lan?.members.get(node)?.status;
  if (status !== undefined && !(status === 'failed' && keepsFailedServers)) return false;
  const member = memberIn(reader, key);
  // A server that was invited since the start has not got its place yet.
  if (member !== undefined) return member.role === 'server' && member.sinceMs < startedMs;
  return reader.first(servicesTable, compoundKey(key, CONSUL_SERVICE)) !== undefined;
}
