/**
 * Snapshots of a datacenter's state. They are saved and restored by this server if it may do so,
 * else by its leader or by a server of the requested datacenter. The rules are Consul's.
 */

import { joinHostPort } from '../base/text/host-port.ts';
import { NS_PER_MS } from '../base/time.ts';
import { DCSpecificRequest } from '../model/blocks.ts';
import {
  SNAPSHOT_PLAN,
  SNAPSHOT_RESTORE,
  SNAPSHOT_SAVE,
  type SnapshotRequest,
  SnapshotResponse,
} from '../model/cluster/operator.ts';
import { PLACE_KINDS, type PlaceKind } from '../model/federation/place-kinds.ts';
import { RestorePlan } from '../model/federation/restore-plan.ts';
import { jsonOf } from '../model/json/record-output.ts';
import type { Consensus, StoredSnapshot } from '../state/consensus.ts';
import { type ArchiveMeta, checkRestorable } from '../state/fsm/archive/meta.ts';
import { packArchive } from '../state/fsm/archive/pack.ts';
import { readArchive } from '../state/fsm/archive/read.ts';
import { restoreCode, rewriteCode } from '../state/fsm/restore.lazy.ts';
import type { StateEdit } from '../state/fsm/rewrite.ts';
import type { StoreSize } from '../state/store/size.ts';
import type { StoreView } from '../state/store/view.ts';
import { encodePeers } from '../wire/raft/configuration.ts';
import { paced } from '../world/turns.ts';
import type { Clock } from '../world/world.ts';
import { callOnce, exchangeSnapshot } from './client/one-shot.ts';
import type { Dialer } from './dialer.ts';
import type { Declared } from './effect.ts';
import { NO_LEADER, NO_SERVERS, NOT_FOR_SITES } from './errors.ts';
import type { Guard } from './guard.ts';
import { OwnCall, type Recording, RpcError, type RpcOrigin } from './method.ts';
import { STATUS_LEADER } from './methods/status.ts';
import { denied } from './needs.ts';
import { type RouterView, type RpcServerEntry, remoteServers } from './router-view.ts';
import { snapshotOperation } from './snapshot-effects.ts';
import type { SnapshotSpool, SpooledState } from './snapshot-spool.ts';
import { readToEnd } from './stream-bytes.ts';

const SUFFRAGE_NUMBERS = { voter: 0, nonvoter: 1, staging: 2 } as const;

/** A response without an error. */
export interface SnapshotReply {
  readonly response: SnapshotResponse;
  /**
   * For a plan, or a restore that has withheld rights: JSON. For a save: the archive, which is created while it is read. A caller that does not read it must
   * call `return` on its iterator.
   */
  readonly archive: AsyncIterable<Uint8Array>;
}

export interface SnapshotCaller {
  /** `archive` is the archive to restore. Rejects with an error whose text clients recognise. */
  exchange(
    request: SnapshotRequest,
    archive: AsyncIterable<Uint8Array>,
    origin?: RpcOrigin,
  ): Promise<SnapshotReply>;
}

/** What a server needs to save and restore snapshots itself. */
export interface LocalSnapshots {
  readonly consensus: Pick<Consensus, 'snapshot' | 'restore' | 'barrier' | 'view'>;
  /** Holds an uploaded state until it has been verified. */
  readonly spool: SnapshotSpool;
  /**
   * Absent: ACLs are disabled. A snapshot contains all tokens, so the caller must be allowed to
   * write ACLs.
   */
  readonly acls?: Pick<Guard, 'resolve'>;
  /**
   * Carries out a restore. `shared` has the snapshot's records that datacenters share, and `caller`
   * is the secret of the request's token. Absent: the whole state is replaced. Resolves with a line for
   * each right of the snapshot that stays withdrawn.
   */
  readonly restoring?: (
    shared: StoreView,
    replaceAll: (edit?: StateEdit) => Promise<void>,
    caller: string,
    revive?: readonly string[],
  ) => Promise<readonly string[]>;
  /** Throws if the servers have no room for a state of this size. Absent: they have. */
  readonly admit?: (size: StoreSize) => void;
  /** Says what a restore would change. Absent: that is not served. */
  readonly planning?: (
    snapshot: StoreView,
    caller: string,
    revive?: readonly string[],
  ) => Promise<RestorePlan>;
  /** Adds the operations that this server carries out to its history and its audit stream. */
  readonly recording?: Recording;
  /** Called when a restore is complete. */
  readonly restored?: () => Promise<void>;
}

