/**
 * Goal: a backup counts only where it was read back, copies are encrypted, and what is missing, old
 * or failing is reported. The library of age needs real time, so this runs on a real disk.
 */

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../src/base/time.ts';
import { readRecoveryKeys } from '../../../src/cli/recovery-key.ts';
import { buildPlan } from '../../../src/config/build.ts';
import { backupGauges, backupWarnings } from '../../../src/federation/backups/health.ts';
import { ordersIn, writeOrders, writeResult } from '../../../src/federation/backups/records.ts';
import { StoreDenial, StoreLoss } from '../../../src/federation/backups/store.ts';
import {
  BackupOrder,
  KeeperRequest,
  MirrorRequest,
  StoreStatus,
  TicketRequest,
  UNVERIFIED,
} from '../../../src/model/federation/backup.ts';
import { OwnCall } from '../../../src/rpc/method.ts';
import { storeNamed } from '../../../src/server/backups/stores.ts';
import { backupEndpoints } from '../../../src/server/endpoints/backups.ts';
import { restoreEndpoint } from '../../../src/server/endpoints/restore.ts';
import { storedInvitations } from '../../../src/server/joining/records.ts';
import { forgetUnfinished } from '../../../src/server/restoring/succession.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { decrypted, newIdentity, recipientOf } from '../../../src/wire/age.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';
import type { Disk } from '../../../src/world/world.ts';
import { makeBackup } from '../../support/federation/backed-up.ts';
import { writeRecord } from '../../support/raw-rows.ts';

const world = createNodeWorld();
const identity = await newIdentity();
const recipient = await recipientOf(identity);
let folder = '';
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mobius-backups-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function opened(sealed: Uint8Array, key = identity): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of decrypted(chunksOf(sealed), [key])) pieces.push(piece);
  return Buffer.concat(pieces);
}

function planned(given: Record<string, unknown>) {
  const base = { server: true, data_dir: folder, bind_addr: '127.0.0.1', 'backup.enabled': true };
  const host = { hostname: 'east-1', interfaces: [] };
  return buildPlan(new Map(Object.entries({ ...base, ...given })), 'normal', host);
}

function leader(recipients: readonly string[], disk: Disk = world.disk) {
  const fsm = new Fsm({ log: silentLog });
  let index = 0;
  const apply = async (data: Uint8Array) => {
    index += 1;
    return fsm.apply([{ index, term: 1, data, extensions: null }], index).responses[0];
  };
  const state = world.random.bytes(700_000);
  const snapshot = async () => ({
    ...{ id: '1-7-0', index: 7, term: 1, configurationIndex: 1, configuration: { servers: [] } },
    size: state.length,
    chunks: () => chunksOf(state),
  });
  const given = { 'backup.directory': join(folder, 'copies'), 'backup.recipients': recipients };
  return {
    settings: planned(given).plan.backup,
    world: { ...world, disk },
    ...{ datacenter: 'east', node: 'east-1', dataDir: folder, store: fsm.store },
    raftApply: createRaftApply({ consensus: { apply }, random: world.random, log: silentLog }),
    consensus: { snapshot },
    pool: { call: () => Promise.reject(new Error('no other server')) },
    router: () => ({
      datacenter: 'east',
      datacenters: [],
      leader: null,
      leading: true,
      heardFromLeader: true,
    }),
    mayRecord: () => true,
  };
}

