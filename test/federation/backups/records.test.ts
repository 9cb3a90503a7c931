/** Goal: the records of backups keep their stored forms, and a label shows who has made a backup. */

import { createHash, createHmac, createPublicKey, verify } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { storeStatuses } from '../../../src/federation/backups/health.ts';
import {
  isSigner,
  proofKeyOf,
  readLabel,
  signerOf,
  writeLabel,
} from '../../../src/federation/backups/label.ts';
import { ordersIn, resultIn, setupIn } from '../../../src/federation/backups/records.ts';
import {
  addProofKeys,
  ensureLife,
  ensureSigningKey,
  proofKeysIn,
  signerIn,
} from '../../../src/federation/backups/signing.ts';
import { deleteMember, writeMember } from '../../../src/federation/members/records.ts';
import {
  chooseSuccessorName,
  lostSidecars,
  restoredSidecars,
} from '../../../src/mesh/own/restored.ts';
import { OwnSidecar } from '../../../src/model/catalog/own-sidecar.ts';
import { clearDamagedRows } from '../../../src/server/backups/damaged-rows.ts';
import {
  keepSidecars,
  recordedSidecars,
  sidecarRecord,
} from '../../../src/server/backups/own-sidecars.ts';
import { keepSetup, type SetupDeps } from '../../../src/server/backups/setup.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { invitingWith, SETUP, SIDECAR } from '../../server/backups/leader.ts';
import { recordIn, writeRecord } from '../../support/raw-rows.ts';
import { asText, emptyState, SETTINGS, upTo } from './builders.ts';

async function stateWith(row: string, record: object) {
  const state = emptyState();
  await writeRecord(state.raftApply, row, record);
  return state.view();
}

describe('a label', () => {
  // The first test vector of RFC 8032, 7.1.
  const hex = (text: string) => Buffer.from(text, 'hex');
  const seed = hex('9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60').toString(
    'base64',
  );
  const key = hex('d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a').toString(
    'base64url',
  );
  const signer = createHash('sha256').update(key).digest('hex').slice(0, 32);
  const said = { name: 'n', federation: 'f', life: 'l', bytes: 3, sha256: 's' };
  const mac = (secret: string, text: string) =>
    createHmac('sha256', secret).update(`mobius-backup-v1\n${text}`).digest('hex');

  test('has the statement, its signature and a proof for each key, as the manual says', () => {
    const { statement, signature, proofs } = JSON.parse(asText(writeLabel(said, seed, ['a', 'b'])));
    expect(JSON.parse(statement)).toEqual({ ...said, key });
    const publicKey = createPublicKey({
      key: { kty: 'OKP', crv: 'Ed25519', x: key },
      format: 'jwk',
    });
    const signed = Buffer.from(`mobius-backup-v1\n${statement}`);
    expect(verify(null, signed, publicKey, Buffer.from(signature, 'base64'))).toBe(true);
    expect(proofs).toEqual([mac('a', statement), mac('b', statement)]);
    expect(signerOf(seed)).toBe(signer);
  });

  test.each([
    [['x', 'b'], true],
    [['x'], false],
    [[], false],
  ])('is proven to the holder of the proof keys %j: %s', (keys, isProven) => {
    const label = readLabel(writeLabel(said, seed, ['a', 'b']), keys);
    expect(label).toEqual({ ...said, key, signer, isProven });
  });

  test('that was changed is none', () => {
    const text = asText(writeLabel(said, seed, []));
    for (const changed of [text.replace(':3', ':4'), text.slice(1), '{}'])
      expect(readLabel(Buffer.from(changed), [])).toBeUndefined();
  });

  test('has a proof key for one datacenter, whatever the letter case of the recovery key', () => {
    expect(proofKeyOf('age-secret', 'east')).toBe(mac('AGE-SECRET', 'proof key\neast'));
  });

  test('names its signer by 32 hexadecimal digits', () => {
    const texts = [signer, signer.slice(1), `x${signer.slice(1)}`, `${signer.slice(1)}x`];
    expect(texts.map(isSigner)).toEqual([true, false, false, false]);
  });
});

