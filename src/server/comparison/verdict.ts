/**
 * Decides from the outcomes of a comparison which servers are the odd ones.
 *
 * Each server was compared with the comparing server, each at another index. Two servers that differ
 * from it by the same offset have the same data, so the offsets sort the servers into groups.
 */

import {
  type ComparedServer,
  type DataComparison,
  NEEDS_SNAPSHOT,
  type RecordDifferences,
} from '../../model/cluster/comparison.ts';
import { subtractHashes, type TableHashes } from '../../state/compare/hashes.ts';
import type { GroupServer } from './servers.ts';

export interface ServerOutcome {
  readonly server: GroupServer;
  /** The XOR of its hashes and those of the comparing server. Absent: it was not compared. */
  readonly offset?: TableHashes;
  readonly reason?: string;
  readonly records?: RecordDifferences;
}

/** The reference is a server of the largest group. The leader decides a tie. */
export function judgeOutcomes(outcomes: readonly ServerOutcome[]): DataComparison {
  const compared = outcomes.filter(({ offset }) => offset !== undefined);
  const groupSize = (one: ServerOutcome): number =>
    compared.filter((other) => differingTables(one, other).length === 0).length;
  const [reference] = compared.toSorted(
    (a, b) => groupSize(b) - groupSize(a) || Number(b.server.isLeader) - Number(a.server.isLeader),
  );
  const servers = outcomes.map((one) => judgeServer(one, reference));
  return {
    Result: resultOf(servers),
    HasMajority: reference !== undefined && 2 * groupSize(reference) > outcomes.length,
    Servers: servers,
    Differences: outcomes.flatMap(({ records }) => (records?.Count ? [records] : [])),
  };
}

function differingTables(a: ServerOutcome, b: ServerOutcome): readonly string[] {
  return Object.keys(subtractHashes(a.offset ?? {}, b.offset ?? {}));
}

function judgeServer(one: ServerOutcome, reference: ServerOutcome | undefined): ComparedServer {
  const named = {
    Node: one.server.node,
    Leader: one.server.isLeader,
    Repairable: one.server.sendsHashes,
    Reason: one.reason ?? '',
  };
  if (one.offset === undefined || reference === undefined) {
    return { ...named, State: 'not compared', Tables: [] };
  }
  if (one === reference) return { ...named, State: 'reference', Tables: [] };
  const tables = differingTables(one, reference);
  return { ...named, State: tables.length === 0 ? 'equal' : 'different', Tables: tables };
}

function resultOf(servers: readonly ComparedServer[]): string {
  const has = (state: string): boolean => servers.some(({ State }) => State === state);
  if (has('different')) return 'different';
  if (has('not compared') || !has('reference')) return 'incomplete';
  return has('equal') ? 'equal' : 'alone';
}

/**
 * The outcomes for the status. A difference stays until the server is compared again, or runs another
 * program. That a server was equal is carried over only through the comparisons that fetch no snapshot.
 */
export function keepDifferences(
  earlier: readonly ServerOutcome[],
  outcomes: readonly ServerOutcome[],
): readonly ServerOutcome[] {
  return outcomes.map(({ records: _, ...outcome }) => {
    const { id, program } = outcome.server;
    const { offset } =
      earlier.find(({ server }) => server.id === id && server.program === program) ?? {};
    if (offset === undefined) return outcome;
    const isKept = Object.keys(offset).length > 0 || outcome.reason === NEEDS_SNAPSHOT;
    return isKept ? { offset, ...outcome } : outcome;
  });
}