describe('a backup', () => {
  it('has a copy that only the recovery key opens, and only if it is whole', async () => {
    const [local, copy] = await makeBackup(leader([recipient]));
    expect([local?.Error, copy?.Error]).toEqual(['', '']);
    const sealed = readFileSync(join(folder, 'copies', copy?.Name ?? ''));
    const plain = readFileSync(join(folder, 'backups', local?.Name ?? ''));
    expect((await opened(sealed)).equals(plain)).toBe(true);
    await expect(opened(sealed, await newIdentity())).rejects.toThrow('another recovery key');
    await expect(opened(sealed.subarray(0, 300_000))).rejects.toThrow('damaged, or was cut short');
    expect(readdirSync(join(folder, 'backups/outgoing'))).toEqual([]);
  });

  it.each([
    [true, '', 'old backups stay: denied'],
    [true, 'bucket', ''],
    [false, 'bucket', UNVERIFIED],
  ])(
    'is saved with a key that may only write; confirmed: %s, retention: %j',
    async (isVerifiedByStore, retention, Warning) => {
      const given = {
        'backup.recipients': [recipient],
        'backup.s3.url': 's3://copies',
        'backup.s3.retention': retention,
      };
      const deps = { ...leader([]), settings: planned(given).plan.backup };
      const deny = () => Promise.reject(new StoreDenial('denied'));
      const put = async (Name: string) => ({ Name, Bytes: 1, Node: '', isVerifiedByStore });
      const bucket = { list: deny, piece: deny, remove: deny, put };
      const [local, copy] = await makeBackup(deps, (name) =>
        name === 's3' ? bucket : storeNamed(deps, name),
      );
      expect(copy).toEqual(StoreStatus.of({ Store: 's3', Name: `${local?.Name}.age`, Warning }));
    },
  );

  it('has failed if the store confirms it, and then does not have it', async () => {
    const given = { 'backup.recipients': [recipient], 'backup.s3.url': 's3://copies' };
    const deps = { ...leader([]), settings: planned(given).plan.backup };
    const bucket = {
      list: async () => [],
      piece: () => Promise.reject(new StoreLoss('NoSuchKey')),
      remove: async () => {},
      put: async (Name: string) => ({ Name, Bytes: 1, Node: '', isVerifiedByStore: true }),
    };
    const [, copy] = await makeBackup(deps, (name) =>
      name === 's3' ? bucket : storeNamed(deps, name),
    );
    expect(copy).toMatchObject({ Name: '', Error: expect.stringContaining('NoSuchKey') });
  });

  it('does not leave the server without a recovery key', async () => {
    const [local, copy] = await makeBackup(leader([]));
    expect([local?.Error, copy?.Error]).toEqual([
      '',
      expect.stringContaining('"mobius backup key"'),
    ]);
    expect(readdirSync(folder)).toEqual(['backups']);
  });

  it.each(['backups', 'copies'])('is removed from %s if it is read back changed', async (place) => {
    const rename = async (from: string, to: string): Promise<void> => {
      if (to.includes(`/${place}/east-`)) writeFileSync(from, readFileSync(from).fill(0, 900, 909));
      await world.disk.rename(from, to);
    };
    const disk = new Proxy(world.disk, {
      get: (real, name) => (name === 'rename' ? rename : Reflect.get(real, name).bind(real)),
    });
    const statuses = await makeBackup(leader([recipient], disk));
    expect(statuses[1]).toMatchObject({ Name: '', Error: expect.stringContaining('read back') });
    expect(readdirSync(join(folder, place))).toEqual([]);
  });

  it('removes only the backups of its datacenter', async () => {
    await world.disk.makeDirectory(join(folder, 'backups'));
    const old = (owner: string, day: number) => `${owner}-2020010${day}T000000Z-1.snap`;
    const days = [1, 2, 3, 4, 5, 6];
    const foreign = ['notes.txt', ...days.map((day) => old('west', day))];
    for (const name of [...foreign, ...days.map((day) => old('east', day))]) {
      writeFileSync(join(folder, 'backups', name), '');
    }
    const [local] = await makeBackup(leader([]));
    const kept = [...days.slice(2).map((day) => old('east', day)), local?.Name, ...foreign];
    expect(readdirSync(join(folder, 'backups')).sort()).toEqual(kept.sort());
  });
});

it('warns of backups that are missing, failing or old', async () => {
  const deps = leader([recipient]);
  const sinceMs = Date.parse('2027-01-01T00:00:00Z');
  const watch = { ...deps, sinceMs };
  const kinds = (afterMs: number) =>
    backupWarnings(watch, deps.store.view(), sinceMs + afterMs).map(({ kind }) => kind);
  expect([kinds(MINUTE_MS), kinds(6 * MINUTE_MS)]).toEqual([
    [],
    ['backup.missing', 'backup.missing'],
  ]);
  const stores: StoreStatus[] = [
    StoreStatus.of({ Store: 'local', Name: 'east-20270101T000000Z-7.snap' }),
    StoreStatus.of({ Store: 'directory', Error: 'no space left on device' }),
  ];
  await writeResult(deps.raftApply, { served: 0, atMs: sinceMs, failures: 1, digest: '', stores });
  expect(kinds(HOUR_MS)).toEqual(['backup.failing']);
  expect(kinds(2 * HOUR_MS)).toEqual(['backup.old', 'backup.failing']);
  const gauges = backupGauges(watch, deps.store.view(), sinceMs + HOUR_MS);
  expect(gauges.map(({ value }) => value)).toEqual([3600, 0, 3600, 1]);
});

