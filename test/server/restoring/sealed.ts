/** Encrypted backups whose content is a short text, and the keys that open them. */

import { createHash } from 'node:crypto';
import { proofKeyOf, writeLabel } from '../../../src/federation/backups/label.ts';
import { encrypted } from '../../../src/wire/age.ts';
import { bytesOf, chunksOf } from '../../federation/backups/builders.ts';
import { recoveryKey } from '../backups/leader.ts';

export async function keys() {
  const { identity, recipient } = await recoveryKey();
  const trust = { demandsProof: false, signer: undefined, allowsUnsigned: false };
  return { ...trust, identities: [identity], recipients: [recipient] };
}

interface Sealing {
  /** The number of the recovery key. */
  readonly key?: number;
  readonly label?: 'none' | 'junk' | 'signed' | 'proven';
  /** Replaces the content after it was signed. */
  readonly content?: string;
}

const SEALED = new Map<string, Buffer>();

/** A backup of `east` that is signed as `name`, and has the content `state`. */
export async function sealed(name: string, sealing: Sealing = {}): Promise<Buffer> {
  const { key = 1, label = 'proven', content = 'state' } = sealing;
  const id = JSON.stringify([name, sealing]);
  const known = SEALED.get(id);
  if (known !== undefined) return known;
  const { identity, recipient } = await recoveryKey(key);
  const sha256 = createHash('sha256').update('state').digest('hex');
  const said = { name, federation: '', life: 'one', bytes: 5, sha256 };
  const proofs = label === 'proven' ? [proofKeyOf(identity, 'east')] : [];
  const seed = Buffer.alloc(32, key).toString('base64');
  const body = label === 'junk' ? Buffer.from('junk') : writeLabel(said, seed, proofs);
  const stanza = label === 'none' ? undefined : { type: 'mobius-backup-v1', body };
  const bytes = await bytesOf(encrypted(chunksOf(content), [recipient], stanza));
  SEALED.set(id, bytes);
  return bytes;
}
