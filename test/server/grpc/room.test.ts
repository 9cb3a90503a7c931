/** Whatever callers without a token keep open on the server port, those with a token are served. */

import { expect, it, vi } from 'vitest';
import { RequestRoom } from '../../../src/rpc/server/request-room.ts';
import { framed } from '../../../src/wire/grpc/frames.ts';
import { message, text, uint64 } from '../../../src/wire/protobuf-message.ts';
import type { Http2Client } from '../../../src/world/world.ts';
import { callOf, grpcFixture, SUBSCRIBE } from '../../support/protocols/grpc-fixture.ts';

const ROOM_BYTES = 400_000;
const PATIENT = { timeout: 60_000 };
const Request = message({ topic: [1, uint64], service: [2, text], token: [3, text] });
const encodeRequest = (token: string, length: number) =>
  Request.encode({ topic: 1n, service: 'a'.repeat(length), token });

async function subscribe(client: Http2Client, token: string, length = 1) {
  const call = callOf(client, SUBSCRIBE, encodeRequest(token, length));
  await Promise.race([call.until(1), call.ended()]);
  return call;
}

const takeQuery = (room: RequestRoom, hasToken: boolean) =>
  room.take({
    decodedBytes: 1_000,
    queryLength: 100,
    caller: hasToken ? 'valid' : undefined,
    evict: () => {},
  });

async function subscribeUntilRefused(client: Http2Client, token: string, lengths: number[]) {
  for (const length of lengths) while ((await subscribe(client, token, length)).status() === null);
}

async function startServer() {
  const room = new RequestRoom(ROOM_BYTES);
  const { connect } = grpcFixture({ room, hasOwnTurns: (token) => token === 'valid' });
  return { room, client: await connect() };
}

type Fill = (client: Http2Client, room: RequestRoom) => unknown;

it.each<[string, Fill]>([
  ['subscriptions without a token', (client) => subscribeUntilRefused(client, '', [9_000, 1])],
  ['subscriptions with an invented token', (client) => subscribeUntilRefused(client, 'x', [1])],
  [
    'blocking queries without a token',
    (_, room) => {
      while (takeQuery(room, false) !== null);
    },
  ],
  [
    'calls whose request never ends',
    async (client) => {
      const listener = { headers: () => {}, data: () => {}, ended: () => {} };
      for (let count = 0; count < 100; count += 1) {
        const call = client.open({ ':method': 'POST', ':path': SUBSCRIBE }, 'streamed', listener);
        call.write(framed(encodeRequest('valid', 1)));
      }
      await subscribe(client, '');
    },
  ],
])('%s give way to subscriptions and queries with a token', async (_, fill) => {
  const { room, client } = await startServer();
  await fill(client, room);
  const calls = [];
  for (let count = 0; count < 10; count += 1) {
    calls.push(await subscribe(client, 'valid'));
    expect(takeQuery(room, true)).not.toBeNull();
  }
  await subscribeUntilRefused(client, '', [9_000, 1]);
  expect(calls.map((call) => call.status())).toEqual(Array(10).fill(null));
  client.close();
});

it('tells a subscriber why it has ended, and gets all room back', async () => {
  const { room, client } = await startServer();
  const anonymous = await subscribe(client, '');
  await subscribeUntilRefused(client, 'valid', [1]);
  expect(await anonymous.ended()).toMatchObject({
    code: 'ResourceExhausted',
    text: expect.stringContaining('memory limit'),
  });
  expect(takeQuery(room, true)).toBeNull();
  client.close();
  await vi.waitFor(() => expect(room.bytes).toBe(ROOM_BYTES), PATIENT);
});
