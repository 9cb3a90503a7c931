/**
 * Keeps the lineage of a datacenter or a site: the record of its epochs, one for each leader's term, and
 * of its identity as a primary. Neighbours compare it with what they have seen, and so notice a place
 * that has lost its disk or was rolled back. In a datacenter that was set up by hand, the record is
 * written only once a neighbour has asked.
 *
 * Only the actor `charter-record` calls the methods that write, or a restore that has suspended it.
 */

import { ANONYMOUS_SECRET, anonymousToken } from '../../acl/builtin.ts';
import { type Epochs, joinEpochs } from '../../federation/lineage/branch.ts';
import { readChosenAtMs } from '../../federation/lineage/stamp.ts';
import {
  followedIn,
  type Lineage,
  lineageIn,
  type WriteCommand,
} from '../../federation/replication/identity.ts';
import { stampOf } from '../../federation/replication/verdict.ts';
import { ACLTokenBootstrapRequest } from '../../model/acl/acl.ts';
import { PrimaryStamp } from '../../model/federation/primary-stamp.ts';
import { randomUuid } from '../../model/uuid.ts';
import type { Consensus } from '../../state/consensus.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { recordJoined } from '../../state/fsm/primary-join.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { policies, tokenBySecret } from '../../state/store/read/acl.ts';
import {
  caConfiguration,
  federationStates,
  joinedPrimary,
  systemMetadata,
} from '../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../state/store/store.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { ACL_BOOTSTRAP_ROW } from '../../state/store/write/acl.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock, Random } from '../../world/world.ts';

/** A neighbour that has missed more elections than this needs an operator's consent. */
const EPOCHS_MAX = 1000;
const EPOCH_BYTES = 6;

export interface LineageDeps {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly raftApply: WriteCommand;
  readonly consensus: Pick<Consensus, 'lastIndexUpTo'> & { view(): { readonly term: number } };
  readonly clock: Pick<Clock, 'now'>;
  readonly random: Random;
  readonly log: Log;
  /** Whether all servers can store system metadata; those of Consul 1.8 would crash. */
  readonly mayRecord: () => boolean;
  /** When this host was last started with `-take-over`, which chooses its history. */
  readonly tookOverAtMs?: number | undefined;
  /** Absent: this is the primary. */
  readonly role?: { readonly isPrimary: boolean };
}

export class LineageKeeper {
  readonly #deps: LineageDeps;
  #isRestoring = false;

  constructor(deps: LineageDeps) {
    this.#deps = deps;
  }

  /** Must be called by a new leader when its store is current, before it answers as the leader. */
  async leads(): Promise<void> {
    const view = this.#deps.store.view();
    if (this.#isPrimary && wasSecondary(view)) await this.#takeOver();
    else if (lineageIn(view) !== null) await this.#beginEpoch();
  }

  get #isPrimary(): boolean {
    return this.#deps.role?.isPrimary ?? true;
  }

  /** Records that an operator has chosen the present history, so that all neighbours follow it. */
  async choose(regained: Epochs = []): Promise<void> {
    const { store, clock, datacenter } = this.#deps;
    const before = lineageIn(store.view());
    if (before === null) return;
    const restoredAtMs = Math.max(
      Math.floor(clock.now()),
      readChosenAtMs(store.view(), datacenter) + 1,
    );
    const { clusterId, generation } = before;
    const earlier = this.#history(before, regained);
    await this.#write({ clusterId, generation, earlier, restoredAtMs });
  }

  /** Gives the primary's identity to a datacenter that a move has made the primary. Can be repeated. */
  async succeed(generation: number): Promise<void> {
    const { store, raftApply } = this.#deps;
    await this.#closeBootstrap();
    const [followed, before] = [followedIn(store.view()), lineageIn(store.view())];
    if ((before?.generation ?? 0) < generation) {
      const clusterId = followed?.clusterId ?? before?.clusterId;
      await this.#write({ clusterId, generation, ...this.#continuation(before) });
    }
    await recordJoined(raftApply, '');
    if (followed !== null) await writeRecord(raftApply, ROWS.followed, null);
  }

