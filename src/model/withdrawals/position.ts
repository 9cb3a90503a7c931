/**
 * The **position** of a datacenter is the raft index of its latest withdrawal. Its leader announces it in
 * a tag of gossip, which Consul ignores. Gossip takes any path that works, so a server that gets no more
 * data can still hear that it lacks a withdrawal. This file has the tag, and the messages with which such
 * a server asks what it lacks.
 */

import { Memo } from '../../base/memoize.ts';
import { bytes, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { type Member, type MembersView, serverMembers } from '../cluster/member.ts';
import { stampField } from '../federation/primary-stamp.ts';

/** `INDEX`, or from a primary in the WAN pool `INDEX/EPOCH/FORMER-EPOCH/ITS-LAST-INDEX`. */
export const POSITION_TAG = 'withdrawn';

export interface Position {
  readonly index: number;
  /** The beginnings of the IDs of the present epoch and of the one before; empty if the tag has none. */
  readonly epoch: string;
  readonly formerEpoch: string;
  readonly formerEnd: number;
}

/** A server, and the position that it announces. */
export interface Claim extends Position {
  readonly member: Member;
}

/** Each exchange of a pool's state carries all tags. Eight digits tell epochs apart. */
export function shortEpoch(epoch: string): string {
  return epoch.slice(0, 8);
}

export function positionText({ index, epoch, formerEpoch, formerEnd }: Position): string {
  return epoch === '' ? `${index}` : [index, epoch, formerEpoch, formerEnd].join('/');
}

/** The claims of the other servers of a datacenter, the latest first. */
export function claimsIn(view: MembersView | undefined, datacenter: string): readonly Claim[] {
  const claims = serverMembers(view).flatMap((member) => {
    const { dc, [POSITION_TAG]: text } = member.tags;
    if (text === undefined || dc !== datacenter || member.name === view?.self) return [];
    const [index, epoch = '', formerEpoch = '', formerEnd] = text.split('/');
    const claim = {
      member,
      index: Number(index),
      epoch,
      formerEpoch,
      formerEnd: Number(formerEnd),
    };
    return Number.isSafeInteger(claim.index) ? [claim] : [];
  });
  return claims.sort((a, b) => b.index - a.index);
}

const LATEST = new Memo<MembersView, number>();

/** Changes with each withdrawal in that datacenter, so that a cache can tell its older entries. */
export function latestPosition(view: MembersView | undefined, datacenter: string): number {
  return view ? LATEST.from(view, datacenter, () => claimsIn(view, datacenter)[0]?.index ?? 0) : 0;
}

export const RightsComparison = struct({
  /** The datacenter of the caller. Another one than the receiver's compares only what is replicated. */
  From: str,
  /** The fingerprints of the caller's tokens, policies, roles and other rules, one after the other. */
  Fingerprints: str,
  /** The latest epoch of the receiver that a secondary has copied from. */
  Epoch: str,
  Token: str,
});
export type RightsComparison = TypeOf<typeof RightsComparison>;

export const RightsDifference = struct({
  /** The raft index that the receiver has applied. */
  Index: u64,
  Stamp: stampField,
  /** The fingerprints of the rows that the receiver does not have. */
  Gone: list(str),
  /** The rows that the caller lacks, or has in another form. Tokens have no secret. */
  Changed: list(struct({ Table: str, Row: bytes })),
});
export type RightsDifference = TypeOf<typeof RightsDifference>;
