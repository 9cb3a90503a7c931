/**
 * Opens the link between a site and its hub, and makes each end prove who it is. The site dials a
 * gateway of the hub, which forwards the connection to a server as it forwards any other.
 *
 *     site                       hub
 *     TLS, ALPN mobius/site  -->            the hub shows a certificate of its own CA
 *                            <--  challenge   32 random bytes
 *     proof                  -->            the site's name, a signature with its key, and what it has seen of the hub
 *                            <--  verdict     admitted, or why not
 *
 * Proof and verdict also carry the sender's protocol number. No site is refused for that number.
 *
 * The signature covers the certificate that the site has seen, so a host in the middle cannot pass it
 * on. A site has no certificate that the hub's federation trusts, and so opens no other protocol.
 */

import { createHash, hkdfSync, sign, verify, X509Certificate } from 'node:crypto';
import { splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import { OWN_PROTOCOL, protocolOfPeer } from '../../model/cluster/protocol.ts';
import {
  LINK_REFUSALS,
  type LinkRefusal,
  type SeenHub,
  SiteChallenge,
  SiteProof,
  SiteVerdict,
} from '../../model/federation/site.ts';
import { createKey, parseSigningKey, readPublicKey } from '../../wire/tls/pki/keys.ts';
import type { ByteStream, Clock, TimerId, World } from '../../world/world.ts';
import { DOMAIN } from '../joining/authority.ts';
import { receiveMessage, sendMessage } from '../joining/channel.ts';
import type { HubPlace } from './records.ts';

export const SITE_ALPN = 'mobius/site';
export const HANDSHAKE_MS = 10 * SECOND_MS;
const CONNECT_MS = 4 * SECOND_MS;
const NONCE_BYTES = 32;
const MESSAGE_BYTES_MAX = 512;

/**
 * The key with which a site proves its name. It is derived from the key of the site's first CA, which
 * is on disk before the invitation is used, so that a join that was cut off can be repeated.
 */
export function siteKeyFrom(authorityKeyPem: string): string {
  let round = 0;
  const bytes = (length: number): Uint8Array =>
    new Uint8Array(hkdfSync('sha256', authorityKeyPem, '', `mobius site key ${round++}`, length));
  return createKey({ bytes, uint32: () => 0, float: () => 0 }).pem;
}

function statement(site: string, hubCertificate: Uint8Array, nonce: Uint8Array): Buffer {
  const certificate = createHash('sha256').update(hubCertificate).digest();
  return Buffer.concat([Buffer.from(`mobius site link\n${site}\n`), certificate, nonce]);
}

function limits(clock: Clock) {
  return { clock, bytesMax: MESSAGE_BYTES_MAX, timeoutMs: HANDSHAKE_MS, keepsRest: true } as const;
}

/** A connection whose other end has proved its name, and that is no link yet. */
export interface SiteLinkOffer {
  /** The address of the other end. */
  readonly address: string;
  /** The protocol number of the other end. */
  readonly protocol: number;
  /** Admits the link, and returns its connection. */
  take(): ByteStream;
  refuse(why: LinkRefusal): void;
}

/** The hub has proved its name, and has refused the link. */
export class LinkRefused extends Error {
  override readonly name = 'LinkRefused';
  readonly why: LinkRefusal;

  constructor(why: LinkRefusal) {
    super(`the link was refused (${why})`);
    this.why = why;
  }
}

type DialWorld = Pick<World, 'network' | 'clock'>;
type Hub = Pick<HubPlace, 'datacenter' | 'authority'>;

async function connectToHub(
  { network }: DialWorld,
  place: Hub,
  address: string,
  alpn: readonly string[],
) {
  const plain = await network.connectTcp({
    ...splitHostPort(address),
    timeoutMs: CONNECT_MS,
    ifResolverFails: 'last-addresses',
    hasHeartbeat: true,
  });
  return network.tlsClient(plain, {
    caPem: [place.authority],
    verify: 'name',
    servername: `server.${place.datacenter}.${DOMAIN}`,
    alpn,
    // A link may keep what it reads. A tunnel saves a copy of each chunk.
    ...(!alpn.includes(SITE_ALPN) && { lends: true }),
    minVersion: 'TLSv1.3',
    handshakeTimeoutMs: HANDSHAKE_MS,
  });
}

/** Resolves if a server of `place` proves its name at this address. It opens no link. */
export async function tryHub(world: DialWorld, place: Hub, address: string): Promise<void> {
  const stream = await connectToHub(world, place, address, [SITE_ALPN]);
  await receiveMessage(stream, SiteChallenge, limits(world.clock)).finally(() => stream.destroy());
}

/** Dials one gateway of `place`. Resolves when the hub has admitted the link. */
export async function dialHub(
  world: DialWorld,
  own: { readonly site: string; readonly keyPem: string; readonly seen?: SeenHub | null },
  place: HubPlace,
  address: string,
  alpn: readonly string[] = [SITE_ALPN],
): Promise<SiteLinkOffer> {
  const { clock } = world;
  const stream = await connectToHub(world, place, address, alpn);
  try {
    const { Nonce } = await receiveMessage(stream, SiteChallenge, limits(clock));
    const certificate = stream.tls?.peer?.der;
    if (certificate === undefined || Nonce?.length !== NONCE_BYTES) {
      throw new Error('the server there does not take sites');
    }
    const { key } = parseSigningKey(own.keyPem);
    const Signature = sign('sha256', statement(own.site, certificate, Nonce), key);
    sendMessage(stream, SiteProof, {
      Site: own.site,
      Signature,
      Seen: own.seen ?? null,
      Protocol: OWN_PROTOCOL,
    });
    const { Refusal, Protocol } = await receiveMessage(stream, SiteVerdict, limits(clock));
    if (Refusal !== '')
      throw new LinkRefused(LINK_REFUSALS.find((one) => one === Refusal) ?? 'later');
    return {
      address,
      protocol: protocolOfPeer(Protocol),
      take: () => stream,
      refuse: () => stream.destroy(),
    };
  } catch (error) {
    stream.destroy();
    throw error;
  }
}

/** What a caller of the hub says about itself. Nothing of it counts until `isSignedBy` holds. */
export interface SiteClaim {
  readonly name: string;
  readonly seen: SeenHub | null;
  readonly protocol: number;
  /** `key` is a SubjectPublicKeyInfo in base64. */
  isSignedBy(key: string): boolean;
}

/** Sends the challenge on a TLS connection that was served with `certPem`, and reads the proof. */
export async function challenge(
  { clock, random }: Pick<World, 'clock' | 'random'>,
  stream: ByteStream,
  certPem: string,
): Promise<SiteClaim> {
  const Nonce = random.bytes(NONCE_BYTES);
  sendMessage(stream, SiteChallenge, { Nonce });
  const { Site, Signature, Seen, Protocol } = await receiveMessage(
    stream,
    SiteProof,
    limits(clock),
  );
  const signed = statement(Site, new X509Certificate(certPem).raw, Nonce);
  return {
    name: Site,
    seen: Seen,
    protocol: protocolOfPeer(Protocol),
    isSignedBy: (key) =>
      Signature !== null &&
      verify('sha256', signed, readPublicKey(Buffer.from(key, 'base64')), Signature),
  };
}

/** The hub's end of a connection that waits for its verdict. Without one, it is closed. */
export class AcceptedOffer implements SiteLinkOffer {
  readonly address: string;
  readonly protocol: number;
  readonly #stream: ByteStream;
  readonly #clock: Clock;
  readonly #timer: TimerId;

  constructor(stream: ByteStream, clock: Clock, { protocol }: Pick<SiteClaim, 'protocol'>) {
    this.protocol = protocol;
    this.address = stream.remote.address;
    this.#stream = stream;
    this.#clock = clock;
    this.#timer = clock.setTimeout(() => stream.destroy(), HANDSHAKE_MS);
  }

  take(): ByteStream {
    this.#clock.clearTimeout(this.#timer);
    sendMessage(this.#stream, SiteVerdict, { Refusal: '', Protocol: OWN_PROTOCOL });
    return this.#stream;
  }

  /** The site closes when it has read the verdict. Closing here at once could discard it. */
  refuse(why: LinkRefusal): void {
    const close = (): void => {
      this.#clock.clearTimeout(this.#timer);
      this.#stream.destroy();
    };
    sendMessage(this.#stream, SiteVerdict, { Refusal: why, Protocol: OWN_PROTOCOL });
    this.#stream.listen({ data: close, end: close, closed: close });
  }
}
