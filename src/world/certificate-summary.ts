/** What operators need to know about a certificate. */

import type { X509Certificate } from 'node:crypto';
import type { CertificateSummary } from './world.ts';

/**
 * The names of one kind in Node's text of the subject's alternative names. Node writes a name with a comma,
 * an apostrophe or another special character as a JSON string, and escapes its commas. So no name can pass for several.
 */
export function listAltNames(text: string | undefined, kind: 'DNS:' | 'URI:'): readonly string[] {
  return (text?.split(', ') ?? [])
    .filter((name) => name.startsWith(kind))
    .map((name) => name.slice(kind.length))
    .map((name): string => (name.startsWith('"') ? JSON.parse(name) : name));
}

export function summaryOf(x509: X509Certificate): CertificateSummary {
  return {
    dnsNames: listAltNames(x509.subjectAltName, 'DNS:'),
    issuer: /^CN=(.*)$/m.exec(x509.issuer)?.[1] ?? x509.issuer.replaceAll('\n', ', '),
    validFromMs: Date.parse(x509.validFrom),
    validToMs: Date.parse(x509.validTo),
  };
}
