/**
 * Issues and verifies passes, which tell real members from certificates that an expelled server
 * signs with the CA key it still has.
 *
 * Such an expulsion creates a new key pair, its seal. A pass is the seal's signature of a member's
 * public key. It is written into the member's certificate as a URI, so a peer can verify it with
 * the expulsion alone, also if the member has joined since.
 */

import { sign, verify, X509Certificate } from 'node:crypto';
import type { Seal } from '../../model/federation/membership.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { createKey, parseSigningKey, readPublicKey } from '../../wire/tls/pki/keys.ts';
import type { Random } from '../../world/world.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { digestOf } from './records.ts';

const PASS_PREFIX = 'mobius://pass/';

/**
 * Creates and stores a seal: a key pair that an expelled server does not know, with which the keys
 * of real members are countersigned. Resolves with its public key.
 */
export async function createSealKey(raftApply: WriteCommand, random: Random): Promise<string> {
  const { pem, spki } = createKey(random);
  const key = { publicKey: spki.toString('base64'), keyPem: pem };
  await writeRecord(raftApply, ROWS.sealKeys.at(digestOf(key.publicKey)), key);
  return key.publicKey;
}

/**
 * Returns the public keys of this datacenter's seals: the key pairs, one for each expelled server,
 * with which the keys of real members are countersigned.
 */
export function sealKeysIn(reader: StoreReader): readonly string[] {
  return checkedRecordsIn(reader, ROWS.sealKeys).map(({ publicKey }) => publicKey);
}

export function deleteSealKey(raftApply: WriteCommand, publicKey: string): Promise<void> {
  return writeRecord(raftApply, ROWS.sealKeys.at(digestOf(publicKey)), null);
}

/**
 * Signs a member's public key `spki` with each seal (a key made when a server was expelled), and
 * returns the signatures, called passes, as URIs for its certificate. They show that the expelled
 * server has not forged the certificate, so the caller must have checked the membership.
 */
export function passesFor(reader: StoreReader, spki: Uint8Array): readonly string[] {
  return checkedRecordsIn(reader, ROWS.sealKeys).map(({ publicKey, keyPem }) => {
    const signature = sign('sha256', spki, parseSigningKey(keyPem).key);
    return prefixOf(publicKey) + signature.toString('base64url');
  });
}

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

function prefixOf(publicKey: string): string {
  return `${PASS_PREFIX}${digestOf(publicKey).slice(0, 8)}/`;
}