describe('the records for signing', () => {
  const random = createSeededRandom(1);

  test('get one signing key, in a row that a restore keeps', async () => {
    const { view, raftApply, writes } = emptyState();
    expect(signerIn(view())).toBe('');
    const first = await ensureSigningKey(view(), raftApply, random);
    expect(await ensureSigningKey(view(), raftApply, random)).toEqual(first);
    expect([signerIn(view()), writes()]).toEqual([first.signer, 1]);
    expect(recordIn(view(), 'members-secret-backup-signer')).toEqual({ seed: first.seed });
  });

  test('never replace a signing key that cannot be read', async () => {
    const { view, raftApply } = emptyState();
    await writeRecord(raftApply, 'members-secret-backup-signer', { seed: 1 });
    await expect(ensureSigningKey(view(), raftApply, random)).rejects.toThrow('cannot be read');
  });

  test('keep the life while one server remains from each backup to the next', async () => {
    const { view, raftApply, writes } = emptyState();
    const life = (...servers: string[]) => ensureLife(view(), raftApply, random, servers);
    const id = await life('a', 'b');
    expect(id).toMatch(/^[0-9a-f]{16}$/);
    expect([await life('a', 'b'), writes()]).toEqual([id, 1]);
    expect([await life('b', 'c'), await life('c', 'd')]).toEqual([id, id]);
    expect(recordIn(view(), 'upkeep-backup-life')).toEqual({ id, servers: ['c', 'd'] });
    expect(await life('a', 'b')).not.toBe(id);
  });

  test('have the latest proof key of each recovery key', async () => {
    const { view, raftApply } = emptyState();
    expect(proofKeysIn(view(), ['a'])).toEqual([]);
    await addProofKeys(view(), raftApply, { a: 'old', b: 'B', c: 'C' }, []);
    await addProofKeys(view(), raftApply, { a: 'A' }, []);
    expect(proofKeysIn(view(), ['a', 'b', 'd'])).toEqual(['A', 'B']);
    expect(recordIn(view(), 'members-secret-backup-proofs')).toHaveLength(3);
  });

  test('keep the newest 32 proof keys, and those in use', async () => {
    const { view, raftApply } = emptyState();
    await addProofKeys(view(), raftApply, { spare: 'spare', used: 'used' }, []);
    const added = Object.fromEntries(upTo(32).map((at) => [`k${at}`, `${at}`]));
    await addProofKeys(view(), raftApply, added, ['used']);
    expect(proofKeysIn(view(), ['k31', 'spare', 'used'])).toEqual(['31', 'used']);
  });
});

describe('a stored record', () => {
  test('of orders is empty at first, and never taken for empty when it is damaged', async () => {
    const ROW = 'upkeep-secret-backup-orders';
    const orders = { recipients: ['a'], keepers: ['west'], ordered: 2 };
    expect(ordersIn(emptyState().view())).toEqual({ recipients: [], keepers: [], ordered: 0 });
    expect(ordersIn(await stateWith(ROW, orders))).toEqual(orders);
    const damaged = await stateWith(ROW, { keepers: 1 });
    expect(() => ordersIn(damaged)).toThrow(ROW);
  });

  test('of a result may lack the fields of later releases', async () => {
    const store = { Store: 'local', Name: 'n', Error: '' };
    const result = { served: 1, atMs: 2, failures: 0, digest: 'd', stores: [store] };
    expect(resultIn(await stateWith('upkeep-backup-result', result))).toEqual({
      ...result,
      stores: [{ ...store, Warning: '', Lack: '', Remark: '', CurrentMs: 0 }],
    });
  });

  test('of a result that is damaged is an error, which the status of each store shows', async () => {
    const damaged = await stateWith('upkeep-backup-result', {});
    const text = 'the stored record upkeep-backup-result cannot be read';
    expect(() => resultIn(damaged)).toThrow(text);
    expect(storeStatuses(damaged, SETTINGS)).toMatchObject([
      { Store: 'local', Error: expect.stringContaining(text) },
    ]);
  });

  test('of sidecars that is damaged is named by a restore', async () => {
    const damaged = await stateWith('upkeep-backup-sidecars', { node: 1 });
    const successor = { place: undefined, address: '', token: '' };
    expect(restoredSidecars(lostSidecars(damaged, ['a']), damaged, successor).notes).toEqual([
      expect.stringContaining('upkeep-backup-sidecars of the backup cannot be read'),
    ]);
  });

  test.each(['upkeep-backup-result', 'upkeep-backup-sidecars', 'members-secret-backup-setup'])(
    '%s is logged and cleared before the next backup if it is damaged',
    async (name) => {
      const [state, logged] = [emptyState(), [] as unknown[]];
      const log = { ...silentLog, warn: (_: string, fields?: object) => void logged.push(fields) };
      await writeRecord(state.raftApply, name, {});
      for (let round = 0; round < 2; round += 1) await clearDamagedRows({ ...state, log });
      const error = expect.objectContaining({ message: expect.stringContaining(name) });
      expect([logged, state.writes()]).toEqual([[{ error }], 2]);
    },
  );

  test('of the setup may lack the clients', async () => {
    const { clients: _, ...old } = SETUP;
    expect(setupIn(await stateWith('members-secret-backup-setup', old))).toEqual(SETUP);
    const damaged = await stateWith('members-secret-backup-setup', {});
    expect(() => setupIn(damaged)).toThrow('cannot be read');
  });

  test('of sidecars may lack their hosts', async () => {
    const { Host: _, ...old } = SIDECAR;
    const view = await stateWith('upkeep-backup-sidecars', { node: 'a', sidecars: [old] });
    expect(recordedSidecars(view)).toEqual({ node: 'a', sidecars: [SIDECAR] });
  });
});

