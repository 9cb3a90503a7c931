/** Serializes the changes to a CA: each one reads what the previous one has written. */

import type { StoreSource } from '../../state/store/store.ts';

/** The latest change of each authority, by its store. */
const last = new WeakMap<StoreSource, Promise<unknown>>();

/** Runs `change` after all earlier ones have succeeded or failed. */
export function inTurn<T>(store: StoreSource, change: () => Promise<T>): Promise<T> {
  const turn = (last.get(store) ?? Promise.resolve()).then(change);
  last.set(
    store,
    turn.catch(() => {}),
  );
  return turn;
}
