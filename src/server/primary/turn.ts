/** Serializes the writes of the charter and of changes: each reads what the one before has written. */

import type { StoreSource } from '../../state/store/store.ts';
import { serializer } from '../ca/serialized-changes.ts';

export const inCharterTurn: <T>(store: StoreSource, change: () => Promise<T>) => Promise<T> =
  serializer();
