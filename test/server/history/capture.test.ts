/** Which records and spans the commands of the log become. */

import { describe, expect, it } from 'vitest';
import { ACLToken, ACLTokenBatchSetRequest } from '../../../src/model/acl/acl.ts';
import { StoredChange } from '../../../src/model/history/change.ts';
import { DirEntry, KVSRequest } from '../../../src/model/kv/kv.ts';
import { TxnRequest } from '../../../src/model/kv/txn.ts';
import type { Copy } from '../../../src/server/history/capture.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { AppliedCommand } from '../../../src/state/fsm/fsm.ts';
import { NO_AUTHOR, WithTrailer } from '../../../src/state/fsm/trailer.ts';
import { configEntriesTable } from '../../../src/state/store/tables.ts';
import { sessionId } from '../../support/store/store-harness.ts';
import { DEPLOY, numbered, span, T0, textIn } from './builders.ts';
import { started, TestServer } from './server.ts';

const linesOf = (server: TestServer) =>
  server
    .pending()
    .map(
      (one) =>
        `#${one.Index}.${one.Part} ${one.Kind} ${one.Name} ${textIn(one.Old)} ${textIn(one.New)}`,
    );

const command = (index: number, appendedAtMs?: number, term = 1) => ({
  ...{ index, term, appendedAtMs, data: new Uint8Array(0), extensions: null },
});

const setA = (Token = '') => KVSRequest.of({ Op: 'set', DirEnt: DirEntry.of({ Key: 'a' }), Token });

describe('a write', () => {
  it('has the time, the index and the author that its leader gave it', async () => {
    const server = await started();
    server.entry = { appendedAtMs: T0 + 5.9 };
    server.apply(COMMAND_TYPES.KVS, new WithTrailer(KVSRequest, DEPLOY), setA());
    expect(server.pending()).toMatchObject([
      {
        TimeMs: T0 + 5,
        Index: 1,
        Part: 0,
        isApproximate: false,
        author: DEPLOY,
        Action: 'created',
      },
    ]);
  });

  it.each([
    [undefined, T0, true],
    [-7, 0, false],
  ])('that was appended at %s is recorded at %i', async (appendedAtMs, TimeMs, isApproximate) => {
    const server = await started();
    server.entry = { appendedAtMs };
    server.kv('set', 'a');
    expect(server.pending()).toMatchObject([{ TimeMs, isApproximate }]);
  });

  it.each([
    ['secret', { By: 'caller', Token: 'accessor', TokenName: 'ci' }],
    ['another', { By: 'unknown' }],
  ])('of a Consul leader with the token %s is by %j', async (secret, author) => {
    const server = await started();
    const Tokens = [ACLToken.of({ AccessorID: 'accessor', SecretID: 'secret', Description: 'ci' })];
    server.apply(
      COMMAND_TYPES.ACLTokenSet,
      ACLTokenBatchSetRequest,
      ACLTokenBatchSetRequest.of({ Tokens }),
    );
    server.apply(COMMAND_TYPES.KVS, KVSRequest, setA(secret));
    expect(server.pending().map((one) => one.author)).toEqual([
      { ...NO_AUTHOR, By: 'unknown' },
      { ...NO_AUTHOR, ...author },
    ]);
  });

  it('numbers its changes from 1 if it has several, and lists each key once', async () => {
    const server = await started();
    server.txn(['set', 'd/a', '1'], ['set', 'd/b', '2']);
    server.txn(['delete-tree', 'd/'], ['set', 'd/a', '3']);
    server.kv('delete-tree', 'd/');
    expect(linesOf(server)).toEqual([
      ...['#1.1 key d/a null 1', '#1.2 key d/b null 2'],
      ...['#2.1 key d/a 1 3', '#2.2 key d/b 2 null', '#3.1 key d/a 3 null'],
    ]);
  });

  it('that leaves nothing changed has no record, and is covered', async () => {
    const server = await started();
    server.txn(['set', 'a'], ['delete', 'a']);
    server.kv('cas', 'a', { ModifyIndex: 9 });
    server.federationState('upsert', 'dc2');
    expect([server.capture.hasPending, server.capture.progress.covered]).toEqual([
      false,
      [span(0, 3, T0, T0)],
    ]);
  });

  it('is of the kind lock if it takes or releases one, and keeps the value', async () => {
    const server = await started();
    server.node('n');
    const Session = sessionId(1);
    server.session('create', { ID: Session, Node: 'n', Behavior: 'delete' });
    for (const [at, op] of ['lock', 'set', 'unlock', 'lock'].entries())
      server.kv(op, 'a', { Session, text: at < 1 ? '' : 'v' });
    server.session('destroy', { ID: Session });
    const ofKey = server.pending().filter(({ Name }) => Name === 'a');
    const kinds = ofKey.sort((a, b) => a.Index - b.Index).map(({ Kind }) => Kind);
    expect(kinds).toEqual(['lock', 'key', 'lock', 'lock', 'key']);
  });

  it('that cannot be described is a gap, and only the first one is logged', async () => {
    const server = await started();
    server.put('a');
    const rows = [{ table: configEntriesTable, after: { Kind: 'x', Name: 'y', body: null } }];
    const tx = { outcome: () => ({ rows, deletions: [] }) };
    for (const index of [2, 3]) {
      const entry = command(index, T0 + 2_000);
      const applied = { entry, type: COMMAND_TYPES.ConfigEntry, trailer: new Uint8Array(0), tx };
      server.capture.applied(applied as unknown as AppliedCommand);
      server.capture.advanced(index - 1, index, [entry]);
    }
    expect(server.capture.progress).toMatchObject({
      covered: [{ Through: 1 }],
      newestMs: T0 + 2_000,
    });
    server.capture.advanced(3, 4, [command(4, T0 + 3_000)]);
    expect(server.capture.progress.covered).toMatchObject([
      { Through: 1 },
      { After: 3, Through: 4 },
    ]);
    const text = 'a change could not be recorded, and is a gap';
    expect(server.log.lines).toMatchObject([
      { level: 'error', text, fields: { error: expect.any(Error) } },
    ]);
  });
});

