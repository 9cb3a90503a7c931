/** The records about the move of a hub's gateway to another address. Consul has none of them. */

import { bool, list, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { QueryOptions, WriteRequest } from '../blocks.ts';
import { optional, record } from '../record.ts';

/**
 * How far a caller of the hub has followed a move.
 *
 * - `reaches`: it has stored the new address, and has reached the hub there
 * - `stored`: it has stored the new address, and was not asked to try it, or cannot be
 * - `unreachable`: it has stored the new address, and has failed to reach the hub there
 * - `unconfirmed`: it has not answered that it has the new address
 * - `invited`: its open invitation has no present address
 * - `unasked`: laptops, which learn it when they log in or call, and which the hub cannot ask
 * - `publishes`: another gateway of the hub still publishes the former address
 */
export type FollowerState =
  'reaches' | 'stored' | 'unreachable' | 'unconfirmed' | 'invited' | 'unasked' | 'publishes';

export const MoveFollower = record('MoveFollower', {
  Name: str,
  /** `site`, `spoke`, `datacenter`, `invitation`, `laptops` or `gateway`. */
  Kind: str,
  /** A `FollowerState`. */
  State: str,
  /** Whether it would lose the hub if the former address went now. */
  NeedsFormer: bool,
  /** Why it does not reach the new address, in its own words. */
  Error: optional(str),
});
export type MoveFollower = TypeOf<typeof MoveFollower>;

export const FormerAddressStatus = record('FormerAddressStatus', {
  Address: str,
  /** The server whose gateway has left it, the present address of that gateway, and the time in RFC 3339. */
  Node: str,
  MovedTo: str,
  Since: str,
  /** Why the gateway does not listen at the former address. */
  Error: optional(str),
  MayGo: bool,
  Followers: list(MoveFollower),
});
export type FormerAddressStatus = TypeOf<typeof FormerAddressStatus>;

export const RetireRequest = struct({
  Datacenter: str,
  Address: str,
  Force: bool,
  ...WriteRequest.fields,
});
export type RetireRequest = TypeOf<typeof RetireRequest>;

/** `Stranded` has those who still needed the address. With them it is retired only by force. */
export const Retirement = record('Retirement', {
  Known: bool,
  Retired: bool,
  Stranded: list(MoveFollower),
  /** If people log in here: the address to give a laptop that has missed the move. */
  ForLaptops: optional(str),
});
export type Retirement = TypeOf<typeof Retirement>;

/** Asks a site or a spoke to try an address that it has stored for the datacenter `Name`. */
export const AddressTrial = struct({
  Datacenter: str,
  Name: str,
  Address: str,
  ...QueryOptions.fields,
});
export type AddressTrial = TypeOf<typeof AddressTrial>;

/** `Error` is empty if a server of that datacenter has answered there. */
export const AddressTrialReply = struct({ IsStored: bool, Error: str });
export type AddressTrialReply = TypeOf<typeof AddressTrialReply>;

/** Names a follower that needs the former address, with the reason, as a part of a sentence. */
export function describeNeed({ Name, Kind, State }: Pick<MoveFollower, 'Name' | 'Kind' | 'State'>) {
  if (State === 'invited') return `the open invitation of ${Name}`;
  if (State === 'publishes') return `the gateway of ${Name} (still publishes it)`;
  const why = State === 'unreachable' ? 'cannot reach' : 'has not learned';
  return `the ${Kind} ${Name} (${why} the new one)`;
}
