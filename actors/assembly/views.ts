/** What the actors of an agent publish for synchronous reads, by owner. */

import type { GatewayState } from '../../machines/gateway/own-gateway.ts';
import type { LostAddress } from '../../src/agent/host-address.ts';
import { EMPTY_LOCAL_VIEW, type LocalView } from '../../src/agent/local/definitions.ts';
import type { Concealed } from '../../src/base/concealed.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import type { LinksView } from '../../src/federation/links/view.ts';
import type { KeptReports } from '../../src/federation/overview/kept-reports.ts';
import { NO_PATHS, type PathsView } from '../../src/federation/paths/view.ts';
import type { Fault } from '../../src/federation/problems/found.ts';
import type { PrimaryConflict } from '../../src/federation/replication/conflict.ts';
import { type Copies, NO_COPIES } from '../../src/federation/replication/copies.ts';
import type { RoundTripsView } from '../../src/federation/sites/round-trips.ts';
import type { SiteLinksView } from '../../src/federation/sites/view.ts';
import type { SidecarState } from '../../src/mesh/own/registrations.ts';
import type { CoordinatesView, MembersView } from '../../src/model/cluster/member.ts';
import type { AutopilotState } from '../../src/model/cluster/operator.ts';
import type { Problem } from '../../src/model/federation/overview.ts';
import type { ServerOutcome } from '../../src/server/comparison/verdict.ts';
import type { PeeringsView } from '../../src/server/peering/view.ts';
import { NO_QUOTA, type QuotaView, type ServerLimit } from '../../src/server/quota/limit.ts';
import type { SharingView } from '../../src/server/shares/view.ts';
import type { TlsIdentity } from '../../src/world/world.ts';

export interface AgentViews {
  /** `agent`: the members and coordinates that the pools have sent it. */
  readonly lan: MembersView | undefined;
  readonly wan: MembersView | undefined;
  readonly lanCoordinates: CoordinatesView | undefined;
  readonly wanCoordinates: CoordinatesView | undefined;
  /** `gossip.lan`, `gossip.wan`: the primary key first; empty without encryption. */
  readonly lanKeys: readonly Uint8Array[];
  readonly wanKeys: readonly Uint8Array[];
  /** `http-listener`: the node's metadata as of the last reload. */
  readonly reloadedMeta: Readonly<Record<string, string>> | undefined;
  /** `http-listener`: the settings of DNS as of the last reload, for questions over gRPC. */
  readonly reloadedDns: AgentPlan['dns'] | undefined;
  /** `node-directory`: the node's record and secrets after its last write. Read it as `managed`. */
  readonly storedNode: Concealed<ManagedNode> | undefined;
  /** `local-view`: the agent's own services and checks. */
  readonly local: LocalView;
  /** `own-sidecars`: by the IDs of their registrations. */
  readonly sidecars: ReadonlyMap<string, SidecarState>;
  /** `own-gateway`: whether the gateway of `start` listens. */
  readonly gateway: GatewayState;
  /** `address-watch`: `null` while the host has the node's address. */
  readonly lostAddress: LostAddress | null;
  /** `dns-token`: empty until the servers have sent one. */
  readonly dnsToken: string;
  /** `links`: the links to other datacenters. */
  readonly links: LinksView;
  /** `link-trials`: the fault that the last trial of a link has found, by the link's datacenter. */
  readonly triedFaults: ReadonlyMap<string, Problem>;
  /** `copies`: how far the primary's records are copied; empty unless it leads a secondary. */
  readonly copies: Copies;
  /** `path-watch`: how the local gateways reach them. */
  readonly paths: PathsView;
  /** `precautions`: the reports of other datacenters, for the time after one is cut off. */
  readonly keptReports: KeptReports;
  /** `retry-join.wan`: why the primary has refused this datacenter's name. */
  readonly nameRefusal: Fault | null;
  /** `federation-support`: never becomes false again. */
  readonly federationStatesSupported: boolean;
  /** `leader-duties`: this server leads and has applied everything that former leaders committed. */
  readonly readyForConsistentReads: boolean;
  /** `autopilot`: `null` before the first state of a leadership. */
  readonly autopilot: AutopilotState | null;
  /** `autopilot`: the limits that other servers have reported for their stores, by node ID. */
  readonly storeLimits: ReadonlyMap<string, ServerLimit>;
  /** `store-quota`: whether the store has room. Its size is in the view of the store. */
  readonly storeQuota: QuotaView;
  /** `data-comparison`: empty unless this server is the one that compares the others. */
  readonly comparedServers: readonly ServerOutcome[];
  /** `federation-change`: what the running promotion or removal waits for. */
  readonly changeWaitsFor: string;
  /** `expulsion`: the same for an expulsion. */
  readonly expulsionWaitsFor: string;
  /** `own-expulsion`: whether a server has said that this node was expelled. */
  readonly isExpelled: boolean;
  /** `restore-watch`: whether another datacenter has said so of this server. It never becomes false again. */
  readonly isExpelledByOthers: boolean;
  /** `rotation`: what the running rotation of secrets waits for. */
  readonly rotationWaitsFor: string;
  /** `peerings`: the streams with peers; empty on a follower. */
  readonly peerings: PeeringsView;
  /** `key-sharing`: how far the replicas of shared keys are; empty on a follower. */
  readonly sharedKeys: SharingView;
  /** `sites`: the links to untrusted sites, or to the hub; empty on a follower. */
  readonly siteLinks: SiteLinksView;
  /** `site-lines`: the past of those links, for the times at which this server has led. */
  readonly roundTrips: RoundTripsView;
  /** `server-certificate`: from the CA of the mesh, for peers. */
  readonly serverIdentity: Concealed<TlsIdentity> | undefined;
  /** `foreign-authorities`: the conflicts that no gossip tag shows. */
  readonly foreignConflicts: readonly PrimaryConflict[];
}

export const INITIAL_VIEWS: AgentViews = {
  lan: undefined,
  wan: undefined,
  lanCoordinates: undefined,
  wanCoordinates: undefined,
  lanKeys: [],
  wanKeys: [],
  reloadedMeta: undefined,
  reloadedDns: undefined,
  storedNode: undefined,
  local: EMPTY_LOCAL_VIEW,
  sidecars: new Map(),
  gateway: { kind: 'closed' },
  lostAddress: null,
  dnsToken: '',
  links: new Map(),
  triedFaults: new Map(),
  copies: NO_COPIES,
  paths: NO_PATHS,
  keptReports: new Map(),
  nameRefusal: null,
  federationStatesSupported: false,
  readyForConsistentReads: false,
  autopilot: null,
  storeLimits: new Map(),
  storeQuota: NO_QUOTA,
  comparedServers: [],
  changeWaitsFor: '',
  expulsionWaitsFor: '',
  isExpelled: false,
  isExpelledByOthers: false,
  rotationWaitsFor: '',
  peerings: new Map(),
  sharedKeys: { sources: new Map(), unreached: new Map() },
  siteLinks: new Map(),
  roundTrips: new Map(),
  serverIdentity: undefined,
  foreignConflicts: [],
};
