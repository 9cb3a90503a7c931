/**
 * A store as it would be with some rows changed, for a server that knows of withdrawals which it cannot
 * store. Only decisions on rights read it. Raft, snapshots and all other reads use the store below, so
 * the servers' data stay equal.
 */

import { sameValue } from '../../base/same-value.ts';
import { ObjectTree } from './object-tree.ts';
import type { RowTree } from './rows.ts';
import type { StoreSource } from './store.ts';
import type { Table } from './table.ts';
import { Transaction } from './transaction.ts';
import { StoreView } from './view.ts';
import { WaiterMap, type Wake, type WatchSet } from './watch.ts';

/** Far above the number of real restores, so that each revision looks like another one to readers. */
const RESTORES_OF_REVISION = 2 ** 20;

/** It holds while the store has the row `before`, and so ends when the store catches up. */
export interface Amendment {
  readonly table: Table<unknown>;
  readonly key: string;
  /** `undefined` stands for no row. */
  readonly before: unknown;
  readonly after: unknown;
}

function isSame(one: Amendment, other: Amendment | undefined): boolean {
  return one.key === other?.key && one.before === other.before && sameValue(one.after, other.after);
}

/** Why a server must not decide on rights: it lacks a withdrawal of this datacenter. */
export interface Lack {
  readonly source: string;
  readonly error: string;
}

export interface RightsSource extends StoreSource {
  /** Changes with the amendments; 0 while there are none. */
  revision(): number;
  lack(): Lack | undefined;
}

export class AmendedStore implements RightsSource {
  /** The store without the amendments of this one. It may have its own. */
  readonly below: StoreSource & Partial<RightsSource>;
  readonly #waiters = new WaiterMap();
  #amendments: readonly Amendment[] = [];
  #lack: Lack | undefined;
  #changes = 0;
  #made: { readonly from: StoreView; readonly view: StoreView } | undefined;

  constructor(below: StoreSource & Partial<RightsSource>) {
    this.below = below;
  }

  /** Replaces all amendments, and wakes all readers if that changes anything. */
  amend(amendments: readonly Amendment[]): void {
    const known = this.#amendments;
    if (amendments.length === known.length && amendments.every((one, at) => isSame(one, known[at])))
      return;
    this.#amendments = amendments;
    this.#changed();
  }

  amendMore(amendments: readonly Amendment[]): void {
    if (amendments.length > 0) this.amend([...this.#amendments, ...amendments]);
  }

  /** Returns whether that has changed anything. */
  setLack(lack: Lack | undefined): boolean {
    if (lack === this.#lack) return false;
    this.#lack = lack;
    this.#changed();
    return true;
  }

  get isAmended(): boolean {
    return this.#amendments.length > 0;
  }

  revision(): number {
    return (this.isAmended ? this.#changes : 0) + (this.below.revision?.() ?? 0);
  }

  lack(): Lack | undefined {
    return this.below.lack?.() ?? this.#lack;
  }

  view(): StoreView {
    const from = this.below.view();
    if (!this.isAmended && this.#lack === undefined) return from;
    if (this.#made?.from !== from) this.#made = { from, view: this.#amended(from) };
    return this.#made.view;
  }

  watch(watches: WatchSet, wake: Wake, near?: Wake): () => void {
    const once: Wake = (reason) => {
      cancel();
      wake(reason);
    };
    const cancels = [this.below.watch(watches, once, near), this.#waiters.add(watches, once)];
    const cancel = (): void => {
      for (const one of cancels) one();
    };
    return cancel;
  }

  keep(watches: WatchSet, drop: () => void): () => void {
    return this.watch(watches, drop);
  }

  follow(changed: Parameters<StoreSource['follow']>[0]): () => void {
    return this.below.follow(changed);
  }

  #changed(): void {
    this.#changes += 1;
    this.#made = undefined;
    this.#waiters.wakeRestored();
  }

  #amended(from: StoreView): StoreView {
    const holding = this.#amendments.filter((one) => from.first(one.table, one.key) === one.before);
    // A copy of a tree shares its rows, and costs next to nothing.
    const trees = from.trees.map((tree) => (tree instanceof ObjectTree ? tree.freeze() : tree));
    const tx = new Transaction(from.appliedIndex, trees as RowTree<unknown>[], null);
    for (const { table, key, after } of holding) {
      if (after === undefined) tx.remove(table, key);
      else tx.put(table, after);
    }
    const restores = from.restores + this.#changes * RESTORES_OF_REVISION;
    return new StoreView(trees, from.appliedIndex, restores);
  }
}
