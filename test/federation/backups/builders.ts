/** What the tests of the rules of backups share: a host in memory, a replicated state, and names. */

import type { LedgerEntry } from '../../../src/federation/backups/ledger.ts';
import type { BackupSettings } from '../../../src/federation/backups/settings.ts';
import type { BackupStore } from '../../../src/federation/backups/store.ts';
import type { RouterView } from '../../../src/rpc/router-view.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { createRaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { systemError } from '../../../src/world/errors.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { Disk, Network, World } from '../../../src/world/world.ts';
import { NO_S3_SETTINGS } from '../../support/federation/s3-store.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

export const [SECOND, MINUTE, HOUR, DAY] = [1000, 60_000, 3_600_000, 86_400_000];
export const MIB = 1024 * 1024;
/** Midnight, and a Thursday, on which the weeks since 1970 begin. */
export const NOW = Date.parse('2027-01-07T00:00:00Z');

export const SETTINGS: BackupSettings = {
  ...{ enabled: true, intervalMs: HOUR, ageMaxMs: 30 * DAY, directory: '', recipients: [] },
  ...{ keeperMebibytesMax: 1, keeperDelayMs: 7 * DAY, s3: NO_S3_SETTINGS },
};

/** The name of a backup that was made `afterMs` after `NOW`. */
export function plainName(afterMs = 0, index = 1, datacenter = 'east'): string {
  const time = new Date(NOW + afterMs).toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
  return `${datacenter}-${time}Z-${index}.snap`;
}

export function sealedName(afterMs = 0, index = 1, datacenter = 'east'): string {
  return `${plainName(afterMs, index, datacenter)}.age`;
}

export function entryOf(name: string, more: Partial<LedgerEntry> = {}): LedgerEntry {
  return { store: 's3', name, life: 'one', atMs: NOW, ageMaxMs: 30 * DAY, isSaved: true, ...more };
}

export const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

export const never = (): Promise<never> => new Promise(() => {});

export async function* chunksOf(...parts: readonly (string | Uint8Array)[]) {
  for (const part of parts) yield Buffer.from(part);
}

export async function bytesOf(chunks: AsyncIterable<Uint8Array> | undefined): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  for await (const piece of chunks ?? []) pieces.push(piece);
  return Buffer.concat(pieces);
}

export const asText = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString();

/** The whole message with which the work fails, so that a test can compare all of it. */
export async function errorOf(work: Promise<unknown> | (() => unknown)): Promise<string> {
  try {
    await (typeof work === 'function' ? work() : work);
    return 'no error';
  } catch (error) {
    return (error as Error).message;
  }
}

/** A disk in memory that lists its calls as `VERB PATH`, and fails those that `fail` names. */
export function watchedDisk() {
  const plain = createMemoryDisk();
  const calls: string[] = [];
  const faults = new Map<string, () => Promise<never>>();
  const space = { totalBytes: 0, freeBytes: 0 };
  const seen = <T>(call: string, work: () => Promise<T>): Promise<T> => {
    calls.push(call);
    return (faults.get(call) ?? work)();
  };
  const disk: Disk = {
    ...plain,
    open: (path, mode) =>
      seen(`open ${path}`, async () => {
        const file = await plain.open(path, mode);
        const sync = () => seen(`sync ${path}`, file.sync);
        return { ...file, sync, close: () => seen(`close ${path}`, file.close) };
      }),
    readFile: (path) => seen(`read ${path}`, () => plain.readFile(path)),
    writeFileAtomic: (path, bytes) =>
      seen(`write ${path}`, () => plain.writeFileAtomic(path, bytes)),
    list: (path) => seen(`list ${path}`, () => plain.list(path)),
    inspect: (path) => seen(`inspect ${path}`, () => plain.inspect(path)),
    rename: (from, to) => seen(`rename ${from}`, () => plain.rename(from, to)),
    remove: (path) => seen(`remove ${path}`, () => plain.remove(path)),
    syncDirectory: (path) => seen(`sync ${path}`, () => plain.syncDirectory(path)),
    space: async (path) => {
      await plain.inspect(path);
      return { path, files: 0, filesFree: 0, ...space };
    },
  };
  return {
    ...{ disk, calls, space, faults },
    fail: (call: string, code = 'EIO') =>
      void faults.set(call, () => Promise.reject(systemError(code, call))),
    async write(path: string, content: string | Uint8Array = '') {
      await plain.makeDirectory(path.slice(0, path.lastIndexOf('/')) || '/');
      await plain.writeFileAtomic(path, Buffer.from(content));
    },
    read: async (path: string) => asText(await plain.readFile(path)),
    names: (path: string) => plain.list(path).catch(() => []),
  };
}

/** A host without a network, whose clock stands at `NOW` until it is advanced. */
export function hostInMemory(clock = new ManualClock(NOW)) {
  const files = watchedDisk();
  const refuse = () => Promise.reject(new Error('this host has no network'));
  const network = { connectTcp: refuse, listenTcp: refuse } as unknown as Network;
  const random = createSeededRandom(1);
  const world: World = { clock, random, disk: files.disk, network, programs: { run: refuse } };
  return { world, clock, ...files };
}

/** The replicated state of a datacenter. `writes` counts its raft entries. */
export function emptyState() {
  const fsm = new Fsm({ log: silentLog });
  let index = 0;
  const apply = async (data: Uint8Array) => {
    index += 1;
    return fsm.apply([{ index, term: 1, data, extensions: null }], index).responses[0];
  };
  const random = createSeededRandom(2);
  const raftApply = createRaftApply({ consensus: { apply }, random, log: silentLog });
  const { store } = fsm;
  const freeze = () => fsm.freeze();
  return { store, raftApply, freeze, view: () => store.view(), writes: () => index };
}

/** `servers` has the running servers of each datacenter, and `off` those of the first that are off. */
export function routerOf(
  servers: Readonly<Record<string, readonly string[]>>,
  off: readonly string[] = [],
): RouterView {
  const datacenters = Object.entries(servers).map(([name, nodes], at) => {
    const entry = (node: string) => ({
      ...{ node, datacenter: name },
      address: { address: '127.0.0.1', port: 1 },
    });
    const unavailable = at === 0 ? off.map(entry) : [];
    return { name, servers: nodes.map(entry), unavailable, health: 'reachable' as const };
  });
  const datacenter = datacenters[0]?.name ?? '';
  return { datacenter, datacenters, leader: null, leading: true, heardFromLeader: true };
}

/** A store with these files, whose methods `more` may replace. */
export function storeInMemory(
  given: Readonly<Record<string, string | Uint8Array>> = {},
  more: Partial<BackupStore> = {},
) {
  const files = new Map<string, Buffer>(
    Object.entries(given).map(([name, content]) => [name, Buffer.from(content)]),
  );
  const store: BackupStore = {
    list: async () => [...files].map(([Name, { length }]) => ({ Name, Bytes: length, Node: '' })),
    piece: async ({ Name }, offset) => files.get(Name)?.subarray(offset) ?? Buffer.of(),
    remove: async ({ Name }) => void files.delete(Name),
    async put(Name, { chunks, bytes }) {
      files.set(Name, await bytesOf(chunks));
      return { Name, Bytes: bytes, Node: '' };
    },
    ...more,
  };
  return { files, ...store };
}
