/** `Lineage.Compare`: how a datacenter or a site asks a neighbour where it stands in its history. */

import { bool, list, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { ROUTINE_READ } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

const LineageQuestion = struct({
  Datacenter: str,
  /** The place that asks. A hub ignores it for a site, whose link proves its name. */
  From: str,
  /** The epochs that the caller has seen. */
  Epochs: list(str),
  /** The caller has changed since the receiver last saw it, and wants to be asked back. */
  HasNews: bool,
});
export type LineageQuestion = TypeOf<typeof LineageQuestion>;

/** Both fields have the JSON of `wire/lineage-stamp.ts`, or are empty. */
const LineageAnswer = struct({
  Stamp: str,
  /** What the answering place has seen of the caller. */
  Seen: str,
});
export type LineageAnswer = TypeOf<typeof LineageAnswer>;

/**
 * It needs no ACL right: the receiver stores nothing that the caller says, and answers only with
 * random IDs, indexes and times.
 */
export const LINEAGE_COMPARE: RpcMethod<LineageQuestion, LineageAnswer> = {
  name: 'Lineage.Compare',
  request: LineageQuestion,
  reply: LineageAnswer,
  effect: ROUTINE_READ,
  sinceProtocol: 1,
  needs: NOTHING,
  routing: { to: 'leader', access: 'read' },
  forSites: true,
};
