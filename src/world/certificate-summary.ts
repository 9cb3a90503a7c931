/** What operators need to know about a certificate. */

import type { X509Certificate } from 'node:crypto';
import type { CertificateSummary } from './world.ts';

export function summaryOf(x509: X509Certificate): CertificateSummary {
  const names = x509.subjectAltName?.split(', ') ?? [];
  return {
    dnsNames: names.filter((name) => name.startsWith('DNS:')).map((name) => name.slice(4)),
    issuer: /^CN=(.*)$/m.exec(x509.issuer)?.[1] ?? x509.issuer.replaceAll('\n', ', '),
    validFromMs: Date.parse(x509.validFrom),
    validToMs: Date.parse(x509.validTo),
  };
}