  /**
   * Whether the epoch of the current leader is recorded in the store. It is not during a restore: the
   * snapshot may bring back the record of this very term, and a secondary that got a stamp of that
   * epoch after the restore would take the next epoch for a primary that has lost writes.
   */
  get isSettled(): boolean {
    const { store, consensus } = this.#deps;
    if (lineageIn(store.view())?.hasEnded) return false;
    return !this.#isRestoring && lineageIn(store.view())?.term === consensus.view().term;
  }

  /**
   * Records the epoch of this leader, unless it is recorded already or old servers cannot store it.
   * The store must be current.
   */
  settle(): Promise<void> {
    return this.#beginEpoch();
  }

  /**
   * Begins another epoch within a leader's term. A first write ends the present one, so that no server
   * makes a stamp with an index after the end that the second write records.
   */
  async renew(): Promise<void> {
    const { store, raftApply } = this.#deps;
    const before = lineageIn(store.view());
    if (before === null) return;
    await writeRecord(raftApply, ROWS.lineage, { ...before, hasEnded: true });
    await this.#beginEpoch();
  }

  /**
   * The stamp for what the store has now; `epochs` selects the earlier epochs that it lists. `null`
   * if this datacenter cannot record its history.
   */
  stamp(epochs: (epoch: string) => boolean): PrimaryStamp | null {
    const { store, clock, mayRecord } = this.#deps;
    const view = store.view();
    const lineage = lineageIn(view);
    if (lineage === null && !mayRecord()) return null;
    if (lineage === null || !this.isSettled) return PrimaryStamp.zero();
    const clusterId = caConfiguration(view).result?.ClusterID || lineage.clusterId;
    return stampOf(
      lineage,
      { clusterId, appliedIndex: view.appliedIndex, atMs: clock.now() },
      epochs,
    );
  }

  /**
   * Runs an operator's restore, and records that the secondaries are to follow its result. `restore`
   * may resolve with a generation that the primary must have at least. `regained` are the lost epochs
   * that the snapshot brings back.
   */
  async restoring(restore: () => Promise<number>, regained: Epochs = []): Promise<void> {
    this.#isRestoring = true;
    try {
      await this.#restoreAndRecord(restore, regained);
    } finally {
      this.#isRestoring = false;
    }
  }

