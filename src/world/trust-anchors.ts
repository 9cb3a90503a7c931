/**
 * Go ends a chain at any certificate that it was given to trust, OpenSSL only at a self-signed one,
 * or at one that is marked as trusted. Setups with Vault often have only an intermediate in `ca_file`.
 * Node's `allowPartialTrustChain` would do for clients, but its servers drop that option.
 */

import { replaceCertificates } from '../base/text/pem-certificates.ts';

const SEQUENCE = 0x30;
/** The purposes that an anchor is trusted for, with their object identifiers in DER. */
const PURPOSES: ReadonlyMap<string, Buffer> = new Map([
  ['1.3.6.1.5.5.7.3.1', Buffer.from('06082b06010505070301', 'hex')],
  ['1.3.6.1.5.5.7.3.2', Buffer.from('06082b06010505070302', 'hex')],
]);

/** The value of Node's option `ca` that trusts every certificate of these PEM texts. */
export function trustAnchors(caPem: readonly string[]): string[] {
  return caPem.map((text) => replaceCertificates(text, asAnchor));
}

function asAnchor(pem: string): string {
  // Short commands load this file, and most of them never need the module.
  const { X509Certificate } = process.getBuiltinModule('node:crypto');
  try {
    const { subject, issuer, keyUsage, raw } = new X509Certificate(pem);
    const purposes = [...PURPOSES].filter(([id]) => keyUsage?.includes(id) ?? true);
    if (subject === issuer || purposes.length === 0) return pem;
    // OpenSSL's X509_CERT_AUX follows the certificate; its first field lists the trusted purposes.
    const trust = sequence(sequence(Buffer.concat(purposes.map(([, der]) => der))));
    const lines = Buffer.concat([raw, trust])
      .toString('base64')
      .replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
  } catch {
    // Node reports a damaged certificate when it makes the context.
    return pem;
  }
}

function sequence(content: Buffer): Buffer {
  return Buffer.concat([Buffer.of(SEQUENCE, content.length), content]);
}
