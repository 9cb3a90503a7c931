/**
 * Messages of the federation: the addresses of mesh gateways, which of them are used for which
 * datacenter, and whether the path through the local ones works.
 */

import type { GatewayChoices } from '../../src/federation/gateway-choices.ts';
import type { LinksView } from '../../src/federation/links/view.ts';
import type { PathsView } from '../../src/federation/paths/view.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface FederationMessages {
  /** Addresses `host:port` of the primary's gateways, WAN side, from configuration or discovery. */
  'primary-gateways.discovered': { readonly addresses: readonly string[] };
  /** The primary's gateways are known from federation states for the first time. */
  'primary-gateways.learned': { readonly addresses: readonly string[] };
  'gateways.changed': { readonly choices: GatewayChoices };
  /** For the first time there is a gateway toward the primary, or in the primary toward others. */
  'gateways.ready': { readonly choices: GatewayChoices };
  /** Replication shows whether the primary is reachable through the local gateways. */
  'primary-path.changed': { readonly path: 'working' | 'broken' };
  /** A server of a remote datacenter answered a call, after a time in which none did. */
  'datacenter.recovered': { readonly datacenter: string };
  /** A link has changed its state or its fault. */
  'links.changed': { readonly links: LinksView };
  /** A link has changed its state. */
  'link.switched': { readonly datacenter: string };
  /** This server of a remote datacenter was the first to answer a probe. */
  'link.answered': { readonly datacenter: string; readonly node: string };
  /** A call or a dial to a remote datacenter has failed. */
  'link.doubted': { readonly datacenter: string };
  /** The paths of the local gateways, and what the shape says about them. */
  'paths.changed': { readonly paths: PathsView };
  /** A gateway could not be dialed. */
  'gateway.unreachable': { readonly address: string; readonly error: string };
  /** A fetch of the primary's federation states succeeded. */
  'replication.succeeded': { readonly index: number };
  'replication.failed': { readonly error: string };
  /** The stored charter names another primary. */
  'primary.moved': { readonly primary: string };
  /** A retry-join has used up its attempts. The agent ends with status 1. */
  'retry-join.exhausted': { readonly error: string };
  /** A dial is about to ask the HTTP proxy. The answer is the refusal with which it must fail, or `null`. */
  'proxy-login.wanted': { readonly reply: Reply<string | null> };
  'proxy-login.accepted': Record<never, never>;
  'proxy-login.refused': { readonly refusal: string };
}

const WHY = {
  choices: 'the gateways that lead to each datacenter have changed',
  path: 'gossip may still arrive while calls fail: discover the gateways and join again then too',
  outcome: 'shows whether the local gateways lead to the primary',
  unreachable: 'a gateway could not be dialed',
  doubted: 'the link tries a new connection',
  charter: 'only a leader stores a newer charter',
  exhausted: 'retry_max is used up: the agent ends',
} as const;

