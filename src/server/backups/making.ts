/**
 * The steps of one backup on the leader: write the snapshot, encrypt it, upload it, read it back.
 * Each step does one thing and returns plain data. Their order, and what follows from a failure,
 * are in the charts `machines/leader/backup.ts` and `machines/leader/backup-store.ts`.
 */

import { createHash } from 'node:crypto';
import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { hashContent } from '../../federation/backups/content.ts';
import { type BackupDirectory, makeRoom } from '../../federation/backups/directory.ts';
import { LABEL_STANZA, readLabel, writeLabel } from '../../federation/backups/label.ts';
import { ledgerAt } from '../../federation/backups/ledger.ts';
import { backupName, ENCRYPTED_ENDING } from '../../federation/backups/names.ts';
import { marked } from '../../federation/backups/owner-mark.ts';
import { ordersIn } from '../../federation/backups/records.ts';
import { LOCAL, recipientsOf } from '../../federation/backups/settings.ts';
import { ensureLife, ensureSigningKey, proofKeysIn } from '../../federation/backups/signing.ts';
import {
  BackupDamage,
  type BackupStore,
  isDamage,
  type Proof,
  piecesOf,
  StoreDenial,
  StoreLoss,
  type Upload,
} from '../../federation/backups/store.ts';
import { readLostChanges } from '../../federation/lineage/records.ts';
import { readStamp } from '../../federation/lineage/stamp.ts';
import type { StoredBackup } from '../../model/federation/backup.ts';
import { archiveOf } from '../../rpc/snapshots.ts';
import type { Consensus } from '../../state/consensus.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { StoreView } from '../../state/store/view.ts';
import { encrypted, headerOf, recipientViolation } from '../../wire/age.ts';
import { inTurns, Turns } from '../../world/turns.ts';
import { type HashedFile, nameTaken, type TakenBackup, type Verdict } from './plan.ts';
import { type Owner, ownFiles } from './retention.ts';
import { type BackupDeps, localDirectory, outgoingDirectory } from './stores.ts';
import { isSilence } from './time-limits.ts';

/** Hashing or encrypting this many bytes takes about a millisecond. */
const STEP_BYTES = 65_536;

export interface MakingDeps extends BackupDeps {
  readonly consensus: Pick<Consensus, 'snapshot'>;
}

/** The dependencies of one step of making a backup, such as the snapshot or an upload. */
export interface StepDeps extends MakingDeps {
  /** Aborted when the step is no longer wanted, as when this server stops leading. */
  readonly signal: AbortSignal;
}

/** Takes a snapshot and writes it to `local`, the data directory, after making room there. */
export async function takeBackup(deps: StepDeps, local: BackupStore): Promise<TakenBackup> {
  const { world, settings, datacenter, node, raftApply } = deps;
  const view = deps.store.view();
  // The signing key is created before the snapshot, so that a datacenter that is restored from it
  // signs its backups with the same key.
  const { signer } = await ensureSigningKey(view, raftApply, world.random);
  const before = deps.store.view();
  const snapshot = await deps.consensus.snapshot();
  const content = await hashBetween(deps, [before, deps.store.view()], snapshot.index);
  const servers = snapshot.configuration.servers.map(({ id }) => id);
  const life = await ensureLife(view, raftApply, world.random, servers);
  const ledger = ledgerAt(view, Math.floor(world.clock.now()), settings.intervalMs);
  const keepsAll = readLostChanges(view, datacenter)?.isClaim === false;
  const owner = {
    signer,
    life,
    datacenter,
    nowMs: ledger.nowMs,
    ageMaxMs: settings.ageMaxMs,
    ...(keepsAll && { keepsAll }),
  };

  const directory = localDirectory(deps);
  const entries = ledger.entries.filter(({ store }) => store === LOCAL);
  const own = await ownFiles({ name: LOCAL, store: local, entries }, owner);
  // Backups are sorted in the order in which they were recorded, not by the time in their names, so
  // that the newest one stays even if the clock was wrong.
  const rank = ({ Name }: StoredBackup) => entries.findIndex(({ name }) => name === Name);
  const newestFirst = own.files.toSorted((a, b) => rank(b) - rank(a));
  // Room is made for the uncompressed snapshot, since the compressed size is not known yet.
  if (!(await makeRoom(directory, newestFirst, snapshot.size, await directory.roomBytes()))) {
    throw new Error(`the disk of ${node} has no room for ${snapshot.size} more bytes`);
  }
  const name = backupName({ datacenter, atMs: world.clock.now(), index: snapshot.index });
  const archive = inSteps(deps, marked(archiveOf(snapshot, world.clock), signer));
  const plain = await putHashed(directory, name, archive);
  return { plain, owner, ledger, unmarked: own.unmarked, content };
}

