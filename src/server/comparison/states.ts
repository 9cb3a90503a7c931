/** Gets the state of this server and that of another one, both at the same raft index. */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { SNAPSHOT_SAVE, SnapshotRequest } from '../../model/cluster/operator.ts';
import { exchangeSnapshot } from '../../rpc/client/one-shot.ts';
import type { RpcPool } from '../../rpc/client/pool.ts';
import type { Dialer } from '../../rpc/dialer.ts';
import { RpcError } from '../../rpc/method.ts';
import type { SnapshotSpool } from '../../rpc/snapshot-spool.ts';
import { readToEnd } from '../../rpc/stream-bytes.ts';
import type { Consensus } from '../../state/consensus.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { Fsm, type RecentLog } from '../../state/fsm/fsm.ts';
import type { StoreSize } from '../../state/store/size.ts';
import type { StoreView } from '../../state/store/view.ts';
import { silentLog } from '../../world/log/log.ts';
import { pause } from '../../world/pause.ts';
import { paced } from '../../world/turns.ts';
import { within } from '../../world/within.ts';
import type { Clock } from '../../world/world.ts';
import type { Needs } from '../endpoints/deps.ts';
import { type GroupServer, requireAlive } from './servers.ts';

const CATCH_UP_LIMIT_MS = 10 * SECOND_MS;
const CATCH_UP_LOOK_MS = 10;
const SNAPSHOT_LIMIT_MS = 3 * MINUTE_MS;
/**
 * After a change of the raft group, Consul takes no snapshot until the next write. In a quiet
 * datacenter that is one of the network coordinates, which comes within this time.
 */
const RETRY_LIMIT_MS = 45 * SECOND_MS;
const RETRY_FIRST_MS = 200;
const RETRY_MAX_MS = 3 * SECOND_MS;
const BEHIND = 'has not applied the log';
const PASSING_ERRORS = [BEHIND, 'cannot take snapshot now', 'nothing new to snapshot'];

export interface ComparisonDeps extends Needs<'acls'> {
  readonly nodeId: string;
  readonly node: string;
  readonly clock: Clock;
  readonly fsm: Pick<Fsm, 'store' | 'keepingRecent'>;
  readonly consensus: Pick<Consensus, 'view' | 'snapshot' | 'leadershipTransfer'>;
  readonly pool: Pick<RpcPool, 'call'>;
  readonly dialer: Dialer;
  readonly spool: SnapshotSpool;
  /** The tokens that this server was given for itself. */
  ownTokens(): readonly string[];
  group(): readonly GroupServer[];
  /** Throws if this server has no memory for a second state of this size. */
  requireRoom(size: StoreSize): void;
}

export interface IndexedState {
  readonly index: number;
  readonly view: StoreView;
}

/** The state of this server, as soon as it has applied the log through `minIndex`. */
export async function awaitOwnState(deps: ComparisonDeps, minIndex: number): Promise<IndexedState> {
  const { clock, consensus, fsm, node } = deps;
  const endMs = clock.monotonic() + CATCH_UP_LIMIT_MS;
  for (;;) {
    const { appliedIndex, obstacle } = consensus.view();
    const view = fsm.store.applied();
    // Only raft counts the entries that are no commands. While a snapshot loads, it is ahead of the store.
    const index = Math.max(view.appliedIndex, obstacle === undefined ? appliedIndex : 0);
    if (index >= minIndex) return { index, view };
    if (clock.monotonic() >= endMs) throw new RpcError(`${node} ${BEHIND} up to index ${minIndex}`);
    await pause(clock, CATCH_UP_LOOK_MS);
  }
}

export interface StatePair {
  readonly index: number;
  readonly own: StoreView;
  /** A state machine of its own that holds the other server's state. */
  readonly other: Fsm;
}

/** Loads a snapshot of the other server. Any program serves one, for a token with `acl:write`. */
export async function fetchStatePair(
  deps: ComparisonDeps,
  recent: RecentLog,
  server: GroupServer,
  token: string,
): Promise<StatePair> {
  const { clock } = deps;
  const endMs = clock.monotonic() + RETRY_LIMIT_MS;
  for (let waitMs = RETRY_FIRST_MS; ; waitMs = Math.min(2 * waitMs, RETRY_MAX_MS)) {
    try {
      const other = await within(clock, SNAPSHOT_LIMIT_MS, (signal) =>
        loadSnapshot(deps, server, { token, minIndex: recent.firstIndex, signal }),
      );
      const index = other.store.view().appliedIndex;
      await awaitOwnState(deps, index);
      return { index, own: recent.stateAt(index), other };
    } catch (error) {
      const mayPass = PASSING_ERRORS.some((text) => textOf(error).includes(text));
      if (!mayPass || clock.monotonic() >= endMs) throw error;
    }
    await pause(clock, waitMs);
  }
}

interface SnapshotOrder {
  readonly token: string;
  readonly minIndex: number;
  readonly signal: AbortSignal;
}

async function loadSnapshot(
  { dialer, spool, clock, requireRoom }: ComparisonDeps,
  server: GroupServer,
  { token, minIndex, signal }: SnapshotOrder,
): Promise<Fsm> {
  const entry = requireAlive(server);
  const request = SnapshotRequest.of({
    Datacenter: entry.datacenter,
    Token: token,
    AllowStale: true,
    Op: SNAPSHOT_SAVE,
  });
  // A server whose disk hangs never answers, so the time limit must end the connection.
  const dial: Dialer['dial'] = async (target) => {
    const connection = await dialer.dial(target);
    signal.addEventListener('abort', () => connection.destroy());
    return connection;
  };
  const { response, archive } = await exchangeSnapshot({ ...dialer, dial }, entry, request);
  try {
    signal.throwIfAborted();
    if (response.Error !== '')
      throw new RpcError(`${server.node} gives no snapshot: ${response.Error}`);
    if (response.Index < minIndex)
      throw new RpcError(`${server.node} ${BEHIND} up to index ${minIndex}`);
    const packed = readToEnd(archive);
    const state = await spool.create();
    try {
      const { Index } = await readArchive(packed, (piece) => state.append(piece));
      const loaded = new Fsm({ log: silentLog, requireFit: requireRoom });
      await loaded.restore(paced(state.chunks(), clock), Index);
      return loaded;
    } finally {
      await state.discard();
    }
  } finally {
    archive.destroy();
  }
}
