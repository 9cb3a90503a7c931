/** What a server gives of its history, and what another one takes of that. */

import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/base/time.ts';
import type { CopyReply, CopyRequest } from '../../../src/model/history/copy.ts';
import { copyFrom, serveCopy } from '../../../src/server/history/copy.ts';
import { systemError } from '../../../src/world/errors.ts';
import { DEPLOY, KIB, MIB, NEVER, span, T0 } from './builders.ts';
import { failing, flipLastByte, type ServerSetup, started, TestServer } from './server.ts';

const KEYS_1 = 'keys-00000001.log';
const at = (second: number): number => T0 + second * 1_000;

/** Writes one key a second. With `bytes` of 16 KiB or more, each has a file of its own. */
async function sourceWith(keys: string, bytes = 1, setup: ServerSetup = {}) {
  const source = await started({ bytesMax: MIB, ...setup });
  for (const key of keys) {
    source.put(key, 'v'.repeat(bytes));
    await source.history.write();
  }
  return source;
}

/** A value of this size fills a file, and is too small to be removed before its line. */
const FILE_FILLER = 16 * KIB - 1;

/** A server that begins with a snapshot of all that the source has. */
async function newcomer(source: TestServer, setup: ServerSetup = {}) {
  const server = await started({ node: 'two', clock: source.clock, ...setup });
  await server.skipTo(source.index);
  return server;
}

/** A server that has skipped the writes above `after`, up to `through`, and has been told of all events. */
async function withHole(source: TestServer, after: number, through: number) {
  const server = await started({ node: 'two', clock: source.clock });
  for (const entry of source.entries.slice(0, after)) server.replay(entry);
  await server.skipTo(through);
  for (const entry of source.entries.slice(through)) server.replay(entry);
  server.capture.offer({ log: 0, files: [], spans: [], removed: [], newestMs: 0, isLast: true });
  await server.history.write();
  return server;
}

/** Also returns the numbers of the files that were fetched. */
async function copied(server: TestServer, source: TestServer, edit = (reply: CopyReply) => reply) {
  const fetched: number[] = [];
  const ask = async (request: CopyRequest) => {
    if (request.Number > 0) fetched.push(request.Number);
    return edit(await serveCopy(source.history, request));
  };
  return { copy: await copyFrom(server.history, { node: 'one', ask }, NEVER), fetched };
}

describe('the source', () => {
  const listing = (source: TestServer) => serveCopy(source.history, { Number: 0 });

  it('lists its spans, its files, and what it has removed', async () => {
    const source = await sourceWith('abc', FILE_FILLER, { bytesMax: 40 * KIB });
    const bytes = (await source.contentOf('keys-00000002.log')).length;
    const file = (n: number) => ({
      ...{ Lane: 'keys', Number: n, Bytes: bytes, IsOfFormerLog: false },
      ...{ NewestMs: at(n), IndexMin: n, IndexMax: n, AgeMs: (3 - n) * 1_000 },
    });
    expect(await listing(source)).toMatchObject({
      ...{ Covered: [span(0, 3, at(1), at(3))], NewestMs: at(3), Files: [file(2), file(3)] },
      Removed: [{ Lane: 'keys', Index: 1, TimeMs: at(1) }],
    });
    const { Content } = await serveCopy(source.history, { Number: 3 });
    expect(Content).toEqual(await source.contentOf('keys-00000003.log'));
    await expect(serveCopy(source.history, { Number: 1 })).rejects.toThrow(
      'that file of the history has been removed',
    );
  });

  it('claims the commands that have changed nothing, but no write that is only in memory', async () => {
    const source = await sourceWith('a');
    source.reap(0);
    expect((await listing(source)).Covered).toMatchObject([{ Through: 2 }]);
    source.put('b');
    expect((await listing(source)).Covered).toMatchObject([{ Through: 1 }]);
  });

  it('refuses while its files are unknown', async () => {
    await expect(listing(new TestServer())).rejects.toThrow('the history of one cannot be read');
  });

  it('refuses until a new log is stored, and then gives no index of the former one', async () => {
    const source = await (await sourceWith('abc', FILE_FILLER, { bytesMax: 40 * KIB })).restarted(
      [],
    );
    source.put('new');
    await expect(listing(source)).rejects.toThrow('the history has just begun a new log');
    await source.history.write();
    const { Files, Removed } = await listing(source);
    expect(Files.map((file) => file.IsOfFormerLog)).toEqual([true, true, false]);
    expect(Removed).toEqual([{ Lane: 'keys', Index: 0, TimeMs: at(1) }]);
  });
});

