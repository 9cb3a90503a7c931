/**
 * Goal: whoever knows the public recovery key and can write to a store cannot choose what a restore
 * takes. Real backups of the leader's run are forged, renamed and stripped in a directory.
 */

import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { timeAndAge } from '../../../src/cli/backup-origin.ts';
import { LABEL_STANZA, readLabel } from '../../../src/federation/backups/label.ts';
import { backupName } from '../../../src/federation/backups/names.ts';
import { signerIn } from '../../../src/federation/backups/signing.ts';
import { openDraft } from '../../../src/server/restoring/draft.ts';
import type { Trust } from '../../../src/server/restoring/finding/choice.ts';
import {
  backupAmong,
  loadBackup,
  NOT_WRITTEN_THERE,
  refuseIfRenamed,
} from '../../../src/server/restoring/finding/found.ts';
import { forgetUnfinished } from '../../../src/server/restoring/succession.ts';
import * as age from '../../../src/wire/age.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import {
  freshState,
  giveProofKey,
  leaderOf,
  makeBackup,
  type State,
} from '../../support/federation/backed-up.ts';
import { recordIn } from '../../support/raw-rows.ts';
import { useSynchronousAge, useSynchronousZlib } from '../../support/world/repeatable.ts';

useSynchronousZlib();
useSynchronousAge();

const simulation = createSimulation({ seed: 1 });
const { world } = simulation.host({ name: 'any', addresses: [] });
const identity = await age.markedIdentity(new Uint8Array(age.MARKED_RANDOM_BYTES).fill(7));
const recipient = await age.recipientOf(identity);
const otherRecipient = await age.recipientOf(await age.newIdentity());
const FUTURE = 'dc1-20990101T000000Z-999.snap.age';

interface Made {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly plain: Uint8Array;
}
/** A copy is its bytes, or the error with which the store answers. */
type Copy = readonly [name: string, content: Uint8Array | Error];
const as = ({ name, bytes }: Made): Copy => [name, bytes];

async function* chunksOf(content: Uint8Array | Error): AsyncGenerator<Uint8Array> {
  if (content instanceof Error) throw content;
  yield content;
}

async function sealed(plain: Uint8Array, body?: Uint8Array): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  const stanza = body && { type: LABEL_STANZA, body };
  for await (const piece of age.encrypted(chunksOf(plain), [recipient], stanza)) pieces.push(piece);
  return Buffer.concat(pieces);
}

async function labelOf({ bytes }: Made): Promise<Uint8Array> {
  const { stanzas } = await age.headerOf(bytes, []);
  return stanzas.find(({ type }) => type === LABEL_STANZA)?.body ?? Buffer.of();
}

async function backUp(state: State, to = recipient, disk = createMemoryDisk()): Promise<Made> {
  await simulation.run(HOUR_MS);
  const given = { 'backup.directory': '/share', 'backup.recipients': [to] };
  const [local, copy] = await simulation.settle(
    makeBackup(leaderOf({ ...world, disk }, state, given)),
  );
  const name = copy?.Name ?? '';
  const plain = await disk.readFile(`/data/backups/${local?.Name}`);
  return { name, plain, bytes: await disk.readFile(`/share/${name}`) };
}

async function restore(copies: readonly Copy[], given: Partial<Trust> & { wanted?: string } = {}) {
  const trust = { demandsProof: true, signer: undefined, allowsUnsigned: false, ...given };
  const found = await backupAmong(
    copies.map(([Name, content]) => ({ Name, chunks: () => chunksOf(content) })),
    {
      ...{ place: 'store/', wanted: given.wanted, plainRefusal: NOT_WRITTEN_THERE },
      opener: async () => ({ ...trust, identities: [identity] }),
    },
  );
  const loading = loadBackup(found, (snapshot) => openDraft(world, snapshot, '/draft'));
  const draft = await simulation.settle(loading);
  refuseIfRenamed(found, draft.meta.Index);
  return { ...found, draft, owner: recordIn(draft.store.view(), 'owner') };
}

let [own, stranger] = [] as unknown as [State, State];
let [old, newest, forged, ofStaging] = [] as unknown as [Made, Made, Made, Made];
beforeAll(async () => {
  [own, stranger] = [await freshState(world, 'own'), await freshState(world, 'stranger')];
  await giveProofKey(own, identity);
  [old, newest] = [await backUp(own), await backUp(own)];
  [forged, ofStaging] = [await backUp(stranger), await backUp(stranger, otherRecipient)];
});

