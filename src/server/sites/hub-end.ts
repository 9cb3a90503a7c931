/**
 * Serves the streams that a site opens at its hub. This is the boundary of trust: a site gets what is
 * listed here, under the name that it has proved, and nothing else. At a gateway, the boundary is
 * `federation/sites/tunnels/rules.ts`.
 *
 * | Stream | What the site can do with it |
 * | --- | --- |
 * | `calls` | report its status and its gateways, and call the methods that are marked `forSites`; no token counts |
 * | `peering` | export its own services, and import those that are exported to it |
 * | `mesh` | connect to the sidecar of a service that is exported to it. A suspended site gets no such stream. |
 * | either of the last two, for another site | the same there, if each of the two wants the other |
 * | `peering`, for another datacenter | the same there, if the shape lets the two talk. Only gateways carry their calls. |
 */

import { sameValue } from '../../base/same-value.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { FEDERATION_META, wanAddress } from '../../federation/gateway-addresses.ts';
import { trustedAuthorities } from '../../federation/joining/access.ts';
import { nameViolation } from '../../federation/joining/invitation.ts';
import { findLastRestoreMs } from '../../federation/members/records.ts';
import { listAnnouncedFormers } from '../../federation/moves/former-addresses.ts';
import { dialsOut } from '../../federation/paths/marks.ts';
import { shapeAmong } from '../../federation/paths/stored.ts';
import { sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { presentAuthority } from '../../federation/secrets/succession.ts';
import { ANY_SITE, wantEachOther } from '../../federation/sites/called-sites.ts';
import { callsForSite } from '../../federation/sites/calls.ts';
import { checkedDetails, wordedClaim } from '../../federation/sites/claims.ts';
import { LINK_LIMITS, RELAYED } from '../../federation/sites/limits.ts';
import type { StreamKind } from '../../federation/sites/link.ts';
import { onlyDialsOut } from '../../federation/sites/places.ts';
import {
  DATACENTER_MARK,
  markOf,
  readSiteDomain,
  type Site,
  siteNamed,
  sitesIn,
} from '../../federation/sites/records.ts';
import { isSuspended, watchSuspension } from '../../federation/sites/suspensions.ts';
import { admitGateways, listTunnelAddresses } from '../../federation/sites/tunnels/stored.ts';
import type { SiteLinkEnd, SiteLinksView } from '../../federation/sites/view.ts';
import { readLedger } from '../../federation/withdrawals/ledger.ts';
import { TOLD_TO_PROTOCOL_1 } from '../../model/cluster/protocol.ts';
import { areApart, SHAPE_KIND } from '../../model/federation/shape.ts';
import { HubNews, type LinkDetails, type SiteReport } from '../../model/federation/site.ts';
import { RpcError, serve } from '../../rpc/method.ts';
import { SITE_REPORT } from '../../rpc/methods/sites.ts';
import { serveConversation } from '../../rpc/server/conversation.ts';
import { RpcRegistry } from '../../rpc/server/registry.ts';
import { RequestRoom } from '../../rpc/server/request-room.ts';
import { peeringByName } from '../../state/store/read/peering.ts';
import { configEntries, federationState } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { turnAway } from '../../world/join.ts';
import { pause } from '../../world/pause.ts';
import { sharedWait } from '../../world/shared-wait.ts';
import { type BucketRules, fullBucket, takeToken } from '../../world/token-bucket.ts';
import type { ByteStream } from '../../world/world.ts';
import { excerpt } from '../peering/faults.ts';
import { type EndDeps, PeeringStreams, type SiteLinkServer } from './end.ts';
import { openFarStream } from './far-streams.ts';
import { passToGateway } from './link-calls/exports.ts';

/** Further calls wait, so that one site cannot take the leader's time. */
const CALLS: BucketRules = { rate: 50, burst: 200 };
/** A report reads the certificates of the federation, and may wake other sites. */
const REPORTS: BucketRules = { rate: 1, burst: 10 };
/** The memory for the decoded requests of one site. */
const ROOM_BYTES = 8 * 1024 * 1024;
/** The bytes of requests that have arrived only in part, or wait for their turn. */
const PARTIAL_BYTES_MAX = 8 * 1024 * 1024;
/** The first report of a site overtakes its roots, and waits so long for them. */
const DOMAIN_MS = 5 * SECOND_MS;
const PROBLEMS_MAX = 3;
const WANTED_MAX = 256;
/** A site that accepts any other can have all sites of its hub as partners. */
const KNOWN_MAX = 1_000;
const PLACES_MAX = 8;
const ADDRESSES_MAX = 16;

type Asking = Pick<SiteReport, 'Wanted' | 'Known'>;

interface HubState {
  readonly reader: StoreReader;
  readonly links: SiteLinksView;
  readonly hub: string;
}

export class HubEnd implements SiteLinkServer {
  readonly #deps: EndDeps;
  /** For `mesh` streams, which end with a suspension. */
  readonly #callDeps: EndDeps;
  readonly #site: string;
  readonly #key: string;
  readonly #registry: RpcRegistry;
  readonly #room = new RequestRoom(ROOM_BYTES);
  readonly #peerings: PeeringStreams;
  /** The open streams to each other site. */
  readonly #relaying = new Map<string, number>();
  #conversations = 0;
  #partialBytes = 0;
  /** A call goes on when the site resets its stream, so calls are counted by themselves. */
  #working = 0;
  #calls = fullBucket(CALLS);
  #reports = fullBucket(REPORTS);
  #relays = fullBucket(RELAYED);
  /** The last that the site has sent, and the last that it was sent since. */
  #details: { readonly ofSite: LinkDetails; ofHub?: LinkDetails } | undefined;
  /** The last report of a quiet site, and all that the answer to it was made from. */
  #answered: { readonly asking: Asking; readonly news: unknown } | undefined;

  constructor(
    deps: EndDeps,
    { name: site, key }: Pick<Site, 'name' | 'key'>,
    address: string,
    reported: (told: SiteReport) => void,
  ) {
    this.#deps = deps;
    this.#callDeps = { ...deps, network: untilSuspended(deps, site) };
    this.#site = site;
    this.#key = key;
    this.#peerings = new PeeringStreams(deps, address);
    const awaitsRoots = (): boolean =>
      peeringByName(deps.store.view(), site) !== undefined &&
      readSiteDomain(deps.store.view(), { name: site, key }) === '';
    const untilRoots = sharedWait(deps.clock, () => !awaitsRoots(), DOMAIN_MS);
    const report = serve(SITE_REPORT, async (sent) => {
      const { bucket } = takeToken(this.#reports, REPORTS, deps.clock.monotonic());
      if (bucket.tokens < 0) throw new RpcError('the site reports too often');
      this.#reports = bucket;
      // Partners that learn of a site without its trust domain refuse it until their next news.
      if (sent.Wanted.length > 0 && awaitsRoots()) await untilRoots();
      if (sent.Details) this.#details = { ofSite: checkedDetails(site, sent.Details) };
      const told = cutToSize(sent, this.#details?.ofSite ?? null);
      const asking = { Wanted: told.Wanted, Known: sent.Known.slice(0, KNOWN_MAX).map(excerpt) };
      const news = this.#readNews(deps.store.view(), asking);
      const { Places, Partners, RestoredAtMs, Tunnels, Removed } = news;
      wakePartners(deps, site, Partners);
      this.#answered = told.IsQuiet ? { asking, news } : undefined;
      reported(told);
      const keys = told.Details?.Gateways?.Keys;
      if (told.Details)
        await admitGateways(
          deps,
          { name: site, key },
          keys,
          told.Wanted,
          listDatacenters(Partners),
        );
      return HubNews.of({
        ...{ Places, Partners, RestoredAtMs, Tunnels, Removed },
        ...(told.Details === null && TOLD_TO_PROTOCOL_1.news),
        Details: this.#unlessSent(news.Details),
      });
    });
    this.#registry = new RpcRegistry([report, ...deps.registry.forSites()]);
  }

  opened(stream: ByteStream, kind: StreamKind, party: string | undefined): void {
    const [deps, site] = [this.#deps, this.#site];
    if (kind === 'mesh' && isSuspended(deps.store.view(), site)) {
      deps.logRefusal(`${site} makes a call, but it is suspended`);
      turnAway(stream);
    } else if (party !== undefined) this.#relay(stream, kind, party);
    else if (kind === 'mesh') void passToGateway(this.#callDeps, stream, site);
    else if (kind === 'peering') this.#peerings.take(stream, site);
    else if (kind === 'calls' && this.#conversations < 2 * LINK_LIMITS.calls)
      this.#converse(stream);
    else turnAway(stream);
  }

  /**
   * Whether the site is quiet, and would get another answer if it reported now. That depends on what
   * this reads from `reader`, and on the reports of the sites that this one has asked for.
   */
  hasNews(reader: StoreReader): boolean {
    const last = this.#answered;
    return last !== undefined && !sameValue(last.news, this.#readNews(reader, last.asking));
  }

  #readNews(reader: StoreReader, { Wanted, Known }: Asking) {
    const { store, links, datacenter: hub, byDefault, wanAddress } = this.#deps;
    const ofSite = this.#details?.ofSite;
    const state = { reader, links: links(), hub };
    const Partners = [
      ...findPartners(state, this.#site, Wanted, Known),
      ...findDatacenters(state, this.#site, Wanted),
    ];
    const Calls =
      ofSite &&
      callsForSite(
        { reader, links: links(), hub, byDefault },
        { name: this.#site, calls: ofSite.Calls },
        Partners.map(({ Name }) => Name),
      );
    return {
      Places: placesIn(reader, hub, wanAddress()),
      Partners,
      RestoredAtMs: findLastRestoreMs(reader, hub),
      Removed: readLedger(reader, 'site').result.map(({ Name, AtMs }) => ({ Name, AtMs })),
      Details: Calls ? { Problems: [], Calls, Summary: null, Gateways: null } : null,
      Tunnels: ofSite?.Gateways ? { Addresses: listTunnelAddresses(reader, wanAddress()) } : null,
      // A restored snapshot may lack the admission of the site's gateways, which a report renews.
      restores: store.view().restores,
    };
  }

  /** A site that may have missed an answer sends its own details again, and so gets these again. */
  #unlessSent(details: LinkDetails | null): LinkDetails | null {
    if (!details || !this.#details || sameValue(details, this.#details.ofHub)) return null;
    this.#details.ofHub = details;
    return details;
  }

  #relay(stream: ByteStream, kind: StreamKind, party: string): void {
    const { clock, network } = kind === 'mesh' ? this.#callDeps : this.#deps;
    const { bucket } = takeToken(this.#relays, RELAYED, clock.monotonic());
    const hasRoom = bucket.tokens >= 0 && (this.#relaying.get(party) ?? 0) < RELAYED.burst;
    const far = hasRoom ? this.#relayed(kind, party) : undefined;
    if (far === undefined || far instanceof Error) {
      const why = hasRoom ? 'that site is offline or not its partner' : 'it opens too many';
      if (kind === 'mesh') this.#deps.logRefusal(`${this.#site} calls another site, but ${why}`);
      turnAway(stream);
      return;
    }
    const count = (more: number): void =>
      void this.#relaying.set(party, (this.#relaying.get(party) ?? 0) + more);
    this.#relays = bucket;
    count(1);
    const closed = (): void => count(-1);
    network.join(stream, far, { forward: () => {}, backward: () => {}, closed });
  }

  #relayed(kind: StreamKind, party: string): ByteStream | Error {
    const [links, reader] = [this.#deps.links(), this.#deps.store.view()];
    const link = links.get(party)?.link;
    const wanted = links.get(this.#site)?.told?.Wanted ?? [];
    const datacenters = findDatacenters(
      { reader, links, hub: this.#deps.datacenter },
      this.#site,
      wanted,
    );
    // A new stream replaces the one before, which may not have closed yet.
    if (
      kind === 'peering' &&
      datacenters.some(({ Name }) => Name === party) &&
      (this.#relaying.get(party) ?? 0) < 2
    ) {
      return openFarStream(this.#deps, { name: this.#site, key: this.#key }, party);
    }
    const isAllowed = arePartners({ reader, links }, { name: this.#site, wanted }, party);
    if (!isAllowed || !link || link.isSilent || (kind !== 'mesh' && kind !== 'peering')) {
      return new Error(`no link leads to ${party}`);
    }
    return link.open(kind, this.#site);
  }

  #converse(stream: ByteStream): void {
    const { clock } = this.#deps;
    this.#conversations += 1;
    serveConversation(stream, {
      registry: this.#registry,
      clock,
      site: this.#site,
      room: this.#room,
      bodyBytesMax: LINK_LIMITS.requestBytes,
      held: (delta) => {
        this.#partialBytes += delta;
        if (delta > 0 && this.#partialBytes > PARTIAL_BYTES_MAX) stream.reset();
      },
      inTurn: () => {
        const { bucket, waitMs } = takeToken(this.#calls, CALLS, clock.monotonic());
        // Without this limit, a site that resets its waiting calls would pile them up without end.
        if (bucket.tokens < -LINK_LIMITS.calls) return false;
        this.#calls = bucket;
        return bucket.tokens >= 0 || pause(clock, waitMs).then(() => true);
      },
      dispatch: async ({ handle }, request, { remote, signal }) => {
        if (this.#working >= 2 * LINK_LIMITS.calls)
          throw new RpcError('the site has too many calls in progress');
        this.#working += 1;
        try {
          return await handle(request, { remote, signal, site: this.#site });
        } finally {
          this.#working -= 1;
        }
      },
      over: () => {
        this.#conversations -= 1;
      },
    });
  }
}

/** The network, whose joined streams are reset when the site is suspended. A resumed call outlasts its link, so each has its own watch. */
function untilSuspended({ network, store }: EndDeps, site: string): EndDeps['network'] {
  return {
    connectTcp: (options) => network.connectTcp(options),
    join(near, far, counts) {
      const unwatch = watchSuspension(store, site, () => near.reset());
      const closed: typeof counts.closed = (...how) => {
        unwatch();
        counts.closed(...how);
      };
      return network.join(near, far, { ...counts, closed });
    },
  };
}

/** `Problems` of the result has the critical ones, as the hub has worded them. */
function cutToSize(
  { Servers, Wanted, IsQuiet }: SiteReport,
  Details: LinkDetails | null,
): SiteReport {
  const critical = Details?.Problems.filter(({ Health }) => Health === 'critical');
  const Problems = critical?.map((one) => wordedClaim(one).cause) ?? [];
  const names = Wanted.slice(0, WANTED_MAX).filter(
    (name) => name === ANY_SITE || !nameViolation('datacenter', name),
  );
  return {
    Servers: Math.min(Servers, 99),
    Problems: Problems.slice(0, PROBLEMS_MAX).map((text) => printable(excerpt(text))),
    Wanted: [...new Set(names.map(excerpt))],
    Known: [],
    Details,
    IsQuiet,
  };
}

/** Whether each of the two has asked for the other, and the shape of the federation lets them talk. */
function arePartners(
  { reader, links }: Omit<HubState, 'hub'>,
  site: { readonly name: string; readonly wanted: readonly string[] },
  other: string,
): boolean {
  if (!wantEachOther(site, { name: other, wanted: links.get(other)?.told?.Wanted ?? [] }))
    return false;
  return !areApart(shapeAmong(configEntries(reader, SHAPE_KIND).result), site.name, other);
}

/**
 * A site that is offline cannot say what it wants, so it stays a partner of those that had it. Others do
 * not learn that it exists.
 */
function findPartners(
  state: HubState,
  site: string,
  wanted: readonly string[],
  known: readonly string[],
): HubNews['Partners'] {
  const { reader, links, hub } = state;
  const had = new Set(known);
  const asked = wanted.includes(ANY_SITE) ? sitesIn(reader).map(({ name }) => name) : wanted;
  return asked.flatMap((Name) => {
    const other = siteNamed(reader, Name);
    if (other === undefined || other.removed || other.hub !== hub) return [];
    const Key = markOf(other.key);
    const isPartner = links.get(Name)?.told
      ? arePartners(state, { name: site, wanted }, Name)
      : had.has(Key);
    if (!isPartner) return [];
    return {
      Name,
      Key,
      Domain: links.get(site)?.link?.protocol === 1 ? '' : readSiteDomain(reader, other),
    };
  });
}

/**
 * The other datacenters with which a site gets a peering. One that takes any partner gets all but the spokes,
 * whose lines would pay for it. A site of protocol 1 would refuse their roots.
 */
function findDatacenters(
  { reader, links, hub }: HubState,
  site: string,
  wanted: readonly string[],
): HubNews['Partners'] {
  if (wanted.length === 0 || links.get(site)?.link?.protocol === 1) return [];
  const shape = shapeAmong(configEntries(reader, SHAPE_KIND).result);
  const isWanted = (name: string): boolean =>
    wanted.includes(name) || (wanted.includes(ANY_SITE) && !onlyDialsOut(reader, name));
  return [...trustedAuthorities(reader, hub).keys()]
    .filter(
      (name) =>
        name !== hub &&
        isWanted(name) &&
        !areApart(shape, site, name) &&
        !areApart(shape, hub, name),
    )
    .map((Name) => ({ Name, Key: DATACENTER_MARK, Domain: '' }));
}

function listDatacenters(partners: HubNews['Partners']): readonly string[] {
  return partners.flatMap(({ Name, Key }) => (Key === DATACENTER_MARK ? Name : []));
}

/** Wakes the sites that have waited for this one to ask for them. */
function wakePartners({ links }: EndDeps, site: string, partners: HubNews['Partners']): void {
  const before = links().get(site)?.told?.Wanted ?? [];
  for (const { Name: name } of partners) {
    const wanted = links().get(name)?.told?.Wanted ?? [];
    if (!wantEachOther({ name: site, wanted: before }, { name, wanted }))
      askForReport(links().get(name));
  }
}

/** Makes a site report at once, so that it gets what is new. One without a link reports when it has one. */
export function askForReport(end: Pick<SiteLinkEnd, 'link'> | undefined): void {
  const news = end?.link?.open('news');
  if (news && !(news instanceof Error)) turnAway(news);
}

/** The datacenters that a site may dial: this one first, then the primary, then others. */
export function placesIn(reader: StoreReader, own: string, ownAddress: string): HubNews['Places'] {
  const facts = sharedSecretsIn(reader);
  const primary = charterIn(reader).Moves.at(-1)?.To;
  const rank = (name: string): number => 2 * Number(name === own) + Number(name === primary);
  return [...trustedAuthorities(reader, own)]
    .sort(([a], [b]) => rank(b) - rank(a))
    .map(([Datacenter, certPem]) => {
      // Gateways that are down stay in the list, so that a site stores a new one only if they move.
      const stored = (federationState(reader, Datacenter).result?.MeshGateways ?? [])
        .filter(({ Service }) => Service?.Meta?.[FEDERATION_META] === '1' && !dialsOut(Service))
        .map(wanAddress);
      const more = Datacenter === own ? [ownAddress, ...listAnnouncedFormers(reader)] : [];
      const all = new Set([...stored, ...more]);
      const Addresses = [...all].filter(Boolean).sort().slice(0, ADDRESSES_MAX);
      return { Datacenter, Addresses, certPem };
    })
    .filter(({ Addresses }) => Addresses.length > 0)
    .slice(0, PLACES_MAX)
    .map(({ certPem, ...place }) => ({ ...place, Authority: presentAuthority(facts, certPem) }));
}