/** The hash of the data in the snapshot at `index`; empty unless two views around it agree on that. */
async function hashBetween(
  { world, signal }: StepDeps,
  [before, after]: readonly [StoreView, StoreView],
  index: number,
): Promise<string> {
  if (index < before.appliedIndex || index > after.appliedIndex) return '';
  const first = await inTurns(hashContent(before), world.clock, signal);
  return first === (await inTurns(hashContent(after), world.clock, signal)) ? first : '';
}

async function putHashed(
  directory: BackupDirectory,
  name: string,
  content: AsyncIterable<Uint8Array>,
): Promise<HashedFile> {
  const hash = createHash('sha256');
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of content) {
      hash.update(chunk);
      yield chunk;
    }
  }
  return { backup: await directory.put(name, { chunks: chunks() }), hash: hash.digest('hex') };
}

/** Reads the plain backup back, and checks it as a restore would. Never rejects. */
export function verifyPlain(deps: StepDeps, local: BackupStore, backup: StoredBackup) {
  return verdictOn(backup, () => readArchive(inSteps(deps, piecesOf(local, backup)), () => {}));
}

/** Writes the signed and encrypted form of the backup, of which every other store gets a copy. */
export async function seal(deps: StepDeps, { plain, owner }: TakenBackup): Promise<HashedFile> {
  const { settings, raftApply, world } = deps;
  const view = deps.store.view();
  const recipients = recipientsOf(settings, ordersIn(view));
  if (recipients.length === 0) {
    throw new Error(`there is no recovery key: run ${inSentence(mobius('backup key'))}`);
  }
  for (const recipient of settings.recipients) {
    const violation = await recipientViolation(recipient);
    if (violation !== undefined) throw new Error(`backup.recipients: ${violation}`);
  }
  const outgoing = outgoingDirectory(deps);
  for (const left of await outgoing.list()) await outgoing.remove(left);
  const name = plain.backup.Name + ENCRYPTED_ENDING;
  const federation = caConfiguration(view).result?.ClusterID ?? '';
  const { Bytes: bytes } = plain.backup;
  const stamp = readStamp(view, {
    datacenter: deps.datacenter,
    servers: [],
    atMs: world.clock.now(),
  });
  const statement = { name, federation, life: owner.life, stamp, bytes, sha256: plain.hash };
  const { seed } = await ensureSigningKey(view, raftApply, world.random);
  const body = writeLabel(statement, seed, proofKeysIn(view, recipients));
  const checked = hashChecked(piecesOf(localDirectory(deps), plain.backup), plain.hash);
  const content = encrypted(inSteps(deps, checked), recipients, { type: LABEL_STANZA, body });
  return putHashed(outgoing, name, content);
}

/**
 * Whether the store has a file of this name. If the list fails, the file itself is asked for. A store
 * that can only be written may still take the backup, so this rejects only if the store hangs: the
 * upload would hang too.
 */
export async function isListed(store: BackupStore, name: string): Promise<boolean> {
  try {
    return (await store.list()).some(({ Name }) => Name === name);
  } catch (error) {
    if (isSilence(error)) throw error;
    if (error instanceof StoreDenial) return false;
    return store.piece({ Name: name, Bytes: 1, Node: '' }, 0).then(
      ({ length }) => length > 0,
      (cause: unknown) => (isSilence(cause) ? Promise.reject(cause) : false),
    );
  }
}

