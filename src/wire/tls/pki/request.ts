/** Creates, reads and verifies certificate requests (PKCS #10, RFC 2986). */

import { verify } from 'node:crypto';
import {
  childrenOf,
  contentOf,
  type Der,
  decodeDer,
  encodeDer,
  isTagged,
  objectIdentifier,
  sequence,
  setOf,
  tagged,
  unsignedInteger,
} from './der.ts';
import { readPublicKey, type SigningKey } from './keys.ts';
import { decodePem, encodePem } from './pem.ts';
import { PkiError } from './pki-error.ts';
import { OID, signed } from './x509.ts';

const REQUEST_PEM_TYPE = 'CERTIFICATE REQUEST';
/** The attribute that contains the requested extensions (PKCS #9). */
const EXTENSION_REQUEST_OID = '1.2.840.113549.1.9.14';
/** GeneralName `[6] uniformResourceIdentifier`. */
const URI_TAG = 6;

/** Hashes of the supported signature algorithms: ECDSA and RSA with SHA-2. */
const HASHES: ReadonlyMap<Der, string> = new Map([
  [objectIdentifier('1.2.840.10045.4.3.2'), 'sha256'],
  [objectIdentifier('1.2.840.10045.4.3.3'), 'sha384'],
  [objectIdentifier('1.2.840.10045.4.3.4'), 'sha512'],
  [objectIdentifier('1.2.840.113549.1.1.11'), 'sha256'],
  [objectIdentifier('1.2.840.113549.1.1.12'), 'sha384'],
  [objectIdentifier('1.2.840.113549.1.1.13'), 'sha512'],
]);

/** The content of a request whose signature is valid. */
export interface ReadRequest {
  readonly subject: Der;
  /** SubjectPublicKeyInfo. */
  readonly spki: Buffer;
  readonly uris: readonly string[];
  /** All its alternative names, including those of unknown types. */
  readonly names: readonly Der[];
}

/** The PEM text of a request for `subject` with these extensions, signed with `key`. */
export function createRequest(subject: Der, key: SigningKey, extensions: readonly Der[]): string {
  const wanted = sequence(objectIdentifier(EXTENSION_REQUEST_OID), setOf(sequence(...extensions)));
  const content = sequence(
    unsignedInteger(Uint8Array.of(0)),
    subject,
    decodeDer(key.spki),
    tagged(0, wanted),
  );
  return encodePem(REQUEST_PEM_TYPE, encodeDer(signed(content, key.key)));
}

/** Throws a `PkiError` for anything but a request that is signed with the key it contains. */
export function readRequest(pem: string): ReadRequest {
  const read = readParts(pem);
  if (!isSigned(read)) throw new PkiError('the signature of the certificate request is not valid');
  const { subject, spki, uris, names } = read;
  return { subject, spki, uris, names };
}

/** The URIs that a request names, whether its signature is valid or not. Throws a `PkiError`. */
export function claimedUris(pem: string): readonly string[] {
  return readParts(pem).uris;
}

/** The subject that a request names, whether its signature is valid or not. Throws a `PkiError`. */
export function claimedSubject(pem: string): Pick<ReadRequest, 'subject' | 'uris'> {
  return readParts(pem);
}

interface Parts extends ReadRequest {
  readonly content: Buffer;
  readonly algorithm: Der;
  readonly signature: Buffer;
}

function readParts(pem: string): Parts {
  const block = decodePem(pem);
  if (block === undefined) throw new PkiError('no PEM-encoded data found');
  if (block.type !== REQUEST_PEM_TYPE) {
    throw new PkiError('first PEM-block should be CERTIFICATE REQUEST type');
  }
  try {
    const [content, algorithm, signature] = childrenOf(decodeDer(block.der)) as [Der, Der, Der];
    const [, subject, key, attributes] = childrenOf(content) as [Der, Der, Der, Der?];
    const names = attributes === undefined ? [] : alternativeNames(attributes);
    return {
      content: encodeDer(content),
      algorithm: childrenOf(algorithm)[0] as Der,
      // The first byte of a bit string is the number of unused bits, 0 here.
      signature: contentOf(signature).subarray(1),
      subject,
      spki: encodeDer(key),
      uris: names.filter((name) => isTagged(name, URI_TAG)).map(textOf),
      names,
    };
  } catch (cause) {
    throw new PkiError('failed to read the certificate request', { cause });
  }
}

function textOf(name: Der): string {
  return contentOf(name).toString('utf8');
}

function alternativeNames(attributes: Der): readonly Der[] {
  const names: Der[] = [];
  for (const attribute of childrenOf(attributes)) {
    const [id, values] = childrenOf(attribute) as [Der, Der];
    if (id !== objectIdentifier(EXTENSION_REQUEST_OID)) continue;
    const [extensions] = childrenOf(values) as [Der];
    for (const extension of childrenOf(extensions)) {
      const parts = childrenOf(extension);
      if (parts[0] !== objectIdentifier(OID.subjectAltName)) continue;
      names.push(...childrenOf(decodeDer(contentOf(parts[parts.length - 1] as Der))));
    }
  }
  return names;
}

function isSigned({ content, algorithm, signature, spki }: Parts): boolean {
  const hash = HASHES.get(algorithm);
  if (hash === undefined) return false;
  try {
    return verify(hash, content, readPublicKey(spki), signature);
  } catch {
    // The key has an unknown type, so no signature of it is valid.
    return false;
  }
}
