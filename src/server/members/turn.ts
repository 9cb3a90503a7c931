/** Serializes the changes of the membership: each reads what the one before has written. */

import type { StoreSource } from '../../state/store/store.ts';
import { serializer } from '../ca/serialized-changes.ts';

export const inMembersTurn: <T>(store: StoreSource, change: () => Promise<T>) => Promise<T> =
  serializer();