describe('a restored datacenter', () => {
  it('goes on with its keepers and recovery keys', async () => {
    const deps = leader([]);
    const orders = { recipients: [recipient], keepers: ['west'] };
    await writeOrders(deps.raftApply, { ...orders, ordered: 3 });
    await forgetUnfinished(deps);
    expect(ordersIn(deps.store.view())).toEqual({ ...orders, ordered: 0 });
  });

  it('has no invitation, which may have been used since', async () => {
    const deps = leader([]);
    const invitation = { id: '0123456789ab', kind: 'datacenter', name: 'north', secretHash: '' };
    const unused = { ...invitation, expiresAtMs: 0, wrongTries: 0 };
    await writeRecord(deps.raftApply, `invitation-${invitation.id}`, unused);
    expect(storedInvitations(deps.store.view())).toHaveLength(1);
    await forgetUnfinished(deps);
    expect(storedInvitations(deps.store.view())).toEqual([]);
  });
});

describe('refusals', () => {
  function call(name: string, request: unknown, caller = '') {
    const isServerOf = (_: unknown, datacenter: string) => datacenter === caller;
    const methods = backupEndpoints({ ...leader([]), isServerOf, barrier: async () => {} });
    const origin = { ...new OwnCall(), signal: new AbortController().signal };
    const served = methods.find(({ method }) => method.name === name);
    return (async () =>
      served?.handle(request, { ...origin, tls: { alpn: null, servername: null } }))();
  }

  it('a datacenter reaches only its own copies', async () => {
    const request = KeeperRequest.of({ Op: 'list', Owner: 'west' });
    await expect(call('Backup.Shelf', request, 'north')).rejects.toThrow('kept only for a server');
    expect(await call('Backup.Shelf', request, 'west')).toMatchObject({ Backups: [] });
  });

  it('only the servers of the keeper mirror its copies', async () => {
    const request = MirrorRequest.of({ Op: 'index' });
    await expect(call('Backup.Mirror', request, 'west')).rejects.toThrow('only to servers of east');
    expect(await call('Backup.Mirror', request, 'east')).toMatchObject({ Owners: [] });
  });

  it('a host without a ticket reads no kept backup', async () => {
    const Backup = { Name: 'west-20270101T000000Z-1.snap.age', Bytes: 1, Node: 'east-1' };
    await world.disk.makeDirectory(join(folder, 'backups/kept/west'));
    writeFileSync(join(folder, 'backups/kept/west', Backup.Name), 'x');
    const request = TicketRequest.of({ Ticket: 'another', Backup });
    await expect(call('Backup.ByTicket', request)).rejects.toThrow('is not that of this backup');
  });

  it('only the lost datacenter learns the present secrets', async () => {
    const { handle } = restoreEndpoint({
      ...leader([]),
      isServerOf: (_, datacenter) => datacenter === 'north',
      status: { servers: () => [], primaryDatacenter: 'east', clock: world.clock },
      inviting: undefined,
      untilReadable: async () => {},
    });
    const tls = { alpn: null, servername: null };
    const origin = { remote: null, signal: new AbortController().signal, tls };
    await expect(handle({ Lost: 'west' }, origin)).rejects.toThrow('only a server of the lost');
  });

  it.each([
    [{ AddKeeper: '127.0.0.1:9' }, 'is not another datacenter'],
    [{ RemoveKeeper: 'west' }, 'keeps no backups of east'],
    [{ Recipients: [identity] }, /: this is the secret key: give its public key, [a-z ]+age1$/],
    [{ Recipients: [recipient.slice(0, -1)] }, 'no public key of age'],
  ])('order %#', async (order, text) => {
    await expect(call('Backup.Order', BackupOrder.of(order))).rejects.toThrow(text);
  });

  it.each([
    ['backup.s3.url', 'https://bucket'],
    ['backup.s3.role', 'whichever'],
    ['backup.s3.addressing_style', 'dns'],
    ['backup.s3.server_side_encryption', 'rot13'],
    ['backup.s3.kms_key_id', 'alias/without-kms'],
    ['backup.s3.retention', '30d'],
    ['backup.recipients', [identity]],
    ['backup.interval', '1s'],
  ])('the setting %s', (key, value) => {
    const texts = planned({ [key]: value }).issues.map(({ text }) => text);
    expect(texts).toContainEqual(expect.stringContaining(key));
    expect(texts.join()).not.toContain(identity);
  });

  it('a key file is read as Windows saves it, and an error does not repeat it', async () => {
    const path = join(folder, 'recovery.key');
    writeFileSync(path, `\ufeff# created\r\n ${identity.toLowerCase()} \r\n`, 'utf16le');
    expect((await readRecoveryKeys(world.disk, path)).recipients).toEqual([recipient]);
    writeFileSync(path, identity.slice(0, -3));
    await expect(readRecoveryKeys(world.disk, path)).rejects.toThrow(/cut short: copy it again\.$/);
  });
});
