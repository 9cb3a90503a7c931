/**
 * Gives callers their addresses, and stores each one in a row that is never deleted.
 *
 * The search for a free address begins at a hash of the name. So two datacenters that cannot ask each
 * other, or one that has lost its latest rows, still choose the same address unless two names collide,
 * and a forgotten address is unlikely to go to another caller. The primary decides the collisions.
 */

import { createHash } from 'node:crypto';
import {
  ASKED_CALLERS_MAX,
  addressAt,
  type CallerAddress,
  offsetOf,
  PREFIX_SIZE,
  PREFIXES,
} from '../../model/calls/addresses.ts';
import { ANY_NAME, type CallerId, keyOfCaller, peerOf } from '../../model/calls/callers.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { systemMetadataTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { type Bucket, type BucketRules, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { RaftApply } from '../endpoints/deps.ts';

/** A site or peer invents its names, and each new one costs a write that wakes the readers of all such rows. */
const NEW_CALLERS: BucketRules = { rate: 1, burst: ASKED_CALLERS_MAX };

/** The stored addresses, and those that are added to them. */
export class AddressBook {
  readonly #byCaller = new Map<string, CallerAddress>();
  readonly #byAddress = new Map<string, CallerAddress>();
  /** How many addresses each prefix has given, by its number. */
  readonly #counts = new Map<number, number>();

  constructor(reader: StoreReader) {
    for (const one of checkedRecordsIn(reader, ROWS.callerAddresses)) this.#note(one);
  }

  get all(): readonly CallerAddress[] {
    return [...this.#byAddress.values()];
  }

  /** A caller in a full prefix has the address of its place. */
  find(Caller: CallerId): CallerAddress | undefined {
    const own = this.#byCaller.get(keyOfCaller(Caller));
    const place = own ? undefined : this.#byCaller.get(keyOfCaller(placeOf(Caller)));
    const isFull = place && this.#counts.get(numberOfPrefix(place)) === PREFIX_SIZE;
    return isFull ? { ...place, Caller } : own;
  }

  /**
   * Returns the address of a caller, and stores it if it is new. That is the one in `preferred` if it is
   * free. `undefined`: no prefix is free.
   */
  async assign(
    raftApply: RaftApply,
    Caller: CallerId,
    preferred: readonly CallerAddress[],
  ): Promise<CallerAddress | undefined> {
    const known = this.find(Caller);
    if (known !== undefined) return known;
    const isPlace = Caller.Name === ANY_NAME;
    const place = isPlace ? undefined : await this.assign(raftApply, placeOf(Caller), preferred);
    if (!isPlace && place === undefined) return undefined;
    const range = place
      ? { first: offsetOf(place.Address) ?? 0, step: 1, size: PREFIX_SIZE }
      : { first: 0, step: PREFIX_SIZE, size: PREFIXES };
    const wanted = preferred.find((one) => keyOfCaller(one.Caller) === keyOfCaller(Caller));
    const Address = this.#findFree(range, Caller, offsetOf(wanted?.Address ?? ''));
    if (Address === undefined) return undefined;
    const given = { Caller, Address, IsRetired: false };
    await storeAddress(raftApply, given);
    this.#note(given);
    return given;
  }

  /** The first position of a range is never given. */
  #findFree(
    { first, step, size }: Readonly<Record<'first' | 'step' | 'size', number>>,
    caller: CallerId,
    wanted: number | undefined,
  ): string | undefined {
    const start =
      wanted === undefined
        ? createHash('sha256').update(keyOfCaller(caller)).digest().readUInt32BE()
        : Math.floor(wanted / step);
    for (let tried = 0; tried < size; tried++) {
      const position = (start + tried) % size;
      const address = addressAt(first + position * step);
      if (position !== 0 && !this.#byAddress.has(address)) return address;
    }
    return undefined;
  }

  #note(one: CallerAddress): void {
    const [key, prefix] = [keyOfCaller(one.Caller), numberOfPrefix(one)];
    this.#byAddress.set(one.Address, one);
    this.#counts.set(prefix, (this.#counts.get(prefix) ?? 0) + 1);
    if (!one.IsRetired && !this.#byCaller.has(key)) this.#byCaller.set(key, one);
  }
}

/** `offsetOf` would take most of the time of reading a book. */
function numberOfPrefix({ Address }: CallerAddress): number {
  const [, second, third] = Address.split('.', 3);
  return Math.floor((Number(second) * 256 + Number(third)) / (PREFIX_SIZE / 256));
}

/** Returns the function that gives the present book, and reads it again only after a write. */
export function keepAddressBook(store: Pick<StoreSource, 'view'>): () => AddressBook {
  let kept: { readonly version: string; readonly book: AddressBook } | undefined;
  return () => {
    const view = store.view();
    const version = `${view.restores} ${maxIndex(view, systemMetadataTable.name)}`;
    if (kept?.version !== version) kept = { version, book: new AddressBook(view) };
    return kept.book;
  };
}

/** Limits how fast the callers of each site or peer get new addresses. */
export class NewCallerRates {
  readonly #buckets = new Map<string, Bucket>();

  admits(caller: CallerId, nowMs: number): boolean {
    if (peerOf(caller) === '') return true;
    const before = this.#buckets.get(caller.Place) ?? fullBucket(NEW_CALLERS);
    const { bucket } = takeToken(before, NEW_CALLERS, nowMs);
    if (bucket.tokens >= 0) this.#buckets.set(caller.Place, bucket);
    return bucket.tokens >= 0;
  }
}

export function storeAddress(raftApply: RaftApply, one: CallerAddress): Promise<void> {
  return writeRecord(raftApply, ROWS.callerAddresses.at(one.Address), one);
}

/** The caller that stands for all of its place. */
export function placeOf({ Kind, Place }: CallerId): CallerId {
  return { Kind, Name: ANY_NAME, Place };
}
