/** Compares this server with each other server of its raft group. `verdict.ts` judges the outcomes. */

import { textOf } from '../../base/errors/text.ts';
import { NEEDS_SNAPSHOT } from '../../model/cluster/comparison.ts';
import { OPERATOR_DATA_HASHES } from '../../rpc/methods/comparison.ts';
import { listDifferences } from '../../state/compare/differences.ts';
import { hashTables, subtractHashes, type TableHashes } from '../../state/compare/hashes.ts';
import { inTurns } from '../../world/turns.ts';
import { type GroupServer, requireAlive } from './servers.ts';
import { findSnapshotToken } from './snapshot-token.ts';
import { awaitOwnState, type ComparisonDeps, fetchStatePair } from './states.ts';
import type { ServerOutcome } from './verdict.ts';

export interface CompareOrder {
  /** The caller's token, if it may fetch snapshots. */
  readonly token?: string | undefined;
  /** Never set for a caller, who could otherwise cause snapshots without the right to them. */
  readonly usesOwnToken?: boolean;
  readonly listsRecords: boolean;
}

/** One server at a time, since each may need the memory for a second state. */
export async function compareServers(
  deps: ComparisonDeps,
  order: CompareOrder,
): Promise<readonly ServerOutcome[]> {
  const outcomes: ServerOutcome[] = [];
  for (const server of deps.group()) {
    const found = await compareWith(deps, server, order).catch((error: unknown) => ({
      reason: textOf(error),
    }));
    outcomes.push({ server, ...found });
  }
  return outcomes;
}

/** Resolves with milliseconds. The hashes are kept, so the comparison that follows does not repeat this work. */
export async function timeOwnHashing({ clock, fsm }: ComparisonDeps): Promise<number> {
  const beganMs = clock.monotonic();
  // The comparison meets the same error again, and reports it for each server.
  await inTurns(hashTables(fsm.store.applied()), clock).catch(() => {});
  return clock.monotonic() - beganMs;
}

async function compareWith(
  deps: ComparisonDeps,
  server: GroupServer,
  { token, usesOwnToken, listsRecords }: CompareOrder,
): Promise<Omit<ServerOutcome, 'server'>> {
  if (server.id === deps.nodeId) return { offset: {} };
  requireAlive(server);
  if (!server.sendsHashes) {
    if (usesOwnToken) return compareBySnapshot(deps, server, await findSnapshotToken(deps, server));
    if (token === undefined) return { reason: NEEDS_SNAPSHOT };
    return compareBySnapshot(deps, server, token);
  }
  const offset = await compareByHashes(deps, server);
  if (!listsRecords || token === undefined || Object.keys(offset).length === 0) return { offset };
  return compareBySnapshot(deps, server, token).catch((error: unknown) => ({
    offset,
    reason: `its records could not be listed: ${textOf(error)}`,
  }));
}

async function compareByHashes(deps: ComparisonDeps, server: GroupServer): Promise<TableHashes> {
  const { own, theirs } = await deps.fsm.keepingRecent(async (recent) => {
    const request = { MinIndex: recent.firstIndex };
    const reply = await deps.pool.call(requireAlive(server), OPERATOR_DATA_HASHES, request);
    await awaitOwnState(deps, reply.Index);
    return { own: recent.stateAt(reply.Index), theirs: reply.Tables ?? {} };
  });
  return subtractHashes(await inTurns(hashTables(own), deps.clock), theirs);
}

async function compareBySnapshot(deps: ComparisonDeps, server: GroupServer, token: string) {
  const { clock, fsm, node } = deps;
  const pair = await fsm.keepingRecent((recent) => fetchStatePair(deps, recent, server, token));
  const own = { node, view: pair.own };
  const other = { node: server.node, view: pair.other.store.view(), version: server.consulVersion };
  const offset = subtractHashes(
    await inTurns(hashTables(own.view, other.version), clock),
    await inTurns(hashTables(other.view, other.version), clock),
  );
  if (Object.keys(offset).length === 0) return { offset };
  return { offset, records: await inTurns(listDifferences(own, other), clock) };
}
