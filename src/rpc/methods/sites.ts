/** `Site.…`: how a hub runs its untrusted sites, and the few calls that a site may make there. */

import { DCSpecificRequest } from '../../model/blocks.ts';
import { KeeperReply, KeeperRequest } from '../../model/federation/backup.ts';
import { HubNews, SiteReport, SiteRequest, SiteStatus } from '../../model/federation/site.ts';
import { bool, bytes, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';
import { mayCallSite } from '../permits/site-reading.ts';
import { keeperEffect } from './backup.ts';
import { type ChangeMethod, OPERATOR_REMOVE } from './federation-change.ts';

const SiteAnswer = struct({ Body: bytes });

/** The site carries the call out with all rights, so the hub decides what a caller may ask. */
export const SITE_CALL: RpcMethod<SiteRequest, TypeOf<typeof SiteAnswer>> = {
  name: 'Site.Call',
  request: SiteRequest,
  reply: SiteAnswer,
  // The records of the hub follow the effect of the method that is passed on, if they know it.
  effect: { does: 'change', object: ({ Site, Method }) => `${Site}: ${Method}` },
  sinceProtocol: 1,
  needs: { permits: mayCallSite },
};

/** Stands for a problem of a site, which may name its nodes and services and quote their checks. */
const UNREADABLE = 'A problem that only a token for all nodes and services may read.';

export const SITE_LIST: RpcMethod<DCSpecificRequest, readonly SiteStatus[]> = {
  name: 'Site.List',
  request: DCSpecificRequest,
  reply: list(SiteStatus),
  effect: ONLY_READS,
  sinceProtocol: 1,
  needs: {
    rights: () => [['operator:read']],
    shown: (sites, may) =>
      may.allows('node:read-all') && may.allows('service:read-all')
        ? sites
        : sites.map((one) => ({ ...one, Problems: one.Problems.map(() => UNREADABLE) })),
  },
  routing: { to: 'leader', staleness: 'refused' },
};

/** Only the sites whose hub is the datacenter that answers. */
export const SITE_LIST_OWN: typeof SITE_LIST = { ...SITE_LIST, name: 'Site.ListOwn' };

/** `Operator.FederationRemove` passes the removal of a site on to this method. */
export const SITE_REMOVE: ChangeMethod = {
  ...OPERATOR_REMOVE,
  name: 'Site.Remove',
  limitedAs: 'exempt',
};

const PeerQuestion = struct({ Name: str, Node: str, Token: str, AllowStale: bool });
/**
 * `IsLinked`: calls use the link of a site. `Refusal`: why no service can be exchanged with that name from here. `Note`: what is still missing.
 * `LinkFault` and `LinkRemedy`: why the link that leads there is down. All are empty if all is well.
 */
const PeerAnswer = struct({
  IsPeer: bool,
  IsLinked: bool,
  Refusal: str,
  Note: str,
  LinkFault: str,
  LinkRemedy: str,
  /** The hub of the datacenter that answers, if that is a site. */
  Hub: str,
});
export type PeerAnswer = TypeOf<typeof PeerAnswer>;

/** Tells `expose` and `reach` on the host `Node` whether a name is that of a site, a hub or a peer. */
export const SITE_LOOKUP: RpcMethod<TypeOf<typeof PeerQuestion>, PeerAnswer> = {
  name: 'Site.Lookup',
  request: PeerQuestion,
  reply: PeerAnswer,
  effect: { does: 'read', object: ({ Node }) => Node },
  sinceProtocol: 1,
  needs: {
    permits: ({ Node }, may) =>
      may.allows('acl:write') ||
      may.allows('node:write', Node) ||
      may.allows('agent:write', Node) ||
      // This right reads the imports of all peers.
      may.allows('service:write-any'),
  },
};

const WantRequest = struct({ Name: str, As: str, Token: str });

/** Makes a site ask for the site `Name` as its partner. The reply says whether that wish is new. */
export const SITE_WANT: RpcMethod<TypeOf<typeof WantRequest>, boolean> = {
  name: 'Site.Want',
  request: WantRequest,
  reply: bool,
  effect: { does: 'change', object: ({ Name }) => Name },
  sinceProtocol: 2,
  needs: { rights: ({ As }) => [['service:write', As]] },
};

/** Only the link of a site serves this. */
export const SITE_REPORT: RpcMethod<SiteReport, HubNews> = {
  name: 'Site.Report',
  request: SiteReport,
  reply: HubNews,
  effect: {
    does: 'change',
    object: () => 'the status of the site',
    isRoutine: true,
  },
  needs: NOTHING,
};

const SiteKeeperRequest = struct({ Datacenter: str, Request: KeeperRequest });

/** Stores and fetches the encrypted backups of a site. Their owner is the site that has called. */
export const SITE_KEEP: RpcMethod<TypeOf<typeof SiteKeeperRequest>, KeeperReply> = {
  name: 'Site.Keep',
  request: SiteKeeperRequest,
  reply: KeeperReply,
  effect: keeperEffect(({ Request }) => Request),
  needs: NOTHING,
  forSites: true,
};

const RelayRequest = struct({
  Datacenter: str,
  Site: str,
  /** Tells the site from an earlier one of its name. */
  Mark: str,
  /** The trust domain under which its hub knows the site. */
  Domain: str,
  Session: str,
  /** `open`, `write`, `read` or `close`. */
  Step: str,
  /** How many bytes have been passed in this direction before. */
  Offset: u64,
  Bytes: bytes,
  Token: str,
});
export type RelayRequest = TypeOf<typeof RelayRequest>;
const RelayedBytes = struct({ Bytes: bytes });

/** With this a hub carries the stream of a peering between one of its sites and another datacenter. */
export const SITE_RELAY: RpcMethod<RelayRequest, TypeOf<typeof RelayedBytes>> = {
  name: 'Site.Relay',
  request: RelayRequest,
  reply: RelayedBytes,
  effect: { does: 'change', object: ({ Site }) => Site, isRoutine: true },
  limitedAs: 'exempt',
  limitMs: 75_000,
  sinceProtocol: 2,
  needs: { rights: () => [['acl:write']] },
};