export interface SnapshotDeps {
  readonly dialer: Dialer;
  readonly router: () => RouterView;
  readonly clock: Clock;
  /** Changes a request before it is sent to a remote datacenter. */
  readonly leaving?: (request: SnapshotRequest) => SnapshotRequest;
  /** The kind of the place with this name. No snapshot travels to or from an untrusted one. */
  readonly kindOf?: (name: string) => PlaceKind;
  /** Absent on client agents, which forward to a server. */
  readonly local?: LocalSnapshots;
}

export const NO_ARCHIVE: AsyncIterable<Uint8Array> = (async function* () {})();

export function createSnapshots(deps: SnapshotDeps): SnapshotCaller {
  return {
    async exchange(request, archive, origin = new OwnCall()) {
      const { local } = deps;
      const view = deps.router();
      const datacenter = request.Datacenter || view.datacenter;
      if (local === undefined) {
        return forward(deps, await serverFor(deps, view, request), request, archive);
      }
      if (datacenter !== view.datacenter) {
        if (!PLACE_KINDS[deps.kindOf?.(datacenter) ?? 'datacenter'].isTrusted) {
          throw new RpcError(
            `a snapshot request ${NOT_FOR_SITES}: run this on a host of ${datacenter}`,
          );
        }
        const leaving = deps.leaving?.(request) ?? request;
        return forward(deps, serverOf(view, datacenter), leaving, archive);
      }
      if (!request.AllowStale && !view.leading) {
        if (view.leader === null) throw new RpcError(NO_LEADER);
        return forward(deps, view.leader, request, archive);
      }
      const answer = async (): Promise<SnapshotReply> => {
        const may = await local.acls?.resolve(request.Token);
        if (may?.allows('acl:write') === false) throw denied();
        return answerHere(local, deps.clock, request, archive);
      };
      const declared: Declared<SnapshotRequest, SnapshotReply> = snapshotOperation(request.Op);
      return (local.recording?.(declared, answer) ?? answer)(request, origin);
    },
  };
}

/**
 * The server to which a client agent sends its request. If only the local leader may answer, it is
 * that leader: another server would forward the request, and Consul servers with TLS lose a few of
 * 100 answers to forwarded requests.
 */
async function serverFor(
  deps: SnapshotDeps,
  view: RouterView,
  { AllowStale, Datacenter }: SnapshotRequest,
): Promise<RpcServerEntry> {
  const first = ownServer(view);
  if (AllowStale || (Datacenter || view.datacenter) !== view.datacenter) return first;
  const question = DCSpecificRequest.of({ Datacenter: view.datacenter, AllowStale: true });
  // If this call fails, the first server is still the best one to try.
  const leader = await callOnce(deps, first, STATUS_LEADER, question).catch(() => '');
  const own = view.datacenters.find(({ name }) => name === view.datacenter);
  const found = own?.servers.find(
    ({ address }) => joinHostPort(address.address, address.port) === leader,
  );
  return found ?? first;
}

function ownServer(view: RouterView): RpcServerEntry {
  const own = view.datacenters.find(({ name }) => name === view.datacenter);
  const [server] = own?.servers ?? [];
  if (server === undefined) throw new RpcError(NO_SERVERS);
  return server;
}

function serverOf(view: RouterView, name: string): RpcServerEntry {
  return remoteServers(view, name)[0];
}

async function forward(
  { dialer }: SnapshotDeps,
  server: RpcServerEntry,
  request: SnapshotRequest,
  archive: AsyncIterable<Uint8Array>,
): Promise<SnapshotReply> {
  const handedIn = [SNAPSHOT_RESTORE, SNAPSHOT_PLAN].includes(request.Op) ? archive : undefined;
  const answer = await exchangeSnapshot(dialer, server, request, handedIn);
  if (answer.response.Error === '') {
    return { response: answer.response, archive: readToEnd(answer.archive) };
  }
  answer.archive.destroy();
  throw new RpcError(answer.response.Error);
}

