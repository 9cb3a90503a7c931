/**
 * The request, plan and progress of promoting, removing or admitting a datacenter, as
 * `/v1/operator/federation/{promote,remove,admit}` carry them. Consul has none of them.
 */

import { bool, list, pointer, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { optional, record } from '../record.ts';

export const ChangeRequest = struct(
  {
    Datacenter: str,
    /** The datacenter that is promoted, removed or admitted. */
    Name: str,
    /** Only report what would be done. */
    Plan: bool,
    DeleteTokens: bool,
    /** A removed site keeps its grants, for a successor of the same name. */
    Replace: bool,
    ...WriteRequest.fields,
  },
  { omitEmpty: ['Replace'] },
);
export type ChangeRequest = TypeOf<typeof ChangeRequest>;

/** The latest change that a datacenter has carried out. All is empty if there has been none. */
export const ChangeProgress = record('ChangeProgress', {
  ID: str,
  Name: str,
  Phase: str,
  /** What the phase waits for. */
  Waiting: str,
  /** Why the change has failed. */
  Error: str,
  /** Datacenters that have not confirmed the change. */
  Unanswered: list(str),
  /** Datacenters that replicate nothing until an operator agrees with `operator join-primary`. */
  Asking: list(str),
});
export type ChangeProgress = TypeOf<typeof ChangeProgress>;

/** How far a secondary has copied its primary. */
export const CopyPosition = record('CopyPosition', {
  Datacenter: str,
  /** Compared with the target: `target`, `same`, `behind`, `ahead`, or `unknown`. */
  Relation: str,
  Index: u64,
  /** RFC 3339, on the primary's clock: when the newest write was copied. */
  CopiedAt: str,
});
export type CopyPosition = TypeOf<typeof CopyPosition>;

export const OpenInvitation = record('OpenInvitation', {
  /** The datacenter that has issued the invitation. */
  Datacenter: str,
  ID: str,
  Kind: str,
  Name: str,
  ExpiresAt: str,
  /** The accessor ID of the token that made the invitation; empty if it is not known. */
  MadeBy: str,
  /** Whether the removal revokes this invitation. */
  Ends: bool,
});
export type OpenInvitation = TypeOf<typeof OpenInvitation>;

export const ChangePlan = record('ChangePlan', {
  Primary: str,
  /** The datacenter that carries out the change, and reports its progress. */
  RunsIn: str,
  /** The reasons why the change cannot be made. */
  Refusals: list(str),
  /** What the change does. It is empty if there is nothing to do. */
  Steps: list(str),
  Warnings: list(str),
  Positions: list(CopyPosition),
  /** The secrets that a removed datacenter still holds, and how to replace them. */
  Secrets: list(str),
  /** The tokens that were made for the removed datacenter. */
  Tokens: list(record('MadeToken', { AccessorID: str, Description: str })),
  /** In a removal: the open invitations of all datacenters that have answered. */
  Invitations: list(OpenInvitation),
  /** What the operators of Consul datacenters must do. */
  ConsulSteps: list(str),
  /** Set for the removal of an untrusted site, which is complete when the request is answered. */
  IsSite: optional(bool),
  /** `null` unless this change is under way. */
  Progress: pointer(ChangeProgress),
});
export type ChangePlan = TypeOf<typeof ChangePlan>;
