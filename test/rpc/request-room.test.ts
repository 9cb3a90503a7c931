import { expect, it } from 'vitest';
import { KeyRequest } from '../../src/model/kv/kv.ts';
import { serve } from '../../src/rpc/method.ts';
import { KVS_GET } from '../../src/rpc/methods/kvs.ts';
import { serveConversation } from '../../src/rpc/server/conversation.ts';
import { RpcRegistry } from '../../src/rpc/server/registry.ts';
import { NO_ROOM, RequestRoom, STREAM_BYTES } from '../../src/rpc/server/request-room.ts';
import { RpcServer } from '../../src/rpc/server/server.ts';
import { encode } from '../../src/wire/msgpack/schema.ts';
import { encodeRequest } from '../../src/wire/rpc/headers.ts';
import { encodeHeader, FLAG, FRAME } from '../../src/wire/yamux/frames.ts';
import { ECHO, echo, echoMethods } from '../support/protocols/rpc-fixture.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { settle, streamPair } from '../support/world/stream-pair.ts';

const take = (room: RequestRoom, decodedBytes: number, queryLength: number) =>
  room.take({ decodedBytes, queryLength, caller: 'valid', evict: () => {} })?.bytes ?? null;

it.each([
  ['large queries', 'valid', [8_000, 4_000, 2_000, 1_500]],
  ['small queries without a token', '', [1]],
  ['small queries with invented tokens', 'invented', [1]],
])('%s give way to the requests of others, and their streams go on', async (_, Token, lengths) => {
  const room = new RequestRoom(500_000);
  const open = () => {
    const [near, far] = streamPair();
    const answers: string[] = [];
    near.listen({ data: () => {} });
    serveConversation(far, {
      room,
      registry: new RpcRegistry([serve(KVS_GET, () => KVS_GET.reply.zero())]),
      clock: new ManualClock(),
      hasOwnTurns: (token) => token === 'valid',
      dispatch: (_served, _request, { signal }) =>
        new Promise((_resolve, reject) => {
          signal.throwIfAborted();
          signal.addEventListener('abort', () => reject(signal.reason));
        }),
      answered: (_method, error) => answers.push(error),
    });
    const ask = (length: number, more: Partial<KeyRequest>) => {
      const body = encode(KeyRequest, KeyRequest.of({ Key: 'a'.repeat(length), ...more }));
      near.write(encodeRequest({ ServiceMethod: KVS_GET.name, Seq: 1 }, body));
      return settle();
    };
    return { far, answers, ask };
  };
  const streams: ReturnType<typeof open>[] = [];
  for (const length of lengths) {
    do {
      streams.unshift(open());
      await streams[0]?.ask(length, { Token, MinQueryIndex: 1 });
    } while (streams[0]?.answers.length === 0);
  }
  const waiting = streams.filter(({ answers }) => answers.length === 0);
  const writer = open();
  await writer.ask(200_000, { Token: 'valid' });
  expect(writer.answers).toEqual([]);
  const evicted = waiting.find(({ answers }) => answers.length > 0);
  await evicted?.ask(1, { Token: 'valid', MinQueryIndex: 1 });
  expect(evicted?.answers).toEqual([NO_ROOM]);
  for (const { far } of [writer, ...streams]) far.destroy();
  await settle();
  expect(room.bytes).toBe(500_000);
});

it('large requests of all connections share a limit, beyond which small ones are served', async () => {
  const room = new RequestRoom(100_000);
  const releases: (() => void)[] = [];
  const errors: string[] = [];
  const ask = async (length: number): Promise<void> => {
    const [near, far] = streamPair();
    serveConversation(far, {
      room,
      registry: new RpcRegistry(echoMethods()),
      clock: new ManualClock(),
      dispatch: () => new Promise((end) => releases.push(() => end({ Text: '', Server: '' }))),
      answered: (_, error) => errors.push(error),
    });
    const body = encode(ECHO.request, echo('a'.repeat(length)));
    near.write(encodeRequest({ ServiceMethod: ECHO.name, Seq: 1 }, body));
    await settle();
  };
  for (const length of [90_000, 20_000, 10_000]) await ask(length);
  expect([releases.length, errors]).toEqual([2, [NO_ROOM]]);
  for (const release of releases) release();
  await settle();
  expect(room.bytes).toBe(100_000);
});

it('counts what the filter of a long blocking query becomes', () => {
  const room = new RequestRoom(1_000_000);
  expect([take(room, 1_000, 500), take(room, 30_000, 30_000)]).toEqual([1_000 + 8_192, null]);
});

it('small blocking queries fill the room, and leave some for a limited number of short calls', () => {
  const room = new RequestRoom(40 * 10_240);
  const taken = (queryLength: number): number =>
    Array.from({ length: 100 }, () => take(room, 2_048, queryLength)).filter(Boolean).length;
  expect([taken(100), taken(0)]).toEqual([40, 10]);
});

it('streams count, those of a busy session leave room for others, and all of it comes back', async () => {
  const room = new RequestRoom(800 * STREAM_BYTES);
  const server = new RpcServer({ clock: new ManualClock(), methods: echoMethods(), room });
  const streamsAfter = async (count: number): Promise<number> => {
    const [near, far] = streamPair();
    near.listen({ data: () => {} });
    server.serveMulti(far);
    for (let id = 1; id < 2 * count; id += 2) {
      near.write(encodeHeader(FRAME.windowUpdate, FLAG.syn, id, 0));
    }
    await settle();
    return server.counts().streams;
  };
  expect(await streamsAfter(2_000)).toBe(900);
  expect(await streamsAfter(200)).toBe(964);
  expect(await streamsAfter(200)).toBe(1_000);
  server.close();
  expect(room.bytes).toBe(800 * STREAM_BYTES);
});

it('closes the connection with the largest incomplete request when all together hold too much', async () => {
  const server = new RpcServer({ clock: new ManualClock(), methods: echoMethods() });
  const mebibyte = Buffer.alloc(2 ** 20);
  const closed: number[] = [];
  for (const size of [50, 60, 50, 50, 50]) {
    const [near, far] = streamPair();
    near.listen({ data: () => {}, closed: () => closed.push(size) });
    server.serveSingle(far);
    // A request whose body begins with the head of 63 MiB of binary data.
    near.write(
      encodeRequest({ ServiceMethod: ECHO.name, Seq: 1 }, Buffer.of(0xc6, 0x03, 0xf0, 0, 0)),
    );
    for (let count = 0; count < size; count++) near.write(mebibyte);
    await settle();
  }
  expect(closed).toEqual([60]);
  server.close();
});

it('a token that has filled the room with small queries gives way to others, down to an equal part', () => {
  const room = new RequestRoom(10 * 8_192);
  const evicted: string[] = [];
  const wait = (caller: string): boolean =>
    room.take({ decodedBytes: 0, queryLength: 1, caller, evict: () => evicted.push(caller) }) !==
    null;
  const count = (caller: string) => Array(20).fill(caller).filter(wait).length;
  expect([count('guest'), count('gateway'), count('guest')]).toEqual([10, 5, 0]);
  expect(evicted).toEqual(Array(5).fill('guest'));
});