describe('a new server', () => {
  it('gets each write as the source has it, and keeps it no longer', async () => {
    const source = await sourceWith('ab');
    source.entry = { appendedAtMs: undefined };
    source.txn(['set', 'a', 'again'], ['set', 'c']);
    await source.history.write();
    source.clock.pass(29 * DAY_MS);
    const server = await newcomer(source);
    expect(await server.copyOf(source)).toMatchObject({
      ...{ log: 0, spans: [span(0, 3, at(1), at(2))], newestMs: at(2), removed: [], isLast: false },
      files: [{ path: '/history/copied-0.log.tmp', lane: 'keys', indexMin: 1, indexMax: 3 }],
    });
    await server.adopt(source);
    expect((await server.read()).Changes).toEqual((await source.read()).Changes);
    expect(await server.contentOf(KEYS_1)).toEqual(await source.contentOf(KEYS_1));
    server.clock.pass(DAY_MS + 1);
    await server.history.write();
    expect(await server.names()).toEqual([]);
  });

  it('gets the events and commands that it lacks, each with its observer or author', async () => {
    const source = await sourceWith('a');
    const server = await newcomer(source);
    for (const one of [source, server]) {
      one.history.note({ Kind: 'link', Name: 'both', Part: 1 });
      one.history.note({ Kind: 'command', Name: 'known', Part: 2, Author: DEPLOY });
    }
    source.history.note({ Kind: 'link', Name: 'seen', Part: 3 });
    source.history.note({ Kind: 'command', Name: 'given', Part: 4, Author: DEPLOY });
    source.history.note({ Kind: 'link', Name: 'later', Part: 1, TimeMs: at(1) + 1 });
    for (const one of [source, server]) await one.history.write();
    await server.adopt(source);
    const third = await newcomer(source, { node: 'three' });
    await third.adopt(server);
    const { Changes } = await third.read({ Kinds: ['link', 'command'] });
    expect(Changes.map(({ Name, SeenBy, Author }) => [Name, SeenBy || Author]).reverse()).toEqual([
      ['both', 'two'],
      ['known', DEPLOY],
      ['seen', 'one'],
      ['given', DEPLOY],
      ['later', 'one'],
    ]);
  });

  it('copies again the events of an own file that cannot be read', async () => {
    const source = await sourceWith('a');
    source.history.note({ Kind: 'link' });
    await source.history.write();
    source.clock.pass(1);
    const server = await newcomer(source);
    await server.adopt(source);
    expect((await server.copyOf(source))?.files).toEqual([]);
    server.disk.readFile = failing(systemError('EIO', 'read'));
    expect((await server.copyOf(source))?.files).toMatchObject([{ lane: 'events' }]);
  });

  it('gets the writes of a former log once', async () => {
    const source = await (await sourceWith('ab')).restarted([]);
    source.put('new');
    await source.history.write();
    const server = await newcomer(source);
    for (const _ of [1, 2]) await server.adopt(source);
    const { Changes } = await server.read();
    expect(Changes.map((one) => `${one.Name} ${one.IsOfFormerLog}`)).toEqual([
      'new false',
      'b true',
      'a true',
    ]);
    expect((await copied(await withHole(source, 0, 1), source)).fetched).toEqual([2]);
  });

  it('takes the newest files of each lane by its share, until it has no room', async () => {
    const source = await sourceWith('abc', 20 * KIB);
    for (const key of ['_rexec/x', '_rexec/y']) source.put(key, 'v'.repeat(4 * KIB));
    await source.history.write();
    const { copy, fetched } = await copied(await newcomer(source, { bytesMax: 40 * KIB }), source);
    expect(fetched).toEqual([3, 2]);
    expect(copy?.removed).toEqual([
      { lane: 'keys', index: 1, timeMs: at(1) },
      { lane: 'locks', index: 5, timeMs: at(5) },
    ]);
  });

  it('does not claim what the source has removed', async () => {
    const source = await sourceWith('abc', FILE_FILLER, { bytesMax: 40 * KIB });
    const server = await newcomer(source);
    await server.adopt(source);
    expect((await server.read()).Covered).toEqual([span(1, 3, at(1), at(3))]);
  });

  it('gets the writes of a former log although it has older events and writes of its own', async () => {
    const source = await (await sourceWith('a')).restarted([]);
    source.put('new');
    await source.history.write();
    const server = await newcomer(source);
    server.history.note({ Kind: 'link', TimeMs: T0 });
    server.entry = { appendedAtMs: T0 };
    server.put('own');
    await server.history.write();
    await server.adopt(source);
    expect(await server.names({ Kinds: ['key'] })).toEqual(['own', 'a', 'new']);
  });

  it('takes no writes before it has applied anything', async () => {
    expect(await (await started()).copyOf(await sourceWith('a'))).toBeUndefined();
  });

  it('lets other work run when a file has taken long', async () => {
    const source = await sourceWith('a');
    const slowly = (reply: CopyReply) => {
      source.clock.pass(2);
      return reply;
    };
    const copying = copied(await newcomer(source), source, slowly);
    await new Promise(setImmediate);
    expect(source.clock.armed).toBe(1);
    await source.clock.advance(0);
    expect((await copying).copy?.files).toHaveLength(1);
  });

  it('passes over the files of a lane that it does not know', async () => {
    const source = await sourceWith('a');
    const later = (reply: CopyReply) => ({
      ...reply,
      Files: reply.Files.map((file) => ({ ...file, Lane: 'later' })),
    });
    expect((await copied(await newcomer(source), source, later)).fetched).toEqual([]);
  });

  it('takes only the listed part of a file that has grown meanwhile', async () => {
    const source = await sourceWith('a');
    const grown = (reply: CopyReply) => ({
      ...reply,
      Content: Buffer.concat([reply.Content ?? Buffer.alloc(0), Buffer.from('more')]),
    });
    expect((await copied(await newcomer(source), source, grown)).copy?.files).toHaveLength(1);
  });
});

