/**
 * Decides on the leader whether a write may enter the log, by the level that the actor `store-quota`
 * publishes. The state machine never refuses for lack of room: servers with different memory would
 * then hold different data.
 */

import type { KVSRequest } from '../../model/kv/kv.ts';
import type { TxnRequest } from '../../model/kv/txn.ts';
import { RpcError } from '../../rpc/errors.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import type { RaftApply } from '../../state/fsm/raft-apply.ts';
import {
  differenceOf,
  NO_SIZE,
  objectBytes,
  type StoreSize,
  sumOf,
} from '../../state/store/size.ts';
import type { DryRunStore, StoreSource } from '../../state/store/store.ts';
import { Cache } from '../../world/cache.ts';
import { type Bucket, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { Clock } from '../../world/world.ts';
import { entryBytes, growthOf, type Write } from './growth.ts';
import { kindSize } from './kinds.ts';
import { percentOf, type QuotaView } from './limit.ts';
import {
  isRemoval,
  LIMITED_COMMANDS,
  type Need,
  needOf,
  RESERVE_PERCENT,
  withShortOutputs,
} from './needs.ts';
import { refusalText } from './texts.ts';

/** With its keys and lookups, a row takes at most this many times the size of its request. */
const STORED_FOR_EACH_SENT = 8;
/** Below this percentage, a write is admitted by that rough figure alone. */
const ROUGH_BELOW_PERCENT = 90;
/** The write that fills the store may pass the limit by a little, so that the store does get full. */
const LAST_WRITE_PERCENT = 103;
/** A request above this share of the heap's limit could exhaust the heap even in a trial. */
const TRIED_SHARE_MAX = 1 / 4;
/** A larger write is data, whatever its kind. The outputs of checks are cut instead. */
const NEEDED_BYTES_MAX = 64 * 1024;
/** A kind above this percentage of the limit is a cause of the shortage, and is rationed. */
const LARGE_KIND_PERCENT = 4;
/** A catalog that is this share of all data is what fills the store, and has no reserve to grow in. */
const FILLING_CATALOG_SHARE = 1 / 2;
const RATION = { rate: 1, burst: 10 };
const BUCKET_BYTES = 64;

export interface AdmissionDeps {
  readonly store: StoreSource & DryRunStore;
  readonly clock: Clock;
  readonly quota: () => QuotaView;
  /** Counts a refusal. */
  readonly refused: () => void;
}

type Writer = 'caller' | 'replication';

interface Admitted {
  readonly request: unknown;
  readonly growth: StoreSize;
}

export class Admission {
  readonly #deps: AdmissionDeps;
  /** The growth of the writes that were admitted, and are not applied yet. */
  #pending = NO_SIZE;
  readonly #rations = new Cache<string, Bucket>('notes');

  constructor(deps: AdmissionDeps) {
    this.#deps = deps;
  }

  /** The same as `raftApply`, but it rejects the writes for which the store has no room. */
  limited(raftApply: RaftApply, writer: Writer): RaftApply {
    return async (type, codec, given) => {
      if (!LIMITED_COMMANDS.has(type)) return raftApply(type, codec, given);
      const { request, growth } = this.#admit({ type, request: given }, writer);
      this.#pending = sumOf(this.#pending, growth);
      try {
        return await raftApply(type, codec, request as typeof given);
      } finally {
        this.#pending = differenceOf(this.#pending, growth);
      }
    };
  }

  /** Throws as a write would that adds so much. For work that is costly before it comes to its write. */
  requireRoom(growth: StoreSize): void {
    if (adds(growth) && !this.#hasRoomFor(growth)) throw this.#refusal(growth);
  }

  #hasRoomFor(growth: StoreSize): boolean {
    const hasRoom = this.#deps.quota().level !== 'full' && this.#percentWith(NO_SIZE) < 100;
    return hasRoom && this.#percentWith(growth) <= LAST_WRITE_PERCENT;
  }

  #admit(write: Write, writer: Writer): Admitted {
    const { store, quota } = this.#deps;
    const { request } = write;
    if (isRemoval(write)) return { request, growth: NO_SIZE };
    const { level, limit } = quota();
    const keyBytes = bytesOfKeys(write);
    const sentBytes = keyBytes === undefined ? objectBytes(request) : 0;
    const heapBytes = STORED_FOR_EACH_SENT * sentBytes;
    const rough = { heapBytes, totalBytes: keyBytes ?? heapBytes };
    if (level !== 'full' && this.#percentWith(rough) < ROUGH_BELOW_PERCENT) {
      return { request, growth: rough };
    }
    if (sentBytes > TRIED_SHARE_MAX * limit.heapBytes) throw this.#refusal(rough);
    const growth = growthOf(store, write);
    if (!adds(growth)) return { request, growth: NO_SIZE };
    if (this.#hasRoomFor(growth)) return { request, growth };
    if (writer === 'replication' && this.#isInReserve('replication', growth)) {
      return { request, growth };
    }
    return this.#admitIfNeeded(write, growth);
  }

  #admitIfNeeded(write: Write, growth: StoreSize): Admitted {
    const { store } = this.#deps;
    const need = needOf(store.view(), write);
    if (need === undefined) throw this.#refusal(growth);
    if (this.#isGranted(need, growth)) return { request: write.request, growth };
    if (need.reserve !== 'health') throw this.#refusal(growth);
    const short = withShortOutputs(store.view(), write);
    if (adds(growthOf(store, short))) throw this.#refusal(growth);
    return { request: short.request, growth: NO_SIZE };
  }

  #isGranted({ reserve, rationed }: Need, growth: StoreSize): boolean {
    if (growth.totalBytes > NEEDED_BYTES_MAX || !this.#isInReserve(reserve, growth)) return false;
    if (rationed === undefined) return true;
    const { store, quota } = this.#deps;
    const { kind, source } = rationed;
    const percent = percentOf(kindSize(store.view(), kind), quota().limit);
    const isCause = percent >= FILLING_CATALOG_SHARE * this.#percentWith(NO_SIZE);
    if (reserve === 'registration' && isCause) return false;
    return percent <= LARGE_KIND_PERCENT || this.#takeRation(`${kind} ${source}`);
  }

  #isInReserve(reserve: Need['reserve'], growth: StoreSize): boolean {
    return this.#percentWith(growth) <= this.#deps.quota().reserveFrom + RESERVE_PERCENT[reserve];
  }

  #takeRation(source: string): boolean {
    const rations = this.#rations;
    const before = rations.get(source) ?? fullBucket(RATION);
    const { bucket } = takeToken(before, RATION, this.#deps.clock.monotonic());
    if (bucket.tokens < 0) return false;
    rations.set(source, bucket, BUCKET_BYTES);
    return true;
  }

  #percentWith(growth: StoreSize): number {
    const { store, quota } = this.#deps;
    return percentOf(sumOf(sumOf(store.view().size, this.#pending), growth), quota().limit);
  }

  #refusal(growth: StoreSize): RpcError {
    const { store, quota, refused } = this.#deps;
    refused();
    return new RpcError(refusalText(store.view(), quota().limit, growth));
  }
}

/** The most that a write of keys alone can add; `undefined` for any other write. */
function bytesOfKeys({ type, request }: Write): number | undefined {
  if (type === COMMAND_TYPES.KVS) return entryBytes((request as KVSRequest).DirEnt);
  if (type !== COMMAND_TYPES.Txn) return undefined;
  let bytes = 0;
  for (const { KV } of (request as TxnRequest).Ops ?? []) {
    if (KV === null) return undefined;
    bytes += entryBytes(KV.DirEnt);
  }
  return bytes;
}

function adds({ heapBytes, totalBytes }: StoreSize): boolean {
  return heapBytes > 0 || totalBytes > 0;
}
