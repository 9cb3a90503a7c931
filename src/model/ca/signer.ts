/** Determines which key signed a certificate, and whether the datacenter still signs with it. */

import { childrenOf, contentOf, hexPairs, isTagged } from '../../wire/tls/pki/der.ts';
import { readExtension } from '../../wire/tls/pki/extensions.ts';
import { certificateDer, OID } from '../../wire/tls/pki/x509.ts';
import type { CARoot } from './connect-ca.ts';

/** After a change of roots, renewals are spread over this time, as in Consul. */
export const ROOT_CHANGE_SPREAD_MS = 30_000;

interface Signers {
  readonly ActiveRootID: string;
  readonly Roots: readonly Pick<CARoot, 'ID' | 'SigningKeyID'>[] | null;
}

/**
 * Whether a certificate should be replaced because its datacenter now signs with another key: that
 * of a new root or a new intermediate.
 */
export function isSuperseded(certPem: string, { Roots, ActiveRootID }: Signers): boolean {
  const signer = Roots?.find(({ ID }) => ID === ActiveRootID)?.SigningKeyID ?? '';
  const signedBy = authorityKeyId(certPem);
  return signer !== '' && signedBy !== '' && signer !== signedBy;
}

/** The authority key ID in the format of `SigningKeyID`; empty if the certificate has none. */
function authorityKeyId(certPem: string): string {
  const stated = readExtension(certificateDer(certPem), OID.authorityKeyId);
  const id = stated && childrenOf(stated).find((item) => isTagged(item, 0));
  return id === undefined ? '' : hexPairs(contentOf(id));
}