describe('the rules', () => {
  it('keep excluded keys and locks out, however they are written', async () => {
    const server = await started();
    server.put('x/old');
    for (const prefix of ['x', '_rexec/']) await server.rule('exclude', prefix);
    server.txn(['set', 'x/a'], ['set', '_rexec/a'], ['set', 'y', '1']);
    server.kv('delete-tree', '');
    server.node('x');
    expect(linesOf(server).slice(1, -1)).toEqual(['#4.3 key y null 1', '#5.4 key y 1 null']);
    expect(server.pending().at(-1)).toMatchObject({ Kind: 'node', Name: 'x' });
  });

  it('keep an erased value from coming back as an old one, also after a snapshot', async () => {
    const first = await started();
    for (const key of ['a', 'b']) first.put(key, 'secret');
    await first.rule('erase', 'a');
    const server = await started();
    await server.fsm.restore(ReadableStream.from(first.fsm.freeze().chunks), 3);
    server.index = 3;
    for (const key of ['a', 'a', 'b']) server.put(key, `${server.index}`);
    expect(linesOf(server)).toEqual([
      '#4.0 key a <erased> 3',
      '#5.0 key a 3 4',
      '#6.0 key b secret 5',
    ]);
  });
});

describe('a note', () => {
  it('has the present time, and a position that no other server gives', async () => {
    const [one, two] = [await started(), await started({ node: 'two' })];
    one.clock.pass(1.5);
    const [first, second] = [one.capture.noteOf({ Name: 'n' }), one.capture.noteOf({})];
    expect(first).toMatchObject({ TimeMs: T0 + 1, Name: 'n' });
    expect(second.Part).toBe((first.Part ?? 0) + 1);
    expect(two.capture.noteOf({}).Part).not.toBe(first.Part);
  });

  it('is recorded from the trailer of a command, with its own time and author', async () => {
    const server = await started();
    const note = StoredChange.of({
      Kind: 'command',
      Name: 'c',
      TimeMs: 7,
      Part: 9,
      Author: DEPLOY,
    });
    server.apply(COMMAND_TYPES.Txn, new WithTrailer(TxnRequest, note), TxnRequest.zero());
    expect(server.pending()).toMatchObject([
      { Kind: 'command', TimeMs: 7, Index: 0, Part: 9, author: DEPLOY, isApproximate: false },
    ]);
  });
});

