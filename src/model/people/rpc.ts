/** The requests and replies of the methods `People.…`. Not part of Consul. */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { time } from '../../wire/msgpack/time.ts';
import { QueryMeta, WriteRequest } from '../blocks.ts';
import { record } from '../record.ts';

const about = {
  Name: str,
  /** As intentions name the person, such as `person:ann@example.com` or `guest:bob`. */
  Caller: str,
  /** Empty for a guest. */
  Method: str,
  Groups: list(str),
  Reads: list(str),
  EndsAt: time,
  /** By the clock of the server that has answered. */
  LeftMs: u64,
};

/** A session as its person sees it. */
export const OwnSession = record('OwnSession', {
  ...about,
  Datacenter: str,
  /** The identity that a request for a certificate must name. It changes with the groups. */
  URI: str,
});
export type OwnSession = TypeOf<typeof OwnSession>;

export const IndexedOwnSession = struct({ Session: OwnSession, ...QueryMeta.fields });
export type IndexedOwnSession = TypeOf<typeof IndexedOwnSession>;

export const PersonSignRequest = struct({ Datacenter: str, CSR: str, ...WriteRequest.fields });
export type PersonSignRequest = TypeOf<typeof PersonSignRequest>;

export const PersonCertificate = record('PersonCertificate', {
  /** The leaf, and the certificates between it and the roots. */
  CertPEM: str,
  SerialNumber: str,
  URI: str,
  /** How long it is valid from now, so that its holder needs no correct clock. */
  LeftMs: u64,
});
export type PersonCertificate = TypeOf<typeof PersonCertificate>;

/** A session, or an invitation that nobody has redeemed yet, as an operator sees it. */
export const ListedPerson = record('ListedPerson', {
  ...about,
  /** Of the session's token; empty for an invitation. */
  AccessorID: str,
  Since: time,
});
export type ListedPerson = TypeOf<typeof ListedPerson>;

export const IndexedPeople = struct({ People: list(ListedPerson), ...QueryMeta.fields });
export type IndexedPeople = TypeOf<typeof IndexedPeople>;

export const Guest = record('Guest', {
  Name: str,
  Groups: list(str),
  Reads: list(str),
  /** The sites that will get intentions for this guest. */
  Sites: list(str),
  /** What those will allow, each as `SERVICE.SITE`. The status warns if a site loses one. */
  Devices: list(str),
  /** The access ends so long after the invitation, however late it is redeemed. */
  ForMs: u64,
});
export type Guest = TypeOf<typeof Guest>;

export const InviteGuestRequest = struct({ Datacenter: str, Guest, ...WriteRequest.fields });
export type InviteGuestRequest = TypeOf<typeof InviteGuestRequest>;

export const GuestInvitation = record('GuestInvitation', {
  Secret: str,
  EndsAt: time,
  /** The sites that may still have intentions for an earlier guest of that name. */
  FormerSites: list(str),
});
export type GuestInvitation = TypeOf<typeof GuestInvitation>;

export const RedeemGuestRequest = struct({ Datacenter: str, Secret: str });
export type RedeemGuestRequest = TypeOf<typeof RedeemGuestRequest>;

export const RemovePersonRequest = struct({ Datacenter: str, Name: str, ...WriteRequest.fields });
export type RemovePersonRequest = TypeOf<typeof RemovePersonRequest>;

export const RemovedPerson = record('RemovedPerson', {
  /** The names under which intentions know those who were removed. */
  Callers: list(str),
  Sessions: u64,
  Invitations: u64,
  /** For a caller with a local token, which no other datacenter takes: those of them that have nobody to remove. */
  EmptyDatacenters: list(str),
});
export type RemovedPerson = TypeOf<typeof RemovedPerson>;

/** An empty `Service` or `Place` stands for all. */
export const PersonCallableRequest = struct({
  Datacenter: str,
  Service: str,
  Place: str,
  AllowStale: bool,
  Token: str,
});
export type PersonCallableRequest = TypeOf<typeof PersonCallableRequest>;
