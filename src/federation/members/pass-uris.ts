/** Reads and verifies the passes in a certificate. `passes.ts` explains and issues them. */

import { verify, X509Certificate } from 'node:crypto';
import type { Seal } from '../../model/federation/membership.ts';
import { readPublicKey } from '../../wire/tls/pki/keys.ts';
import { digestOf } from './digest.ts';

const PASS_PREFIX = 'mobius://pass/';

/**
 * Returns the passes in a certificate: the URIs with signatures which show that no expelled server
 * has forged it. A renewal copies them into the next certificate of the same key.
 */
export function passesOf(certificate: string | X509Certificate): readonly string[] {
  const read = typeof certificate === 'string' ? new X509Certificate(certificate) : certificate;
  return (read.subjectAltName?.split(', ') ?? [])
    .filter((name) => name.startsWith(`URI:${PASS_PREFIX}`))
    .map((name) => name.slice('URI:'.length));
}

export function hasPass(certificate: X509Certificate, spki: Uint8Array, seal: Seal): boolean {
  const prefix = prefixOf(seal.PublicKey);
  const pass = passesOf(certificate).find((name) => name.startsWith(prefix));
  if (pass === undefined) return false;
  const key = readPublicKey(Buffer.from(seal.PublicKey, 'base64'));
  return verify('sha256', spki, key, Buffer.from(pass.slice(prefix.length), 'base64url'));
}

export function prefixOf(publicKey: string): string {
  return `${PASS_PREFIX}${digestOf(publicKey).slice(0, 8)}/`;
}
