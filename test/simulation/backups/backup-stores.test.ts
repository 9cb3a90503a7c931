/**
 * Goal: with stores that fail, hang, lie and are shared, a copy that was reported as saved can be
 * restored until its retention ends, and the newest good copy is never removed.
 *
 * Two federations named dc1, with their trial restores and clones, back up to the same two stores
 * while their clocks jump. Every removal is judged by the promise of the manual, in true time.
 */

import { describe, expect, test } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { BackupDirectory } from '../../../src/federation/backups/directory.ts';
import { factsOf } from '../../../src/federation/backups/names.ts';
import { type BackupStore, StoreDenial } from '../../../src/federation/backups/store.ts';
import { openDraft } from '../../../src/server/restoring/draft.ts';
import { loadBackup } from '../../../src/server/restoring/finding/found.ts';
import { findBackup } from '../../../src/server/restoring/finding/sources.ts';
import { RestoreRefusal } from '../../../src/server/restoring/refusal.ts';
import { forgetUnfinished } from '../../../src/server/restoring/succession.ts';
import { markedIdentity, recipientOf } from '../../../src/wire/age.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import { createSimulation, type SimulatedHost } from '../../../src/world/simulated/simulation.ts';
import {
  freshState,
  giveProofKey,
  leaderOf,
  makeBackup,
  type State,
} from '../../support/federation/backed-up.ts';
import { recordIn } from '../../support/raw-rows.ts';
import { seeds } from '../../support/seeds.ts';
import { useSynchronousAge, useSynchronousZlib } from '../../support/world/repeatable.ts';

useSynchronousZlib();
useSynchronousAge();

const STORES = ['directory', 's3'] as const;
const STEPS = 50;
const BEAT_MS = 250;
const NEWEST_KEPT = 5;
/** What one jump of the clock may add to an age, or take from it: an interval and the margin. */
const JUMP_COSTS_MS = 75 * MINUTE_MS;
const FAULTS = [
  ...['fails', 'fails late', 'hangs', 'hangs late', 'fails to read', 'may only write'],
  ...['changes', 'cuts', 'drops', 'reads wrongly once', 'omits', 'invents'],
] as const;
type Fault = (typeof FAULTS)[number] | 'none';

interface Federation {
  readonly name: string;
  readonly identity: string;
  readonly recipient: string;
  jumps: number;
}

/** An original, or a copy of one on another host. */
interface Site {
  readonly federation: Federation;
  readonly host: SimulatedHost;
  readonly state: State;
  readonly ageMaxMs: number;
  /** In raft. */
  readonly id: string;
}

interface Saved {
  readonly site: Site;
  readonly store: string;
  readonly name: string;
  readonly atMs: number;
  /** Made before the site's disk was cloned, so that the clone is its maker too. */
  readonly clones: Site[];
  isRemoved: boolean;
}

function pick<const T>(random: SeededRandom, among: readonly T[]): T {
  return among[Math.floor(random.between(0, among.length))] as T;
}

/** Streams take several passes of the event loop, in which time would leap to the next time limit. */
async function withBeat<T>({ world: { clock } }: SimulatedHost, work: Promise<T>): Promise<T> {
  const beat = (): void => {
    timer = clock.setTimeout(beat, BEAT_MS);
  };
  let timer = clock.setTimeout(beat, BEAT_MS);
  return work.finally(() => clock.clearTimeout(timer));
}

