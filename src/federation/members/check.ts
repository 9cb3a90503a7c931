/**
 * Decides whether a peer's certificate, which TLS has verified already, must be refused because of
 * an expulsion.
 *
 * The key of an expelled node is always refused. An expelled server also knows the key of its CA,
 * and could sign new certificates. So a certificate of that CA counts only if its key is known as a
 * member's, or if it contains a pass: a signature by a key that was created after the expulsion
 * (`passes.ts`).
 */

import { X509Certificate } from 'node:crypto';
import { textOf } from '../../base/errors/text.ts';
import { splitCertificates } from '../../base/text/pem-certificates.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { DOMAIN } from '../joining/authority.ts';
import { digestOf } from './digest.ts';
import { hasPass } from './pass-uris.ts';

// Linear: it is anchored, and has one repetition.
const ROLE_NAME = new RegExp(`^DNS:(server|client)\\.([a-z0-9-]+)\\.${DOMAIN}$`);

export interface MemberCheckInput {
  readonly expulsions: readonly Expulsion[];
  /** The CA certificates that TLS trusts, as PEM texts. */
  readonly trusted: readonly string[];
  /** The CA certificates of the service mesh, if that CA signs for client agents. */
  readonly ofMesh: readonly string[];
  /** Whether the membership record lists a client agent with this key. */
  readonly isClient: (spki: Buffer) => boolean;
}

interface Authority {
  readonly certificate: X509Certificate;
  readonly key: string;
}

export function spkiIn(certificate: X509Certificate): Buffer {
  return certificate.publicKey.export({ type: 'spki', format: 'der' });
}

export function isSignedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

export function expelledText({ Node, Datacenter }: Expulsion): string {
  return `${Node} was expelled from ${Datacenter}`;
}

/** As `certificateRefusal`, for the bytes of a certificate. One that cannot be read is refused. */
export function peerRefusal(
  der: Uint8Array | undefined,
  input: MemberCheckInput,
): string | undefined {
  if (der === undefined || input.expulsions.length === 0) return undefined;
  try {
    return certificateRefusal(new X509Certificate(der), input);
  } catch (error) {
    return `the certificate cannot be checked: ${textOf(error)}`;
  }
}

/** The reason to refuse the certificate; `undefined` if it is accepted. */
export function certificateRefusal(
  certificate: X509Certificate,
  input: MemberCheckInput,
): string | undefined {
  const spki = spkiIn(certificate);
  const key = digestOf(spki);
  const expelled = input.expulsions.find(({ Key }) => Key === key);
  if (expelled !== undefined) return expelledText(expelled);
  const places = (certificate.subjectAltName?.split(', ') ?? []).flatMap((name) => {
    const [, role, datacenter] = ROLE_NAME.exec(name) ?? [];
    return role === undefined ? [] : { role, datacenter };
  });
  const isServer = certificate.subjectAltName?.toLowerCase().includes('dns:server.') ?? false;
  const trusted = authoritiesIn(input.trusted);
  const issuer = [...trusted, ...(isServer ? [] : authoritiesIn(input.ofMesh))].find((one) =>
    isSignedBy(certificate, one.certificate),
  );
  const broken = input.expulsions.find(({ Seal, Datacenter }) => {
    if (Seal === null) return false;
    const isExposed = ({ key }: Authority): boolean => Seal.Authorities.includes(key);
    // The holder of a CA key can sign an intermediate CA of its own, so an unknown issuer is
    // suspect too. But no chain lets it sign the name of another datacenter.
    const mayBeForged =
      issuer === undefined
        ? trusted.some(isExposed) && places.every(({ datacenter }) => datacenter === Datacenter)
        : isExposed(issuer);
    if (!mayBeForged || Seal.Servers.includes(key)) return false;
    return !hasPass(certificate, spki, Seal) && (isServer || !input.isClient(spki));
  });
  return broken && `the certificate is not that of a member, and ${expelledText(broken)}`;
}

const PARSED = new WeakMap<readonly string[], readonly Authority[]>();

function authoritiesIn(pems: readonly string[]): readonly Authority[] {
  const known =
    PARSED.get(pems) ??
    splitCertificates(pems.join('\n')).map((block) => {
      const certificate = new X509Certificate(block);
      return { certificate, key: digestOf(spkiIn(certificate)) };
    });
  PARSED.set(pems, known);
  return known;
}
