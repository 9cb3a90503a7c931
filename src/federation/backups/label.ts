/**
 * The signed label of an encrypted backup. Anybody who knows the public recovery key can encrypt a
 * file to it, so encryption says nothing about who made a backup. The label does.
 *
 * It is a stanza of the age header, which `age` skips. Its body is JSON:
 *
 *     statement   JSON text: name, federation, life, stamp, public key, size and SHA-256 of the snapshot
 *     signature   Ed25519 over the statement, by the signing key of the datacenter
 *     proofs      HMAC-SHA-256 over the statement, one for each recovery key that the servers have
 *                 a proof key of
 *
 * The signature tells the backups of two datacenters apart, but a stranger can make a signing key
 * too. A proof cannot be made by a stranger: its key is derived from the secret recovery key, and
 * `backup key` hands it to the servers. A restoring host derives it again, and needs nothing else.
 */

import {
  createHash,
  createHmac,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import * as z from 'zod/mini';
import { Stamp } from '../../wire/lineage-stamp.ts';

export const LABEL_STANZA = 'mobius-backup-v1';
export const SIGNING_SEED_BYTES = 32;

/** The fixed bytes that precede the 32-byte seed of an Ed25519 key in PKCS #8 (RFC 8410, 7). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');
/** A signer's fingerprint has 128 bits, since an operator may trust a backup by it alone. */
const SIGNER_DIGITS = 32;

const Statement = z.object({
  name: z.string(),
  /** The cluster ID of the mesh; empty without a mesh. */
  federation: z.string(),
  /**
   * The ID of the group of servers that made the backup. It changes when the datacenter is restored
   * onto new servers.
   */
  life: z.string(),
  /** Where the datacenter stood in its history. Absent without a lineage, and up to format 2. */
  stamp: z.optional(Stamp),
  bytes: z.int(),
  sha256: z.string(),
  key: z.string(),
});
type Statement = z.infer<typeof Statement>;

const Body = z.object({
  statement: z.string(),
  signature: z.string(),
  proofs: z.array(z.string()),
});

/** The statement in a backup's header about its origin and content, with a valid signature. */
export interface Label extends Statement {
  /** The fingerprint of the key that has signed it. */
  readonly signer: string;
  /**
   * Whether the label has a valid HMAC by a key derived from the reader's secret recovery key,
   * which shows that the operator's own servers made the backup.
   */
  readonly isProven: boolean;
}

/**
 * Derives from a secret recovery key the HMAC key ("proof key") with which the servers of
 * `datacenter` mark their backups as genuine. It decrypts no backup, and does not reveal the
 * recovery key.
 */
export function proofKeyOf(identity: string, datacenter: string): string {
  return mac(identity.toUpperCase(), `proof key\n${datacenter}`);
}

export function signerOf(seed: string): string {
  return fingerprint(publicKeyOf(privateKeyOf(seed)));
}

export function isSigner(text: string): boolean {
  return text.length === SIGNER_DIGITS && /^[0-9a-f]+$/.test(text);
}

/**
 * Builds the signed label for the header of a backup: the statement `said`, its signature by `seed`
 * (the signing key, in base64), and one HMAC for each proof key.
 */
export function writeLabel(
  said: Omit<Statement, 'key'>,
  seed: string,
  proofKeys: readonly string[],
): Uint8Array {
  const key = privateKeyOf(seed);
  const statement = JSON.stringify({ ...said, key: publicKeyOf(key) });
  const body: z.infer<typeof Body> = {
    statement,
    signature: sign(null, inContext(statement), key).toString('base64'),
    proofs: proofKeys.map((proofKey) => mac(proofKey, statement)),
  };
  return Buffer.from(JSON.stringify(body));
}

/**
 * Parses and verifies the signed label from a backup's header. Returns `undefined` if the bytes are
 * not a label, or its signature is wrong.
 */
export function readLabel(bytes: Uint8Array, proofKeys: readonly string[]): Label | undefined {
  try {
    const body = Body.parse(JSON.parse(Buffer.from(bytes).toString()));
    const said = Statement.parse(JSON.parse(body.statement));
    const key = createPublicKey({
      key: { kty: 'OKP', crv: 'Ed25519', x: said.key },
      format: 'jwk',
    });
    const signature = Buffer.from(body.signature, 'base64');
    if (!verify(null, inContext(body.statement), key, signature)) return undefined;
    const isProven = proofKeys.some((one) => body.proofs.includes(mac(one, body.statement)));
    return { ...said, signer: fingerprint(said.key), isProven };
  } catch {
    return undefined;
  }
}

function inContext(text: string): Buffer {
  return Buffer.from(`${LABEL_STANZA}\n${text}`);
}

function mac(key: string, text: string): string {
  return createHmac('sha256', key).update(inContext(text)).digest('hex');
}

function privateKeyOf(seed: string): KeyObject {
  const key = Buffer.concat([PKCS8_HEAD, Buffer.from(seed, 'base64')]);
  return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

function publicKeyOf(key: KeyObject): string {
  return createPublicKey(key).export({ format: 'jwk' }).x ?? '';
}

function fingerprint(publicKey: string): string {
  return createHash('sha256').update(publicKey).digest('hex').slice(0, SIGNER_DIGITS);
}