export function upload(deps: StepDeps, store: BackupStore, sealed: HashedFile): Promise<Upload> {
  const { backup, hash } = sealed;
  // A store that repeats an upload reads the file again from its beginning.
  const read = () =>
    inSteps(deps, piecesOf(outgoingDirectory(deps), backup), Number.POSITIVE_INFINITY);
  const chunks = { [Symbol.asyncIterator]: read };
  return store.put(backup.Name, { bytes: backup.Bytes, hash, chunks });
}

/** Reads a file back from its store, and compares it with what was sent. Never rejects. */
export function readBack(deps: StepDeps, store: BackupStore, { backup, hash }: HashedFile) {
  return verdictOn(backup, async () => {
    for await (const _ of inSteps(deps, hashChecked(piecesOf(store, backup), hash)));
  });
}

/** Compares what the servers of a keeper have read with what was sent. */
export function judgeProof({ hashes }: Proof, name: string, sent: string): Verdict {
  const wrong = hashes.find(({ Hash }) => Hash !== sent);
  if (wrong !== undefined) {
    return { kind: 'damaged', error: `${name} on ${wrong.Node} differs from what was written` };
  }
  return hashes.length > 0
    ? { kind: 'intact', error: '' }
    : { kind: 'lost', error: `no server of the keeper can read ${name}` };
}

/** Verifies a copy by the proof of its store, or else by reading it back. Never rejects. */
export async function verifyCopy(
  deps: StepDeps,
  store: BackupStore,
  { backup, hash, owner }: HashedFile & { readonly owner: Owner },
): Promise<Verdict> {
  const verdict = await Promise.resolve(store.prove?.(backup.Name)).then(
    (proof) =>
      proof ? judgeProof(proof, backup.Name, hash) : readBack(deps, store, { backup, hash }),
    (cause: unknown) => failedRead(backup, cause),
  );
  if (verdict.kind !== 'damaged') return verdict;
  return isOfAnother(owner, store, backup).then(
    (isForeign) => (isForeign ? { kind: 'foreign', error: nameTaken(backup.Name) } : verdict),
    (cause: unknown) => failedRead(backup, cause),
  );
}

async function isOfAnother(owner: Owner, store: BackupStore, file: StoredBackup) {
  const beginning = await store.piece(file, 0);
  const header = await headerOf(beginning, []).catch(() => undefined);
  const body = header?.stanzas.find(({ type }) => type === LABEL_STANZA)?.body;
  const label = body && readLabel(body, []);
  return label?.name === file.Name && (label.signer !== owner.signer || label.life !== owner.life);
}

async function verdictOn(backup: StoredBackup, read: () => Promise<unknown>): Promise<Verdict> {
  try {
    await read();
    return { kind: 'intact', error: '' };
  } catch (cause) {
    return failedRead(backup, cause);
  }
}

function failedRead({ Name }: StoredBackup, cause: unknown): Verdict {
  const error = `${Name} could not be read back: ${textOf(cause)}`;
  if (isDamage(cause)) return { kind: 'damaged', error };
  if (cause instanceof StoreLoss) return { kind: 'lost', error };
  return { kind: cause instanceof StoreDenial ? 'denied' : 'unread', error };
}

async function* hashChecked(chunks: AsyncIterable<Uint8Array>, expected: string) {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += STEP_BYTES) {
      const piece = chunk.subarray(at, at + STEP_BYTES);
      hash.update(piece);
      yield piece;
    }
  }
  if (hash.digest('hex') !== expected) throw new BackupDamage('it differs from what was written');
}

/** Cuts the bytes into pieces, and lets the server answer requests between them. */
async function* inSteps(
  { world, signal }: StepDeps,
  chunks: AsyncIterable<Uint8Array>,
  stepBytes = STEP_BYTES,
): AsyncGenerator<Uint8Array> {
  const turns = new Turns(world.clock);
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += stepBytes) {
      if (turns.over) await turns.next();
      signal.throwIfAborted();
      yield chunk.subarray(at, at + stepBytes);
    }
  }
}