async function answerHere(
  local: LocalSnapshots,
  clock: Clock,
  request: SnapshotRequest,
  archive: AsyncIterable<Uint8Array>,
): Promise<SnapshotReply> {
  switch (request.Op) {
    case SNAPSHOT_SAVE:
      return save(local, clock);
    case SNAPSHOT_RESTORE: {
      if (request.AllowStale) throw new RpcError('stale not allowed for restore');
      const Withdrawn = await restore(local, clock, archive, request);
      await local.restored?.();
      const answer = Withdrawn.length === 0 ? NO_ARCHIVE : streamOf(JSON.stringify({ Withdrawn }));
      return { response: responseAt(local, 0), archive: answer };
    }
    case SNAPSHOT_PLAN:
      return plan(local, clock, archive, request);
    default:
      throw new RpcError(`unrecognized snapshot op ${JSON.stringify(request.Op)}`);
  }
}

/**
 * The response with the current leader and last contact. A save calls this before it takes the
 * snapshot, so the reported contact is never newer than the snapshot.
 */
function responseAt({ consensus }: LocalSnapshots, index: number): SnapshotResponse {
  const { leader, lastContactMs } = consensus.view();
  return SnapshotResponse.of({
    Index: index,
    KnownLeader: leader !== undefined,
    LastContact: Math.trunc((lastContactMs ?? 0) * NS_PER_MS),
  });
}

async function save(local: LocalSnapshots, clock: Clock): Promise<SnapshotReply> {
  const response = responseAt(local, 0);
  const snapshot = await local.consensus.snapshot();
  return { response: { ...response, Index: snapshot.index }, archive: archiveOf(snapshot, clock) };
}

export function archiveOf(snapshot: StoredSnapshot, clock: Clock): AsyncIterable<Uint8Array> {
  return packArchive(metaOf(snapshot), snapshot.chunks(), Math.trunc(clock.now() / 1e3));
}

function metaOf(snapshot: StoredSnapshot): ArchiveMeta {
  return {
    Version: 1,
    ID: snapshot.id,
    Index: snapshot.index,
    Term: snapshot.term,
    Peers: encodePeers(snapshot.configuration).toString('base64'),
    Configuration: {
      Servers: snapshot.configuration.servers.map(({ suffrage, id, address }) => ({
        Suffrage: SUFFRAGE_NUMBERS[suffrage],
        ID: id,
        Address: address,
      })),
    },
    ConfigurationIndex: snapshot.configurationIndex,
    Size: snapshot.size,
  };
}

/**
 * The whole archive is verified, and its state is read once, before any of it is passed to the
 * cluster. A damaged or truncated archive, or one without a valid state, changes nothing.
 */
async function restore(
  { consensus, spool, restoring, admit }: LocalSnapshots,
  clock: Clock,
  archive: AsyncIterable<Uint8Array>,
  { Token, Revive }: SnapshotRequest,
): Promise<readonly string[]> {
  const state = await spool.create();
  try {
    const meta = await readArchive(archive, (piece) => state.append(piece));
    checkRestorable(meta, state.size);
    const shared = await restoreCode().checkState(paced(state.chunks(), clock), admit);
    const replaceBy = async (by: SpooledState): Promise<void> => {
      await consensus.restore({ index: meta.Index, size: by.size, chunks: by.chunks() });
      await consensus.barrier();
    };
    const replaceAll = async (edit?: StateEdit): Promise<void> => {
      if (edit === undefined) return replaceBy(state);
      const edited = await spool.create();
      try {
        const pieces = rewriteCode().rewriteState(paced(state.chunks(), clock), edit);
        for await (const piece of pieces) await edited.append(piece);
        await replaceBy(edited);
      } finally {
        await edited.discard();
      }
    };
    if (restoring !== undefined) return await restoring(shared, replaceAll, Token, Revive);
    await replaceAll();
    return [];
  } finally {
    await state.discard();
  }
}

async function plan(
  local: LocalSnapshots,
  clock: Clock,
  archive: AsyncIterable<Uint8Array>,
  { Token, Revive }: SnapshotRequest,
): Promise<SnapshotReply> {
  if (local.planning === undefined) throw new RpcError('this server cannot plan a restore');
  const state = await local.spool.create();
  try {
    checkRestorable(await readArchive(archive, (piece) => state.append(piece)), state.size);
    const { store, lastIndex } = await restoreCode().restoreState(
      paced(state.chunks(), clock),
      local.admit,
    );
    store.publish(lastIndex);
    const text = jsonOf(RestorePlan).text(await local.planning(store.view(), Token, Revive));
    return { response: responseAt(local, 0), archive: streamOf(text) };
  } finally {
    await state.discard();
  }
}

async function* streamOf(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text);
}
