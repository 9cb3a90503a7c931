/**
 * A site's end of its link. The site trusts its hub, and carries out the calls of the hub's operators
 * with a token of its own. It does not trust other sites: they get a peering, and what is exported.
 */

import { GLOBAL_MANAGEMENT_ID } from '../../acl/builtin.ts';
import { isExpired } from '../../acl/expiry.ts';
import { sameValue } from '../../base/same-value.ts';
import { HOUR_MS, NS_PER_MS, SECOND_MS } from '../../base/time.ts';
import { isAuthorityOf } from '../../federation/joining/authority.ts';
import { ANY_SITE, listCalledSites } from '../../federation/sites/called-sites.ts';
import { callsToPeers } from '../../federation/sites/calls.ts';
import { CLAIMS_MAX, LINK_CALLS_MAX } from '../../federation/sites/claims.ts';
import { listOffers, listReportedPorts } from '../../federation/sites/fleet.ts';
import type { SiteLink, StreamKind } from '../../federation/sites/link.ts';
import {
  DATACENTER_MARK,
  givenAddressIn,
  type Hub,
  hubIn,
  isLinked,
  writeHub,
} from '../../federation/sites/records.ts';
import { listGatewayKeys, storeHubGateways } from '../../federation/sites/tunnels/stored.ts';
import { ACLToken } from '../../model/acl/acl.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { ALL_SERVICES, declaredPort, REACH_PEER_META } from '../../model/catalog/own-sidecar.ts';
import { HubNews, type LinkDetails, SiteReport } from '../../model/federation/site.ts';
import { OPERATOR_OWN_STATUS } from '../../rpc/methods/federation-status.ts';
import { LINEAGE_COMPARE } from '../../rpc/methods/lineage.ts';
import { SITE_REPORT } from '../../rpc/methods/sites.ts';
import { serveConversation } from '../../rpc/server/conversation.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { consumersOf, exportedNames } from '../../state/store/read/exports.ts';
import { peeringByName } from '../../state/store/read/peering.ts';
import { compoundKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { decode, encode } from '../../wire/msgpack/schema.ts';
import { turnAway } from '../../world/join.ts';
import type { ByteStream } from '../../world/world.ts';
import { newToken, storedToken } from '../endpoints/acl/tokens.ts';
import { learnRemovedSites } from '../withdrawals/grants/removed-sites.ts';
import { type EndDeps, PeeringStreams, type SiteLinkServer } from './end.ts';
import { passToGateway } from './link-calls/exports.ts';
import { OwnProblems } from './own-problems.ts';
import { linkedPeering } from './peerings.ts';

const REPORT_LIMIT_MS = 15 * SECOND_MS;
/** The token for the hub's operators is replaced after one hour, and expires after two. */
const TOKEN_USE_MS = HOUR_MS;

/** What happens on the link, for the chart `site-reports`. */
export interface SiteEndListener {
  /** The hub has sent its details. */
  heard?(details: LinkDetails): void;
  /** The hub has asked for a report. */
  asked?(): void;
  /** The stream of a peering has ended, or could not be opened. */
  streamEnded?(peer: string, ageMs: number): void;
}

export class SiteEnd implements SiteLinkServer {
  /** Whether the hub has asked for a report since the last one began. */
  #isAsked = false;
  readonly #deps: EndDeps;
  readonly #hub: string;
  readonly #peerings: PeeringStreams;
  readonly #problems: OwnProblems;
  #token: { readonly secret: Promise<string>; readonly atMs: number } | undefined;

  readonly #listener: SiteEndListener;
  /** The last details that the hub has certainly got. */
  #sent: LinkDetails | undefined;
  /** All that went into the last report that was answered, and the answer for as long as it is not stored. */
  #settled: { readonly state: unknown; unstored?: HubNews | undefined } | undefined;
  /** The address through which this link was dialed. */
  readonly #address: string;
  readonly #openedAtMs: number;

  constructor(deps: EndDeps, hub: string, address: string, listener: SiteEndListener = {}) {
    this.#listener = listener;
    this.#deps = deps;
    this.#hub = hub;
    this.#address = address;
    this.#openedAtMs = Math.floor(deps.clock.now());
    this.#peerings = new PeeringStreams(deps, address, listener.streamEnded);
    this.#problems = new OwnProblems(deps, hub);
  }

  opened(stream: ByteStream, kind: StreamKind, party: string | undefined): void {
    const deps = this.#deps;
    const peer = party ?? this.#hub;
    if (kind === 'calls' && party === undefined) this.#converse(stream);
    else if (kind === 'peering') this.#peerings.take(stream, peer);
    else if (kind === 'mesh' && linkedPeering(deps.store.view(), peer)) {
      void passToGateway(deps, stream, peer);
    } else turnAway(stream);
    if (kind !== 'news' || party !== undefined) return;
    this.#isAsked = true;
    this.#listener.asked?.();
  }

  /** Opens the streams of peerings that have none, except for those of the `paused` peers. */
  openPeerings(link: SiteLink, paused: readonly string[] = []): void {
    const { store, datacenter } = this.#deps;
    for (const peer of listDialedPeers(store.view(), datacenter)) {
      if (this.#peerings.has(peer) || paused.includes(peer)) continue;
      const stream = link.open('peering', peer === this.#hub ? undefined : peer);
      if (stream instanceof Error || !this.#peerings.take(stream, peer))
        this.#listener.streamEnded?.(peer, 0);
    }
  }

  /**
   * Tells the hub how this site is, and stores the addresses, authorities and partners of the answer. It
   * sends nothing if the hub knows all that and has not asked.
   */
  async report(link: SiteLink, Wanted: readonly string[], signal: AbortSignal): Promise<void> {
    const { store, forwarder } = this.#deps;
    if (this.#isAsked) this.#settled = undefined;
    this.#isAsked = false;
    const { Status } = await forwarder.call(OPERATOR_OWN_STATUS, DCSpecificRequest.zero(), signal);
    const lasting = await this.#problems.lasting(signal);
    const details = {
      Problems: lasting
        .slice(0, CLAIMS_MAX)
        .map(({ Kind, Key, Health, Fields }) => ({ Kind, Key, Health, Fields })),
      Calls: callsToPeers(store.view(), this.#deps.links()).slice(0, LINK_CALLS_MAX),
      Summary: {
        Ports: listReportedPorts(store.view()),
        Offers: link.protocol < 2 ? [] : listOffers(store.view()),
        ...this.#problems.columns,
      },
      Gateways: { Keys: listGatewayKeys(store.view()) },
    };
    const said = {
      Servers: Status.Datacenters[0]?.Servers.length ?? 0,
      Problems: [],
      Wanted,
      Known: hubIn(store.view())?.partners.map(({ key }) => key) ?? [],
      IsQuiet: true,
    };
    const view = store.view();
    const state = [said, details, hubIn(view), givenAddressIn(view), view.restores];
    const settled = this.#settled;
    if (settled && sameValue(state, settled.state)) {
      // While the disk is full, only the write is repeated, and not the report.
      if (settled.unstored) await this.#storeNews(link, settled.unstored, details.Gateways.Keys);
      settled.unstored = undefined;
      return;
    }
    // Until the answer has come, it is not known what the hub has.
    this.#settled = undefined;
    const Details = sameValue(details, this.#sent) ? null : details;
    this.#sent = undefined;
    const report = encode(SiteReport, { Details, ...said });
    const answer = await link.call(SITE_REPORT.name, report, {
      signal,
      timeoutMs: REPORT_LIMIT_MS,
    });
    const news = decode(HubNews, answer);
    this.#sent = details;
    if (news.Details) this.#listener.heard?.(news.Details);
    if (signal.aborted) return;
    this.#settled = { state, unstored: news };
    link.allowRest();
    await this.#storeNews(link, news, details.Gateways.Keys);
    if (this.#settled) this.#settled.unstored = undefined;
  }

  async #storeNews(link: SiteLink, news: HubNews, admitted: readonly string[]): Promise<void> {
    const { store, raftApply } = this.#deps;
    if (hubIn(store.view())?.name !== this.#hub) return;
    // This comes first, since a partner in the same news may be a new site of a removed name.
    await learnRemovedSites(this.#deps, this.#hub, news.Removed);
    const before = hubIn(store.view());
    if (before === null) return;
    const hub = withNews(before, news, link.protocol);
    if (!sameValue(hub, before)) await writeHub(raftApply, hub);
    if (news.Tunnels === null) return;
    // An address that an operator has given may be the only one through which the hub can be reached.
    const given = this.#address === givenAddressIn(store.view()) ? [this.#address] : [];
    await storeHubGateways(this.#deps, {
      hub: this.#hub,
      addresses: [...new Set([...news.Tunnels.Addresses, ...given])],
      admitted,
      linkedAtMs: this.#openedAtMs,
    });
  }

  #converse(stream: ByteStream): void {
    const { registry, clock, forwarder } = this.#deps;
    serveConversation(stream, {
      ...{ registry, clock },
      dispatch: async (served, request, origin) => {
        // The hub asks this at intervals, and an idle site must not write tokens for that.
        if (served.method.name === LINEAGE_COMPARE.name)
          return forwarder.dispatch(served, request, origin);
        const Token = await this.#operatorToken();
        return forwarder.dispatch(served, { ...(request as object), Token }, origin);
      },
    });
  }

  /** The token is made for the first call of an operator, so that an idle site writes nothing. */
  async #operatorToken(): Promise<string> {
    const { store, clock } = this.#deps;
    const known = this.#token;
    // A token that could not be written is made again; that call has reported the failure.
    const secret = await known?.secret.catch(() => undefined);
    const isFresh = known !== undefined && clock.monotonic() - known.atMs < TOKEN_USE_MS;
    const stored = secret ? tokenBySecret(store.view(), secret).result : null;
    // It expires by the wall clock, which also runs while the host is suspended.
    if (secret && isFresh && stored !== null && !isExpired(stored, clock)) return secret;
    if (this.#token === undefined || this.#token === known) {
      const content = ACLToken.of({
        Description: `Operators of the hub ${this.#hub}`,
        Policies: [{ ID: GLOBAL_MANAGEMENT_ID, Name: '' }],
        ExpirationTTL: 2 * TOKEN_USE_MS * NS_PER_MS,
      });
      const made = storedToken(this.#deps, newToken(this.#deps, store.view(), content));
      this.#token = { secret: made.then(({ SecretID }) => SecretID), atMs: clock.monotonic() };
    }
    return this.#token.secret;
  }
}

/** The peers whose streams this site opens: its hub, other datacenters, and the sites with later names than its own. */
export function listDialedPeers(reader: StoreReader, site: string): readonly string[] {
  const hub = hubIn(reader);
  if (hub === null) return [];
  const partners = hub.partners.flatMap(({ name, key }) =>
    key === DATACENTER_MARK || site < name ? name : [],
  );
  return [hub.name, ...partners].filter((peer) => linkedPeering(reader, peer));
}

/** The names to which this site exports, or that `reach` leads to, and that may be other sites. */
export function wantedSitesIn(reader: StoreReader): readonly string[] {
  const hub = hubIn(reader)?.name;
  const names = new Set(
    exportedNames(reader).result.flatMap((one) => [...consumersOf(reader, one)]),
  );
  for (const { service } of reader.rows(servicesTable.by.kind, compoundKey('', ''))) {
    const peer = service.Meta?.[REACH_PEER_META];
    if (peer) names.add(peer);
    if (declaredPort(service)?.service === ALL_SERVICES) names.add(ANY_SITE);
  }
  for (const { name } of listCalledSites(reader)) names.add(name);
  const isOtherPeer = (name: string): boolean => {
    const peering = peeringByName(reader, name);
    return peering !== undefined && !isLinked(peering);
  };
  return [...names].filter((name) => name !== hub && !isOtherPeer(name)).sort();
}

function withNews(hub: Hub, { Places, Partners, RestoredAtMs }: HubNews, protocol: number): Hub {
  const places = Places.filter((one) => isAuthorityOf(one.Datacenter, one.Authority)).map(
    (one) => ({
      datacenter: one.Datacenter,
      addresses: one.Addresses,
      authority: one.Authority,
    }),
  );
  // A hub that has just started may not list its gateways yet. What worked for this link then stays.
  const hasHub = places.some(({ datacenter }) => datacenter === hub.name);
  const partners = Partners.map(({ Name: name, Key: key, Domain: domain }) =>
    protocol < 2 || key === DATACENTER_MARK ? { name, key } : { name, key, domain },
  );
  return {
    ...hub,
    places: hasHub ? places : hub.places,
    partners,
    ...(RestoredAtMs > 0 && { restoredAtMs: RestoredAtMs }),
  };
}