describe('a forgery', () => {
  const FORGERIES: Record<string, () => Promise<Copy>> = {
    'a plain snapshot': async () => [FUTURE, forged.plain],
    'an unsigned one': async () => [FUTURE, await sealed(forged.plain)],
    'one that a stranger has signed': async () => as(forged),
    'an old genuine one under a new name': async () => [FUTURE, old.bytes],
    'a genuine label on another snapshot': async () => [
      newest.name,
      await sealed(forged.plain, await labelOf(newest)),
    ],
    'a genuine label on an older snapshot': async () => [
      newest.name,
      await sealed(old.plain, await labelOf(newest)),
    ],
    "a stranger's label with the genuine proofs": async () => {
      const bodyOf = async (made: Made) => JSON.parse(Buffer.from(await labelOf(made)).toString());
      const body = { ...(await bodyOf(forged)), proofs: (await bodyOf(newest)).proofs };
      return [forged.name, await sealed(forged.plain, Buffer.from(JSON.stringify(body)))];
    },
  };

  test.each(Object.entries(FORGERIES))(
    'is refused, also alone or by name: %s',
    async (_, forge) => {
      const copy = await forge();
      const refusal = { name: 'RestoreRefusal', message: expect.stringContaining(copy[0]) };
      await expect(restore([copy])).rejects.toMatchObject(refusal);
      await expect(restore([copy], { wanted: copy[0] })).rejects.toMatchObject(refusal);
      // A key by age-keygen does not demand a proof, but the genuine backup beside the forgery does.
      for (const demandsProof of [true, false]) {
        await expect(restore([as(old), copy], { demandsProof })).rejects.toThrow(
          `store/${old.name}`,
        );
      }
    },
  );

  test('under a plain name is never chosen', async () => {
    const plain: Copy = [FUTURE.replace('.age', ''), forged.plain];
    const { name, notes } = await restore([as(newest), plain]);
    expect([name, notes]).toEqual([newest.name, [expect.stringContaining('not encrypted')]]);
    await expect(restore([plain])).rejects.toThrow(NOT_WRITTEN_THERE);
  });

  test('by a changed byte of a label is noticed', async () => {
    const label = await labelOf(newest);
    const genuine = readLabel(label, []);
    const change = fc.property(
      fc.nat(label.length - 1),
      fc.integer({ min: 1, max: 255 }),
      (at, bits) => {
        const read = readLabel(
          label.map((byte, index) => (index === at ? byte ^ bits : byte)),
          [],
        );
        expect(read ?? genuine).toEqual(genuine);
      },
    );
    await fc.assert(change, { seed: 1, numRuns: 200 });
  });

  test('with an endless header is refused after its first part', async () => {
    let bytes = 0;
    async function* endless(): AsyncGenerator<Uint8Array> {
      yield Buffer.from('age-encryption.org/v1\n');
      for (; ; bytes += 60_000) yield Buffer.from('-> a\n\n'.repeat(10_000));
    }
    await expect(
      age.decrypted(endless(), [identity])[Symbol.asyncIterator]().next(),
    ).rejects.toThrow('its header is longer than');
    expect(bytes).toBeLessThan(2 * age.HEADER_BYTES_MAX);
  });
});

describe('the newest backup', () => {
  test('is the own one in a place that another federation shares', async () => {
    const found = await restore([as(old), as(newest), as(ofStaging)]);
    expect(found).toMatchObject({ name: newest.name, owner: { owner: 'own' } });
    expect(found.label).toMatchObject({ isProven: true, signer: signerIn(own.store.view()) });
    expect(found.notes).toEqual([expect.stringContaining(`${ofStaging.name} is newer`)]);
  });

  test('is chosen by -signer if two federations have one recovery key', async () => {
    const twin = await freshState(world, 'twin');
    await giveProofKey(twin, identity);
    const copies = [as(newest), as(await backUp(twin))];
    await expect(restore(copies)).rejects.toThrow('Name one, or add -signer');
    const signer = signerIn(own.store.view());
    expect((await restore(copies, { signer })).owner).toEqual({ owner: 'own' });
  });

  test('is not passed over if it needs a later recovery key', async () => {
    const later = await backUp(own, otherRecipient);
    await expect(restore([as(newest), as(later)])).rejects.toThrow('Give that key');
  });

  test('is that of the restored datacenter, unless the original has gone on too', async () => {
    const { draft } = await restore([as(newest)]);
    await forgetUnfinished(draft);
    const restored = await backUp(draft);
    expect((await restore([as(newest), as(restored)])).name).toBe(restored.name);
    const both = [as(newest), as(restored), as(await backUp(own)), as(await backUp(draft))];
    await expect(restore(both)).rejects.toThrow('two copies of dc1 have made backups');
  });

  test('leads to an earlier one only if it is damaged', async () => {
    const before = `The backup before it is store/${old.name}`;
    const cut: Copy = [newest.name, newest.bytes.subarray(0, -20)];
    const busy: Copy = [newest.name, new Error('503 Slow Down')];
    await expect(restore([as(old), cut])).rejects.toThrow(before);
    for (const copies of [[busy], [cut, busy]]) {
      const text = await restore([as(old), ...copies]).catch((error: Error) => error.message);
      expect(text).toContain('503 Slow Down');
      expect(text).not.toContain(old.name);
    }
    expect((await restore([cut, busy, as(newest)])).name).toBe(newest.name);
  });
});

