/** The questions and answers with which a command learns what its withdrawal has done. */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { record } from '../record.ts';

const OF_ANY_PLACE = {
  /** The open calls that built-in sidecars have ended since the command began. */
  EndedCalls: u64,
  /** The datacenters, sites and hosts that have not confirmed the withdrawal. A host is `NODE in DATACENTER`. */
  Unheard: list(str),
};

export const WithdrawalEffect = record('WithdrawalEffect', {
  ...OF_ANY_PLACE,
  /** The datacenters that have confirmed it, but whose count is left out because the token is local. */
  Uncounted: list(str),
});
export type WithdrawalEffect = TypeOf<typeof WithdrawalEffect>;

/** `AgoMs` is the time since the command began. It is no point in time, since the clocks of places differ. */
export const EffectQuestion = struct({ Datacenter: str, AgoMs: u64, Token: str });
export type EffectQuestion = TypeOf<typeof EffectQuestion>;

/** What a place is to wait for. */
export const Awaited = struct({
  ...EffectQuestion.fields,
  /** The indexes of the primary that a secondary's replicas must reach. */
  Copies: list(struct({ Kind: str, Index: u64 })),
  /** The marks of the certificates that were just withdrawn. */
  Marks: list(str),
  /** Whether it then waits for its sidecars and its sites, and counts the calls that they have ended. */
  Counts: bool,
});
export type Awaited = TypeOf<typeof Awaited>;

export const PlaceEffect = struct({
  ...OF_ANY_PLACE,
  /** The marks that this place has just withdrawn itself. */
  Marks: list(str),
});
export type PlaceEffect = TypeOf<typeof PlaceEffect>;

/** `Nodes` are in lower case. */
export const HostsQuestion = struct({ Datacenter: str, Nodes: list(str), Token: str });
export type HostsQuestion = TypeOf<typeof HostsQuestion>;

export const EndedCalls = struct({ Datacenter: str, Service: str, Count: u64, Token: str });
export type EndedCalls = TypeOf<typeof EndedCalls>;
