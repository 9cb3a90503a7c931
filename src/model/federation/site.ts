/**
 * The records that an untrusted site and its hub exchange, and the state of a site as operators see
 * it. Consul has none of them. docs/internals/site-link.md describes when each is sent.
 */

import {
  bool,
  bytes,
  list,
  map,
  pointer,
  str,
  struct,
  type TypeOf,
  u64,
} from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { optional, record } from '../record.ts';
import { REMEDY_FIELDS } from '../remedy.ts';
import { BackupElsewhere, ReleaseCount } from './overview.ts';

export const SiteChallenge = struct({ Nonce: bytes });
/** The last stamp that a site has seen of its hub, cut to fit into the proof. */
const SeenHub = struct({ Epoch: str, Index: u64, Earlier: list(str), Servers: list(str) });
export type SeenHub = TypeOf<typeof SeenHub>;
/** `Protocol` is the number of `cluster/protocol.ts`, here and in the verdict. */
export const SiteProof = struct({
  Site: str,
  Signature: bytes,
  Seen: pointer(SeenHub),
  Protocol: u64,
});
/** `Refusal` is empty if the link is admitted, and else one of `LINK_REFUSALS`. */
export const SiteVerdict = struct({ Refusal: str, Protocol: u64 });

/**
 * `unknown`: no site has this name and key. `elsewhere`: another datacenter is its hub. `busy`: the
 * site has a working link already. `later`: the server cannot take a link at this moment.
 */
export const LINK_REFUSALS = ['unknown', 'removed', 'elsewhere', 'busy', 'later'] as const;
export type LinkRefusal = (typeof LINK_REFUSALS)[number];

/** A datacenter that a site may dial: its gateways as `host:port`, and the certificate of its CA. */
const HubPlace = struct({ Datacenter: str, Addresses: list(str), Authority: str });

/** A problem as its kind and fields. The hub words it itself, and believes none of it. */
const ClaimedProblem = struct({ Kind: str, Key: str, Health: str, Fields: map(list(str)) });
export type ClaimedProblem = TypeOf<typeof ClaimedProblem>;

/** The call that a port of `reach` is for, if it crosses the link of a site. */
const LinkCall = struct({ Source: str, Service: str, Peer: str, Refusal: str });
export type LinkCall = TypeOf<typeof LinkCall>;

/** What one server of a site offers to a group. `Address` is its own, which no range of those includes. */
const SiteOffers = record('SiteOffers', { Group: str, Offers: list(str), Address: str });
export type SiteOffers = TypeOf<typeof SiteOffers>;

/** What a site says of itself for its row in the hub's status. */
const SiteSummary = struct(
  {
    Releases: list(ReleaseCount),
    Backup: pointer(BackupElsewhere),
    /** Its ports to other places, and the devices of its lists, in the words of `describePort` and `describeExposed`, with the group that each comes from. */
    Ports: list(struct({ Text: str, Group: str })),
    /** Only sent to a hub of protocol 2. */
    Offers: list(SiteOffers),
  },
  { omitEmpty: ['Offers'] },
);
export type SiteSummary = TypeOf<typeof SiteSummary>;

/** Whether a site has the ports of the fleet's file; empty if it is in no group. */
export type PortsState = '' | 'current' | 'different' | 'unknown';

/**
 * What the two ends tell each other only when it has changed.
 *
 * - from a site: its problems, and its calls, of which `Peer` is the place that they lead to
 * - from a hub: the calls that lead to the site from `Peer`, and those of the site's own calls that
 *   the hub or a partner would refuse, with `intention`, `protocol` or `suspended` as their `Refusal`
 */
export const LinkDetails = struct(
  {
    Problems: list(ClaimedProblem),
    Calls: list(LinkCall),
    Summary: pointer(SiteSummary),
    /** The public keys of the site's running gateways. */
    Gateways: pointer(struct({ Keys: list(str) })),
  },
  { omitEmpty: ['Summary', 'Gateways'] },
);
export type LinkDetails = TypeOf<typeof LinkDetails>;

/** What a site tells its hub. The hub shows it as the site's own claim. */
export const SiteReport = struct(
  {
    Servers: u64,
    /** Empty on the wire. The hub keeps here its own wording of the site's critical problems. */
    Problems: list(str),
    /** The other sites that it exports a service to, or calls. */
    Wanted: list(str),
    /** The `Key` of each partner that it has. A partner that is offline stays one only if it is here. */
    Known: list(str),
    /** Absent while they are the same as in the last answered report on this link. */
    Details: pointer(LinkDetails),
    /** The site sends no routine reports, and lets the link rest. */
    IsQuiet: bool,
  },
  { omitEmpty: ['Details', 'IsQuiet'] },
);
export type SiteReport = TypeOf<typeof SiteReport>;

/** The hub's answer to a report. */
export const HubNews = struct(
  {
    /** The hub first, and then the datacenters that could replace it. */
    Places: list(HubPlace),
    /**
     * The wanted sites that want this one too. `Key` changes if one is invited again. `Domain` is the trust
     * domain under which the hub knows that site, and is only sent to a site of protocol 2.
     */
    Partners: list(struct({ Name: str, Key: str, Domain: str }, { omitEmpty: ['Domain'] })),
    /** These three are `TOLD_TO_PROTOCOL_1`. */
    WantsDetails: bool,
    WantsSummary: bool,
    Abilities: list(str),
    Details: pointer(LinkDetails),
    /** The gateways of the hub that take tunnels, sent once the site's `Gateways` are admitted. */
    Tunnels: pointer(struct({ Addresses: list(str) })),
    /** When the hub was last restored onto new servers, which lack the backups of its sites; else 0. */
    RestoredAtMs: u64,
    /** The ledger's entries for removed sites, whose grants every other site ends too. */
    Removed: list(struct({ Name: str, AtMs: u64 })),
  },
  {
    omitEmpty: [
      'WantsDetails',
      'WantsSummary',
      'Abilities',
      'Details',
      'Tunnels',
      'RestoredAtMs',
      'Removed',
    ],
  },
);
export type HubNews = TypeOf<typeof HubNews>;

/** A call for a site, on its way to the leader of the hub. `Body` is the request without a token. */
export const SiteRequest = struct({
  Datacenter: str,
  Site: str,
  Method: str,
  Body: bytes,
  /** The request's index and wait, so that the servers on the way treat it as a blocking query. */
  MinQueryIndex: u64,
  MaxQueryTime: u64,
  ...WriteRequest.fields,
});
export type SiteRequest = TypeOf<typeof SiteRequest>;

/** One site as its hub sees it; at a site, its link to the hub. */
export const SiteStatus = record('SiteStatus', {
  Name: str,
  Hub: str,
  /** `online`, `offline`, or `unknown` if its hub does not answer. */
  State: str,
  /** Since when the present leader has seen this state, in RFC 3339. */
  Since: optional(str),
  /** The address of the other end of the link. Behind a gateway of the hub, it is the gateway's. */
  Address: optional(str),
  Healthy: bool,
  /** What is wrong with the link. */
  Cause: optional(str),
  ...REMEDY_FIELDS,
  /** What the site says about itself. Nothing here is checked. */
  Servers: u64,
  Problems: list(str),
  /** A `PortsState`. */
  Ports: optional(str),
  /** Whether the site has reported, so that `Offers` has all that its `follow` blocks offer. */
  HasReported: optional(bool),
  Offers: optional(list(SiteOffers)),
});
export type SiteStatus = TypeOf<typeof SiteStatus>;
