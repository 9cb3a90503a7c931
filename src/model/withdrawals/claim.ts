/**
 * What an agent says of itself when it requests a certificate for a service. It travels in the subject
 * of the request, which every certificate authority accepts, and is not copied to the certificate.
 */

import { childrenOf, contentOf, type Der, objectIdentifier } from '../../wire/tls/pki/der.ts';
import { attribute, OID } from '../../wire/tls/pki/x509.ts';

/** Longer texts are cut, since the servers store them. */
const TEXT_MAX = 255;

export interface HolderClaim {
  /** The agent's node, whose expulsion ends the certificate. */
  readonly node: string;
  /** A secret by which a sidecar stays the same holder when it gets another token; or empty. */
  readonly secret: string;
}

export function claimAttributes(claim: HolderClaim): readonly Der[] {
  return Object.entries(claim)
    .filter(([, value]) => value !== '')
    .map(([name, value]) => attribute(OID.organizationalUnit, `${name}=${value}`));
}

export function readClaim(subject: Der): HolderClaim {
  const units = childrenOf(subject)
    .flatMap(childrenOf)
    .map(childrenOf)
    .filter(([type]) => type === objectIdentifier(OID.organizationalUnit))
    .flatMap(([, value]) => (value ? contentOf(value).toString('utf8') : []));
  const read = (name: keyof HolderClaim): string =>
    units.find((one) => one.startsWith(`${name}=`))?.slice(name.length + 1, TEXT_MAX) ?? '';
  return { node: read('node').toLowerCase(), secret: read('secret') };
}
