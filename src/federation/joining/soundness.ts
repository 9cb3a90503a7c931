/**
 * Decides for `mending.ts` whether a certificate or key file is intact.
 *
 * A file that differs from its spare copy need not be damaged. It may have been replaced on
 * purpose, for example by an operator, who replaces a certificate without updating the spare
 * copy.
 */

import { createPrivateKey, sign, verify, X509Certificate } from 'node:crypto';

const CERTIFICATE = /^-----BEGIN CERTIFICATE-----\r?\n[^-]+\n-----END CERTIFICATE-----\r?$/gm;

/** The certificates in the text; none if it has anything malformed. */
function certificatesIn(text: string): readonly X509Certificate[] {
  if (text.replace(CERTIFICATE, '').includes('-----')) return [];
  try {
    return (text.match(CERTIFICATE) ?? []).map((pem) => new X509Certificate(pem));
  } catch {
    return [];
  }
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  try {
    return certificate.verify(issuer.publicKey);
  } catch {
    // The key of the issuer is damaged.
    return false;
  }
}

/**
 * Whether a file of CA certificates is intact. A CA signs its own certificate, so damage breaks
 * that signature.
 */
export function areSoundAuthorities(text: string, spare = ''): boolean {
  const all = certificatesIn(text);
  return all.length > 0 && !spare.startsWith(text) && all.every((one) => isSignedBy(one, one));
}

/**
 * Whether the list of trusted CAs is intact. On a server it may be shorter than its spare copy,
 * because a datacenter was removed, and the spare must not bring that trust back. A list that was
 * really cut off is completed from the store later.
 */
export function isSoundTrust(text: string, spare: string | undefined, own: string | undefined) {
  const mayBeShorter = own !== undefined && text.includes(own) && text.endsWith('-----\n');
  return areSoundAuthorities(text, mayBeShorter ? '' : spare);
}

/**
 * Whether a certificate, followed by those that lead to its issuers, is intact. `issuersPem` has
 * the CAs that the node knows. A file that differs from its spare copy but has the same signature
 * is damaged.
 */
export function isSoundChain(text: string, spare: string | undefined, issuersPem: string): boolean {
  const [first, ...rest] = certificatesIn(text);
  if (first === undefined) return false;
  const [former] = certificatesIn(spare ?? '');
  if (former?.raw.equals(first.raw)) return false;
  const named = [...rest, ...certificatesIn(issuersPem)].filter((one) => first.checkIssued(one));
  if (named.length > 0) return named.some((issuer) => isSignedBy(first, issuer));
  // No known CA has the issuer's name: either that CA was replaced, or the name is damaged.
  return spare === undefined || (text.length >= spare.length && !hasSameEnd(first, former));
}

function hasSameEnd(one: X509Certificate, other: X509Certificate | undefined): boolean {
  const signatureBytes = 32;
  return other?.raw.subarray(-signatureBytes).equals(one.raw.subarray(-signatureBytes)) ?? false;
}

/** Whether the key signs for the certificate. Without a certificate it only has to be a key. */
export function isSoundKey(text: string, certPem: string | undefined): boolean {
  try {
    const proof = Buffer.from('proof');
    const signature = sign('sha256', proof, createPrivateKey(text));
    if (certPem === undefined) return true;
    return verify('sha256', proof, new X509Certificate(certPem).publicKey, signature);
  } catch {
    return false;
  }
}