describe('without a proof', () => {
  test('a backup of an earlier release is restored with the key of its time', async () => {
    const unsigned: Copy = [old.name, await sealed(old.plain)];
    expect((await restore([unsigned], { demandsProof: false })).label).toBeUndefined();
    expect((await restore([unsigned, as(newest)], { demandsProof: false })).name).toBe(newest.name);
    await expect(restore([unsigned], { allowsUnsigned: true })).rejects.toThrow('name this backup');
    expect((await restore([unsigned], { allowsUnsigned: true, wanted: old.name })).name).toBe(
      old.name,
    );
  });

  test('an unsigned one does not become the newest by a new name', async () => {
    const copies: Copy[] = [
      [FUTURE, await sealed(old.plain)],
      [newest.name, await sealed(newest.plain)],
    ];
    await expect(restore(copies, { demandsProof: false })).rejects.toThrow('was renamed');
  });

  test('-signer is trusted, and admits no other signer and no unsigned backup', async () => {
    const pinned = { demandsProof: false, signer: signerIn(stranger.store.view()) };
    expect((await restore([as(forged)], { ...pinned, demandsProof: true })).name).toBe(forged.name);
    await expect(restore([as(newest)], pinned)).rejects.toThrow(`not by ${pinned.signer}`);
    await expect(restore([[FUTURE, await sealed(old.plain)]], pinned)).rejects.toThrow('unsigned');
  });

  test('only a key that was made for signed backups is marked', async () => {
    expect([await age.isMarked(identity), await age.isMarked(await age.newIdentity())]).toEqual([
      true,
      false,
    ]);
  });
});

describe('retention', () => {
  const runs = async (state: State, disk: ReturnType<typeof createMemoryDisk>, days: number) => {
    const given = { 'backup.interval': '24h', 'backup.max_age': '48h' };
    const copies = { 'backup.directory': '/share', 'backup.recipients': [recipient] };
    for (let day = 0; day < days; day += 1) {
      await simulation.run(DAY_MS);
      await simulation.settle(
        makeBackup(leaderOf({ ...world, disk }, state, { ...given, ...copies })),
      );
    }
  };

  test('leaves the backups of the datacenter that was in the data directory before', async () => {
    const disk = createMemoryDisk();
    const { name } = await backUp(await freshState(world, 'former'), recipient, disk);
    await runs(await freshState(world, 'new'), disk, 8);
    expect(await disk.list('/data/backups')).toContain(name.replace('.age', ''));
    expect(await disk.list('/share')).toContain(name);
    expect(await disk.list('/share')).toHaveLength(6);
  });

  test('removes copies of an earlier release only if their plain backup shows them as ours', async () => {
    const disk = createMemoryDisk();
    const atMs = world.clock.now() - DAY_MS;
    const [first = '', last = '', foreign = ''] = [1, 2, 3].map((index) =>
      backupName({ datacenter: 'dc1', atMs: atMs + index * HOUR_MS, index }),
    );
    for (const folder of ['/data/backups', '/share']) await disk.makeDirectory(folder);
    const plain = [first, last].map((name) => `/data/backups/${name}`);
    for (const path of [...plain, ...[first, last, foreign].map((name) => `/share/${name}.age`)]) {
      await disk.writeFileAtomic(path, Buffer.from('earlier'));
    }
    await runs(await freshState(world, 'upgraded'), disk, 4);
    const left = (await disk.list('/share')).toSorted();
    expect(left.slice(0, 2)).toEqual([`${last}.age`, `${foreign}.age`]);
  });
});

test.each([
  [1000, '1 second ago'],
  [90 * 60_000, '90 minutes ago'],
  [3 * DAY_MS, '3 days ago'],
  [-HOUR_MS, "which is ahead of this host's clock"],
])('an age of %i ms is "%s"', (ageMs, text) => {
  expect(timeAndAge(0, ageMs)).toBe(`1970-01-01T00:00:00Z, ${text}`);
});
