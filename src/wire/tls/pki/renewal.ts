/** Renews a certificate that a CA has issued. */

import { X509Certificate } from 'node:crypto';
import { splitCertificates } from '../../../base/text/pem-certificates.ts';
import { DAY_MS } from '../../../base/time.ts';
import { signAgain } from './certificate.ts';
import { PkiError } from './pki-error.ts';
import { type Issued, type Making, readCa } from './x509.ts';

export function validityOf({ validFrom, validTo }: X509Certificate) {
  return { notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) };
}

/**
 * Replaces the first certificate of a PEM text, and keeps its chain. `days` absent: as long as the
 * old one, but not beyond the end of the CA. Throws a `PkiError`.
 */
export function renewCertificate(
  text: string,
  days: number | undefined,
  ca: Issued,
  { random, nowMs }: Making,
) {
  const [block] = splitCertificates(text);
  if (block === undefined)
    throw new PkiError('it holds no certificate in PEM form, saved as UTF-8');
  // The result is written as a public file.
  if (text.includes('PRIVATE KEY'))
    throw new PkiError('it holds a private key too: move that to a file of its own');
  const old = new X509Certificate(block);
  const authority = readCa(ca).certificate;
  if (old.ca) throw new PkiError('it is the certificate of a CA');
  if (!old.verify(authority.publicKey))
    throw new PkiError('another CA has issued it: name that one with -ca and -key');
  const before = validityOf(old);
  const lifeMs = days === undefined ? before.notAfterMs - before.notBeforeMs : days * DAY_MS;
  const notAfterMs = Math.min(nowMs + lifeMs, validityOf(authority).notAfterMs);
  if (notAfterMs <= nowMs) throw new PkiError(`the CA expired on ${authority.validTo}`);
  const pem = text.replace(block, signAgain(old, { notBeforeMs: nowMs, notAfterMs }, ca, random));
  return { pem, notAfterMs };
}
