/** Goal: a directory shows only whole backups, and a share is not mistaken for its mount point. */

import { describe, expect, test } from 'vitest';
import { BackupDirectory, makeRoom } from '../../../src/federation/backups/directory.ts';
import { isWithin, mountingOf } from '../../../src/federation/backups/mounts.ts';
import { writeResult } from '../../../src/federation/backups/records.ts';
import { StoreStatus } from '../../../src/model/federation/backup.ts';
import {
  type DirectoryUse,
  directoryUsesIn,
  rememberShare,
  shareStore,
  writeDirectoryUses,
} from '../../../src/server/backups/share.ts';
import type { Disk } from '../../../src/world/world.ts';
import {
  asText,
  chunksOf,
  emptyState,
  errorOf,
  HOUR,
  hostInMemory,
  MIB,
  plainName,
  upTo,
  watchedDisk,
} from './builders.ts';

const NAME = plainName();

describe('a directory of backups', () => {
  const scene = () => {
    const files = watchedDisk();
    return { ...files, directory: new BackupDirectory(files.disk, '/b', 'east-1') };
  };

  test('lists only files with the name of a backup', async () => {
    const { directory, disk, write, fail } = scene();
    expect(await directory.list()).toEqual([]);
    for (const name of [NAME, 'notes', `${NAME}.0.partial`, plainName(0, 3)])
      await write(`/b/${name}`, 'abc');
    await disk.makeDirectory(`/b/${plainName(0, 2)}`);
    fail(`inspect /b/${plainName(0, 3)}`, 'ENOENT');
    expect(await directory.list()).toEqual([{ Name: NAME, Bytes: 3, Node: 'east-1' }]);
    expect(await new BackupDirectory(disk, '/b').list()).toMatchObject([{ Node: '' }]);
  });

  test('that cannot be read is not empty', async () => {
    const { directory, fail } = scene();
    fail('list /b');
    expect(await errorOf(directory.list())).toBe('list /b: input/output error');
  });

  test('makes a file durable before it gives it its name', async () => {
    const { directory, calls, read } = scene();
    const stored = await directory.put(NAME, { chunks: chunksOf('ab', 'c') });
    expect(stored).toEqual({ Name: NAME, Bytes: 3, Node: 'east-1' });
    const partial = `/b/${NAME}.0.partial`;
    expect(calls.filter((call) => /^(sync|close|rename)/.test(call))).toEqual([
      ...['close', 'sync', 'close', 'rename'].map((verb) => `${verb} ${partial}`),
      'sync /b',
    ]);
    expect(await read(`/b/${NAME}`)).toBe('abc');
  });

  test('keeps nothing of a write that has failed', async () => {
    const { directory, fail, names } = scene();
    fail(`sync /b/${NAME}.0.partial`, 'ENOSPC');
    await expect(directory.put(NAME, { chunks: chunksOf('a') })).rejects.toThrow('no space');
    expect(await names('/b')).toEqual([]);
  });

  test('removes the partial files of the same datacenter when a backup begins', async () => {
    const { directory, write, names } = scene();
    const stay = [`${plainName(0, 1, 'west')}.0.partial`, `${NAME}.1.partial.old`, 'a.0.partial'];
    for (const name of [...stay, `${plainName(-HOUR)}.4711.partial`]) await write(`/b/${name}`);
    expect(await directory.begin(NAME, 12)).toBe(`/b/${NAME}.12.partial`);
    expect(await names('/b')).toEqual([...stay, `${NAME}.12.partial`].sort());
  });

  test('reads half a MiB from an offset, and closes the file', async () => {
    const { directory, write, calls } = scene();
    await write(`/b/${NAME}`, Buffer.alloc(MIB, 'ab'));
    const piece = await directory.piece({ Name: NAME }, 1);
    expect([piece.length, asText(piece.subarray(0, 2))]).toEqual([MIB / 2, 'ba']);
    expect(calls.at(-1)).toBe(`close /b/${NAME}`);
  });

  test('touches no other path, and repeats only the beginning of a long one', async () => {
    const { directory } = scene();
    expect(await errorOf(() => directory.remove({ Name: '../raft' }))).toBe(
      '"../raft" is not the name of a backup',
    );
    expect(await errorOf(directory.piece({ Name: 'x'.repeat(999) }, 0))).toBe(
      `"${'x'.repeat(200)}" is not the name of a backup`,
    );
  });

  test.each([
    ['a tenth of a small disk', 1000, 300, 200],
    ['a tenth, even if that is used already', 1000, 30, -70],
    ['512 MiB of a large disk', 100_000 * MIB, 513 * MIB, MIB],
    ['nothing if the size is unknown', 0, 0, Number.POSITIVE_INFINITY],
  ])('leaves free %s', async (_, totalBytes, freeBytes, room) => {
    const { directory, space } = scene();
    Object.assign(space, { totalBytes, freeBytes });
    expect(await directory.roomBytes()).toBe(room);
  });

  test.each([
    [5, true, 3],
    [6, true, 2],
    [15, true, 2],
    [25, true, 1],
    [26, false, 3],
  ])('with 5 bytes free makes room for %i: %s, and keeps the newest %i', async (bytes, is, n) => {
    const { directory, write, names } = scene();
    const own = [3, 2, 1].map((index) => ({ Name: plainName(0, index), Bytes: 10, Node: '' }));
    for (const { Name } of own) await write(`/b/${Name}`);
    expect(await makeRoom(directory, own, bytes, 5)).toBe(is);
    expect((await names('/b')).toReversed()).toEqual(own.slice(0, n).map(({ Name }) => Name));
  });
});

