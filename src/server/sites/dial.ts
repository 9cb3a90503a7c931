/**
 * Chooses the gateways at which a site tries to reach its hub, and dials them one after the other. If
 * the site's leader reaches none, it dials through one of its followers.
 */

import type { ClientHello } from '../../federation/gateway/client-hello.ts';
import { DOMAIN } from '../../federation/joining/authority.ts';
import { readSeenHub } from '../../federation/lineage/unknown-sites.ts';
import { withProxy } from '../../federation/paths/far-dial.ts';
import { dialFault, type LinkFault, refusalFault } from '../../federation/sites/faults.ts';
import {
  dialHub,
  LinkRefused,
  SITE_ALPN,
  type SiteLinkOffer,
} from '../../federation/sites/handshake.ts';
import { givenAddressIn, type Hub, hubIn, writeHub } from '../../federation/sites/records.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { ByteStream, ProxyLogin, World } from '../../world/world.ts';
import type { Needs } from '../endpoints/deps.ts';
import type { MeshDeps } from './forwarding.ts';
import { forwardByHello } from './forwarding.ts';

/** After so many failed rounds, each round also asks one other datacenter whether it is the hub now. */
const FAILURES_BEFORE_OTHERS = 3;

export interface HubDialDeps extends Needs<'store' | 'raftApply' | 'datacenter' | 'random'> {
  readonly world: Pick<World, 'network' | 'clock' | 'disk' | 'proxies'>;
  readonly proxyLogin: ProxyLogin;
  readonly relays: MeshDeps['relays'];
}

export type HubRelayDeps = Pick<HubDialDeps, 'store' | 'world' | 'proxyLogin'> &
  Pick<MeshDeps, 'failing' | 'logRefusal'>;

/** One round over the gateways of the hub. `failures` counts the rounds that have failed in a row. */
export async function dialRound(
  deps: HubDialDeps,
  failures: number,
  signal: AbortSignal,
): Promise<SiteLinkOffer | LinkFault> {
  const { store, datacenter: site, random } = deps;
  const hub = hubIn(store.view());
  const place = hub?.places.find(({ datacenter }) => datacenter === hub.name);
  if (hub === null || place === undefined) throw new Error(`${site} has no record of its hub`);
  // Sites begin at different gateways, so that all gateways of the hub carry links.
  const first = random.uint32() % Math.max(place.addresses.length, 1);
  const given = givenAddressIn(store.view()) ?? [];
  const addresses = new Set([place.addresses.slice(first), place.addresses, given].flat());
  let fault = dialFault(site, hub.name, 'any address', 'none is known');
  const seen = readSeenHub(store.view(), hub.name);
  const relays = deps.relays();
  const relay = relays[failures % Math.max(relays.length, 1)];
  if (relay !== undefined) addresses.add(relay);
  for (const address of addresses) {
    if (signal.aborted) break;
    try {
      const world = address === relay ? deps.world : withProxy(deps.world, deps.proxyLogin);
      return await dialHub(world, { site, keyPem: hub.keyPem, seen }, place, address);
    } catch (error) {
      if (error instanceof LinkRefused) {
        fault = refusalFault(site, hub.name, error.why);
        break;
      }
      // A follower only closes the connection, so the error of a gateway says more.
      if (address !== relay) fault = dialFault(site, hub.name, address, error);
    }
  }
  if (failures >= FAILURES_BEFORE_OTHERS && !signal.aborted) await askSuccessor(deps, hub);
  return fault;
}

/** Whether this is a site, and the connection a link to its hub. */
export function isForHub(reader: StoreReader, { alpn, serverName }: ClientHello): boolean {
  if (alpn.length !== 1 || alpn[0] !== SITE_ALPN) return false;
  const hub = hubIn(reader);
  return hub !== null && serverName === `server.${hub.name}.${DOMAIN}`;
}

/** Forwards a link for which `isForHub` holds to a gateway of the hub, which checks the caller's key. */
export function relayToHub(
  { store, world, proxyLogin, failing, logRefusal }: HubRelayDeps,
  stream: ByteStream,
): Promise<void> {
  const hub = hubIn(store.view());
  const stored = hub?.places.find(({ datacenter }) => datacenter === hub.name)?.addresses ?? [];
  const direct = [...new Set([stored, givenAddressIn(store.view()) ?? []].flat())];
  return forwardByHello({ ...withProxy(world, proxyLogin), logRefusal }, stream, failing, () => ({
    direct,
    relays: [],
  }));
}

/**
 * Asks one other datacenter of the hub's federation. It admits the link only if the hub was removed,
 * and it has taken its sites. It is then stored as the hub, which begins a new link to it.
 */
async function askSuccessor(deps: HubDialDeps, hub: Hub): Promise<void> {
  const { datacenter: site, random, raftApply } = deps;
  const others = hub.places
    .filter(({ datacenter }) => datacenter !== hub.name)
    .flatMap((place) => place.addresses.map((address) => ({ place, address })));
  const other = others[random.uint32() % Math.max(others.length, 1)];
  if (other === undefined) return;
  const own = { site, keyPem: hub.keyPem };
  // The fault of the hub itself is the one to report, so that of another datacenter is dropped.
  const offer = await dialHub(
    withProxy(deps.world, deps.proxyLogin),
    own,
    other.place,
    other.address,
  ).catch(() => {});
  if (offer === undefined) return;
  offer.refuse('later');
  await writeHub(raftApply, { ...hub, name: other.place.datacenter });
}
