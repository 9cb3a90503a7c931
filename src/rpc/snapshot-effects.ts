/** The effects of the operations on snapshots, which have a protocol of their own and are no methods. */

import { SNAPSHOT_PLAN, SNAPSHOT_RESTORE, SNAPSHOT_SAVE } from '../model/cluster/operator.ts';
import { type Declared, ONLY_READS } from './effect.ts';

const object = (): string => 'the whole state';

export const SAVES_SNAPSHOT: Declared = {
  name: 'Snapshot.Save',
  effect: { does: 'read secrets', object, command: () => ({ Name: 'snapshot save' }) },
};

export const RESTORES_SNAPSHOT: Declared = {
  name: 'Snapshot.Restore',
  effect: { does: 'change', object, command: () => ({ Name: 'snapshot restore' }) },
};

const BY_OP = new Map<unknown, Declared>([
  [SNAPSHOT_SAVE, SAVES_SNAPSHOT],
  [SNAPSHOT_RESTORE, RESTORES_SNAPSHOT],
  [SNAPSHOT_PLAN, { name: 'Snapshot.Plan', effect: ONLY_READS }],
]);

/** An operation that is not known is refused, and has no effect. */
export function snapshotOperation(op: unknown): Declared {
  return BY_OP.get(op) ?? { name: 'Snapshot.Unknown', effect: ONLY_READS };
}
