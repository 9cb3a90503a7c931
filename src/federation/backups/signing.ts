/**
 * The records in Raft with which the leader signs the header of a backup (`label.ts`): the signing
 * key, the HMAC keys derived from the recovery keys ("proof keys"), and the "life", an ID that
 * changes when the state moves to new servers.
 */

import { writeRecord } from '../../state/fsm/write-row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Random } from '../../world/world.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { SIGNING_SEED_BYTES, signerOf } from './label.ts';

const LIFE_BYTES = 8;
/**
 * The HMAC key ("proof key") of a recovery key is stored before that recovery key is put to use. So
 * this many of the newest proof keys are kept even if they are not in use.
 */
const SPARE_PROOF_KEYS_MAX = 32;

export interface Signing {
  readonly seed: string;
  readonly signer: string;
  readonly life: string;
}

/** The fingerprint of this datacenter's signing key; empty before the first backup. */
export function signerIn(reader: StoreReader): string {
  const seed = checkedRecordIn(reader, ROWS.backupSigner)?.seed;
  return seed === undefined ? '' : signerOf(seed);
}

/**
 * Creates the signing key if there is none. Only the leader's backup calls this and `ensureLife`.
 */
export async function ensureSigningKey(
  reader: StoreReader,
  raftApply: WriteCommand,
  random: Random,
): Promise<Omit<Signing, 'life'>> {
  const stored = checkedRecordIn(reader, ROWS.backupSigner);
  const seed = stored?.seed ?? Buffer.from(random.bytes(SIGNING_SEED_BYTES)).toString('base64');
  if (stored === null) await writeRecord(raftApply, ROWS.backupSigner, { seed });
  return { seed, signer: signerOf(seed) };
}

/**
 * Returns the "life": an ID for the time that the state spends on one group of servers, whose Raft
 * IDs are `servers`. A new ID is stored if none of them was there at the last backup. The state has
 * then come by `snapshot restore` from another group, which may still run and whose backups must
 * not be removed: staging is often filled from production in this way.
 */
export async function ensureLife(
  reader: StoreReader,
  raftApply: WriteCommand,
  random: Random,
  servers: readonly string[],
): Promise<string> {
  const stored = checkedRecordIn(reader, ROWS.backupLife);
  if (stored?.servers.join() === servers.join()) return stored.id;
  const goesOn = stored?.servers.some((server) => servers.includes(server));
  const id = stored && goesOn ? stored.id : Buffer.from(random.bytes(LIFE_BYTES)).toString('hex');
  await writeRecord(raftApply, ROWS.backupLife, { id, servers });
  return id;
}

function storedProofKeys(reader: StoreReader) {
  return checkedRecordIn(reader, ROWS.backupProofKeys) ?? [];
}

/**
 * Returns the HMAC keys ("proof keys") with which backups for these recovery keys are marked as
 * genuine. A recovery key of which the servers were given only the public half has none.
 */
export function proofKeysIn(reader: StoreReader, recipients: readonly string[]): readonly string[] {
  return storedProofKeys(reader)
    .filter(({ recipient }) => recipients.includes(recipient))
    .map(({ key }) => key);
}

/**
 * Stores the HMAC keys with which backups are marked as genuine. `added` maps each public recovery
 * key to its HMAC key. Old keys that are not `inUse` are dropped beyond a limit.
 */
export function addProofKeys(
  reader: StoreReader,
  raftApply: WriteCommand,
  added: Readonly<Record<string, string>>,
  inUse: readonly string[],
): Promise<void> {
  const all = [
    ...Object.entries(added).map(([recipient, key]) => ({ recipient, key })),
    ...storedProofKeys(reader).filter(({ recipient }) => !Object.hasOwn(added, recipient)),
  ];
  const kept = all.filter((one, at) => at < SPARE_PROOF_KEYS_MAX || inUse.includes(one.recipient));
  return writeRecord(raftApply, ROWS.backupProofKeys, kept);
}
