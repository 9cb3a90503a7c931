/**
 * The records with which a failing connection between two datacenters is diagnosed: what each
 * server observes on the path, and the explanation that is derived from it. Consul has none of
 * them.
 */

import {
  bool,
  bytes,
  f64,
  list,
  pointer,
  str,
  struct,
  type TypeOf,
} from '../../wire/msgpack/schema.ts';
import { QueryOptions } from '../blocks.ts';
import { REMEDY_FIELDS } from '../remedy.ts';

/** A certificate that a server has seen. Its times are Unix milliseconds. */
export const SeenCertificate = struct({
  Names: list(str),
  Issuer: str,
  ValidFromMs: f64,
  ValidToMs: f64,
});
export type SeenCertificate = TypeOf<typeof SeenCertificate>;

export const GatewayObservation = struct({
  /** The gateway's `host:port` inside its datacenter, and that for other datacenters. */
  Lan: str,
  Wan: str,
  /** Whether the gateway was given an address for other datacenters. */
  HasWan: bool,
  ExposesServers: bool,
  Critical: bool,
  /** Whether the gateway is not listening because its token lacks rights. */
  Blocked: bool,
  Node: str,
  /** Whether the gateway is run by a server of `mobius start`. */
  Started: bool,
  DialsOut: bool,
});
export type GatewayObservation = TypeOf<typeof GatewayObservation>;

const ServerName = struct({ Node: str, ID: str, Alive: bool });
export type ServerName = TypeOf<typeof ServerName>;

/** What a server says about itself and its datacenter. It has no secret. */
export const ServerProfile = struct({
  Datacenter: str,
  Node: str,
  Primary: str,
  Domain: str,
  ThroughGateways: bool,
  Acls: bool,
  HasLeader: bool,
  NowMs: f64,
  Certificate: pointer(SeenCertificate),
  /** Whether the server renews its certificate by itself, as under `mobius start`. */
  Renews: bool,
  /** The flags with which `mobius start` runs it, as absolute paths; empty under `agent`. */
  DataDir: str,
  ConfigFiles: list(str),
  /** Whether the server runs a gateway in its own process, which may not be registered yet. */
  RunsGateway: bool,
  /** Whether a gateway is registered at this server with a token that no longer exists. */
  GatewayTokenLost: bool,
  /** The servers in its LAN pool. */
  Servers: list(ServerName),
  Gateways: list(GatewayObservation),
});
export type ServerProfile = TypeOf<typeof ServerProfile>;

/** The result of opening one test connection to the other datacenter. */
export const PathProbe = struct({
  /** `host:port` that was dialed. */
  Via: str,
  /**
   * Where the dialed address is from: `catalog`, `federation state`, `primary_gateways` or `WAN
   * pool`.
   */
  Source: str,
  /** The server that was asked for; '' for any. */
  Node: str,
  Resolved: list(str),
  /** The hop that failed; '' if none did. */
  Failed: str,
  /** How it failed: a `ConnectResult` or a `TlsFailure`. */
  Failure: str,
  Error: str,
  /** The notes of the gateways as they wrote them, and what followed. */
  Notes: bytes,
  NotesEnd: str,
  Certificate: pointer(SeenCertificate),
  CallMs: f64,
  HasLeader: bool,
  /** Absent if the server runs Consul. */
  Peer: pointer(ServerProfile),
});
export type PathProbe = TypeOf<typeof PathProbe>;

const Problem = struct({ ID: str, Cause: str, ...REMEDY_FIELDS });

/** What the leader of a datacenter knows about its copies of the primary. */
export const CopyObservation = struct({
  Copies: list(struct({ Kind: str, State: str, LagMs: f64, Error: str })),
  Conflicts: list(Problem),
});
export type CopyObservation = TypeOf<typeof CopyObservation>;

/** All that one server observes toward the datacenter `To`. */
/** A way as its gateways report it. */
const Way = struct({ kind: str, relays: list(str), problem: str, problemAt: str });

export const Survey = struct({
  Self: ServerProfile,
  To: str,
  /** The datacenters that the server has heard of. */
  Datacenters: list(str),
  /** The gateways of `To` in its federation state, and its servers in the WAN pool. */
  Gateways: list(GatewayObservation),
  Members: list(ServerName),
  Probes: list(PathProbe),
  /** `answered`, `other-key`, `closed`, `silent`; '' if it was not tried. */
  Gossip: str,
  /** Whether the primary has ACLs: `on`, `off`; '' if it was not asked. */
  PrimaryAcls: str,
  /** The replication token: `unset`, `unknown`, `local`, `known`; '' if it was not tried. */
  Token: str,
  /** The ACL rules that the replication token lacks. */
  TokenLacks: list(str),
  Copying: pointer(CopyObservation),
  /**
   * Only if `To` cannot walk itself: `answered` if it has forwarded a call back to the server's
   * datacenter, else the error.
   */
  CallBack: str,
  /** Since when the server's calls to `To` fail; 0 if they do not. */
  DownSinceMs: f64,
  /** `null` in a federation without tunnels. */
  Way: pointer(Way),
});
export type Survey = TypeOf<typeof Survey>;

/** `From` is the caller's datacenter, which its certificate must prove. */
export const SurveyRequest = struct({ From: str, To: str });
export type SurveyRequest = TypeOf<typeof SurveyRequest>;

export const EchoRequest = struct({ From: str, Padding: bytes });
export type EchoRequest = TypeOf<typeof EchoRequest>;

export const EchoReply = struct({ Profile: ServerProfile, Padding: bytes });
export type EchoReply = TypeOf<typeof EchoReply>;

export const ExplainRequest = struct({ From: str, To: str, ...QueryOptions.fields });
export type ExplainRequest = TypeOf<typeof ExplainRequest>;

/** `status`: `ok`, `failed`, `note` or `skipped`. */
export const HopLine = struct({ from: str, to: str, hop: str, status: str, text: str });
export type HopLine = TypeOf<typeof HopLine>;

/** The names are those of its JSON. The fields from `id` to `remedyParts` are empty if it is healthy. */
export const Explanation = struct({
  from: str,
  to: str,
  healthy: bool,
  id: str,
  hop: str,
  datacenter: str,
  cause: str,
  remedy: str,
  remedyParts: REMEDY_FIELDS.RemedyParts,
  hops: list(HopLine),
});
export type Explanation = TypeOf<typeof Explanation>;

/** Why the way between these two cannot be explained; `undefined` if it can. */
export function namesProblem(from: string, to: string): string | undefined {
  const bad = [from, to].find((name) => !/^[\w-]{1,63}$/.test(name));
  if (bad === '') return 'Two datacenters are needed: from and to';
  if (bad !== undefined) return `${JSON.stringify(bad)} is not the name of a datacenter`;
  if (from.toLowerCase() === to.toLowerCase()) return `Name two datacenters, not ${from} twice`;
  return undefined;
}
