/** A source of shared keys and its replicas on bare stores, without agents, with counts of their work. */

import { setMaxListeners } from 'node:events';
import { PullReply, PullRequest } from '../../../src/model/kv/key-share.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { NO_QUOTA } from '../../../src/server/quota/limit.ts';
import { shareChanges } from '../../../src/server/shares/owner.ts';
import { KeyReplica, type ReplicaDeps } from '../../../src/server/shares/replica.ts';
import { ShareSource } from '../../../src/server/shares/source.ts';
import { commandOf } from '../../../src/state/fsm/commands.ts';
import { Store } from '../../../src/state/store/store.ts';
import type { Transaction } from '../../../src/state/store/transaction.ts';
import { kvSet } from '../../../src/state/store/write/kv.ts';
import type { Codec } from '../../../src/wire/msgpack/codec.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import type { World } from '../../../src/world/world.ts';

export const PREFIX = 'prices/';
const { signal } = new AbortController();
setMaxListeners(0, signal);

type Needs = Pick<World, 'clock' | 'random'>;

function datacenterOf(world: Needs, datacenter: string) {
  const store = new Store();
  const logged = { bytes: 0 };
  const write = <T>(change: (tx: Transaction) => T) => {
    const result = store.apply(store.view().appliedIndex + 1, change);
    store.publish();
    return result;
  };
  const raftApply = async <Request>(type: number, codec: Codec<Request>, request: Request) => {
    logged.bytes += encode(codec, request).length;
    return write((tx) => commandOf(type)?.apply(tx, request) ?? null);
  };
  const changes = shareChanges({ datacenter, store, raftApply });
  const change = ((kind: 'follow', details: never) => changes[kind](details)) as never;
  const { clock, random } = world;
  return { datacenter, store, clock, random, logged, write, raftApply, changes, change };
}

export function setKey(tx: Transaction, Key: string, value: string): void {
  kvSet(tx, DirEntry.of({ Key, Value: Buffer.from(value) }));
}

export async function sharedPrefix(world: Needs, keys: number) {
  const hub = datacenterOf(world, 'hub');
  hub.write((tx) => {
    for (let at = 0; at < keys; at++) setKey(tx, `${PREFIX}${at}`, `the price of item ${at}`);
  });
  await hub.changes.share({ prefix: PREFIX, to: ['shop-*'], overwrite: [], mayEmpty: false });
  const elect = () =>
    new ShareSource({
      ...hub,
      leading: () => true,
      confirmLeader: async () => {},
      others: () => [],
      silenceCause: () => '',
    });
  let source = elect();
  const wire = { bytes: 0 };
  const across = <T>(codec: Codec<T>, value: T): T => {
    const bytes = encode(codec, value);
    wire.bytes += bytes.length;
    return decode(codec, bytes);
  };
  const pull = async (name: string, request: PullRequest) =>
    across(PullReply, await source.pull(name, across(PullRequest, request), signal));
  return {
    ...{ hub, wire, pull },
    /** The new leader has none of the memory of the former. */
    changeLeader: (): void => {
      source = elect();
    },
    /** `catchUp` takes the steps of one round, as a new leader of the replica does. */
    replica: (name: string, limits: Partial<Pick<ReplicaDeps, 'room' | 'requireRoom'>> = {}) => {
      const shop = datacenterOf(world, name);
      const deps = {
        ...{ ...shop, barrier: async () => {}, isRestoring: () => false, olderServers: () => [] },
        isDiskFailing: () => false,
        pull: (_: string, request: PullRequest) => pull(name, request),
        ...{ room: () => NO_QUOTA.limit, requireRoom: () => {}, ...limits },
      };
      const catchUp = async (betweenPages = (): void => {}): Promise<void> => {
        await shop.changes.follow({ source: 'hub' });
        const replica = new KeyReplica(deps, 'hub');
        const { standings } = await replica.watch({ seen: '', outcomes: [], waitMs: 0 }, signal);
        for (const { offer, claim, obstacle } of standings) {
          if (obstacle !== '') throw new Error(obstacle);
          if (claim === 'none') await replica.settle(offer, signal);
          while (!(await replica.fetch(offer.Prefix, signal)).isLast) betweenPages();
          await replica.apply(offer.Prefix, signal);
        }
        replica.stop();
      };
      return { ...shop, catchUp };
    },
  };
}
