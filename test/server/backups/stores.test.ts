/** Goal: the stores use a disk only as far as they need it, and touch no file of others. */

import { expect, test } from 'vitest';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import { KeptCopies } from '../../../src/federation/backups/kept-copies.ts';
import { writeResult } from '../../../src/federation/backups/records.ts';
import { StoreStatus } from '../../../src/model/federation/backup.ts';
import { storeNamed } from '../../../src/server/backups/stores.ts';
import { loadBackup } from '../../../src/server/restoring/finding/found.ts';
import { findBackup } from '../../../src/server/restoring/finding/sources.ts';
import { systemError } from '../../../src/world/errors.ts';
import type { Disk } from '../../../src/world/world.ts';
import {
  asText,
  bytesOf,
  chunksOf,
  errorOf,
  hostInMemory,
  never,
  plainName,
  SECOND,
} from '../../federation/backups/builders.ts';
import { NO_S3_SETTINGS, STAND_IN } from '../../support/federation/s3-store.ts';
import { leaderWith } from './leader.ts';

const NAME = plainName();

test('a backup on a disk that is mounted read-only is fetched, hashed and restored', async () => {
  const host = hostInMemory();
  await host.write(`/b/${NAME}`, 'state');
  const open: Disk['open'] = (path, mode) =>
    mode === 'read' ? host.disk.open(path, mode) : Promise.reject(systemError('EROFS', path));
  const disk = { ...host.disk, open };
  expect(asText(await new BackupDirectory(disk, '/b').piece({ Name: NAME }, 0))).toBe('state');
  expect(await new KeptCopies(disk, '/b', 'a').hashOf(`/b/${NAME}`)).toHaveLength(32);
  const options = { datacenter: undefined, expectsEncrypted: false, s3: never, keys: never };
  const found = await findBackup({ ...host.world, disk }, `/b/${NAME}`, options);
  expect(`${await loadBackup(found, bytesOf)}`).toBe('state');
});

test('a missing directory has no files', async () => {
  expect(await new BackupDirectory(hostInMemory().disk, '/gone').names()).toEqual([]);
});

test('an upload removes no file whose name only ends like a partial backup', async () => {
  const { disk, write, names } = hostInMemory();
  const other = `notes\n${NAME}.0.partial`;
  await write(`/b/${other}`);
  await new BackupDirectory(disk, '/b').put(NAME, { chunks: chunksOf('state') });
  expect(await names('/b')).toEqual([NAME, other]);
});

test('backup.directory can be added after backups to other stores', async () => {
  const deps = leaderWith({ directory: '/share' });
  const stores = [StoreStatus.of({ Store: 'local', Name: NAME })];
  await writeResult(deps.raftApply, { served: 0, atMs: 0, failures: 0, digest: '', stores });
  expect(await storeNamed(deps, 'directory').list()).toEqual([]);
});

test('S3 gives up a file of credentials on a mount that hangs', async () => {
  const given = { url: 's3://copies', endpoint: STAND_IN, credentialsFile: '/keys' };
  const deps = leaderWith({ s3: { ...NO_S3_SETTINGS, ...given } });
  deps.faults.set('read /keys', never);
  const failure = errorOf(storeNamed(deps, 's3').list());
  await deps.clock.advance(0);
  await deps.clock.advance(15 * SECOND);
  expect(await failure).toMatch(/^[^/]*open \/keys: the file system has not answered for 15 s$/);
});
