/**
 * The changes that the actor `charter-record` makes on request. It owns the stored charter, the
 * lineage, what is known of the neighbours' lineages, and the record of the promotion or removal that
 * is under way.
 */

import type { Change, Phase } from '../../federation/charter/change.ts';
import type { PrimaryEpoch } from '../../federation/charter/role.ts';
import type { Neighbour } from '../../federation/lineage/records.ts';
import type { Move } from '../../model/federation/charter.ts';
import type { Offer, Standing } from '../../model/federation/standing.ts';
import type { NoDetails, RequestChange } from '../record-change.ts';

export interface PlannedChange {
  readonly change: Change;
  /** The primary epoch and the latest change when planning began. Both must still be the same. */
  readonly epoch: PrimaryEpoch;
  readonly before: Change | null;
}

export interface NeighbourChange {
  readonly part: 'seen' | 'missed';
  readonly before: Neighbour;
  readonly after: Neighbour;
}

export interface CharterChanges {
  /** Stores the charter of another datacenter, if it is newer. */
  follow(theirs: Standing): Promise<void>;
  /** Makes this datacenter the primary, as the present primary has offered. */
  accept(details: { offer: Offer; clusterId: string }): Promise<void>;
  /** Makes this datacenter the primary without the former one. */
  force(move: Move): Promise<void>;
  /** Takes up the role that the latest move has given this datacenter, and its lineage. */
  settle(details: NoDetails): Promise<void>;
  /** Records the epoch of this leader in the lineage, when a neighbour asks for a stamp. */
  'begin-epoch'(details: NoDetails): Promise<void>;
  /** Begins another epoch on the only server of a place, which may have been resumed from an image. */
  'renew-epoch'(details: NoDetails): Promise<void>;
  /** Records an operator's consent to the history that this place has now. */
  'choose-history'(details: NoDetails): Promise<void>;
  /** Stores one part of `after`, if that part is still as in `before`. Resolves with whether it was. */
  'store-neighbour'(change: NeighbourChange): Promise<boolean>;
  /** The next stamp of this place then counts as its first. */
  'forget-neighbour'(details: { name: string }): Promise<void>;
  remove(details: { name: string }): Promise<void>;
  /** Lets a removed datacenter join again. Resolves with whether it was removed. */
  admit(details: { name: string }): Promise<boolean>;
  'begin-change'(planned: PlannedChange): Promise<void>;
  /** Stores `change` with its next phase, if the stored one is still in the phase `from`. */
  'advance-change'(details: { change: Change; from: Phase }): Promise<void>;
}

export interface ChangesCharter {
  readonly changeCharter: RequestChange<CharterChanges>;
}
