/** The questions and answers with which a command learns what its withdrawal has done. */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { record } from '../record.ts';

export const WithdrawalEffect = record('WithdrawalEffect', {
  /** The open calls that built-in sidecars have just ended, and that no earlier answer has counted. */
  EndedCalls: u64,
  /** The datacenters and sites that have not confirmed the withdrawal. */
  Unheard: list(str),
});
export type WithdrawalEffect = TypeOf<typeof WithdrawalEffect>;

/** What a place is to wait for. */
export const Awaited = struct({
  Datacenter: str,
  /** The indexes of the primary that a secondary's replicas must reach. */
  Copies: list(struct({ Kind: str, Index: u64 })),
  /** The marks of the certificates that were just withdrawn. */
  Marks: list(str),
  /** Whether it then waits for its sidecars and its sites, and counts the calls that they have ended. */
  Counts: bool,
  Token: str,
});
export type Awaited = TypeOf<typeof Awaited>;

export const PlaceEffect = struct({
  ...WithdrawalEffect.fields,
  /** The marks that this place has just withdrawn itself. */
  Marks: list(str),
});
export type PlaceEffect = TypeOf<typeof PlaceEffect>;

export const EndedCalls = struct({ Datacenter: str, Service: str, Count: u64, Token: str });
export type EndedCalls = TypeOf<typeof EndedCalls>;
