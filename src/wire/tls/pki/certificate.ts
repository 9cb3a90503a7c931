/**
 * Certificates like those of Consul's `tls` commands: an EC P-256 authority, and certificates for
 * servers, clients and the command line. Pure: randomness and time are arguments; only the nonce of
 * the ECDSA signature comes from OpenSSL.
 */

import { X509Certificate } from 'node:crypto';
import { DAY_MS } from '../../../base/time.ts';
import type { Random } from '../../../world/world.ts';
import { type Der, objectIdentifier, sequence, taggedBytes, truth } from './der.ts';
import { extensionsOf, isExtension } from './extensions.ts';
import { addressBytes } from './ip-bytes.ts';
import { createKey } from './keys.ts';
import {
  dnsName,
  firstForbidden,
  NAME_CONSTRAINTS_OID,
  permitsAddress,
  permittedDomains,
  readPermittedDomains,
} from './name-constraints.ts';
import { PkiError } from './pki-error.ts';
import {
  type Authority,
  attribute,
  critical,
  extension,
  type Issue,
  type Issued,
  issue,
  KEY_USAGE,
  keyIdOf,
  keyIds,
  type Making,
  OID,
  readCa,
  subjectOf,
  uriName,
  usage,
} from './x509.ts';

export { PkiError } from './pki-error.ts';
export type { Issued, Making } from './x509.ts';

const SERIAL_BYTES = 16;

