/** Goal: the many long responses of one caller leave room on their connection, and all of them arrive. */

import { expect, it } from 'vitest';
import { type RpcMethod, serve } from '../../src/rpc/method.ts';
import { LONG_RESPONSES_MAX } from '../../src/rpc/server/long-responses.ts';
import { RpcServer } from '../../src/rpc/server/server.ts';
import { encode, str, struct, type TypeOf, u64 } from '../../src/wire/msgpack/schema.ts';
import { type Sequence, sequence } from '../../src/wire/msgpack/sequence.ts';
import { encodeRequest } from '../../src/wire/rpc/headers.ts';
import { YamuxSession } from '../../src/wire/yamux/session.ts';
import type { ByteStream } from '../../src/world/world.ts';
import { ECHO } from '../support/protocols/rpc-fixture.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { settle, streamPair } from '../support/world/stream-pair.ts';

const ListRequest = struct({ Token: str, Length: u64 });
const LIST = {
  ...ECHO,
  request: ListRequest,
  reply: sequence(str),
} as unknown as RpcMethod<TypeOf<typeof ListRequest>, Sequence<string> | null>;
const ITEM = 'a'.repeat(10_000);
/** More than the window of a stream, so that the response stalls until it is read. */
const LONG = 40;
const WAITING = 3;

/** A connection on which one token has asked for more long lists than it gets at once, and reads none. */
async function stallLists() {
  const clock = new ManualClock();
  const begun: string[] = [];
  const server = new RpcServer({
    clock,
    methods: [serve(LIST, async ({ Length }) => Array.from({ length: Length }, () => ITEM))],
    hasOwnTurns: () => true,
  });
  const [near, far] = streamPair();
  server.serveMulti(far);
  const session = new YamuxSession({ connection: near, role: 'client', clock });
  const ask = async (Token: string, Length: number) => {
    const call = { stream: await session.openStream(), bytes: 0 };
    const data = ({ length }: Uint8Array): void => {
      if (call.bytes === 0) {
        begun.push(Token);
        call.stream.pause();
      }
      call.bytes += length;
    };
    call.stream.listen({ data });
    const request = encode(ListRequest, { Token, Length });
    call.stream.write(encodeRequest({ ServiceMethod: LIST.name, Seq: 1 }, request));
    await settle();
    return call;
  };
  const calls = [];
  for (let at = 0; at < LONG_RESPONSES_MAX + WAITING; at++) calls.push(await ask('noisy', LONG));
  expect(begun.splice(0)).toHaveLength(LONG_RESPONSES_MAX);
  return { ask, begun, calls };
}

it('sends a short response, and the long one of another token, past those that wait', async () => {
  const { ask, begun } = await stallLists();
  await ask('noisy', 1);
  await ask('quiet', LONG);
  expect(begun).toEqual(['noisy', 'quiet']);
});

it('sends each waiting response whole and once', async () => {
  const { calls } = await stallLists();
  for (const call of calls) {
    call.stream.resume();
    await expect.poll(() => call.bytes, { interval: 1 }).toBeGreaterThan(LONG * ITEM.length);
  }
  await settle();
  expect(new Set(calls.map(({ bytes }) => bytes)).size).toBe(1);
});

it.each([
  ['resets its stream', (stream: ByteStream) => stream.destroy()],
  ['only ends its side, as Consul does', (stream: ByteStream) => stream.end()],
])('passes on the place of a caller that %s', async (_, leave) => {
  const { calls, begun } = await stallLists();
  // One that waits must not be given the place.
  calls[LONG_RESPONSES_MAX]?.stream.destroy();
  for (const { stream } of calls.slice(0, WAITING - 1)) leave(stream);
  await settle();
  expect(begun).toHaveLength(WAITING - 1);
});