const table = (...points: readonly string[]) =>
  points.map((point) => `server:/export ${point} nfs rw 0 0\n`).join('');

describe('the mount of a path', () => {
  async function mounting(path: string, mounts: string, fstab = '', change = (one: Disk) => one) {
    const { disk, write } = watchedDisk();
    await write('/proc/self/mounts', mounts);
    await write('/etc/fstab', fstab);
    return mountingOf(change(disk), path);
  }

  test.each([
    ['/mnt/b', '/', true],
    ['/mnt/b', '/mnt', true],
    ['/mnt', '/mnt', true],
    ['/mnt2', '/mnt', false],
    ['/mnt', '/mnt/b', false],
  ])('%s is within %s: %s', (path, above, is) => expect(isWithin(path, above)).toBe(is));

  test.each([
    [table('/mnt/b', '/', '/mnt', '/mnt/b/c/d', '/var/longer'), '/mnt/b'],
    [table('/var'), '/'],
    [`${table('/')}  \tnas:/x \t /mnt/b// nfs\n`, '/mnt/b'],
    [`${table('/')}a /mnt nfs\n`, '/mnt'],
    [`${table('/')}#nas /mnt nfs\n # /mnt/b\nswap none /mnt\n`, '/'],
    ['', ''],
  ])('in the table %j is %j', async (mounts, present) => {
    expect(await mounting('/mnt/b/c', mounts)).toEqual({ present, missing: undefined });
  });

  test('may have a blank in its name', async () => {
    expect((await mounting('/my share/b', table('/my\\040share'))).present).toBe('/my share');
  });

  test.each([
    [table('/'), table('/', '/var', '/mnt'), '/mnt'],
    [table('/', '/mnt'), table('/', '/mnt'), undefined],
    [table('/', '/mnt/b'), table('/mnt'), undefined],
    ['', table('/mnt'), undefined],
  ])('with %j mounted and %j planned lacks %s', async (mounts, fstab, missing) => {
    expect((await mounting('/mnt/b', mounts, fstab)).missing).toBe(missing);
  });

  test.each(['/link', '/real'])('is found behind a link, if fstab has %s', async (point) => {
    const asked: string[] = [];
    const linked = (disk: Disk): Disk => ({
      ...disk,
      inspect: async (path) => {
        asked.push(path);
        return path === '/link'
          ? { realPath: '/real', kind: 'directory', bytes: 0 }
          : disk.inspect(path);
      },
    });
    const found = await mounting('/link/new', table('/'), table('/hung', point), linked);
    expect(found).toEqual({ present: '/', missing: '/real' });
    expect(asked).not.toContain('/hung');
  });

  test('is unknown without a table, but not if the disk hangs', async () => {
    const { disk, fail, write } = watchedDisk();
    expect(await mountingOf(disk, '/mnt')).toEqual({ present: '', missing: undefined });
    await write('/proc/self/mounts', table('/', '/mnt'));
    fail('inspect /');
    expect((await mountingOf(disk, '/mnt/b')).present).toBe('/mnt');
    fail('inspect /mnt', 'EHUNG');
    await expect(mountingOf(disk, '/mnt/b')).rejects.toMatchObject({ code: 'EHUNG' });
  });
});

