/**
 * The plan that `snapshot restore -plan` shows: which objects a restore would bring back, change or
 * lose. Consul has no such plan.
 */

import { list, str, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { record } from '../record.ts';

export const RestoreChange = record('RestoreChange', {
  /** `keys`, `services`, `tokens` and so on. */
  Kind: str,
  /** Numbers of objects: only in the snapshot, in both but different, only in the present. */
  Returning: u64,
  Changed: u64,
  Lost: u64,
  /** The names of the first few that are lost, that lose their later changes, and that return. */
  LostNames: list(str),
  ChangedNames: list(str),
  ReturningNames: list(str),
});
export type RestoreChange = TypeOf<typeof RestoreChange>;

export const RestorePlan = record('RestorePlan', {
  Datacenter: str,
  /** One entry for each kind of object in which snapshot and store differ. */
  Changes: list(RestoreChange),
  /** What stays as it is, although the snapshot says otherwise. */
  Kept: list(str),
  /** The rights of the snapshot that were withdrawn since, and stay so. */
  Withdrawn: list(str),
  Warnings: list(str),
});
export type RestorePlan = TypeOf<typeof RestorePlan>;
