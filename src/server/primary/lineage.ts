/**
 * Writes the lineage of this datacenter or site: the stored list of its epochs, one for each
 * leader's term, and its identity as a primary. Neighbours compare stamps of it with what they have
 * seen, and so notice that it has lost its disk or gone back to an old image.
 * `src/federation/lineage/README.md` has the whole picture. A datacenter that was set up by hand
 * has no lineage until a neighbour asks for a stamp.
 *
 * Every server makes stamps from its own copy of the lineage, and a follower does not know what its
 * leader is in the middle of. So a change of the epoch within one term takes two writes. The first
 * sets `hasEnded`, which stops all stamps, and the second begins the next epoch. A restored state
 * has `hasEnded` from its first moment. A leader that finds it set makes the second write.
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
import type { SystemMetadataEntry } from '../../model/cluster/system-metadata.ts';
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
import type { StoreReader, StoreView } from '../../state/store/view.ts';
import { ACL_BOOTSTRAP_ROW } from '../../state/store/write/acl.ts';
import { goTimeFromUnixMs } from '../../wire/msgpack/time.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock, Random } from '../../world/world.ts';

/** A neighbour that has missed more elections than this needs an operator's consent. */
const EPOCHS_MAX = 1000;
const EPOCH_BYTES = 6;

/** Returns the row of the lineage that the state restored from `snapshot` must have, if it needs one. */
export type LineageRows = (snapshot: StoreView) => readonly SystemMetadataEntry[];

/** What an epoch inherits from those before it. */
type Inheritance = Pick<Lineage, 'earlier' | 'restoredAtMs'>;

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

  constructor(deps: LineageDeps) {
    this.#deps = deps;
  }

  /**
   * Begins the epoch of a new leader. Must be called when its store is current, and before it
   * answers as the leader.
   */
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
    const before = await this.#endEpoch();
    if (before === null) return;
    const { clusterId, generation } = before;
    await this.#write({ clusterId, generation, ...this.#choice(before, regained) });
  }

  /** Gives the primary's identity to a datacenter that a move has made the primary. Can be repeated. */
  async succeed(generation: number): Promise<void> {
    const { store, raftApply } = this.#deps;
    await this.#closeBootstrap();
    const followed = followedIn(store.view());
    if ((lineageIn(store.view())?.generation ?? 0) < generation) {
      const before = await this.#endEpoch();
      const clusterId = followed?.clusterId ?? before?.clusterId;
      await this.#write({ clusterId, generation, ...this.#continuation(before) });
    }
    await recordJoined(raftApply, '');
    if (followed !== null) await writeRecord(raftApply, ROWS.followed, null);
  }

  /** Whether the store has the epoch of the current leader, and that epoch has not ended. */
  get isSettled(): boolean {
    const { store, consensus } = this.#deps;
    const lineage = lineageIn(store.view());
    return lineage?.term === consensus.view().term && !lineage.hasEnded;
  }

  /**
   * Records the epoch of this leader, unless it is recorded already or old servers cannot store it.
   * The store must be current.
   */
  settle(): Promise<void> {
    return this.#beginEpoch();
  }

  /** Begins another epoch within a leader's term, after its host was paused and resumed. */
  async renew(): Promise<void> {
    if ((await this.#endEpoch()) !== null) await this.#beginEpoch();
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
   * Runs an operator's restore, and records that the neighbours are to follow its result. `restore` must
   * write the rows that `lineageRows` returns into the state that it restores. It may resolve with a
   * generation that the primary must have at least. `regained` are the lost epochs that the snapshot
   * brings back.
   */
  async restoring(
    restore: (lineageRows: LineageRows) => Promise<number>,
    regained: Epochs = [],
  ): Promise<void> {
    const { store, mayRecord } = this.#deps;
    const before = await this.#endEpoch();
    const present = store.view();
    const choice = this.#choice(before, regained);
    const least = await restore((snapshot) => this.#endedRows(present, snapshot, choice)).catch(
      async (error: unknown) => {
        // If this write fails too, the next neighbour that asks for a stamp causes another try.
        await this.leads().catch(() => {});
        throw error;
      },
    );
    if (!this.#isPrimary) return this.choose(regained);
    if (wasSecondary(store.view())) await this.#takeOver();
    const restored = await this.#endEpoch();
    if (before === null && !mayRecord()) return;
    await this.#write({
      clusterId: restored?.clusterId,
      generation: Math.max(least, before?.generation ?? 1, restored?.generation ?? 1),
      earlier: choice.earlier,
      restoredAtMs: Math.max(choice.restoredAtMs, Math.floor(this.#deps.clock.now())),
    });
  }

  /**
   * The lineage with which a restored state begins: the present history and the operator's choice, marked
   * as ended. A primary takes its identity from the snapshot.
   */
  #endedRows(present: StoreView, snapshot: StoreView, choice: Inheritance): SystemMetadataEntry[] {
    const [before, saved] = [lineageIn(present), lineageIn(snapshot)];
    const row = systemMetadata(before === null ? snapshot : present, ROWS.lineage.name).result;
    const ended = (record: Lineage, ModifyIndex: number) =>
      row === null
        ? []
        : [{ ...row, ModifyIndex, Value: JSON.stringify({ ...record, hasEnded: true }) }];
    if (before === null) {
      const { restoredAtMs } = choice;
      return saved === null ? [] : ended({ ...saved, restoredAtMs }, snapshot.appliedIndex + 1);
    }
    const ofSnapshot = {
      clusterId: saved?.clusterId ?? before.clusterId,
      // The takeover that follows the restore of a secondary's state raises the generation by itself.
      generation: Math.max(saved?.generation ?? 1, wasSecondary(snapshot) ? 0 : before.generation),
    };
    const record = { ...before, ...choice, ...(this.#isPrimary && ofSnapshot) };
    return ended(record, row?.ModifyIndex ?? 0);
  }

  /**
   * Stops the stamps of all servers, so that none has an index after the end that the next record gives to
   * this epoch. An epoch of an earlier term has ended with that term. Resolves with the stored lineage.
   */
  async #endEpoch(): Promise<Lineage | null> {
    const { store, raftApply } = this.#deps;
    const lineage = lineageIn(store.view());
    if (lineage === null || !this.isSettled) return lineage;
    await writeRecord(raftApply, ROWS.lineage, { ...lineage, hasEnded: true });
    return lineageIn(store.view());
  }

  /**
   * What the next epoch inherits when an operator chooses this history. The time of the choice is
   * later than that of every earlier one, even if the clock has gone back.
   */
  #choice(before: Lineage | null, regained: Epochs): Inheritance {
    const { store, clock, datacenter } = this.#deps;
    return {
      earlier: this.#history(before, regained),
      restoredAtMs: Math.max(Math.floor(clock.now()), readChosenAtMs(store.view(), datacenter) + 1),
    };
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
  #continuation(before: Lineage | null): Inheritance {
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
    const continuation = this.#continuation(await this.#endEpoch());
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
