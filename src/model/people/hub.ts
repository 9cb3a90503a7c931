/** What a hub tells a laptop about itself, and about the way to a service. Not part of Consul. */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { optional, record } from '../record.ts';

export const PeopleHub = record('PeopleHub', {
  Datacenter: str,
  /** The public addresses of its gateways, as `host:port`. */
  Addresses: list(str),
  /** The certificate of the CA of its servers and gateways. */
  Authority: str,
  /** The time on the server's clock. */
  NowMs: u64,
});
export type PeopleHub = TypeOf<typeof PeopleHub>;

export const CallTarget = record('CallTarget', {
  Service: str,
  /** Its datacenter, site or peer. */
  Place: str,
  /** By this name the gateways route the call. */
  ServerName: str,
  /** For a site or a peer: the identities that its sidecar may have, and the roots that sign them. */
  URIs: list(str),
  RootPEMs: list(str),
});
export type CallTarget = TypeOf<typeof CallTarget>;

export const CallTargets = record('CallTargets', {
  /** In the order of failover; empty also if the call is not allowed. */
  Targets: list(CallTarget),
  /** If it was asked for: why none of them can take a call, with the next step. */
  Fault: optional(str),
});
export type CallTargets = TypeOf<typeof CallTargets>;

export const CallTargetsRequest = struct({
  Datacenter: str,
  Service: str,
  Place: str,
  WithFault: bool,
  Token: str,
  AllowStale: bool,
});
export type CallTargetsRequest = TypeOf<typeof CallTargetsRequest>;
