/**
 * The calls by which a secondary copies its primary. An answer is returned only after its origin has
 * been checked, and its place in the primary's history is in the local store. So no replicator can
 * write what another cluster, or an old copy of the primary, has sent.
 */

import { textOf } from '../../base/errors/text.ts';
import { WorkQueue } from '../../base/work-queue.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import type { IndexedCARoots } from '../../model/ca/connect-ca.ts';
import { NO_EPOCH, type PrimaryStamp } from '../../model/federation/primary-stamp.ts';
import { type Caller, type RpcCaller, RpcError, type RpcMethod } from '../../rpc/method.ts';
import { CONNECT_CA_ROOTS } from '../../rpc/methods/connect-ca.ts';
import {
  type CopyMethod,
  type CopyReply,
  type CopyRequest,
  withStamps,
} from '../../rpc/methods/copied.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { Clock } from '../../world/world.ts';
import { NOT_THE_KNOWN_PRIMARY } from './failures.ts';
import { type Followed, followedOf, type Position, type WriteCommand } from './identity.ts';
import { judgeClusterId, judgeStamp, knownOf, type Verdict } from './verdict.ts';

export interface CheckedCallsDeps {
  readonly rpc: RpcCaller;
  readonly store: StoreSource;
  readonly raftApply: WriteCommand;
  readonly clock: Clock;
  readonly primaryDatacenter: string;
  /** Name of the primary's server that gets the next call. */
  readonly server: () => string | undefined;
  /** No setting asks for a mesh, so servers of the primary may differ in whether they have one. */
  readonly meshIsOptional?: boolean;
}

interface Answer {
  readonly reply: CopyReply;
  /** The epoch that the request named. */
  readonly asked: string;
  /** Without a stamp: that of the server's CA; `undefined` if it could not be determined. */
  readonly clusterId?: string | undefined;
}

type Expected = 'stamp' | 'no stamp';
type By = AbortSignal | Caller | undefined;

const FROM_LEADER = { MinQueryIndex: 0, AllowStale: false, RequireConsistent: true } as const;
/** Part of the error of a datacenter whose mesh is off. */
export const NO_AUTHORITY = 'Connect must be enabled';

export class CheckedCalls implements RpcCaller {
  readonly #deps: CheckedCallsDeps;
  /** By method: the index of the last accepted answer. */
  readonly #indexes = new Map<string, number>();
  /** As the last answer was. */
  #expected: Expected = 'stamp';
  /** Each decision reads what the one before it has written. */
  readonly #decisions = new WorkQueue();

  constructor(deps: CheckedCallsDeps) {
    this.#deps = deps;
  }

