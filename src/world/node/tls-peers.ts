/** What the certificates of a TLS peer say. */

import { X509Certificate } from 'node:crypto';
import type {
  DetailedPeerCertificate,
  PeerCertificate as NodeCertificate,
  TLSSocket,
} from 'node:tls';
import { splitCertificates } from '../../base/text/pem-certificates.ts';
import { listAltNames } from '../certificate-summary.ts';
import type { CertificateSummary, PeerCertificate } from '../world.ts';

/** Limit of certificates from a leaf to its root; no chain that verifies is longer. */
const CHAIN_MAX = 100;

export interface VerifiedPeer {
  readonly certificate: PeerCertificate;
  /** When the first certificate of its chain expires, in Unix milliseconds. */
  readonly untilMs: number;
}

/**
 * The peer of a full handshake, if it has sent a certificate. `known` is by fingerprints, and gets
 * the result: to read a whole chain takes Node longer than a handshake.
 */
export function readPeer(
  socket: TLSSocket,
  known: Map<string, VerifiedPeer>,
  caPem: readonly string[],
): VerifiedPeer | undefined {
  const leaf = socket.getPeerCertificate();
  if (!leaf.fingerprint256) return undefined;
  const fingerprint = hexOf(leaf);
  const before = known.get(fingerprint);
  // A cross-signed certificate may have expired, and the peer now sends another chain.
  if (before !== undefined && Date.now() < before.untilMs) return before;
  const chain = chainOf(socket.getPeerCertificate(true));
  const certificate = {
    ...summaryOf(leaf),
    commonName: commonNameOf(leaf),
    uris: listAltNames(leaf.subjectaltname, 'URI:'),
    serialNumber: leaf.serialNumber,
    fingerprint,
    der: leaf.raw,
    rootFingerprint: hexOf(rootOf(chain, caPem) ?? leaf),
    extendedKeyUsage: leaf.ext_key_usage ?? [],
  };
  const peer = { certificate, untilMs: Math.min(...chain.map((one) => Date.parse(one.valid_to))) };
  known.set(fingerprint, peer);
  return peer;
}

/** When the next of the certificates in these texts expires, in Unix milliseconds. */
export function nextExpiryOf(pems: readonly string[]): number {
  const ends = splitCertificates(pems.join('\n')).map((block) => {
    try {
      return Date.parse(new X509Certificate(block).validTo);
    } catch {
      // OpenSSL cannot use it either.
      return 0;
    }
  });
  return Math.min(...ends.filter((endMs) => endMs > Date.now()));
}

export function summaryOf(certificate: NodeCertificate): CertificateSummary {
  return {
    dnsNames: listAltNames(certificate.subjectaltname, 'DNS:'),
    issuer: String(certificate.issuer?.CN ?? ''),
    validFromMs: Date.parse(certificate.valid_from),
    validToMs: Date.parse(certificate.valid_to),
  };
}

/** Empty without a certificate, and when the socket is already closed (`null`). */
export function commonNameOf(certificate: NodeCertificate | null): string {
  const name: string | readonly string[] | undefined = certificate?.subject?.CN;
  return (typeof name === 'string' ? name : name?.[0]) ?? '';
}

export function hexOf({ fingerprint256 }: { readonly fingerprint256: string }): string {
  return fingerprint256.replaceAll(':', '').toLowerCase();
}

/**
 * Node follows all that the peer has sent. So the chain of an authority that another has signed too
 * leads past the trusted certificate, towards a root that this side may not have.
 */
function rootOf(chain: readonly DetailedPeerCertificate[], caPem: readonly string[]) {
  const last = chain.at(-1);
  if (last?.issuerCertificate === last) return last;
  const trusted = splitCertificates(caPem.join('\n')).flatMap((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      // OpenSSL cannot use it either.
      return [];
    }
  });
  for (const { raw } of chain) {
    const link = new X509Certificate(raw);
    const root = trusted.find((one) => link.checkIssued(one) && link.verify(one.publicKey));
    if (root !== undefined) return root;
  }
  return last;
}

/** From the leaf to the root, which is its own issuer. */
function chainOf(leaf: DetailedPeerCertificate): readonly DetailedPeerCertificate[] {
  const chain = [leaf];
  for (let last = leaf; chain.length < CHAIN_MAX; last = last.issuerCertificate) {
    if (last.issuerCertificate === undefined || last.issuerCertificate === last) break;
    // Node links certificates by their names, which the other side can choose.
    const { publicKey } = new X509Certificate(last.issuerCertificate.raw);
    if (!new X509Certificate(last.raw).verify(publicKey)) break;
    chain.push(last.issuerCertificate);
  }
  return chain;
}