export const FEDERATION_ROUTES = [
  {
    from: 'retry-join.primary-gateways',
    type: 'primary-gateways.discovered',
    to: 'gateway-locator',
    why: 'used when federation states name no gateway of the primary',
  },
  {
    from: 'gateway-locator',
    type: 'primary-gateways.learned',
    to: 'retry-join.primary-gateways',
    why: 'federation states name the gateways now: stop discovering them',
  },
  {
    from: 'gateway-locator',
    type: 'gateways.ready',
    to: 'retry-join.wan',
    why: 'a WAN join is possible from now on',
  },
  {
    from: 'gateway-locator',
    type: 'gateways.ready',
    to: 'retry-join.secondaries',
    why: 'a WAN join is possible from now on',
  },
  {
    from: 'links',
    type: 'datacenter.recovered',
    to: 'retry-join.secondaries',
    why: 'another secondary answers: join it, also without the primary',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'retry-join.secondaries',
    why: 'join again when no server of another datacenter is alive',
  },
  { from: 'gateway-locator', type: 'primary-path.changed', to: 'retry-join.wan', why: WHY.path },
  {
    from: 'gateway-locator',
    type: 'primary-path.changed',
    to: 'retry-join.primary-gateways',
    why: WHY.path,
  },
  {
    from: 'links',
    type: 'datacenter.recovered',
    to: 'retry-join.wan',
    why: 'calls succeed again, so a join will too: join at once instead of at the next interval',
  },
  {
    from: 'links',
    type: 'datacenter.recovered',
    to: 'federation-pusher',
    why: "it may have restarted with outdated addresses of the primary's gateways",
  },
  {
    from: 'links',
    type: 'link.switched',
    to: 'federation-checks',
    why: 'the health check of the link follows at once',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'federation-pusher',
    why: 'which servers of secondaries can receive the gateways of the primary',
  },
  { from: 'gateway-locator', type: 'gateways.changed', to: 'wanfed-transport', why: WHY.choices },
  { from: 'gateway-locator', type: 'gateways.changed', to: 'links', why: WHY.choices },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'links',
    why: 'one link for each datacenter',
  },
  { from: 'rpc-router', type: 'link.doubted', to: 'links', why: WHY.doubted },
  { from: 'gateway-picker', type: 'link.doubted', to: 'links', why: WHY.doubted },
  {
    from: 'links',
    type: 'links.changed',
    to: 'rpc-router',
    why: 'calls on a link that is down fail at once',
  },
  { from: 'links', type: 'link.answered', to: 'rpc-router', why: 'calls go to this server first' },
  {
    from: 'links',
    type: 'datacenter.recovered',
    to: 'wanfed-transport',
    why: 'the connections of gossip may be dead too: dial them again',
  },
  {
    from: 'gateway-picker',
    type: 'gateway.unreachable',
    to: 'gateway-locator',
    why: WHY.unreachable,
  },
  {
    from: 'raft',
    type: 'raft.changed',
    to: 'gateway-locator',
    why: 'the store is read once there is a leader',
  },
  {
    from: 'raft',
    type: 'leadership.gained',
    to: 'gateway-locator',
    why: 'results of replication count from now on',
  },
  {
    from: 'raft',
    type: 'leadership.lost',
    to: 'gateway-locator',
    why: 'followers always use the local gateways',
  },
  {
    from: 'federation-replicator',
    type: 'replication.succeeded',
    to: 'gateway-locator',
    why: WHY.outcome,
  },
  {
    from: 'federation-replicator',
    type: 'replication.failed',
    to: 'gateway-locator',
    why: WHY.outcome,
  },
  {
    from: 'wanfed-transport',
    type: 'packets.send',
    to: 'socket-transport.wan',
    why: 'members of the local datacenter are reached directly',
  },
  {
    from: 'wanfed-transport',
    type: 'stream.open',
    to: 'socket-transport.wan',
    why: 'members of the local datacenter are reached directly',
  },
  {
    from: 'gossip.lan',
    type: 'lan-members.changed',
    to: 'federation-support',
    why: 'whether all servers support federation states',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'federation-support',
    why: 'whether the servers of the primary support federation states',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'retry-join.wan',
    why: 'join again when no server of the primary is alive',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'retry-join.primary-gateways',
    why: 'discover again when no server of the primary is alive',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'wanfed-transport',
    why: 'names of members are parsed with the names of known datacenters',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'primary-announcer',
    why: 'which primary this server and the others announce',
  },
  {
    from: 'primary-announcer',
    type: 'tags.set',
    to: 'gossip.wan',
    why: 'the primary as this datacenter knows it',
  },
  {
    from: 'gossip.wan',
    type: 'wan-members.changed',
    to: 'charter-watch',
    why: 'whether another datacenter announces a newer charter',
  },
  { from: 'raft', type: 'leadership.gained', to: 'charter-watch', why: WHY.charter },
  { from: 'raft', type: 'leadership.lost', to: 'charter-watch', why: WHY.charter },
  {
    from: 'charter-watch',
    type: 'primary.moved',
    to: 'leader-duties',
    why: 'the duties of the new role replace those of the old one',
  },
  {
    from: 'charter-watch',
    type: 'members.exclude',
    to: 'gossip.wan',
    why: 'removed datacenters stay out of the pool',
  },
  {
    from: 'path-watch',
    type: 'paths.changed',
    to: 'links',
    why: 'a link tries a new way at once, and none pings a datacenter that is meant to be apart',
  },
  {
    from: 'links',
    type: 'members.watched',
    to: 'gossip.wan',
    why: 'gossip spares the line of a spoke while a link watches it',
  },
  {
    from: 'path-watch',
    type: 'members.apart',
    to: 'gossip.wan',
    why: 'gossip does not suspect a datacenter that is meant to be apart',
  },
  { from: 'retry-join.lan', type: 'retry-join.exhausted', to: 'agent', why: WHY.exhausted },
  { from: 'retry-join.wan', type: 'retry-join.exhausted', to: 'agent', why: WHY.exhausted },
  {
    from: 'retry-join.primary-gateways',
    type: 'retry-join.exhausted',
    to: 'agent',
    why: WHY.exhausted,
  },
  {
    from: 'proxy-dial',
    type: 'proxy-login.wanted',
    to: 'proxy-login',
    why: 'a login that was lately refused is not sent again, so that its account is not locked',
  },
  {
    from: 'proxy-dial',
    type: 'proxy-login.accepted',
    to: 'proxy-login',
    why: 'the next refusal begins with the shortest pause',
  },
  {
    from: 'proxy-dial',
    type: 'proxy-login.refused',
    to: 'proxy-login',
    why: 'the dials of the process pause',
  },
] as const satisfies readonly RouteShape[];
