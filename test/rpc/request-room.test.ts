import { expect, it } from 'vitest';
import { serveConversation } from '../../src/rpc/server/conversation.ts';
import { RpcRegistry } from '../../src/rpc/server/registry.ts';
import { NO_ROOM, RequestRoom } from '../../src/rpc/server/request-room.ts';
import { encode } from '../../src/wire/msgpack/schema.ts';
import { encodeRequest } from '../../src/wire/rpc/headers.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { ECHO, echo, echoMethods } from '../support/rpc-fixture.ts';
import { settle, streamPair } from '../support/stream-pair.ts';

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
  for (const length of [99_000, 20_000, 10_000]) await ask(length);
  expect([releases.length, errors]).toEqual([2, [NO_ROOM]]);
  for (const release of releases) release();
  await settle();
  expect(room.bytes).toBe(100_000);
});

it('counts what the filter of a long blocking query becomes', () => {
  const room = new RequestRoom(1_000_000);
  expect([room.take(1_000, 500), room.take(30_000, 30_000)]).toEqual([0, null]);
});
