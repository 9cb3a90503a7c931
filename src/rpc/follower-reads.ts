/**
 * A follower answers reads of default consistency from its own store (Raft thesis 6.4). It asks the
 * leader for its position once for all reads of a turn, and applies the log up to there. That spares
 * both servers the encoding of each request and reply.
 *
 * The reply is the one that the leader would have given. In any doubt the read is forwarded.
 */

import type { QueryMeta, QueryOptions } from '../model/blocks.ts';
import type { Consensus } from '../state/consensus.ts';
import type { StoreSource } from '../state/store/store.ts';
import { findFairQueue } from '../world/queue/fair-queue.ts';
import type { Clock, Endpoint, TlsHandshake } from '../world/world.ts';
import type { CallControl, RpcPool } from './client/pool.ts';
import type { RpcOrigin } from './method.ts';
import { STATUS_READ_POSITION } from './methods/status.ts';
import type { NeedsSettings } from './needs.ts';
import type { RpcServerEntry } from './router-view.ts';

/** The methods whose replies may be long, and are generated only while they are sent. */
const LISTS: ReadonlySet<string> = new Set(['KVS.List', 'KVS.ListKeys']);

/** The methods whose replies depend on nothing but the store, and which may be run twice. */
const METHODS: ReadonlySet<string> = new Set([
  'Catalog.NodeServiceList',
  'Catalog.NodeServices',
  'Catalog.ServiceNodes',
  'Health.NodeChecks',
  'Health.ServiceChecks',
  'Health.ServiceNodes',
  'KVS.Get',
  ...LISTS,
]);

/** Then the reads are forwarded: only the forwarder notices a new leader, or a caller that has left. */
const LEADER_WAIT_MS = 250;
/** How long reads wait for the own disk. A single short one does not: forwarding it is cheap. */
const DISK_WAIT_MS = 20;

interface AclSettings {
  readonly defaultPolicy: string;
  readonly settings: NeedsSettings;
}

/** The settings of a server that decide what a token may read; empty without ACLs. */
export function aclSettingsText(acls: AclSettings | null): string {
  if (acls === null) return '';
  return acls.settings.keyListPolicy ? `${acls.defaultPolicy} key-list` : acls.defaultPolicy;
}

interface Acls extends AclSettings {
  usesStoredTokens(): boolean;
  isStored(secret: string): boolean;
}

export interface FollowerReadsDeps {
  readonly pool: Pick<RpcPool, 'call' | 'lacks'>;
  readonly consensus: Pick<Consensus, 'catchUp' | 'view'>;
  readonly store: StoreSource;
  readonly clock: Clock;
  /** `null`: ACLs are disabled. */
  readonly acls: Acls | null;
}

/** The reads of one turn of the event loop. */
interface Batch {
  waitsForDisk: boolean;
  /** The leader's index, once the store has reached it; 0 if it has not. */
  readonly index: Promise<number>;
}

export class FollowerReads {
  readonly #deps: FollowerReadsDeps;
  #next: Batch | undefined;

  constructor(deps: FollowerReadsDeps) {
    this.#deps = deps;
  }

  suits(leader: RpcServerEntry, method: string, request: unknown): boolean {
    if (!METHODS.has(method)) return false;
    const { MinQueryIndex, RequireConsistent, Token } = request as QueryOptions;
    if (MinQueryIndex > 0 || RequireConsistent) return false;
    const { pool, acls } = this.#deps;
    if (pool.lacks(leader, STATUS_READ_POSITION)) return false;
    // Other tokens come from a cache, whose content differs between servers.
    return acls === null || (acls.usesStoredTokens() && acls.isStored(Token));
  }

  /** Resolves with `undefined` if the read must be forwarded. Never rejects. */
  async read<Reply>(
    leader: RpcServerEntry,
    method: string,
    origin: RpcOrigin,
    local: (from: RpcOrigin) => Reply | Promise<Reply>,
  ): Promise<Reply | undefined> {
    const isAlone = this.#next === undefined;
    this.#next ??= this.#batch(leader);
    if (!isAlone || LISTS.has(method)) this.#next.waitsForDisk = true;
    const index = await findFairQueue(this.#deps.clock).resumeAfter(this.#next.index);
    if (index === 0) return undefined;
    const trial = new Trial(origin);
    try {
      const pending = local(trial);
      const reply = (pending instanceof Promise ? await pending : pending) as Reply & QueryMeta;
      // A later change may not be applied on the leader yet, where the next read could miss it.
      if (trial.isFiltered || reply.Index > index) return undefined;
      return { ...reply, LastContact: 0, KnownLeader: true };
    } catch {
      // The leader answers with its own error.
      return undefined;
    }
  }

  /** The question is sent after the turn, and so after each of its reads has arrived. */
  #batch(leader: RpcServerEntry): Batch {
    const { clock } = this.#deps;
    const index = new Promise<number>((resolve) => {
      clock.setTimeout(() => {
        this.#next = undefined;
        const control: CallControl = { abandon: undefined, cancelled: false };
        const late = clock.setTimeout(() => {
          resolve(0);
          giveUp(control);
        }, LEADER_WAIT_MS);
        const settle = (reached: number): void => {
          clock.clearTimeout(late);
          resolve(reached);
        };
        const waitMs = batch.waitsForDisk ? DISK_WAIT_MS : 0;
        this.#reach(leader, control, waitMs).then(settle, () => settle(0));
      }, 0);
    });
    const batch = { waitsForDisk: false, index };
    return batch;
  }

  async #reach(leader: RpcServerEntry, control: CallControl, waitMs: number): Promise<number> {
    const { pool, consensus, store, acls } = this.#deps;
    const { Index, Term, ACLs } = await pool.call(leader, STATUS_READ_POSITION, {}, { control });
    // Its stream may carry another call by now.
    control.abandon = undefined;
    if (Index === 0 || ACLs !== aclSettingsText(acls)) return 0;
    if (!(await consensus.catchUp({ index: Index, term: Term }, waitMs))) return 0;
    // While a store is rebuilt, it still shows its former state.
    return store.view().appliedIndex <= consensus.view().appliedIndex ? Index : 0;
  }
}

/** A leader that hangs would otherwise keep a stream and a timer for each turn with a read. */
function giveUp(control: CallControl): void {
  control.cancelled = true;
  control.abandon?.(new Error('the leader has not named its position in time'));
}

/**
 * The origin of a read whose reply may be dropped. The leader must see those that rights have
 * filtered, because it answers the blocking queries that follow (`changed-rights.ts`).
 */
class Trial implements RpcOrigin {
  readonly remote: Endpoint | null;
  readonly tls?: TlsHandshake;
  isFiltered = false;
  readonly #origin: RpcOrigin;

  constructor(origin: RpcOrigin) {
    this.#origin = origin;
    this.remote = origin.remote;
    if (origin.tls !== undefined) this.tls = origin.tls;
  }

  get signal(): AbortSignal {
    return this.#origin.signal;
  }

  filtered(): void {
    this.isFiltered = true;
  }
}
