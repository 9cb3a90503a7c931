/** The store of one datacenter with the owner of its shares, in memory and on a clock that tests move. */

import { setMaxListeners } from 'node:events';
import { writeHub } from '../../../src/federation/sites/records.ts';
import {
  SystemMetadataEntry,
  SystemMetadataRequest,
} from '../../../src/model/cluster/system-metadata.ts';
import type { SharedKey } from '../../../src/model/kv/key-share.ts';
import type { RaftApply } from '../../../src/server/endpoints/deps.ts';
import type { RequestChange } from '../../../src/server/record-change.ts';
import { type ShareChanges, shareChanges } from '../../../src/server/shares/owner.ts';
import type { Claim, Share } from '../../../src/server/shares/records.ts';
import { type KeyRows, type Tally, wholeTally } from '../../../src/server/shares/tally.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { systemMetadata } from '../../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../../src/state/store/store.ts';
import { kvsTable } from '../../../src/state/store/tables.ts';
import { atOnce } from '../../../src/world/turns.ts';
import type { Random } from '../../../src/world/world.ts';
import { committingTo } from '../../support/store/simulated-server.ts';
import { once, StoreHarness, sessionId } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

export const NEVER = new AbortController().signal;
// Many waiting calls of different tests share it.
setMaxListeners(0, NEVER);
export const NOON_MS = Date.UTC(2030, 0, 1, 12);

export type Keys = Readonly<Record<string, string>>;

export class Datacenter {
  readonly state = new StoreHarness();
  readonly datacenter: string;
  readonly clock: ManualClock;
  /** How many trackers follow the store. */
  followers = 0;
  /** The changes that were requested of the owner. */
  readonly requested: [kind: string, details: unknown][] = [];
  #drawn = 0;

  constructor(datacenter = 'hub', clock = new ManualClock(NOON_MS)) {
    this.datacenter = datacenter;
    this.clock = clock;
  }

  readonly random: Random = {
    uint32: () => ++this.#drawn,
    float: () => 0.5,
    bytes: (length) => new Uint8Array(length),
  };

  readonly store: StoreSource = {
    view: () => this.state.view,
    watch: (...watch) => this.state.store.watch(...watch),
    keep: (...keep) => this.state.store.keep(...keep),
    follow: (follower) => {
      const stop = this.state.store.follow(follower);
      this.followers += 1;
      return () => {
        this.followers -= 1;
        stop();
      };
    },
  };

  readonly raftApply: RaftApply = committingTo(this.state);

  readonly change = ((kind: keyof ShareChanges, details: never) => {
    this.requested.push([kind, details]);
    return shareChanges(this)[kind](details);
  }) as RequestChange<ShareChanges>;

  get view() {
    return this.state.view;
  }

  get rows(): KeyRows {
    return this.view.trees[kvsTable.slot] as KeyRows;
  }

  put(keys: Keys): this {
    for (const [key, text] of Object.entries(keys)) this.state.kv('set', key, { text });
    return this;
  }

  keys(): Keys {
    const all = this.view.scan(kvsTable, '');
    return Object.fromEntries(all.map(({ Key, Value }) => [Key, `${Buffer.from(Value ?? [])}`]));
  }

  /** Writes the key under a lock of a session that deletes its keys when it ends. */
  lock(key: string, text: string): void {
    const ID = sessionId(this.state.index + 1);
    this.state.node('node');
    this.state.session('create', { ID, Node: 'node', Behavior: 'delete' });
    this.state.kv('lock', key, { text, Session: ID });
  }

  tally(prefix = 'p/'): Tally {
    return atOnce(wholeTally(this.rows, prefix));
  }

  /** Writes a row of system metadata. A text is stored as it is. */
  setRow(Key: string, record: object | string): this {
    const Value = typeof record === 'string' ? record : JSON.stringify(record);
    const Entry = SystemMetadataEntry.of({ Key, Value });
    const request = SystemMetadataRequest.of({ Op: 'upsert', Entry });
    this.state.apply(COMMAND_TYPES.SystemMetadata, SystemMetadataRequest, request);
    return this;
  }

  row(key: string): unknown {
    return JSON.parse(systemMetadata(this.view, key).result?.Value ?? 'null');
  }

  shares(...shares: readonly Share[]): this {
    return this.setRow('key-shares', { shares });
  }

  follows(source: string, ...claims: readonly Claim[]): this {
    return this.setRow(`key-replicas/${source}`, { source, claims });
  }

  hasRemoved(...Removed: readonly string[]): this {
    return this.setRow(ROWS.charter.name, { charter: { Revision: 1, Moves: [], Removed } });
  }

  becomeSiteOf(name: string): Promise<void> {
    return writeHub(this.raftApply, { name, keyPem: '', places: [], partners: [] });
  }

  /** Replaces the store by a snapshot of `from`. */
  async restore(from: Datacenter = this): Promise<void> {
    await this.state.fsm.restore(once(from.state.state()), this.state.index);
  }
}

export function share(prefix: string, to = 'shop', more: Partial<Share> = {}): Share {
  return { prefix, to: to.split(' '), overwrite: [], mayEmpty: false, ...more };
}

export const settled = (prefix: string): Claim => ({ prefix, isSettled: true });
export const tentative = (prefix: string): Claim => ({ prefix, isSettled: false });

export function entry(Key: string, text: string, Flags = 0n): SharedKey {
  return { Key, Flags, Value: Buffer.from(text) };
}

export const tallyOf = (keys: Keys): Tally => new Datacenter().put(keys).tally();