describe('backup.directory', () => {
  const PATH = '/mnt/b';
  const [LAST, CONSENT] = [plainName(HOUR), 'mobius-use-this-directory'];
  const use = (node: string, mount: string, path = PATH): DirectoryUse => ({ node, path, mount });
  const saved = [StoreStatus.of({ Store: 'local' }), StoreStatus.of({ Store: 'directory' })];

  interface Share {
    readonly mounts?: readonly string[];
    readonly fstab?: readonly string[];
    readonly uses?: readonly DirectoryUse[];
    readonly files?: readonly string[];
  }

  async function share({ mounts = ['/'], fstab = [], uses = [], files = [] }: Share) {
    const [host, state] = [hostInMemory(), emptyState()];
    await host.write('/proc/self/mounts', table(...mounts));
    await host.write('/etc/fstab', table(...fstab));
    for (const name of files) await host.write(`${PATH}/${name}`);
    await writeDirectoryUses(state.raftApply, uses);
    const stores = saved.map((one, at) => ({ ...one, Name: at === 0 ? NAME : LAST }));
    await writeResult(state.raftApply, { served: 0, atMs: 0, failures: 0, digest: '', stores });
    const settings = { directory: PATH };
    return { ...host, ...state, settings, node: 'east-1', datacenter: 'east' };
  }

  const own = [use('east-1', '/mnt')];
  const other = [use('east-2', '/mnt')];

  test.each<[string, Share]>([
    ['nobody has used it', {}],
    ['it is on its mount and has copies', { mounts: ['/mnt'], uses: own, files: [NAME, 'x'] }],
    ['it has been used unmounted', { fstab: ['/mnt'], uses: [use('east-1', '/')], files: [NAME] }],
    ['the operator has confirmed it', { fstab: ['/mnt'], uses: own, files: [CONSENT] }],
    ['it has the last copy on another mount', { uses: own, files: [LAST] }],
    ['it has copies, and only another server had a mount', { uses: other, files: [NAME] }],
    ['only another server has used the same mount', { mounts: ['/mnt'], uses: other }],
    ['it has copies on a deeper mount', { mounts: [PATH], uses: own, files: [NAME] }],
    ['it has copies, and no mount is known', { mounts: [], uses: own, files: [NAME] }],
    ['the mount was that of another path', { uses: [use('east-1', '/mnt', '/mnt/c')] }],
  ])('is used if %s', async (_, given) => {
    expect(await errorOf(shareStore(await share(given)).list())).toBe('no error');
  });

  const GONE = 'is not mounted: the earlier copies went to a mount at /mnt';
  const EMPTY = 'has none of the earlier copies, as if it were not mounted';

  test.each<[Share, string]>([
    [{ fstab: ['/mnt'], files: [LAST] }, 'is not mounted, although /etc/fstab lists /mnt'],
    [{ uses: own, files: [NAME] }, GONE],
    [{ uses: [use('east-3', '/'), ...other] }, GONE],
    [{ uses: [...other, use('east-1', '/')] }, EMPTY],
    [{ mounts: ['/mnt'], uses: own, files: [plainName(0, 1, 'west'), 'x'] }, EMPTY],
  ])('is refused with %j', async (given, cause) => {
    const store = shareStore(await share(given));
    const text = `/mnt/b on east-1 ${cause}. Mount the share again. If the directory is meant to be as it is, run "install -D /dev/null /mnt/b/${CONSENT}" there, as the user of mobius`;
    expect(await errorOf(store.list())).toBe(text);
    expect(await errorOf(store.put(NAME, { bytes: 1, hash: '', chunks: chunksOf('a') }))).toBe(
      text,
    );
  });

  test('stores, reads and removes a backup', async () => {
    const store = shareStore({ ...(await share({})), ...emptyState() });
    const backup = await store.put(NAME, { bytes: 2, hash: '', chunks: chunksOf('ab') });
    expect(await store.list()).toEqual([{ Name: NAME, Bytes: 2, Node: 'east-1' }]);
    expect(asText(await store.piece(backup, 1))).toBe('b');
    await store.remove(backup);
    expect(await store.list()).toEqual([]);
  });

  test.each([[[]], [[use('east-1', '/')]], [[use('east-1', '/mnt', '/mnt/c')]]])(
    'is recorded with its mount after a backup, in place of %j',
    async (before) => {
      const deps = await share({ mounts: ['/mnt'], uses: [...before, ...other], files: [CONSENT] });
      await rememberShare(deps, saved);
      expect(directoryUsesIn(deps.view())).toEqual([...other, ...own]);
      expect(await deps.names(PATH)).toEqual([]);
    },
  );

  test('is not recorded twice, and the confirmation may stay', async () => {
    const deps = await share({ mounts: ['/mnt'], uses: [...own, ...other] });
    const writes = deps.writes();
    deps.fail(`remove ${PATH}/${CONSENT}`, 'EACCES');
    await rememberShare(deps, saved);
    expect(deps.writes()).toBe(writes);
  });

  test('is not recorded after a backup that has not reached it', async () => {
    const deps = await share({ files: [CONSENT] });
    await rememberShare(deps, [
      StoreStatus.of({ Store: 'local' }),
      StoreStatus.of({ Store: 'directory', Error: 'full' }),
    ]);
    expect([directoryUsesIn(deps.view()), await deps.names(PATH)]).toEqual([[], [CONSENT]]);
  });

  test('is remembered for the latest 16 servers', async () => {
    const uses = upTo(17).map((at) => use(`east-${at}`, '/'));
    expect(directoryUsesIn((await share({ uses })).view())).toEqual(uses.slice(1));
  });
});
