/**
 * Opens a tunnel between a gateway of an untrusted site and one of its hub. The site has no certificate
 * that the hub trusts, so the two begin with the handshake of a link, and then greet as any gateways do.
 * The proof is signed with the key of the gateway's process, not with that of the site.
 */

import { createKey } from '../../../wire/tls/pki/keys.ts';
import { SITE_TUNNEL_ALPN } from '../../../wire/tunnel/messages.ts';
import type { ByteStream, Random, World } from '../../../world/world.ts';
import type { GatewayEndpoint } from '../../paths/topology.ts';
import { greet, type Tunnel, type TunnelOwner, tlsOptions } from '../../paths/tunnel.ts';
import { AcceptedOffer, challenge, dialHub } from '../handshake.ts';
import { askingFor } from './passing.ts';
import { siteGatewayId } from './rules.ts';

/** The key of one process of a site's gateway. It is never written to a disk. */
export interface GatewayKey {
  readonly keyPem: string;
  /** A SubjectPublicKeyInfo in base64. */
  readonly publicKey: string;
}

export function createGatewayKey(random: Random): GatewayKey {
  const { pem, spki } = createKey(random);
  return { keyPem: pem, publicKey: spki.toString('base64') };
}

interface OwnSite {
  readonly site: string;
  readonly keyPem: string;
  readonly authority: string;
}

interface HubGateway {
  readonly endpoint: GatewayEndpoint;
  /** The ID of the one that should answer, if several stand behind the endpoint. */
  readonly gateway?: string | undefined;
}

export async function dialSiteTunnel(
  world: Pick<World, 'network' | 'clock'>,
  owner: TunnelOwner,
  own: OwnSite,
  to: HubGateway,
): Promise<Tunnel> {
  const { endpoint } = to;
  const other = { endpoint, from: endpoint.address.host, proven: endpoint.datacenter };
  return greet(owner, await dialHubGateway(world, own, to), other);
}

/** Opens the secure connection of a tunnel, or with `SUBFLOW_ALPN` among `asked` that of a subflow. */
export async function dialHubGateway(
  world: Pick<World, 'network' | 'clock'>,
  own: OwnSite,
  { endpoint: { datacenter, text }, gateway }: HubGateway,
  asked: readonly string[] = [],
): Promise<ByteStream> {
  const place = { datacenter, authority: own.authority, addresses: [] };
  const named = gateway === undefined ? [] : [askingFor(gateway)];
  return (await dialHub(world, own, place, text, [SITE_TUNNEL_ALPN, ...named, ...asked])).take();
}

/** A connection that has not proved a name yet. `stream` is replaced when its TLS has begun. */
export interface Stranger {
  stream: ByteStream;
  readonly from: string;
}

/**
 * Accepts a tunnel whose ClientHello is still unread. `keysOf` returns the admitted keys of a site. A
 * caller without one of them learns nothing, not even whether that site exists.
 */
export async function acceptSiteTunnel(
  world: Pick<World, 'network' | 'clock' | 'random'>,
  owner: TunnelOwner,
  stranger: Stranger,
  keysOf: (site: string) => readonly string[],
): Promise<Tunnel> {
  const { secure, site, id } = await acceptSiteGateway(world, owner, stranger, keysOf);
  const objection: TunnelOwner['objection'] = (peer) =>
    peer.id === id ? owner.objection?.(peer) : 'it greets in the name of another';
  const other = { endpoint: undefined, from: stranger.from, proven: site };
  return greet({ ...owner, objection }, secure, other);
}

/** The part of `acceptSiteTunnel` that a subflow has too: the caller proves an admitted key. */
export async function acceptSiteGateway(
  world: Pick<World, 'network' | 'clock' | 'random'>,
  owner: TunnelOwner,
  stranger: Stranger,
  keysOf: (site: string) => readonly string[],
) {
  const { stream, claim } = await challengeStranger(world, owner, stranger);
  const offer = new AcceptedOffer(stream, world.clock, claim);
  const key = keysOf(claim.name).find((one) => isSignedBy(claim, one));
  if (key === undefined) {
    offer.refuse('unknown');
    throw new Error('it has not proved the key of an admitted gateway of a site');
  }
  return { secure: offer.take(), site: claim.name, id: siteGatewayId(claim.name, key) };
}

async function challengeStranger(
  world: Pick<World, 'network' | 'clock' | 'random'>,
  owner: TunnelOwner,
  stranger: Stranger,
) {
  try {
    const material = await owner.trust.material();
    const options = tlsOptions(material, SITE_TUNNEL_ALPN);
    const own = { clientCertificate: 'none', sessions: 'none' } as const;
    const stream = await world.network.tlsServer(stranger.stream, { ...options, ...own });
    stranger.stream = stream;
    return { stream, claim: await challenge(world, stream, material.identity.certPem) };
  } catch (error) {
    stranger.stream.destroy();
    throw error;
  }
}

function isSignedBy(claim: { isSignedBy(key: string): boolean }, key: string): boolean {
  try {
    return claim.isSignedBy(key);
  } catch {
    // A site may have reported a point that is not on the curve. Nothing is signed by that.
    return false;
  }
}
