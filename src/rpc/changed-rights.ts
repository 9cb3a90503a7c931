/**
 * What a token sees of an answer depends on its rights, which the index of the answer knows nothing
 * of. A client that follows a blocking query would keep its filtered answer until the data changes.
 * So a change of rights ends the waits of that token, and raises the index of its filtered answers.
 */

import type { Authorizer } from '../acl/authorizer.ts';
import { ObjectNumbers } from '../base/object-numbers.ts';
import { maxIndex } from '../state/store/index-rows.ts';
import type { StoreSource } from '../state/store/store.ts';
import { aclPoliciesTable, aclRolesTable, aclTokensTable } from '../state/store/tables.ts';
import { WatchingReader } from '../state/store/view.ts';
import { WatchSet } from '../state/store/watch.ts';
import { Cache } from '../world/cache.ts';
import type { Clock } from '../world/world.ts';

/** Sizes of the map of a token's methods, and of one note in it. */
const TOKEN_BYTES = 200;
const NOTE_BYTES = 100;
/** Each look resolves the tokens of all waits, so a burst of logins must share one. */
const LOOK_AFTER_MS = 200;

const ACL_TABLES = [aclTokensTable.name, aclPoliciesTable.name, aclRolesTable.name];

interface Note {
  /** The number of the rights, which are too large to keep for a token that may be deleted. */
  rights: number;
  indexMin: number;
}

const RIGHTS = new ObjectNumbers();
/** For each server: by token, the notes of all methods, which so share one limit. */
const NOTES = new WeakMap<StoreSource, Cache<string, Map<FilteredAnswers, Note>>>();

/** The tokens that have got a filtered answer of one method. */
export class FilteredAnswers {
  readonly #store: StoreSource;
  readonly #tokens: Cache<string, Map<FilteredAnswers, Note>>;

  constructor(store: StoreSource) {
    this.#store = store;
    this.#tokens = NOTES.get(store) ?? new Cache('filteredTokens');
    NOTES.set(store, this.#tokens);
  }

  note(secret: string, may: Authorizer): void {
    const notes = this.#tokens.get(secret) ?? new Map<FilteredAnswers, Note>();
    if (notes.has(this)) return;
    if (notes.size === 0) this.#tokens.set(secret, notes, TOKEN_BYTES);
    notes.set(this, { rights: RIGHTS.of(may), indexMin: 0 });
    this.#tokens.grow(secret, NOTE_BYTES);
  }

  /**
   * The index at which other rights of such a token were first seen, else 0. It must be taken before
   * the store is read: an answer has to contain all writes up to its index.
   */
  indexMin(secret: string, may: Authorizer): number {
    const known = this.#tokens.get(secret)?.get(this);
    if (known === undefined) return 0;
    const rights = RIGHTS.of(may);
    if (known.rights !== rights) {
      known.rights = rights;
      known.indexMin = this.#store.view().appliedIndex;
    }
    return known.indexMin;
  }
}

export interface RightsWatchDeps {
  readonly store: StoreSource;
  readonly clock: Clock;
  /** Throws or rejects if the token is unknown. */
  resolve(secret: string): Authorizer | Promise<Authorizer>;
}

/** Looks at the tokens of waiting queries after each write of a token, policy or role. */
export class RightsWatch {
  readonly #deps: RightsWatchDeps;
  /** By token: the function that ends a wait, and the rights that it began with. */
  readonly #waits = new Map<string, Map<() => void, Authorizer>>();
  #watching = false;

  constructor(deps: RightsWatchDeps) {
    this.#deps = deps;
  }

  /** Calls `changed` when the token has other rights than `may`. Returns the function that ends this. */
  watch(secret: string, may: Authorizer, changed: () => void): () => void {
    const waits = this.#waits.get(secret) ?? new Map<() => void, Authorizer>();
    this.#waits.set(secret, waits.set(changed, may));
    this.#watchStore();
    return () => {
      if (waits.delete(changed) && waits.size === 0) this.#waits.delete(secret);
    };
  }

  #watchStore(): void {
    if (this.#watching) return;
    this.#watching = true;
    const { store, clock } = this.#deps;
    const watches = new WatchSet();
    maxIndex(new WatchingReader(store.view(), watches), ...ACL_TABLES);
    store.watch(watches, () => void clock.setTimeout(() => this.#look(), LOOK_AFTER_MS));
  }

  #look(): void {
    this.#watching = false;
    if (this.#waits.size > 0) this.#watchStore();
    for (const [secret, waits] of this.#waits) void this.#compare(secret, waits);
  }

  async #compare(secret: string, waits: ReadonlyMap<() => void, Authorizer>): Promise<void> {
    let now: Authorizer | null = null;
    try {
      now = await this.#deps.resolve(secret);
    } catch {
      // Each wait resolves its token again when it ends, and answers with that error.
    }
    for (const [changed, may] of [...waits]) if (may !== now) changed();
  }
}
