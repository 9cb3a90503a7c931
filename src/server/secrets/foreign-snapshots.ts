/**
 * Removes this datacenter's private keys from a snapshot that another datacenter has asked for, so
 * that the receiver cannot pose as this one. The first server that the caller reaches does this,
 * since the leader cannot tell where a forwarded request came from.
 */

import { SNAPSHOT_SAVE } from '../../model/cluster/operator.ts';
import type { SnapshotSpool } from '../../rpc/snapshot-spool.ts';
import type { SnapshotCaller } from '../../rpc/snapshots.ts';
import { packArchive } from '../../state/fsm/archive/pack.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { rewriteState } from '../../state/fsm/rewrite.ts';
import { fateOf } from '../../state/rows/table.ts';
import { paced } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';

export interface ForeignSnapshotDeps {
  readonly spool: SnapshotSpool;
  readonly clock: Clock;
}

/** Wraps `snapshots` for callers from other datacenters: saved archives lack the secret rows. */
export function foreignSnapshots(
  deps: ForeignSnapshotDeps,
  snapshots: SnapshotCaller,
): SnapshotCaller {
  return {
    ...snapshots,
    async exchange(request, ...more) {
      const reply = await snapshots.exchange(request, ...more);
      if (request.Op !== SNAPSHOT_SAVE) return reply;
      return { ...reply, archive: await withoutKeys(deps, reply.archive) };
    },
  };
}

async function withoutKeys(
  { spool, clock }: ForeignSnapshotDeps,
  archive: AsyncIterable<Uint8Array>,
): Promise<AsyncIterable<Uint8Array>> {
  const state = await spool.create().catch(async (error: unknown) => {
    await archive[Symbol.asyncIterator]().return?.();
    throw error;
  });
  try {
    const meta = await readArchive(archive, (piece) => state.append(piece));
    const rewritten = () =>
      rewriteState(paced(state.chunks(), clock), {
        metadata: (rows) => rows.filter(({ Key }) => !fateOf(Key).isSecret),
      });
    // The size comes first in an archive, so the state is rewritten twice: once only to count its
    // bytes.
    let Size = 0;
    for await (const piece of rewritten()) Size += piece.length;
    const packed = packArchive({ ...meta, Size }, rewritten(), Math.trunc(clock.now() / 1e3));
    return discarding(packed[Symbol.asyncIterator](), () => state.discard());
  } catch (error) {
    await state.discard();
    throw error;
  }
}

/**
 * Calls `discard` however the reading ends. A generator would not do: its `finally` is skipped if
 * it is ended before its first piece.
 */
function discarding(
  pieces: AsyncIterator<Uint8Array>,
  discard: () => Promise<void>,
): AsyncIterable<Uint8Array> {
  const end = async (): Promise<IteratorResult<Uint8Array>> => {
    await pieces.return?.();
    await discard();
    return { done: true, value: undefined };
  };
  const next = async (): Promise<IteratorResult<Uint8Array>> => {
    const piece = await pieces.next().catch(async (error: unknown) => {
      await discard();
      throw error;
    });
    return piece.done ? end() : piece;
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
}
