/**
 * Takes the connections to the server port that concern sites: the link that a site dials, and the
 * calls of local sidecars that no tunnel carries (`link-calls/`). Only the leader has links, so a follower
 * passes both kinds on to it unread. A follower also relays for a leader that cannot reach a local
 * gateway, or at a site the hub.
 */

import { FairShare } from '../../base/fair-share.ts';
import type { ClientHello } from '../../federation/gateway/client-hello.ts';
import { UnknownSites, type UnknownSitesDeps } from '../../federation/lineage/unknown-sites.ts';
import {
  AcceptedOffer,
  challenge,
  HANDSHAKE_MS,
  SITE_ALPN,
  type SiteLinkOffer,
} from '../../federation/sites/handshake.ts';
import { STRANGERS_MAX } from '../../federation/sites/limits.ts';
import { siteNamed } from '../../federation/sites/records.ts';
import type { SiteLinksView } from '../../federation/sites/view.ts';
import type { Warning } from '../../federation/status/warnings.ts';
import type { TlsConfigurator } from '../../wire/tls/configurator.ts';
import type { ByteStream, Network } from '../../world/world.ts';
import type { ReadDeps } from '../endpoints/deps.ts';
import { type HubRelayDeps, isForHub, relayToHub } from './dial.ts';
import { connectTo, type MeshDeps, splice } from './forwarding.ts';
import { isForLinkedExport, relayToGateway } from './link-calls/exports.ts';
import { linkedOwnerOf, openCall } from './link-calls/imports.ts';

export interface SitePortDeps
  extends ReadDeps,
    MeshDeps,
    Pick<HubRelayDeps, 'world' | 'proxyLogin'> {
  readonly network: MeshDeps['network'] & Pick<Network, 'tlsServer'>;
  readonly tls: Pick<TlsConfigurator, 'incomingInsecure'>;
  readonly listServers: UnknownSitesDeps['listServers'];
  readonly links: () => SiteLinksView;
  /** Called with the connection of a site of this hub that has proved its key. */
  readonly proven: (site: string, key: string, offer: SiteLinkOffer) => void;
}

export interface SitePort {
  /** The warning about callers that claim to be sites which this hub does not know. */
  listWarnings(): readonly Warning[];
  takes(hello: ClientHello): boolean;
  /** Takes over a connection whose ClientHello is still unread. Rejects if its handshake fails. */
  serve(connection: ByteStream, hello: ClientHello): Promise<void>;
}

export function createSitePort(deps: SitePortDeps): SitePort {
  const { store, consensus, network } = deps;
  const strangers = new FairShare<{ stream: ByteStream }>(STRANGERS_MAX);
  const unknown = new UnknownSites(deps);
  return {
    listWarnings: () => unknown.listWarnings(store.view()),
    takes: (hello) =>
      hello.alpn.includes(SITE_ALPN) ||
      linkedOwnerOf(store.view(), hello.serverName) !== undefined ||
      isForLinkedExport(store.view(), hello),
    async serve(connection, hello) {
      if (isForLinkedExport(store.view(), hello)) return relayToGateway(deps, connection);
      if (isForHub(store.view(), hello)) return relayToHub(deps, connection);
      const { alpn, serverName } = hello;
      const { leading, leaderAddress } = consensus.view();
      if (!leading) {
        const far = leaderAddress
          ? await connectTo(network, leaderAddress)
          : new Error('no leader');
        return splice(deps, connection, far);
      }
      if (!alpn.includes(SITE_ALPN)) return splice(deps, connection, openCall(deps, serverName));
      const [from, place] = [connection.remote.address, { stream: connection }];
      for (const oldest of strangers.add(from, place)) oldest.stream.destroy();
      try {
        await admit(deps, place, unknown);
      } catch (error) {
        place.stream.destroy();
        throw error;
      } finally {
        strangers.remove(from, place);
      }
    },
  };
}

async function admit(
  deps: SitePortDeps,
  place: { stream: ByteStream },
  unknown: UnknownSites,
): Promise<void> {
  const { tls, network, clock, store, consensus, datacenter } = deps;
  const options = tls.incomingInsecure(HANDSHAKE_MS);
  if (options === undefined) throw new Error('there is no certificate to serve');
  const own = { alpn: [SITE_ALPN], minVersion: 'TLSv1.3', sessions: 'none' } as const;
  place.stream = await network.tlsServer(place.stream, { ...options, ...own });
  const claim = await challenge(deps, place.stream, options.identity.certPem);
  const offer = new AcceptedOffer(place.stream, clock, claim);
  // A new leader may not have applied a removal yet.
  if (!consensus.view().readyForConsistentReads) return offer.refuse('later');
  const site = siteNamed(store.view(), claim.name);
  if (site === undefined || !claim.isSignedBy(site.key)) {
    offer.refuse('unknown');
    unknown.noteClaim(store.view(), claim.name, claim.seen);
  } else if (site.removed) offer.refuse('removed');
  else if (site.hub !== datacenter) offer.refuse('elsewhere');
  else deps.proven(site.name, site.key, offer);
}