const EXTENDED_USAGE_OID = {
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const;

export type ExtendedUsage = keyof typeof EXTENDED_USAGE_OID;

export interface CaRequest {
  readonly days: number;
  /** Default `Consul Agent CA <serial in decimal>`. */
  readonly commonName?: string;
  /** The CA may only sign names in these domains; unconstrained when omitted. */
  readonly permittedDomains?: readonly string[];
  /** With `permittedDomains`: the only IP ranges that it may sign, each an address and its mask. */
  readonly permittedRanges?: readonly Uint8Array[];
  /** Added as URI name, for `-cluster-id`: `spiffe://<id>.<domain>`. */
  readonly uri?: string;
}

export interface CertificateRequest {
  readonly commonName: string;
  readonly days: number;
  /** In the order in which the certificate lists them. */
  readonly dnsNames: readonly string[];
  /** IPv4 or IPv6 texts. */
  readonly ipAddresses: readonly string[];
  /** In order; none for certificates of the command line. */
  readonly extendedUsage: readonly ExtendedUsage[];
}

/** Creates a CA. */
export function createCa(request: CaRequest, making: Making): Issued {
  const key = createKey(making.random);
  const serial = createSerial(making.random);
  const subject = caSubject(request.commonName ?? `Consul Agent CA ${decimal(serial)}`);
  const keyId = keyIdOf(key);
  const extensions = [
    usage([KEY_USAGE.digitalSignature, KEY_USAGE.keyCertSign, KEY_USAGE.crlSign]),
    critical(OID.basicConstraints, sequence(truth(true))),
    ...keyIds(keyId, keyId),
    ...(request.uri === undefined
      ? []
      : [extension(OID.subjectAltName, sequence(uriName(request.uri)))]),
    ...(request.permittedDomains === undefined
      ? []
      : [
          critical(
            NAME_CONSTRAINTS_OID,
            permittedDomains(request.permittedDomains, request.permittedRanges),
          ),
        ]),
  ];
  const certPem = issue({
    ...validity(making.nowMs, request.days),
    serial,
    issuer: subject,
    subject,
    extensions,
    ownerSpki: key.spki,
    signer: key,
  });
  return { certPem, keyPem: key.pem };
}

/**
 * A certificate signed by `ca`. Throws a `PkiError` when the CA's PEM texts cannot be used, when
 * its key is not the key of its certificate, or when it is not permitted to sign for one of the
 * names.
 */
export function createCertificate(request: CertificateRequest, ca: Issued, making: Making): Issued {
  const key = createKey(making.random);
  const content = { ...request, ...validity(making.nowMs, request.days), ownerSpki: key.spki };
  return { certPem: signCertificate(content, ca, making.random), keyPem: key.pem };
}

export interface CertificateContent extends Omit<CertificateRequest, 'days'> {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** SubjectPublicKeyInfo of the owner. */
  readonly ownerSpki: Uint8Array;
  readonly uris?: readonly string[];
}

/** The PEM text of a certificate for a key that exists already. Throws like `createCertificate`. */
export function signCertificate(content: CertificateContent, ca: Issued, random: Random): string {
  const authority = readCa(ca);
  refuseForbiddenNames(content, authority.certificate);
  const names = [
    ...content.dnsNames.map(dnsName),
    ...content.ipAddresses.map((address) => taggedBytes(7, addressBytes(address))),
    ...(content.uris ?? []).map(uriName),
  ];
  const extensions = [
    usage([KEY_USAGE.digitalSignature, KEY_USAGE.keyEncipherment]),
    ...(content.extendedUsage.length === 0 ? [] : [extendedUsage(content.extendedUsage)]),
    critical(OID.basicConstraints, sequence()),
    ...keyIds(keyIdOf({ spki: content.ownerSpki }), authority.keyId),
    ...(names.length === 0 ? [] : [extension(OID.subjectAltName, sequence(...names))]),
  ];
  const subject = sequence(attribute(OID.commonName, content.commonName));
  return signedBy(authority, { ...content, subject, extensions }, random);
}

/**
 * Signs a certificate again: subject, key and extensions stay, issuer and validity are new. This
 * renews a certificate, or cross-signs a CA. Throws like `createCertificate`.
 */
export function signAgain(
  certificate: X509Certificate,
  { notBeforeMs, notAfterMs }: Pick<CertificateContent, 'notBeforeMs' | 'notAfterMs'>,
  ca: Issued,
  random: Random,
): string {
  const authority = readCa(ca);
  const extensions = [
    ...extensionsOf(certificate.raw).filter((one) => !isExtension(one, OID.authorityKeyId)),
    ...keyIds(authority.keyId, authority.keyId).slice(1),
  ];
  const ownerSpki = certificate.publicKey.export({ type: 'spki', format: 'der' });
  const subject = subjectOf(certificate.raw);
  return signedBy(authority, { notBeforeMs, notAfterMs, ownerSpki, subject, extensions }, random);
}

function signedBy(
  { subject: issuer, signer, certificate }: Authority,
  content: Omit<Issue, 'serial' | 'issuer' | 'signer'>,
  random: Random,
): string {
  const certPem = issue({ ...content, serial: createSerial(random), issuer, signer });
  if (new X509Certificate(certPem).verify(certificate.publicKey)) return certPem;
  throw new PkiError(
    'x509: certificate signed by unknown authority (the CA key does not belong to the CA certificate)',
  );
}

function refuseForbiddenNames(
  { dnsNames, ipAddresses }: CertificateContent,
  ca: X509Certificate,
): void {
  const permitted = readPermittedDomains(ca.raw);
  const name = permitted === undefined ? undefined : firstForbidden(dnsNames, permitted);
  const address = ipAddresses.find((one) => !permitsAddress(ca.raw, addressBytes(one)));
  if (name === undefined && address === undefined) return;
  const forbidden = name === undefined ? `IP address "${address}"` : `DNS name "${name}"`;
  throw new PkiError(
    'x509: a root or intermediate certificate is not authorized to sign for this name: ' +
      `${forbidden} is not permitted by any constraint`,
  );
}

function caSubject(commonName: string): Der {
  return sequence(
    attribute(OID.country, 'US'),
    attribute(OID.province, 'CA'),
    attribute(OID.locality, 'San Francisco'),
    attribute(OID.street, '101 Second Street'),
    attribute(OID.postalCode, '94105'),
    attribute(OID.organization, 'HashiCorp Inc.'),
    attribute(OID.commonName, commonName),
  );
}

function extendedUsage(usages: readonly ExtendedUsage[]): Der {
  const oids = usages.map((name) => objectIdentifier(EXTENDED_USAGE_OID[name]));
  return extension(OID.extendedKeyUsage, sequence(...oids));
}

function validity(
  nowMs: number,
  days: number,
): { readonly notBeforeMs: number; readonly notAfterMs: number } {
  return { notBeforeMs: nowMs, notAfterMs: nowMs + days * DAY_MS };
}

export function createSerial(random: Random): Uint8Array {
  const serial = random.bytes(SERIAL_BYTES);
  // Zero is not a serial number (RFC 5280, 4.1.2.2).
  return serial.every((byte) => byte === 0) ? Uint8Array.of(1) : serial;
}

function decimal(bigEndian: Uint8Array): string {
  return BigInt(`0x${Buffer.from(bigEndian).toString('hex')}`).toString(10);
}
