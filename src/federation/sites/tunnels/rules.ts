/**
 * Decides what a connection may do that has come through a tunnel for untrusted sites. This is the
 * boundary of trust at a gateway, as `server/sites/hub-end.ts` is at the leader. Such a connection
 * never gets the gateway's routes, so it reaches no server, and in another datacenter only an export.
 *
 * | It comes from | It may reach |
 * | --- | --- |
 * | a site, at its hub | a service that is exported to that site, or one that a partner or another datacenter exports to it |
 * | a suspended site, at its hub | nothing |
 * | the hub, at a site | a service that is exported to the hub, or to the partner that the hub names |
 * | a sibling: another gateway of this datacenter | a site or the hub, through a tunnel of this gateway |
 */

import { exportedName, findExporter } from '../../../model/peering/peering.ts';
import { datacenterOf } from '../../../wire/tunnel/gateway-id.ts';
import type { ClientHello } from '../../gateway/client-hello.ts';
import { meshName } from '../../gateway/mesh-name.ts';
import type { PeerTargets } from '../../gateway/peer-routes.ts';
import { digestOf } from '../../members/digest.ts';

/** The most gateways of one site that its hub admits. */
const SITE_GATEWAYS_MAX = 8;
/** A call passes at most two gateways of each datacenter on its path. */
const GATEWAYS_IN_PLACE_MAX = 2;
const EXTERNAL = '.external.';
const NOT_EXPORTED = 'it asks for something that is not exported to its caller';
/** A SubjectPublicKeyInfo of P-256, in base64. Other kinds of keys may take long to verify. */
const GATEWAY_KEY = /^MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE[A-Za-z0-9+/]{86}==$/;

/** At a hub, one of its sites. At a site, its hub or a partner. */
export interface LinkedPlace {
  readonly name: string;
  /** The trust domain of its mesh; '' until its peering has brought it. */
  readonly domain: string;
  /** Whether the release at the other end of the link has tunnels. */
  readonly hasTunnels: boolean;
  /** At a hub: the public keys with which the site's gateways may open tunnels. */
  readonly keys: readonly string[];
  /** At a hub: the sites that it may call, because each of the two has asked for the other. */
  readonly partners: readonly string[];
  /** At a hub: the other datacenters that may call it, and that it may call. */
  readonly datacenters?: readonly string[];
  /** At a hub: it may be called, but may call nobody. */
  readonly isSuspended?: boolean;
}

/** What a site's gateways need to dial its hub. */
export interface DialedHub {
  readonly name: string;
  /** The certificate of the hub's CA. */
  readonly authority: string;
  /** The hub's gateways that take tunnels, as `host:port`. */
  readonly addresses: readonly string[];
  /** The public keys of this site's gateways that the hub has admitted. */
  readonly admitted: readonly string[];
  /** When the site's leader has opened its latest link. A new one shows that the line has changed. */
  readonly linkedAtMs: number;
}

/** What the servers have decided about sites, as a gateway gets it from its own server's store. */
export interface SiteRules {
  /** Present at a site. */
  readonly hub?: DialedHub;
  readonly places: readonly LinkedPlace[];
  /** The local addresses of the other gateways of this datacenter that have tunnels for sites. */
  readonly siblings: readonly string[];
}

export const NO_SITE_RULES: SiteRules = { places: [], siblings: [] };

/** The keys in a site's report that its hub admits. */
export function usableKeys(keys: readonly string[]): readonly string[] {
  return [...new Set(keys.slice(0, SITE_GATEWAYS_MAX).filter((key) => GATEWAY_KEY.test(key)))];
}

/** The ID with which the gateway of a site must greet. It cannot take that of another process. */
export function siteGatewayId(site: string, key: string): string {
  return `${site}/${digestOf(key).slice(0, 16)}`;
}

/** The tunnel through which a connection has come. `place` is the name that its other end has proved. */
export interface SiteArrival {
  readonly kind: 'site' | 'hub' | 'sibling';
  readonly place: string;
  readonly visited: readonly string[];
}

export interface SiteCall {
  /** The place of the caller. */
  readonly from: string;
  /** The place of the service; `undefined` if that is this datacenter. */
  readonly to: string | undefined;
  readonly serverName: string;
  readonly visited: readonly string[];
  /** A call passes at most one sibling in a datacenter, so it makes no loop. */
  readonly mayPassSibling: boolean;
  /** If `to` is another datacenter: a name whose route leads to its gateways. */
  readonly routeName?: string;
}

/** The datacenter of a gateway, and what it exports. */
export interface OwnPlace {
  readonly datacenter: string;
  readonly trustDomain: string;
  readonly peerTargets?: PeerTargets | undefined;
}

/** The rules of one moment, sorted for the questions of a gateway. */
export class SiteBoundary {
  readonly rules: SiteRules;
  readonly #own: OwnPlace;
  readonly #byName: ReadonlyMap<string, LinkedPlace>;
  readonly #byDomain: ReadonlyMap<string, LinkedPlace>;

  constructor(rules: SiteRules, own: OwnPlace) {
    this.rules = rules;
    this.#own = own;
    this.#byName = new Map(rules.places.map((one) => [one.name, one]));
    const known = rules.places.filter(({ domain }) => domain !== '');
    this.#byDomain = new Map(known.map((one) => [one.domain.toLowerCase(), one]));
  }

  placeNamed(name: string): LinkedPlace | undefined {
    return this.#byName.get(name);
  }