describe('before a backup, the leader records', () => {
  const member = (name: string, role = 'node', status = 'alive') => ({
    ...{ name, status, tags: { role } },
    ...{ address: '127.0.0.2', port: 8311 },
  });

  test('its setup with the first 32 living clients, and only when that has changed', async () => {
    const state = emptyState();
    const names = upTo(33).map((at) => `c${at + 10}`);
    const members = [member('a', 'consul'), member('b', 'node', 'failed')].concat(
      names.toReversed().map((name) => member(name)),
    );
    const deps = { ...state, lanMembers: () => members } as unknown as SetupDeps;
    await keepSetup(deps, invitingWith());
    await keepSetup(deps, invitingWith());
    const clients = names.slice(0, 32).map((name) => [name, '127.0.0.2:8311']);
    expect([setupIn(state.view()), state.writes()]).toEqual([{ ...SETUP, clients }, 1]);
  });

  test('a client that is off, for as long as it is a member', async () => {
    const state = emptyState();
    const recordedWith = async (...members: readonly object[]) => {
      const deps = { ...state, lanMembers: () => members } as unknown as SetupDeps;
      await keepSetup(deps, invitingWith());
      return setupIn(state.view())?.clients.map(([name]) => name);
    };
    await writeMember(state.raftApply, { name: 'a', role: 'client', spki: '', sinceMs: 0 });
    expect(await recordedWith(member('a', 'node', 'failed'), member('b'))).toEqual(['a', 'b']);
    // The gossip of a restored server lists no client that has not answered.
    expect(await recordedWith()).toEqual(['a']);
    await deleteMember(state.raftApply, 'a');
    expect(await recordedWith(member('a', 'node', 'failed'))).toEqual([]);
  });

  test('its sidecars without their tokens, and only when they have changed', async () => {
    const state = emptyState();
    const given = [false, true].map((IsPeer) => ({ ...SIDECAR, IsPeer, Token: 'secret' }));
    for (const sidecars of [[], given, given])
      await keepSidecars(state, sidecarRecord('a', sidecars));
    const record = { node: 'a', sidecars: [SIDECAR, { ...SIDECAR, IsPeer: true }] };
    expect([recordIn(state.view(), 'upkeep-backup-sidecars'), state.writes()]).toEqual([record, 1]);
    await keepSidecars(state, sidecarRecord('a', []));
    expect(recordedSidecars(state.view())).toBeNull();
  });
});

test('a spare host is restored under the name of the server whose ports it must bring back', () => {
  const port = { ...OwnSidecar.of({ Kind: 'reach' }), node: 'first-box', isRecorded: true };
  const lost = { servers: ['first-box', 'second-box'], sidecars: [port] };
  expect(chooseSuccessorName(lost, 'spare')).toBe('first-box');
  expect(chooseSuccessorName(lost, 'Second-Box.example.com')).toBe('Second-Box.example.com');
  expect(chooseSuccessorName({ ...lost, sidecars: [] }, 'spare')).toBe('spare');
});