class StoreScene {
  readonly simulation;
  readonly share = createMemoryDisk();
  readonly sites: Site[] = [];
  readonly saved: Saved[] = [];
  readonly violations: string[] = [];
  #hosts = 0;

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
  }

  host(): SimulatedHost {
    this.#hosts += 1;
    return this.simulation.host({ name: `host-${this.#hosts}`, addresses: [] });
  }

  addSite(federation: Federation, state: State, id = `server-${this.sites.length}`): Site {
    const ageMaxMs = pick(this.simulation.random, [3 * HOUR_MS, 10 * HOUR_MS, 30 * DAY_MS]);
    const site = { federation, state, ageMaxMs, id, host: this.host() };
    this.sites.push(site);
    return site;
  }

  async found(name: string): Promise<void> {
    const { world } = this.host();
    const identity = await markedIdentity(world.random.bytes(24));
    const state = await freshState(world, name);
    await giveProofKey(state, identity);
    this.addSite({ name, identity, recipient: await recipientOf(identity), jumps: 0 }, state);
  }

  /** As a bare host does it, with only the recovery key. */
  async restore({ identity, recipient }: Federation, source: string) {
    const world = { ...this.host().world, disk: this.share };
    const trust = { demandsProof: true, signer: undefined, allowsUnsigned: false };
    const found = await findBackup(world, source, {
      datacenter: 'dc1',
      expectsEncrypted: true,
      s3: () => Promise.reject(new Error('a directory needs no settings')),
      keys: async () => ({ ...trust, identities: [identity], recipients: [recipient] }),
    });
    const draft = await loadBackup(found, (snapshot) => openDraft(world, snapshot, '/draft'));
    return { name: found.name, draft, owner: recordIn(draft.store.view(), 'owner') };
  }

  async backUp(site: Site, faults: Readonly<Record<string, Fault>>): Promise<void> {
    const { simulation } = this;
    const leader = leaderOf(
      site.host.world,
      site.state,
      {
        'backup.directory': '/directory',
        'backup.s3.url': 's3://bucket',
        'backup.recipients': [site.federation.recipient],
      },
      site.id,
    );
    const atMs = simulation.nowMs;
    const uploads = new Map<string, { name: string; atMs: number }>();
    const removals: [store: string, name: string][] = [];
    const open = (store: string): BackupStore => {
      if (store === 'local') return new BackupDirectory(site.host.world.disk, '/data/backups');
      const real = new BackupDirectory(this.share, `/${store}`);
      const watched: BackupStore = {
        list: () => real.list(),
        piece: (backup, offset) => real.piece(backup, offset),
        put: (name, content) =>
          real
            .put(name, content)
            .finally(() => uploads.set(store, { name, atMs: simulation.nowMs })),
        remove: (backup) => real.remove(backup).finally(() => removals.push([store, backup.Name])),
      };
      return this.faulty(watched, `/${store}`, faults[store] ?? 'none');
    };
    const settings = { ...leader.settings, ageMaxMs: site.ageMaxMs };
    const statuses = await withBeat(site.host, makeBackup({ ...leader, settings }, open));
    for (const { Store: store, Name: name, Error: error } of statuses.slice(1)) {
      const [fault, upload] = [faults[store] ?? 'none', uploads.get(store)];
      if (name !== '') this.saved.push({ site, store, name, atMs, clones: [], isRemoved: false });
      if (['none', 'may only write'].includes(fault) && !error.includes('another federation')) {
        expect(error, `a store that ${fault}`).toBe('');
        expect(upload?.atMs, 'no other store holds it up').toBeLessThan(atMs + 30 * SECOND_MS);
      }
      if (upload !== undefined && !['changes', 'cuts', 'drops'].includes(fault)) {
        expect(removals, `a whole upload to a store that ${fault}`).not.toContainEqual([
          store,
          upload.name,
        ]);
      }
    }
    for (const [store, name] of removals) this.judge(site, store, name);
  }

  /** A fault of a call strikes at random; a lie about the upload always. */
  faulty(store: BackupStore, path: string, fault: Fault): BackupStore {
    const { random } = this.simulation;
    const never = new Promise<never>(() => {});
    const call = async <T>(work: () => Promise<T>): Promise<T> => {
      const strikes = random.chance(0.4) ? fault : 'none';
      if (strikes === 'fails') throw new Error('503 Slow Down');
      if (strikes === 'hangs') await never;
      const result = await work();
      if (strikes === 'fails late') throw new Error('connection reset');
      return strikes === 'hangs late' ? never : result;
    };
    const denied = () => Promise.reject(new StoreDenial('403 Access Denied'));
    let wrongReads = fault === 'reads wrongly once' ? 1 : 0;
    return {
      list: async () => {
        if (fault === 'may only write') return denied();
        const files = await call(() => store.list());
        if (fault === 'omits') return files.filter(() => random.chance(0.5));
        const names = [1, 2, 3, 4, 5].map((day) => `dc1-2099010${day}T000000Z-9.snap.age`);
        const invented = names.map((Name) => ({ Name, Bytes: 1, Node: '' }));
        return fault === 'invents' ? [...files, ...invented] : files;
      },
      piece: async (backup, offset) => {
        if (fault === 'may only write') return denied();
        if (fault === 'fails to read') throw new Error('503 Slow Down');
        const piece = await call(() => store.piece(backup, offset));
        return wrongReads-- > 0 ? piece.map((byte) => byte ^ 1) : piece;
      },
      remove: (backup) => call(() => store.remove(backup)),
      put: async (name, content) => {
        const stored = await call(() => store.put(name, content));
        const file = `${path}/${name}`;
        const bytes = Buffer.from(await this.share.readFile(file));
        const at = Math.floor(random.between(0, bytes.length));
        if (fault === 'changes') bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
        await this.share.writeFileAtomic(file, fault === 'cuts' ? bytes.subarray(0, at) : bytes);
        if (fault === 'drops') await this.share.remove(file);
        return { ...stored, isVerifiedByStore: fault === 'may only write' };
      },
    };
  }

  judge(remover: Site, store: string, name: string): void {
    const copy = this.saved.find((one) => one.store === store && one.name === name);
    if (copy === undefined || copy.isRemoved) return;
    copy.isRemoved = true;
    const reason = this.objection(remover, copy);
    if (reason !== undefined) this.violations.push(`${store}/${name} was removed: ${reason}`);
  }

  objection(remover: Site, copy: Saved): string | undefined {
    const { site, atMs } = copy;
    if (remover.federation !== site.federation) return 'it is of another federation';
    const makers = [site, ...copy.clones];
    const isMaker = makers.includes(remover);
    const by = isMaker ? [remover] : makers;
    const line = this.saved.filter(
      (one) => one.store === copy.store && [one.site, ...one.clones].some((to) => by.includes(to)),
    );
    const newer = line.filter((one) => one.atMs > atMs);
    if (newer.length < (isMaker ? NEWEST_KEPT : 1)) return `only ${newer.length} are newer`;
    const slackMs = site.federation.jumps * JUMP_COSTS_MS + MINUTE_MS;
    const ageMs = this.simulation.nowMs - atMs + slackMs;
    if (ageMs > (isMaker ? remover : site).ageMaxMs) return undefined;
    if (!isMaker) return 'a trial restore has removed it before its time';
    const spanMs = (ageMs <= DAY_MS ? HOUR_MS : DAY_MS) + slackMs;
    // The run is too short for spans of a week. A pause longer than an interval counts as one.
    const before = line.findLast((one) => one.atMs < atMs);
    return before && atMs - before.atMs < spanMs ? undefined : 'it is the first of its span';
  }

  async checkRestorable(copy: Saved): Promise<void> {
    const { federation } = copy.site;
    const { owner } = await this.restore(federation, `/${copy.store}/${copy.name}`);
    expect(owner).toEqual({ owner: federation.name });
  }

  /** It may stop, but never takes another federation's backup, or one that is not the newest. */
  async checkNewest(federation: Federation, store: string): Promise<void> {
    const restored = await this.restore(federation, `/${store}`).catch((error: unknown) =>
      error instanceof RestoreRefusal ? undefined : Promise.reject(error),
    );
    if (restored === undefined) return;
    expect(restored.owner).toEqual({ owner: federation.name });
    const own = this.saved.filter((one) => one.site.federation === federation);
    const newest = own.findLast((one) => one.store === store && !one.isRemoved);
    const isAlone = this.sites.filter((site) => site.federation === federation).length === 1;
    const field = isAlone ? 'index' : 'atMs';
    expect(factsOf(restored.name)?.[field]).toBeGreaterThanOrEqual(
      factsOf(newest?.name ?? '')?.[field] ?? 0,
    );
  }

  /** A trial restore, `snapshot restore` into other servers, or the image of the site's disk on a second host. */
  async duplicate(site: Site, how: 'restore' | 'snapshot' | 'clone'): Promise<void> {
    const own = this.saved.filter((one) => [one.site, ...one.clones].includes(site));
    const copy = own.findLast(({ isRemoved }) => !isRemoved);
    if (copy === undefined) return;
    const { draft } = await this.restore(site.federation, `/${copy.store}/${copy.name}`);
    if (how === 'restore') await forgetUnfinished(draft);
    const twin = this.addSite(site.federation, draft, how === 'clone' ? site.id : undefined);
    // The ledger of the twin has the clock of the original.
    if (site.federation.jumps > 0) site.federation.jumps += 1;
    if (how === 'clone') for (const one of own) one.clones.push(twin);
  }
}

