/** Goal: each step of a backup does its one thing, and says truly what has become of a copy. */

import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { readLabel, writeLabel } from '../../../src/federation/backups/label.ts';
import { writeLedger } from '../../../src/federation/backups/ledger.ts';
import { markIn } from '../../../src/federation/backups/owner-mark.ts';
import { writeOrders } from '../../../src/federation/backups/records.ts';
import { addProofKeys, signerIn } from '../../../src/federation/backups/signing.ts';
import { type BackupStore, StoreDenial, StoreLoss } from '../../../src/federation/backups/store.ts';
import * as steps from '../../../src/server/backups/making.ts';
import { localDirectory, storeNamed } from '../../../src/server/backups/stores.ts';
import { decrypted, encrypted, headerOf } from '../../../src/wire/age.ts';
import { systemError } from '../../../src/world/errors.ts';
import {
  bytesOf,
  chunksOf,
  DAY,
  entryOf,
  errorOf,
  NOW,
  plainName,
  SETTINGS,
  sealedName,
  storeInMemory,
} from '../../federation/backups/builders.ts';
import { recordIn } from '../../support/raw-rows.ts';
import { unpacked } from '../../support/store/archives.ts';
import { WorkingClock } from '../../support/world/working-clock.ts';
import { setClusterId } from '../restoring/drafts.ts';
import { leaderWith, recoveryKey } from './leader.ts';

const [NAME, COPY] = [plainName(0, 7), sealedName(0, 7)];
const hashOf = (bytes: Uint8Array | string) => createHash('sha256').update(bytes).digest('hex');
const take = (deps: steps.StepDeps) => steps.takeBackup(deps, localDirectory(deps));

describe('the snapshot', () => {
  test('is written with the mark of its signer, and described for the later steps', async () => {
    const deps = leaderWith();
    await deps.write(`/data/backups/${plainName(-DAY)}`, gzipSync(''));
    const { plain, owner, ledger, unmarked } = await take(deps);
    const bytes = await deps.disk.readFile(`/data/backups/${NAME}`);
    const backup = { Name: NAME, Bytes: bytes.length, Node: 'east-1' };
    expect(plain).toEqual({ backup, hash: hashOf(bytes) });
    const signer = signerIn(deps.view());
    expect([markIn(bytes), `${(await unpacked(bytes)).state}`]).toEqual([signer, 'state']);
    expect(owner).toMatchObject({ signer, datacenter: 'east', nowMs: NOW, ageMaxMs: 30 * DAY });
    expect(recordIn(deps.view(), 'upkeep-backup-life')).toEqual({
      id: owner.life,
      servers: ['one'],
    });
    expect([ledger.entries, unmarked]).toEqual([[], [plainName(-DAY)]]);
  });

  test('displaces the backups that were recorded first, whatever their names say', async () => {
    const deps = leaderWith();
    const names = [plainName(DAY), plainName(-2 * DAY), plainName(-3 * DAY)];
    for (const name of names) await deps.write(`/data/backups/${name}`, 'abc');
    const entries = [
      ...names.toReversed().map((name) => entryOf(name)),
      ...names.map((name) => entryOf(name, { store: 'local' })),
    ];
    await writeLedger(deps.raftApply, { nowMs: NOW, clockMs: NOW, entries });
    Object.assign(deps.space, { totalBytes: 100, freeBytes: 8 });
    expect(await errorOf(take(deps))).toBe('the disk of east-1 has no room for 5 more bytes');
    deps.space.freeBytes = 12;
    await take(deps);
    expect(await deps.names('/data/backups')).toEqual([...names.slice(1), NAME].sort());
  });

  test('is intact only while it can be read as an archive', async () => {
    const deps = leaderWith();
    const { backup } = (await take(deps)).plain;
    const verdict = () => steps.verifyPlain(deps, localDirectory(deps), backup);
    expect(await verdict()).toEqual({ kind: 'intact', error: '' });
    await deps.write(`/data/backups/${NAME}`, Buffer.alloc(backup.Bytes));
    expect((await verdict()).kind).toBe('damaged');
  });

  test('is not written on by a server that has stopped leading', async () => {
    const deps = { ...leaderWith(), signal: AbortSignal.abort(new Error('deposed')) };
    expect([await errorOf(take(deps)), await deps.names('/data/backups')]).toEqual(['deposed', []]);
  });
});

describe('the encrypted copy', () => {
  test.each(['', 'cluster'])('is signed for the federation %j, and proven', async (federation) => {
    const { identity, recipient } = await recoveryKey();
    const deps = leaderWith({ recipients: [recipient] });
    if (federation !== '') await setClusterId(deps, federation);
    await addProofKeys(deps.view(), deps.raftApply, { [recipient]: 'proof' }, []);
    await deps.write(`/data/backups/outgoing/${sealedName(-DAY)}`);
    const taken = await take(deps);
    const sealed = await steps.seal(deps, taken);
    expect(await deps.names('/data/backups/outgoing')).toEqual([COPY]);
    const store = storeInMemory();
    expect(await steps.upload(deps, store, sealed)).toEqual(sealed.backup);
    const bytes = store.files.get(COPY) ?? Buffer.of();
    expect(hashOf(bytes)).toBe(sealed.hash);
    expect(hashOf(await bytesOf(decrypted(chunksOf(bytes), [identity])))).toBe(taken.plain.hash);
    const { stanzas } = await headerOf(bytes, []);
    const body = stanzas.find(({ type }) => type === 'mobius-backup-v1')?.body ?? Buffer.of();
    expect(readLabel(body, ['proof'])).toMatchObject({
      ...{ name: COPY, federation, bytes: taken.plain.backup.Bytes, sha256: taken.plain.hash },
      ...{ life: taken.owner.life, signer: taken.owner.signer, isProven: true },
    });
  });

  test.each([
    [[], 'there is no recovery key: run "mobius backup key"'],
    [
      ['AGE-SECRET-KEY-1'],
      'backup.recipients: this is the secret key: give its public key, which begins with age1',
    ],
  ])('is not made for the recovery keys %j', async (recipients, text) => {
    const deps = leaderWith({ recipients });
    expect(await errorOf(steps.seal(deps, await take(deps)))).toBe(text);
  });

  test('is not made of a snapshot that has changed on the disk', async () => {
    const deps = leaderWith({ recipients: [(await recoveryKey()).recipient] });
    const taken = await take(deps);
    await deps.write(`/data/backups/${NAME}`, Buffer.alloc(taken.plain.backup.Bytes));
    expect(await errorOf(steps.seal(deps, taken))).toBe('it differs from what was written');
  });
});

