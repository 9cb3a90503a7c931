/** Reads certificate extensions that node:crypto does not expose. */

import { childrenOf, contentOf, type Der, decodeDer, isTagged, objectIdentifier } from './der.ts';

/** TBSCertificate `[3] extensions`. */
const EXTENSIONS_TAG = 3;

/**
 * The content of the extension `oid` of a certificate (DER); `undefined` if it has none. Throws for
 * anything but a certificate.
 */
export function readExtension(certificate: Uint8Array, oid: string): Der | undefined {
  for (const extension of extensionsOf(certificate)) {
    const parts = childrenOf(extension);
    const content = parts[parts.length - 1];
    if (content !== undefined && isExtension(extension, oid)) return decodeDer(contentOf(content));
  }
  return undefined;
}

/** All extensions of a certificate (DER), unchanged. Throws for anything but a certificate. */
export function extensionsOf(certificate: Uint8Array): readonly Der[] {
  const tbs = childrenOf(decodeDer(certificate))[0];
  const wrapped = tbs && childrenOf(tbs).find((item) => isTagged(item, EXTENSIONS_TAG));
  const extensions = wrapped && childrenOf(wrapped)[0];
  return extensions === undefined ? [] : childrenOf(extensions);
}

export function isExtension(extension: Der, oid: string): boolean {
  return childrenOf(extension)[0] === objectIdentifier(oid);
}
