// The state machine pauses within a costly batch. What is read or frozen meanwhile must match its index.

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createActor } from 'xstate';
import { createFsmActor, SLICE_MS } from '../../actors/fsm.ts';
import { handleOf } from '../../actors/handles.ts';
import { PendingReplies } from '../../actors/raft/pending.ts';
import type { Message } from '../../machines/messages.ts';
import type { StateSnapshot } from '../../machines/routes/raft.ts';
import type { Post } from '../../machines/routes.ts';
import { DirEntry, KVSRequest } from '../../src/model/kv/kv.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { Fsm } from '../../src/state/fsm/fsm.ts';
import { LockDelays } from '../../src/state/store/lock-delays.ts';
import { kvGet } from '../../src/state/store/read/kv.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { encode } from '../../src/wire/msgpack/schema.ts';
import { silentLog } from '../../src/world/log/log.ts';
import { replyTo } from '../support/replies.ts';
import { once, StoreHarness } from '../support/store/store-harness.ts';
import { TurnClock } from '../support/world/turn-clock.ts';

const ENTRY_MS_MAX = 20;

/** Each entry changes the same key, so the key's index tells which entries a state contains. */
function createEntry(index: number) {
  const request = KVSRequest.of({
    Op: 'set',
    DirEnt: DirEntry.of({ Key: 'a', Value: Buffer.from(`${index}`) }),
  });
  const data = Buffer.concat([Buffer.of(COMMAND_TYPES.KVS), encode(KVSRequest, request)]);
  return { index, term: 1, data, extensions: null, appendedAtMs: undefined };
}

function readLastIndex(state: StoreReader): number {
  return kvGet(state, 'a').result?.ModifyIndex ?? 0;
}

/** Commits one batch, whose entries take these times. */
function commitBatch(
  entryMs: readonly number[],
  entries = entryMs.map((_, at) => createEntry(at + 1)),
) {
  const clock = new TurnClock();
  const reports: Message<'entries.applied'>[] = [];
  const post = {
    send: (_: string, report: Message<'entries.applied'>) => reports.push(report),
  } as unknown as Post<'fsm'>;
  const fsm = new Fsm({
    log: silentLog,
    observer: {
      applied: ({ entry }) => clock.work(entryMs[entry.index - 1] ?? 0),
      advanced: () => {},
      replaced: () => {},
      frozen: () => {},
    },
  });
  const actor = createActor(
    createFsmActor({ post, fsm, lockDelays: new LockDelays(clock), clock }),
  );
  const errors: unknown[] = [];
  actor.subscribe({ error: (error) => errors.push(error) });
  actor.start();
  actor.send({ type: 'entries.committed', entries, throughIndex: entries.length });
  const freeze = () =>
    new Promise<StateSnapshot>((answer, refuse) => {
      actor.send({ type: 'state.freeze', reply: replyTo(answer, refuse) });
    });
  return { actor, clock, fsm, reports, errors, freeze };
}

const BATCHES = fc.array(fc.nat(ENTRY_MS_MAX), { minLength: 1, maxLength: 12 });
const RUNS = { seed: 1, numRuns: 20 };

it('lets others run within a costly batch, and reports each entry once', async () => {
  const property = fc.property(BATCHES, async (entryMs) => {
    const { clock, reports, freeze } = commitBatch(entryMs);
    void freeze();
    for (let beganMs = 0; !clock.isIdle; await clock.turn()) {
      expect(clock.monotonic() - beganMs).toBeLessThan(SLICE_MS + ENTRY_MS_MAX);
      beganMs = clock.monotonic();
    }
    let reported = 0;
    for (const { throughIndex, responses } of reports) {
      reported += responses.length;
      expect(throughIndex).toBe(reported);
    }
    expect(reported).toBe(entryMs.length);
  });
  await fc.assert(property, RUNS);
});

it('a snapshot has the whole batch, whenever it is asked for, and nothing of the next', async () => {
  const property = fc.property(BATCHES, fc.nat(3), fc.nat(3), async (entryMs, before, after) => {
    const { actor, clock, fsm, freeze } = commitBatch(entryMs);
    for (let round = 0; round < before; round++) await clock.turn();
    const frozen = freeze();
    for (let round = 0; round < after; round++) await clock.turn();
    const next = entryMs.length + 1;
    actor.send({ type: 'entries.committed', entries: [createEntry(next)], throughIndex: next });
    await clock.finish();
    const restored = new Fsm({ log: silentLog });
    await restored.restore((await frozen).chunks, entryMs.length);
    expect(readLastIndex(restored.store.view())).toBe(entryMs.length);
    expect(readLastIndex(fsm.store.view())).toBe(next);
  });
  await fc.assert(property, RUNS);
});

it('a comparison that begins in a pause gets the exact state of each index', async () => {
  const property = fc.property(BATCHES, async (entryMs) => {
    const { clock, fsm } = commitBatch(entryMs);
    expect(readLastIndex(fsm.store.applied())).toBe(fsm.store.applied().appliedIndex);
    await fsm.keepingRecent(async (recent) => {
      await clock.finish();
      for (let index = recent.firstIndex; index <= entryMs.length; index++) {
        expect(readLastIndex(recent.stateAt(index))).toBe(index);
      }
    });
  });
  await fc.assert(property, RUNS);
});

it('the rest of a batch is not applied to a restored state', async () => {
  const { actor, clock, fsm } = commitBatch([20, 20, 20]);
  const chunks = handleOf(once(new StoreHarness().state()));
  await new Promise<null>((answer, refuse) => {
    actor.send({ type: 'state.restore', index: 9, chunks, reply: replyTo(answer, refuse) });
  });
  await clock.finish();
  expect(readLastIndex(fsm.store.view())).toBe(0);
});

it('an error after a pause fails the actor', async () => {
  const empty = { ...createEntry(2), data: Buffer.alloc(0) };
  const { clock, errors } = commitBatch([20], [createEntry(1), empty]);
  expect(errors).toEqual([]);
  await clock.finish();
  expect(String(errors)).toContain('entry 2 is an empty command');
});

it('each writer gets its own response from a batch that is reported in parts', async () => {
  const pending = new PendingReplies();
  const answers = [1, 2, 3, 4].map(
    (index) =>
      new Promise<unknown>((answer, refuse) => pending.add(index, [replyTo(answer, refuse)])),
  );
  pending.applying([1, 3, 4]);
  pending.applied(1, ['a']);
  pending.applied(4, ['b', 'c']);
  expect(await Promise.all(answers)).toEqual(['a', null, 'b', 'c']);
});