describe('the spans', () => {
  it('grow with each batch, and have the times of its first and last command', async () => {
    const { capture } = await started();
    capture.advanced(0, 3, [command(1, T0 + 10.5), command(2, T0 + 90.5), command(3, T0 + 30.5)]);
    expect(capture.progress).toMatchObject({
      covered: [span(0, 3, T0 + 10, T0 + 30)],
      newestMs: T0 + 90,
    });
    capture.advanced(3, 4, [command(4, T0 + 20)]);
    expect(capture.progress).toMatchObject({
      covered: [span(0, 4, T0 + 10, T0 + 20)],
      newestMs: T0 + 90,
    });
  });

  it('have a hole where a snapshot was installed', async () => {
    const server = await started();
    server.fsm.reset();
    expect(server.capture.progress.covered).toEqual([]);
    server.put('a');
    server.clock.pass(8_000);
    await server.skipTo(5);
    const first = span(0, 1, T0 + 1_000, T0 + 1_000);
    expect(server.capture.progress.covered).toEqual([first, span(5, 5, T0 + 9_000, T0 + 9_000)]);
    server.capture.advanced(5, 6, [command(6, T0 + 4_000)]);
    expect(server.capture.progress.covered).toEqual([first, span(5, 6, T0 + 4_000, T0 + 9_000)]);
    expect(server.capture.hasFilledGap).toBe(false);
  });

  it('are at most 128, the newest ones', async () => {
    const { capture } = await started();
    for (let at = 0; at < 130; at++) capture.advanced(2 * at, 2 * at + 1, []);
    expect(capture.progress.covered.map(({ After }) => After)).toEqual(
      numbered(128, (at) => 2 * at + 4),
    );
    expect(capture.include(copyWith({ spans: [span(900, 901)] }))).toBe(true);
    expect(capture.progress.covered.map(({ After }) => After).slice(0, -1)).toEqual(
      numbered(127, (at) => 2 * at + 6),
    );
  });

  it('stay as they are when a snapshot within them is loaded', async () => {
    const server = await started();
    for (const key of 'ab') server.put(key);
    const { covered } = server.capture.progress;
    server.clock.pass(5_000);
    for (const index of [1, 2]) server.capture.replaced(index, server.view);
    server.capture.advanced(0, 2, []);
    expect(server.capture.progress.covered).toEqual(covered);
  });

  const copyWith = (more: Partial<Copy>): Copy => ({
    ...{ log: 0, files: [], spans: [], newestMs: 0, removed: [], isLast: false, ...more },
  });

  it.each([
    [
      { spans: [span(0, 2), span(2, 5)], newestMs: T0 + 9 },
      { covered: [{ After: 0 }], newestMs: T0 + 9 },
    ],
    [
      { spans: [span(0, 2)], newestMs: 1 },
      { covered: [{ After: 0 }, { After: 5 }, { After: 8 }], newestMs: T0 },
    ],
    [{ spans: [span(0, 2), span(4, 6)] }, undefined],
    [{ spans: [span(0, 2)], log: 1 }, undefined],
  ])('take in the copy %j only if it is new, and of the same log', async (copy, after) => {
    const { capture } = await started();
    capture.advanced(5, 6, [command(6, T0)]);
    if (copy.spans.at(-1)?.Through !== 5) capture.advanced(8, 9, []);
    const before = capture.progress;
    expect(capture.include(copyWith(copy))).toBe(after !== undefined);
    expect(capture.progress).toMatchObject(after ?? before);
  });
});

describe('after a restart', () => {
  async function stored(entry = {}) {
    const server = await started();
    server.entry = entry;
    for (const key of 'ab') server.put(key);
    await server.history.write();
    return server;
  }

  it('commands wait until the spans are known, and those within them are skipped', async () => {
    const first = await stored();
    first.put('c');
    const server = new TestServer({ disk: first.disk });
    for (const entry of first.entries) server.replay(entry);
    expect([server.pending(), server.capture.progress.covered]).toEqual([[], []]);
    await server.history.load();
    expect(linesOf(server)).toEqual(['#3.0 key c null value']);
    expect([server.capture.progress.log, server.capture.hasFilledGap]).toEqual([0, false]);
  });

  it('a command with a known index and a later time begins a new log', async () => {
    const server = await (await stored()).restarted([]);
    server.put('new');
    expect(linesOf(server)).toEqual(['#1.0 key new null value']);
    const atMs = T0 + 3_000;
    expect(server.capture.progress).toMatchObject({
      log: 1,
      newestMs: atMs,
      covered: [span(0, 1, atMs, atMs)],
    });
  });

  it('so does one that the history does not record', async () => {
    const server = await (await stored()).restarted([]);
    server.clock.pass(1);
    server.reap(0);
    expect(server.capture.progress).toMatchObject({ log: 1, covered: [{ Through: 1 }] });
  });

  it('no time begins a new log if the recorded commands had none', async () => {
    const server = await (await stored({ appendedAtMs: undefined })).restarted([]);
    server.put('again');
    expect([server.pending(), server.capture.progress.log]).toEqual([[], 0]);
  });
});

it('knows when the latest term has begun', async () => {
  const { capture } = await started();
  expect(capture.latestTerm).toEqual({ term: 0, beganMs: 0 });
  capture.advanced(0, 3, [command(1, T0, 1), command(2, T0 + 5, 2), command(3, T0 + 9, 2)]);
  expect(capture.latestTerm).toEqual({ term: 2, beganMs: T0 + 5 });
});

it('wakes the writer for a snapshot and for a copy, while it watches', async () => {
  const { capture } = await started();
  let wakes = 0;
  const unwatch = capture.watch(() => wakes++);
  const wakeTwice = () => {
    capture.frozen();
    capture.offer({ log: 0, files: [], spans: [], newestMs: 0, removed: [], isLast: false });
  };
  wakeTwice();
  unwatch();
  wakeTwice();
  expect(wakes).toBe(2);
});
