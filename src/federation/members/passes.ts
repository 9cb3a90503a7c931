/**
 * Issues and verifies passes, which tell real members from certificates that an expelled server
 * signs with the CA key it still has.
 *
 * Such an expulsion creates a new key pair, its seal. A pass is the seal's signature of a member's
 * public key. It is written into the member's certificate as a URI, so a peer can verify it with
 * the expulsion alone, also if the member has joined since.
 */

import { sign } from 'node:crypto';
import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordsIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { createKey, parseSigningKey } from '../../wire/tls/pki/keys.ts';
import type { Random } from '../../world/world.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { digestOf } from './digest.ts';
import { prefixOf } from './pass-uris.ts';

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