describe('a server with a hole', () => {
  it('fetches only the files that have its writes', async () => {
    const source = await sourceWith('abcde', 20 * KIB);
    const { copy, fetched } = await copied(await withHole(source, 1, 3), source);
    expect([fetched, copy?.spans]).toMatchObject([[3, 2], [{ After: 1, Through: 3 }]]);
  });

  it('takes only its writes from a file, and then needs nothing', async () => {
    const source = await sourceWith('abcde');
    const server = await withHole(source, 1, 3);
    await server.adopt(source);
    expect(await server.names()).toEqual([...'abcde']);
    expect(server.capture.progress.covered).toMatchObject([{ After: 0, Through: 5 }]);
    expect(await server.copyOf(source)).toBeUndefined();
  });

  it.each([
    ['keys', 2, []],
    ['keys', 3, undefined],
    ['settings', 3, undefined],
    ['locks', 3, [{ lane: 'locks', index: 3, timeMs: at(3) }]],
    ['locks', 5, [{ lane: 'locks', index: 4, timeMs: at(5) }]],
  ])(
    'asks a source that has removed %s up to %i only if it has all keys and settings',
    async (Lane, Index, removed) => {
      const source = await sourceWith('abcde');
      const server = await withHole(source, 2, 4);
      const Removed = [{ Lane, Index, TimeMs: Index === 5 ? at(9) : at(Index) }];
      const { copy } = await copied(server, source, (reply) => ({ ...reply, Removed }));
      expect(copy?.removed).toEqual(removed);
    },
  );

  it('does not get back what it has removed itself', async () => {
    const source = await sourceWith('abcd', 10 * KIB);
    const server = await withHole(source, 0, 4);
    const removed = (timeMs: number) => [{ lane: 'keys', index: 0, timeMs }];
    for (const [second, files] of [
      [2, [{ indexMin: 3 }]],
      [3, [{ indexMin: 4 }]],
    ] as const) {
      const nothing = { log: 0, files: [], spans: [], newestMs: 0, isLast: false };
      server.history.files.include({ ...nothing, removed: removed(at(second)) }, []);
      expect(await copied(server, source)).toMatchObject({ fetched: [2], copy: { files } });
    }
  });

  it('discards a copy whose writes the log has brought meanwhile', async () => {
    const source = await sourceWith('ab');
    const server = await newcomer(source);
    const copy = await server.copyOf(source);
    server.fsm.reset();
    for (const entry of source.entries) server.replay(entry);
    if (copy) server.capture.offer(copy);
    await server.history.write();
    expect(await server.names()).toEqual(['a', 'b']);
    expect(await server.files()).toEqual(['index.json', 'keys-00000002.log']);
  });
});

describe('a copy that fails', () => {
  it.each([
    ['damaged', flipLastByte],
    ['cut short', () => Buffer.alloc(0)],
  ])('at a file that is %s leaves nothing behind', async (_, edit) => {
    const source = await sourceWith('abc', 20 * KIB);
    await source.change(KEYS_1, edit);
    const server = await newcomer(source);
    await expect(server.copyOf(source)).rejects.toThrow('its file number 1 of keys is damaged');
    expect(await server.files()).toEqual([]);
    server.disk.remove = failing(systemError('EIO', 'unlink'));
    await expect(server.copyOf(source)).rejects.toThrow('is damaged');
  });

  it('because the server stops ends with that reason', async () => {
    const source = await sourceWith('a');
    const from = { node: 'one', ask: serveCopy.bind(null, source.history) };
    const stopped = AbortSignal.abort(new Error('stopped'));
    await expect(copyFrom((await newcomer(source)).history, from, stopped)).rejects.toThrow(
      'stopped',
    );
  });
});
