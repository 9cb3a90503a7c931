/**
 * Creates the certificate authorities (CAs) of agents, and signs the agents' certificates.
 *
 * Each datacenter has its own CA, which may sign only names of that datacenter. So a datacenter
 * renews its certificates without the primary, its CA key never leaves it, and the other
 * datacenters can stop trusting it.
 */

import { createHash, X509Certificate } from 'node:crypto';
import { DAY_MS, HOUR_MS } from '../../base/time.ts';
import {
  type CaRequest,
  createCa,
  type Issued,
  type Making,
  signAgain,
  signCertificate,
} from '../../wire/tls/pki/certificate.ts';
import { encodeDer, sequence } from '../../wire/tls/pki/der.ts';
import { readExtension } from '../../wire/tls/pki/extensions.ts';
import { parseSigningKey } from '../../wire/tls/pki/keys.ts';
import {
  LOOPBACK_RANGES,
  NAME_CONSTRAINTS_OID,
  permittedDomains,
  readPermittedDomains,
} from '../../wire/tls/pki/name-constraints.ts';
import { validityOf } from '../../wire/tls/pki/renewal.ts';
import { createRequest } from '../../wire/tls/pki/request.ts';

export const DOMAIN = 'consul';
export const CERTIFICATE_LIFE_MS = 90 * DAY_MS;
const AUTHORITY_DAYS = 30 * 365;
/**
 * A CA is valid from this date on, and for 30 years at least from it, whatever the clock of its host
 * says. A wrong clock can be corrected, but a CA that it has dated would stay invalid for others.
 */
export const AUTHORITIES_BEGIN_MS = Date.UTC(2026, 0, 1);
/**
 * A certificate is valid from this long before it was signed, or from 5 % of its life if that is
 * less, so that hosts whose clock is behind accept it.
 */
export const CLOCK_SLACK_MS = HOUR_MS;

export interface Subject {
  readonly role: 'server' | 'client';
  readonly datacenter: string;
  readonly node: string;
  /** The node's public key, as SubjectPublicKeyInfo. */
  readonly spki: Uint8Array;
  /** Signatures which show that the node was admitted after an expulsion (`members/passes.ts`). */
  readonly passes?: readonly string[];
}

function domainsOf(datacenter: string): readonly string[] {
  return [`server.${datacenter}.${DOMAIN}`, `client.${datacenter}.${DOMAIN}`, 'localhost'];
}

/**
 * Creates a datacenter's CA. Each rotation gives the new CA a higher `number` in its name, because
 * verifiers find the issuer of a certificate by name.
 */
export function createAuthority(datacenter: string, making: Making, number = 1): Issued {
  const names = { permittedDomains: domainsOf(datacenter), permittedRanges: LOOPBACK_RANGES };
  return createRoot(nameAuthority(datacenter, number), names, making);
}

/** The common name of a datacenter's first CA, or of a later one. */
export function nameAuthority(datacenter: string, number: number): string {
  const suffix = number === 1 ? '' : ` ${number}`;
  return `Agents of ${datacenter}`.slice(0, 64 - suffix.length) + suffix;
}

/**
 * Creates the CA that cross-signs the CAs of new datacenters. Consul servers read their trusted CAs
 * from a file, and by trusting this one they accept datacenters that join later.
 */
export function createEndorser(making: Making): Issued {
  return createRoot(
    'Datacenters of the federation',
    { permittedDomains: [DOMAIN, 'localhost'] },
    making,
  );
}

function createRoot(
  commonName: string,
  names: Pick<CaRequest, 'permittedDomains' | 'permittedRanges'>,
  making: Making,
) {
  const fromMs = Math.min(AUTHORITIES_BEGIN_MS, making.nowMs - CLOCK_SLACK_MS);
  const untilMs = Math.max(AUTHORITIES_BEGIN_MS, making.nowMs) + AUTHORITY_DAYS * DAY_MS;
  const request = { days: (untilMs - fromMs) / DAY_MS, commonName, ...names };
  return createCa(request, { ...making, nowMs: fromMs });
}

export function endorse(authorityPem: string, endorser: Issued, { random }: Making): string {
  const authority = new X509Certificate(authorityPem);
  return signAgain(authority, validityOf(authority), endorser, random);
}

/** Whether the text is exactly one CA certificate, which can sign only names of `datacenter`. */
export function isAuthorityOf(datacenter: string, pem: string): boolean {
  try {
    const certificate = new X509Certificate(pem);
    const permitted = readPermittedDomains(certificate.raw) ?? [];
    return (
      certificate.toString() === pem &&
      certificate.ca &&
      certificate.verify(certificate.publicKey) &&
      permitted.join() === domainsOf(datacenter).join()
    );
  } catch {
    return false;
  }
}

/**
 * Like `isAuthorityOf`, and the CA can also sign no IP address but loopback. CAs that the first
 * release has created lack that constraint.
 */
export function isConfinedTo(datacenter: string, pem: string): boolean {
  if (!isAuthorityOf(datacenter, pem)) return false;
  const stated = readExtension(new X509Certificate(pem).raw, NAME_CONSTRAINTS_OID);
  const wanted = permittedDomains(domainsOf(datacenter), LOOPBACK_RANGES);
  return stated !== undefined && Buffer.from(encodeDer(stated)).equals(encodeDer(wanted));
}

export function pinOf(certPem: string): string {
  return createHash('sha256').update(new X509Certificate(certPem).raw).digest('hex');
}

export function spkiOf(certPem: string): Buffer {
  return new X509Certificate(certPem).publicKey.export({ type: 'spki', format: 'der' });
}

/** A certificate request that only proves possession of the key. The signer chooses the names. */
export function proofOf(keyPem: string): string {
  return createRequest(sequence(), parseSigningKey(keyPem), []);
}

/**
 * Signs an agent's certificate. The result also has the certificates that link `ca` to the CAs it
 * has replaced.
 */
export function signAgent(
  subject: Subject,
  lifeMs: number,
  ca: Issued & { readonly chainPem?: string | undefined },
  making: Making,
): string {
  const commonName = `${subject.role}.${subject.datacenter}.${DOMAIN}`;
  const content = {
    commonName,
    dnsNames: [`${subject.node}.${commonName}`, commonName, 'localhost'],
    uris: subject.passes ?? [],
    ipAddresses: ['127.0.0.1'],
    extendedUsage: ['serverAuth', 'clientAuth'],
    notBeforeMs: making.nowMs - Math.min(CLOCK_SLACK_MS, lifeMs / 20),
    notAfterMs: making.nowMs + lifeMs,
    ownerSpki: subject.spki,
  } as const;
  return signCertificate(content, ca, making.random) + (ca.chainPem ?? '');
}

/**
 * Milliseconds until a certificate has lived two thirds of its life. 0 after that, and also before
 * its beginning, which means that the clock was set back.
 */
export function renewalInMs(certPem: string, nowMs: number): number {
  const { notBeforeMs, notAfterMs } = validityOf(new X509Certificate(certPem));
  if (nowMs < notBeforeMs) return 0;
  return Math.max(0, Math.ceil(notBeforeMs + ((notAfterMs - notBeforeMs) * 2) / 3 - nowMs));
}