describe('a store', () => {
  const failing = (error: Error) => () => Promise.reject(error);

  test('that cannot be listed may take the backup, unless it hangs', async () => {
    const listed = (store: BackupStore) => steps.isListed(store, 'b');
    expect(await listed(storeInMemory({ a: '', b: '' }))).toBe(true);
    expect(await listed(storeInMemory({ a: '' }))).toBe(false);
    expect(await listed(storeInMemory({}, { list: failing(new StoreDenial()) }))).toBe(false);
    const broken = { list: failing(new Error('internal error')) };
    expect(await listed(storeInMemory({ b: 'of another federation' }, broken))).toBe(true);
    expect(await listed(storeInMemory({}, broken))).toBe(false);
    const hung = systemError('EHUNG', 'open');
    await expect(listed(storeInMemory({}, { list: failing(hung) }))).rejects.toBe(hung);
  });

  const seed = Buffer.alloc(32).toString('base64');
  const said = { name: COPY, federation: '', life: 'one', bytes: 1, sha256: '' };
  const signer = readLabel(writeLabel(said, seed, []), [])?.signer ?? '';

  function verdictOn(
    store: BackupStore,
    sent: string | Buffer,
    deps: steps.StepDeps = leaderWith(),
  ) {
    const owner = { datacenter: 'east', signer, life: 'one', nowMs: NOW, ageMaxMs: DAY };
    const backup = { Name: COPY, Bytes: sent.length, Node: '' };
    return steps.verifyCopy(deps, store, { backup, hash: hashOf(sent), owner });
  }

  test('has an intact copy if all bytes agree, and the server answers meanwhile', async () => {
    const [deps, clock] = [leaderWith(), new WorkingClock()];
    const sent = Buffer.alloc(4 * 65_536 + 1, 'abc');
    const working = { ...deps, world: { ...deps.world, clock } };
    const verdict = await verdictOn(storeInMemory({ [COPY]: sent }), sent, working);
    expect([verdict, clock.turns]).toEqual([{ kind: 'intact', error: '' }, 2]);
  });

  test.each([
    ['lost', new StoreLoss('cause')],
    ['denied', new StoreDenial('cause')],
    ['unread', new Error('cause')],
  ])('has a copy that is %s', async (kind, error) => {
    const verdict = await verdictOn(storeInMemory({}, { piece: failing(error) }), 'sent');
    expect(verdict).toEqual({ kind, error: `${COPY} could not be read back: cause` });
  });

  const DAMAGED = {
    kind: 'damaged',
    error: `${COPY} could not be read back: it differs from what was written`,
  };
  const FOREIGN = {
    kind: 'foreign',
    error: `another federation has written ${COPY} at the same time; the next try has another name`,
  };
  const otherSeed = Buffer.alloc(32, 1).toString('base64');

  test.each([
    ['the own label', said, seed, DAMAGED],
    ['the label of another signer', said, otherSeed, FOREIGN],
    ['the label of another life', { ...said, life: 'two' }, seed, FOREIGN],
    ['the label of another backup', { ...said, name: NAME }, otherSeed, DAMAGED],
    ['no label', undefined, seed, DAMAGED],
  ])('that returns other bytes with %s is judged by it', async (_, label, key, verdict) => {
    const stanza = label && { type: 'mobius-backup-v1', body: writeLabel(label, key, []) };
    const { recipient } = await recoveryKey();
    const bytes = await bytesOf(encrypted(chunksOf('x'), [recipient], stanza));
    expect(await verdictOn(storeInMemory({ [COPY]: bytes }), 'sent')).toEqual(verdict);
  });

  test('has no damaged copy while it may be that of another federation', async () => {
    expect(await verdictOn(storeInMemory({ [COPY]: 'junk' }), 'sent')).toEqual(DAMAGED);
    const store = { whole: () => chunksOf('junk'), piece: failing(new Error('cause')) };
    expect((await verdictOn(storeInMemory({}, store), 'sent')).kind).toBe('unread');
  });

  test('is opened only by a name that the settings or the orders have', async () => {
    const deps = leaderWith({ directory: '/share', s3: { ...SETTINGS.s3, url: 'no URL' } });
    await writeOrders(deps.raftApply, { recipients: [], keepers: ['west'], ordered: 0 });
    await deps.write(`/share/${COPY}`);
    const list = (name: string) => errorOf(() => storeNamed(deps, name).list());
    expect(await storeNamed(deps, 'directory').list()).toMatchObject([{ Name: COPY }]);
    expect(await storeNamed(deps, 'local').list()).toEqual([]);
    expect(await list('s3')).toContain('its URL must be s3://');
    expect(await list('datacenter:west')).toBe('No path to datacenter');
    expect(await list('datacenter:north')).toBe('east has no store "datacenter:north"');
    expect(await errorOf(() => localDirectory({ ...deps, dataDir: undefined }))).toBe(
      'east-1 has no data directory',
    );
  });
});
