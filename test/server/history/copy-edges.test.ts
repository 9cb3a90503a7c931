/** What a copy takes when a server has several holes, little room, or similar records of its own. */

import { expect, it } from 'vitest';
import { CopyRequest } from '../../../src/model/history/copy.ts';
import { copyFrom, serveCopy } from '../../../src/server/history/copy.ts';
import type { Lane } from '../../../src/server/history/lanes.ts';
import { decode, encode } from '../../../src/wire/msgpack/schema.ts';
import { blockOf, KIB, MIB, NEVER, T0, type TestRecord } from './builders.ts';
import { type ServerSetup, started, type TestServer } from './server.ts';

/** Each key has a file of its own. */
async function sourceWith(keys: string) {
  const source = await started({ bytesMax: MIB });
  for (const key of keys) {
    source.put(key, 'v'.repeat(20 * KIB));
    await source.history.write();
  }
  return source;
}

async function newcomer(source: TestServer, setup: ServerSetup = {}) {
  await source.history.write();
  const server = await started({ node: 'two', clock: source.clock, ...setup });
  await server.skipTo(source.index);
  return server;
}

it('fills two holes at once, and reads none of its own keys for that', async () => {
  const source = await sourceWith('abcde');
  const server = await started({ node: 'two', clock: source.clock });
  for (const entry of source.entries) {
    if (entry.index % 2 === 0) await server.skipTo(entry.index);
    else server.replay(entry);
  }
  await server.history.write();
  const [{ readFile }, read] = [server.disk, [] as string[]];
  server.disk.readFile = (path) => {
    read.push(path);
    return readFile(path);
  };
  await server.adopt(source);
  expect(read).toEqual([]);
  expect(await server.names()).toEqual([...'abcde']);
});

it('asks with requests that can be encoded', async () => {
  const source = await sourceWith('a');
  const ask = (request: CopyRequest) =>
    serveCopy(source.history, decode(CopyRequest, encode(CopyRequest, request)));
  const copy = await copyFrom((await newcomer(source)).history, { node: 'one', ask }, NEVER);
  expect(copy?.files).toHaveLength(1);
});

it('takes a few settings before the keys that fill its room', async () => {
  const source = await sourceWith('abc');
  source.config('upsert', 'service-defaults', 'web');
  const copy = await (await newcomer(source, { bytesMax: 30 * KIB })).copyOf(source);
  expect(copy?.files.map(({ lane }) => lane)).toEqual(['settings', 'keys', 'keys']);
});

it('takes no further file when its room is exactly full', async () => {
  const source = await sourceWith('ab');
  const bytesMax = (await source.contentOf('keys-00000002.log')).length;
  const copy = await (await newcomer(source, { bytesMax })).copyOf(source);
  expect(copy?.files).toMatchObject([{ indexMin: 2 }]);
});

it('takes the writes of a former log that are older than its own of the same lane', async () => {
  const earlier = await started();
  earlier.clock.pass(1);
  earlier.config('upsert', 'service-defaults', 'web');
  for (const key of 'ab') earlier.put(key);
  await earlier.history.write();
  const source = await earlier.restarted([]);
  source.put('new');
  const server = await newcomer(source);
  const addFormer = (lane: Lane, record: TestRecord) =>
    server.history.files.append([{ lane, ...blockOf([record]) }], -1, () => {});
  await addFormer('keys', { at: [T0 + 2_001, 3], Name: 'b' });
  await addFormer('locks', { at: [T0, 1], Kind: 'lock' });
  await addFormer('settings', { at: [T0], Kind: 'command' });
  await server.adopt(source);
  expect(await server.names({ Kinds: ['config', 'key'] })).toEqual([
    ...['service-defaults/web', 'a', 'b', 'new'],
  ]);
});

it('takes an event of a clock that was not set', async () => {
  const source = await sourceWith('a');
  source.history.note({ Kind: 'link', TimeMs: 1 });
  const copy = await (await newcomer(source)).copyOf(source);
  expect(copy?.files.map(({ lane }) => lane)).toContain('events');
});

it('takes a note that is a millisecond from an own one, or at the place of an own write', async () => {
  const source = await sourceWith('a');
  const [TimeMs, Part] = [source.clock.now(), 2 ** 31 - 1];
  source.history.note({ Kind: 'link', Name: 'near', TimeMs: TimeMs + 1, Part });
  source.history.note({ Kind: 'command', Name: 'beside', TimeMs, Part: 0 });
  const server = await newcomer(source);
  server.history.note({ Kind: 'link', Name: 'own', TimeMs, Part });
  server.config('upsert', 'service-defaults', 'web');
  await server.history.write();
  await server.adopt(source);
  expect(await server.names({ Kinds: ['link', 'command'] })).toEqual(['beside', 'own', 'near']);
});
