/** Finds the certificates in a PEM text, which may also hold keys and comments. */

/** A block with a damaged body is found too, so that the parser of the certificate reports it. */
const CERTIFICATE_BLOCK =
  /-----BEGIN CERTIFICATE-----(?:(?!-----BEGIN CERT)[\s\S])*?-----END CERTIFICATE-----(?:\r?\n)?/g;

/** Returns each certificate as a PEM text of its own, with its last line break if it has one. */
export function splitCertificates(pem: string): readonly string[] {
  return pem.match(CERTIFICATE_BLOCK) ?? [];
}

/** Replaces each block that `splitCertificates` would return, and keeps the text between them. */
export function replaceCertificates(pem: string, replace: (block: string) => string): string {
  return pem.replace(CERTIFICATE_BLOCK, (block) => replace(block));
}