  async #restoreAndRecord(restore: () => Promise<number>, regained: Epochs): Promise<void> {
    const { store, clock, mayRecord } = this.#deps;
    const before = lineageIn(store.view());
    const earlier = this.#history(before, regained);
    const least = await restore();
    if (wasSecondary(store.view())) await this.#takeOver();
    const restored = lineageIn(store.view());
    if (before === null && !mayRecord()) return;
    await this.#write({
      clusterId: restored?.clusterId,
      generation: Math.max(least, before?.generation ?? 1, restored?.generation ?? 1),
      earlier,
      restoredAtMs: Math.max(Math.floor(clock.now()), (before?.restoredAtMs ?? 0) + 1),
    });
  }

  async #beginEpoch(): Promise<void> {
    const before = lineageIn(this.#deps.store.view());
    if (this.isSettled || (before === null && !this.#deps.mayRecord())) return;
    await this.#write({
      clusterId: before?.clusterId,
      generation: before?.generation ?? Number(this.#isPrimary),
      ...this.#continuation(before),
    });
  }

  /** What a new epoch inherits. A lineage goes on when its datacenter gains or loses the primary's role. */
  #continuation(before: Lineage | null): Pick<Lineage, 'earlier' | 'restoredAtMs'> {
    return {
      earlier: this.#history(before),
      restoredAtMs: Math.max(before?.restoredAtMs ?? 0, this.#deps.tookOverAtMs ?? 0),
    };
  }

  /**
   * The epochs so far, each with its last raft index. The latest one ends with its raft term, since
   * clients may write before the next epoch is recorded, or else before the write that has ended it.
   */
  #history(lineage: Lineage | null, regained: Epochs = []): Epochs {
    if (lineage === null) return [];
    const { store, consensus } = this.#deps;
    const ending = lineage.hasEnded && systemMetadata(store.view(), ROWS.lineage.name).result;
    const lastIndex = ending ? ending.ModifyIndex - 1 : consensus.lastIndexUpTo(lineage.term);
    return joinEpochs([...lineage.earlier, [lineage.epoch, lastIndex]], regained).slice(
      -EPOCHS_MAX,
    );
  }

  /**
   * Begins the lineage of a secondary that was made the primary by its configuration. The record of
   * the former primary is deleted last, so that the next leader can complete an interrupted
   * takeover.
   */
  async #takeOver(): Promise<void> {
    const { store, raftApply, datacenter, log, mayRecord } = this.#deps;
    const view = store.view();
    await this.#closeBootstrap();
    const followed = followedIn(view);
    if (followed === null && joinedPrimary(view) === undefined && !mayRecord()) return;
    const generation = Math.max(1, followed?.generation ?? 0, lineageIn(view)?.generation ?? 0) + 1;
    const continuation = this.#continuation(lineageIn(view));
    await this.#write({ clusterId: followed?.clusterId, generation, ...continuation });
    // From now on this datacenter has data of its own, so it needs an operator's consent before it
    // replicates a primary again.
    await recordJoined(raftApply, '');
    if (followed !== null) await writeRecord(raftApply, ROWS.followed, null);
    const former = followed?.name ?? joinedPrimary(view) ?? '';
    log.info('this datacenter was a secondary and is the primary now', {
      datacenter,
      generation,
      ...(former !== '' && { former }),
    });
  }

  /**
   * Prevents a second `acl bootstrap` in a new primary: secondaries replicate tokens, but not the
   * mark that the bootstrap is done. This bootstraps with the anonymous token, which sets the mark
   * on all servers and grants no rights.
   */
  async #closeBootstrap(): Promise<void> {
    const { store, raftApply, clock } = this.#deps;
    const view = store.view();
    if (view.indexRow(ACL_BOOTSTRAP_ROW) !== undefined || policies(view).result.length === 0)
      return;
    const Token =
      tokenBySecret(view, ANONYMOUS_SECRET).result ?? anonymousToken(goTimeFromUnixMs(clock.now()));
    await raftApply(COMMAND_TYPES.ACLBootstrap, ACLTokenBootstrapRequest, { Token, ResetIndex: 0 });
  }

  async #write(
    parts: Pick<Lineage, 'generation' | 'earlier' | 'restoredAtMs'> & {
      readonly clusterId: string | undefined;
    },
  ): Promise<void> {
    const { store, raftApply, consensus, random, datacenter: name } = this.#deps;
    const ofAuthority = caConfiguration(store.view()).result?.ClusterID;
    await writeRecord(raftApply, ROWS.lineage, {
      ...parts,
      name,
      clusterId: ofAuthority || parts.clusterId || randomUuid(random),
      epoch: Buffer.from(random.bytes(EPOCH_BYTES)).toString('hex'),
      term: consensus.view().term,
    });
  }
}

/**
 * Whether this store was a secondary's. Consul and the first release leave no record of that, but
 * their federation states carry the indexes of another store.
 */
function wasSecondary(reader: StoreReader): boolean {
  const joined = joinedPrimary(reader);
  if (followedIn(reader) !== null || joined) return true;
  if (joined === '' || lineageIn(reader) !== null) return false;
  return federationStates(reader).result.some(
    ({ PrimaryModifyIndex, ModifyIndex }) => PrimaryModifyIndex !== ModifyIndex,
  );
}