describe.each(seeds([1, 3]))('seed %i', (seed) => {
  test('saved copies stay for their time in stores that fail, hang, lie and are shared', {
    timeout: 600_000,
  }, async () => {
    const scene = new StoreScene(seed);
    const { simulation, sites, saved } = scene;
    const { random } = simulation;
    const settle = (work: Promise<void>) => simulation.settle(work, HOUR_MS);
    for (const name of ['production', 'staging']) await settle(scene.found(name));
    // In the same second, and at the same raft index: both backups have the same name.
    for (const site of sites) await settle(scene.backUp(site, {}));
    const fault = (): Fault => (random.chance(0.35) ? pick(random, FAULTS) : 'none');
    for (let step = 0; step < STEPS; step += 1) {
      await simulation.run((1 + Math.floor(random.between(0, 25))) * MINUTE_MS);
      for (const site of [...sites]) {
        await simulation.run(SECOND_MS);
        await settle(scene.backUp(site, { directory: fault(), s3: fault() }));
      }
      const site = pick(random, sites);
      if (random.chance(0.04)) {
        site.host.clockSkewMs = pick(random, [0, -400, 45, 4000]) * DAY_MS;
        site.federation.jumps += 1;
      } else if (sites.length < 4 && random.chance(0.05)) {
        await settle(scene.duplicate(site, pick(random, ['restore', 'snapshot', 'clone'])));
      } else if (random.chance(0.1)) {
        await settle(scene.checkNewest(site.federation, pick(random, STORES)));
      }
      expect(scene.violations).toEqual([]);
    }
    for (const copy of saved) if (!copy.isRemoved) await settle(scene.checkRestorable(copy));
    expect(saved.filter(({ isRemoved }) => isRemoved).length).toBeGreaterThan(STEPS / 2);
  });
});