  /** The place that has the service with this server name, if a link leads there. */
  ownerOf(serverName: string): LinkedPlace | undefined {
    const at = serverName.lastIndexOf(EXTERNAL);
    return at < 0 ? undefined : this.#byDomain.get(serverName.slice(at + EXTERNAL.length));
  }

  /** The place whose tunnels lead to `to`: a site reaches its partners through its hub. */
  nextPlaceTo(to: string): string {
    return this.rules.hub?.name ?? to;
  }

  /** Whether this is a hub, and has admitted the gateway of a site that has this ID. */
  isAdmitted(gateway: string): boolean {
    const site = datacenterOf(gateway);
    const keys = this.rules.hub === undefined ? this.#byName.get(site)?.keys : undefined;
    return keys?.some((key) => siteGatewayId(site, key) === gateway) === true;
  }

  /** Where a connection goes that has come through a tunnel, or why it is refused. */
  judge(arrival: SiteArrival, { serverName, alpn }: ClientHello): SiteCall | string {
    const from = this.#originOf(arrival);
    if (from === undefined) return 'it comes in the name of another';
    if (this.#byName.get(from)?.isSuspended) return 'its site is suspended';
    if (serverName === null || !isOfSidecar(alpn)) {
      return 'it is not the connection of a sidecar';
    }
    const { kind, visited } = arrival;
    const { datacenter, trustDomain, peerTargets } = this.#own;
    const call = { from, serverName, visited, mayPassSibling: kind !== 'sibling' };
    if (kind !== 'sibling' && isExportTo(from, serverName, trustDomain)) {
      const target = peerTargets?.get(serverName);
      const to = target === undefined ? findExporter(serverName) : undefined;
      if (
        to !== undefined &&
        kind === 'site' &&
        this.#byName.get(from)?.datacenters?.includes(to)
      ) {
        const far = { ...call, to, routeName: `any.${meshName(to, trustDomain)}` };
        return this.mayGoOn(far) ? far : NOT_EXPORTED;
      }
      const isExported = target !== undefined && !('addresses' in target);
      const local = { ...call, to: undefined };
      return isExported && this.mayGoOn(local) ? local : NOT_EXPORTED;
    }
    const owner = kind === 'hub' ? undefined : this.ownerOf(serverName);
    if (owner === undefined) return NOT_EXPORTED;
    const isOwnCall = kind === 'sibling' && from === datacenter;
    const isOfPartner =
      this.#arePartners(from, owner.name) && isExportTo(from, serverName, owner.domain);
    return isOwnCall || isOfPartner ? { ...call, to: owner.name } : NOT_EXPORTED;
  }

  /** The call that the servers bring through a link, if the name is that of an export to such a place. */
  findLinkCall(serverName: string): SiteCall | undefined {
    const from = serverName.slice(0, serverName.lastIndexOf(EXTERNAL)).split('.').at(-1) ?? '';
    if (!this.#byName.has(from) || !isExportTo(from, serverName, this.#own.trustDomain))
      return undefined;
    return { from, to: undefined, serverName, visited: [], mayPassSibling: false };
  }

  /**
   * At a hub: the call of another datacenter to a site. Gateways prove nothing to each other, so the name
   * alone says where it comes from. The site's sidecar checks the caller.
   */
  findCallToSite({ serverName, alpn }: ClientHello): SiteCall | undefined {
    const site = serverName === null ? undefined : this.ownerOf(serverName);
    if (serverName === null || site === undefined || !isOfSidecar(alpn)) return undefined;
    const from = site.datacenters?.find((one) => isExportTo(one, serverName, site.domain));
    if (from === undefined) return undefined;
    return { from, to: site.name, serverName, visited: [`${from}/gateway`], mayPassSibling: true };
  }

  /** Whether an open call is still allowed. It goes on while the exports are being read again. */
  mayGoOn({ from, to, serverName }: SiteCall): boolean {
    const { datacenter, peerTargets } = this.#own;
    if (this.#byName.get(from)?.isSuspended) return false;
    if (to !== undefined)
      return from === datacenter ? this.#byName.has(to) : this.#arePartners(from, to);
    return this.#byName.has(from) && peerTargets?.has(serverName) !== false;
  }

  /** Whether this hub passes on the calls of one place to another. One of the two may be a datacenter. */
  #arePartners(from: string, to: string): boolean {
    const caller = this.#byName.get(from);
    if (caller === undefined) return this.#byName.get(to)?.datacenters?.includes(from) === true;
    return caller.partners.includes(to) || caller.datacenters?.includes(to) === true;
  }

  /** The place in which a connection has begun, as far as its sender may claim that. */
  #originOf({ kind, place, visited }: SiteArrival): string | undefined {
    const places = visited.map(datacenterOf);
    if (kind !== 'site') return places[0];
    const isOwn = places.length <= GATEWAYS_IN_PLACE_MAX && places.every((one) => one === place);
    return isOwn && place !== this.#own.datacenter ? place : undefined;
  }
}

/** A sidecar's connection names none of the protocols of servers and gateways. */
function isOfSidecar(alpn: readonly string[]): boolean {
  return !alpn.some((one) => /^(mobius|consul)/.test(one));
}

function isExportTo(caller: string, serverName: string, trustDomain: string): boolean {
  const suffix = exportedName('', caller, trustDomain).toLowerCase();
  return trustDomain !== '' && serverName.endsWith(suffix);
}