  /** Rejects with `NOT_THE_KNOWN_PRIMARY` after it has recorded the conflict. */
  async call<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    by?: By,
  ): Promise<Reply> {
    const stamped = withStamps(method);
    if (stamped === undefined) return this.#deps.rpc.call(method, request, by);
    const wanted = request as CopyRequest;
    const first = await this.#ask(stamped, wanted, by, this.#expected);
    if (await this.#decisions.run(() => this.#acceptIfPlain(method.name, first)))
      return first.reply as Reply;
    // A follower that lags looks like a primary that has lost writes. Only the leader can tell.
    // If the follower has no epoch, that leader may be a server that stamps nothing.
    const second = await this.#ask(
      stamped,
      { ...wanted, ...FROM_LEADER },
      by,
      first.reply.PrimaryStamp?.Epoch ? 'stamp' : 'no stamp',
    );
    await this.#decisions.run(() => this.#decide(method.name, second));
    return second.reply as Reply;
  }

  /** An operator agrees that what was refused is the primary from now on. */
  agree(): Promise<void> {
    return this.#decisions.run(async () => {
      const { store, raftApply, primaryDatacenter } = this.#deps;
      const refused = followedOf(store.view(), primaryDatacenter)?.refused;
      if (refused === undefined) return;
      const { why: _, sinceMs: __, ...position } = refused;
      await writeRecord(raftApply, ROWS.followed, position);
    });
  }

  async #ask(
    method: CopyMethod,
    request: CopyRequest,
    by: By,
    expected: Expected,
  ): Promise<Answer> {
    const { rpc, server } = this.#deps;
    const namesItsCluster = method.name === CONNECT_CA_ROOTS.name;
    const called = server();
    // Without a stamp, the answer counts only between two equal reports of the same server.
    const before =
      expected === 'no stamp' && !namesItsCluster ? await this.#clusterId(by) : undefined;
    const asked = this.#known()?.epoch || NO_EPOCH;
    const reply = await rpc.call(method, { ...request, PrimaryEpoch: asked }, by);
    this.#expected = reply.PrimaryStamp ? 'stamp' : 'no stamp';
    if (reply.PrimaryStamp) return { reply, asked };
    if (namesItsCluster) return { reply, asked, clusterId: this.#idIn(reply as IndexedCARoots) };
    if (before === undefined) return { reply, asked };
    const isSame = before === (await this.#clusterId(by)) && called === server();
    return { reply, asked, clusterId: isSame ? before : undefined };
  }

  async #clusterId(by: By): Promise<string | undefined> {
    const { rpc, primaryDatacenter: Datacenter } = this.#deps;
    const request = DCSpecificRequest.of({ Datacenter, AllowStale: true });
    try {
      return this.#idIn(await rpc.call(CONNECT_CA_ROOTS, request, by));
    } catch (error) {
      if (textOf(error).includes(NO_AUTHORITY)) return '';
      throw error;
    }
  }

  /** A CA that is not initialized yet may still turn out to be any. */
  #idIn({ TrustDomain }: IndexedCARoots): string | undefined {
    const [clusterId = ''] = TrustDomain.split('.');
    return clusterId === '' && this.#known()?.clusterId ? undefined : clusterId;
  }

  /** Accepts an answer of any server if it continues what is known. */
  async #acceptIfPlain(method: string, answer: Answer): Promise<boolean> {
    const known = this.#known();
    const { Index, PrimaryStamp: stamp } = answer.reply;
    if (Index < (this.#indexes.get(method) ?? 0)) return false;
    // If the leader has stamped its answers before, only the leader counts.
    if (!stamp && known?.epoch) return false;
    if (this.#verdict(known, answer) !== 'follows') return false;
    await this.#accept(method, known, answer);
    return true;
  }

  async #decide(method: string, answer: Answer): Promise<void> {
    const { primaryDatacenter, raftApply, clock } = this.#deps;
    const known = this.#known();
    const verdict = this.#verdict(known, answer);
    if (verdict === undefined)
      throw new RpcError(`${primaryDatacenter} has not recorded its identity yet`);
    if (verdict === 'follows' || known === null) return this.#accept(method, known, answer);
    const seen = this.#positionOf(answer);
    const before = known.refused;
    if (before?.epoch !== seen.epoch || before.clusterId !== seen.clusterId) {
      const refused = {
        ...seen,
        why: verdict,
        sinceMs: before?.sinceMs ?? Math.floor(clock.now()),
      };
      await writeRecord(raftApply, ROWS.followed, { ...known, refused });
    }
    throw new RpcError(NOT_THE_KNOWN_PRIMARY);
  }

  /** `undefined` if the answer does not show it. */
  #verdict(known: Followed | null, { reply, asked, clusterId }: Answer): Verdict | undefined {
    const stamp = reply.PrimaryStamp;
    if (!stamp) {
      if (clusterId === undefined) return undefined;
      const { store, meshIsOptional } = this.#deps;
      return judgeClusterId(
        store.view(),
        known,
        clusterId,
        meshIsOptional ? 'optional' : 'required',
      );
    }
    return isDecisive(stamp, known, asked) ? judgeStamp(known, stamp) : undefined;
  }

  async #accept(method: string, known: Followed | null, answer: Answer): Promise<void> {
    const { store, raftApply, primaryDatacenter } = this.#deps;
    const seen = this.#positionOf(answer);
    const stored = followedOf(store.view(), primaryDatacenter);
    // An answer without a stamp tells nothing new about the history.
    const { refused: _, ...before } = known ?? { ...seen, refused: undefined };
    const next = seen.epoch === '' && before.clusterId !== '' ? before : seen;
    const isSameEpoch = next.epoch === stored?.epoch && next.clusterId === stored.clusterId;
    if (!isSameEpoch || next.index > stored.index || stored.refused !== undefined) {
      const index = isSameEpoch ? Math.max(next.index, stored.index) : next.index;
      await writeRecord(raftApply, ROWS.followed, { ...next, index });
    }
    this.#indexes.set(method, answer.reply.Index);
  }

  #positionOf({ reply, clusterId = '' }: Answer): Position {
    const { primaryDatacenter: name, clock } = this.#deps;
    const stamp = reply.PrimaryStamp;
    if (!stamp) {
      return { name, clusterId, generation: 0, epoch: '', index: 0, atMs: Math.floor(clock.now()) };
    }
    return {
      name,
      clusterId: stamp.ClusterID,
      generation: stamp.Generation,
      epoch: stamp.Epoch,
      index: Math.min(reply.Index, stamp.AppliedIndex),
      atMs: Math.max(stamp.AtMs, stamp.RestoredAtMs),
    };
  }

  #known(): Followed | null {
    return knownOf(this.#deps.store.view(), this.#deps.primaryDatacenter);
  }
}

/** Another answer may have brought a later epoch while this one was on its way. */
function isDecisive(stamp: PrimaryStamp, known: Followed | null, asked: string): boolean {
  if (stamp.Epoch === '') return false;
  return !known?.epoch || known.epoch === asked || known.epoch === stamp.Epoch;
}

/**
 * Tells one replicator whether its index still means anything. After a new epoch it does not: the
 * primary may have been restored, and rows with low indexes may have changed.
 */
export class EpochTracker {
  readonly #epoch: () => string;
  #fetched = '';
  #written = '';

  constructor(deps: Pick<CheckedCallsDeps, 'store' | 'primaryDatacenter'>) {
    this.#epoch = () => {
      const followed = followedOf(deps.store.view(), deps.primaryDatacenter);
      return followed === null ? '' : `${followed.clusterId}/${followed.epoch}`;
    };
  }

  /** Runs a long poll, which does not wait if `minIndex` is of another epoch. */
  async fetch<T>(minIndex: number, poll: (minIndex: number) => Promise<T>): Promise<T> {
    const found = await poll(this.#epoch() === this.#written ? minIndex : 0);
    this.#fetched = this.#epoch();
    return found;
  }

  /** Writes what was fetched; compares everything if `lastIndex` is of another epoch. */
  async apply(lastIndex: number, write: (lastIndex: number) => Promise<void>): Promise<void> {
    const fetched = this.#fetched;
    await write(fetched === this.#written ? lastIndex : 0);
    this.#written = fetched;
  }
}
