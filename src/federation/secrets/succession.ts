/**
 * Creates the successor of a datacenter's CA in a rotation, and finds the CA to trust in place of a
 * replaced one.
 *
 * The old CA signs the new one, and nodes send that certificate with their own. So a peer needs to
 * trust only one of the two at a time, and a host that was offline can still verify the servers
 * from which it fetches the new secrets.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { replaceCertificates, splitCertificates } from '../../base/text/pem-certificates.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import type { ROWS } from '../../state/rows/table.ts';
import type { Making } from '../../wire/tls/pki/certificate.ts';
import {
  createAuthority,
  endorse,
  isAuthorityOf,
  isConfinedTo,
  pinOf,
} from '../joining/authority.ts';
import type { SharedSecrets } from './shared-secrets.ts';

/**
 * The most former CAs that a certificate links to. Each adds 600 bytes to a handshake. A host that
 * has missed more rotations needs a new invitation.
 */
export const CHAIN_MAX = 16;

/** A datacenter's CA with its key. */
export type Authority = RecordOf<typeof ROWS.authority>;

export function successorOf(
  old: Authority,
  { datacenter, rotation }: { readonly datacenter: string; readonly rotation: string },
  making: Making,
): Authority {
  const former = [...(old.former ?? []), pinOf(old.certPem)];
  const made = createAuthority(datacenter, making, former.length + 1);
  const chain = [endorse(made.certPem, old, making), ...splitCertificates(old.chainPem ?? '')];
  return { ...made, chainPem: chain.slice(0, CHAIN_MAX).join(''), former, madeFor: rotation };
}

/** Whether `authority` has replaced the one with this certificate, at once or through others. */
export function succeeds(authority: Pick<Authority, 'former'> | undefined, certPem: string) {
  return authority?.former?.includes(pinOf(certPem)) ?? false;
}

/**
 * Like `succeeds`, for a record that anybody may have written: it must have its private key, and an
 * unbroken chain of signatures from the CA with `certPem`.
 */
export function provesSuccession(datacenter: string, claimed: Authority, certPem: string): boolean {
  const chain = splitCertificates(claimed.chainPem ?? '');
  const links = chain.slice(0, chain.findIndex((link) => isIssuedBy(link, certPem)) + 1);
  const [first] = links;
  if (first === undefined || !isConfinedTo(datacenter, claimed.certPem)) return false;
  const key = createPrivateKey(claimed.keyPem);
  return (
    [first, claimed.certPem].every((pem) => new X509Certificate(pem).checkPrivateKey(key)) &&
    links.every(
      (link, at) => new X509Certificate(link).ca && isIssuedBy(link, links[at + 1] ?? certPem),
    )
  );
}

/** The certificate to trust in place of `certPem`: that of its last successor, or itself. */
export function presentAuthority(facts: SharedSecrets, certPem: string): string {
  const pin = pinOf(certPem);
  for (const [name, { authority }] of facts.datacenters) {
    if (!authority?.former.includes(pin)) continue;
    // A datacenter may replace only its own CA, and only by one that can sign no other datacenter's
    // names.
    if (isAuthorityOf(name, certPem) && isConfinedTo(name, authority.certPem))
      return authority.certPem;
  }
  return certPem;
}

/**
 * Replaces each CA certificate in a PEM text by its latest successor, if a rotation has made one.
 */
export function presentTrust(facts: SharedSecrets, trustedPem: string): string {
  return replaceCertificates(trustedPem, (certPem) => presentAuthority(facts, certPem));
}

export function isIssuedBy(certPem: string, authorityPem: string): boolean {
  return new X509Certificate(certPem).verify(new X509Certificate(authorityPem).publicKey);
}
