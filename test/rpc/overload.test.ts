// A server with many agents takes their work in turns, and refuses what would wait too long.

import { expect, test } from 'vitest';
import { OVERLOADED, SERVER_RATE_EXCEEDED } from '../../src/rpc/errors.ts';
import { withHops } from '../../src/rpc/hops.ts';
import { Intake } from '../../src/rpc/server/intake.ts';
import { NO_ROOM } from '../../src/rpc/server/request-room.ts';
import { RpcServer } from '../../src/rpc/server/server.ts';
import { HandshakeQueue } from '../../src/server/port/handshake-queue.ts';
import { encode } from '../../src/wire/msgpack/schema.ts';
import { encodeRequest } from '../../src/wire/rpc/headers.ts';
import { encodeHeader, FLAG, FRAME } from '../../src/wire/yamux/frames.ts';
import { ROUND_MS } from '../../src/world/queue/fair-queue.ts';
import { ECHO, type EchoArgs, echo, echoMethods } from '../support/protocols/rpc-fixture.ts';
import { collect, settle, streamPair } from '../support/world/stream-pair.ts';
import { TurnClock } from '../support/world/turn-clock.ts';

/** So 32 requests fill a round. */
const REQUEST_MS = ROUND_MS / 32;

/** A server at which `count` agents each have sent a request in the same turn. */
async function crowd(count: number, isServerAt = () => false) {
  const clock = new TurnClock();
  const handled: string[] = [];
  const blocked: AbortSignal[] = [];
  const server = new RpcServer({
    clock,
    methods: echoMethods(),
    isServerAt,
    dispatch: async (_, request, { signal }) => {
      const { Text, MinQueryIndex } = request as EchoArgs;
      handled.push(Text);
      clock.work(REQUEST_MS);
      if (MinQueryIndex > 0) await new Promise(() => blocked.push(signal));
      return { Text: '', Server: '' };
    },
  });
  const connect = () => {
    const [near, far] = streamPair();
    server.serveMulti(far);
    return { near, got: collect(near) };
  };
  const send = (
    { near }: ReturnType<typeof connect>,
    text: string,
    Seq = 1,
    MinQueryIndex = 0,
  ): void => {
    const bytes = encodeRequest(
      { ServiceMethod: ECHO.name, Seq },
      encode(ECHO.request, echo(text, { MinQueryIndex })),
    );
    near.write(Buffer.concat([encodeHeader(FRAME.data, FLAG.syn, 1, bytes.length), bytes]));
  };
  const agents = Array.from({ length: count }, connect);
  for (const [at, agent] of agents.entries()) send(agent, `agent ${at}`);
  await settle();
  return { clock, handled, blocked, agents, connect, send };
}

test('a few agents are never refused, however long they have waited', async () => {
  const { handled, clock } = await crowd(100);
  await clock.advance(3_001);
  await clock.finish();
  expect(handled).toHaveLength(100);
});

test.each([150, 1_500])('of %i agents, 32 are served in a turn, in order', async (count) => {
  const { clock, handled, agents } = await crowd(count);
  const inTurns = [handled.length];
  while (!clock.isIdle) {
    const before = handled.length;
    await clock.turn();
    inTurns.push(handled.length - before);
  }
  expect(Math.max(...inTurns)).toBe(32);
  expect(handled).toEqual(agents.map((_, at) => `agent ${at}`));
});

test('a call that a server has forwarded goes first', async () => {
  const { clock, handled, connect, send } = await crowd(200);
  send(connect(), 'forwarded', withHops(1, 1));
  await settle();
  await clock.turn();
  expect(handled[32]).toBe('forwarded');
});

test('so does a call from the address of a server, which Consul does not mark', async () => {
  let isServer = false;
  const { clock, handled, connect, send } = await crowd(200, () => isServer);
  isServer = true;
  send(connect(), 'of Consul');
  await settle();
  await clock.turn();
  expect(handled[32]).toBe('of Consul');
});

test('what has waited for seconds is not done, and gets the error that agents retry', async () => {
  const { clock, handled, agents } = await crowd(200);
  await clock.advance(3_001);
  while (!clock.isIdle) await clock.turn();
  expect(handled).toHaveLength(32);
  expect(agents.filter(({ got }) => got.bytes().includes(OVERLOADED))).toHaveLength(168);
  for (const text of [OVERLOADED, NO_ROOM]) expect(text).toContain(SERVER_RATE_EXCEEDED);
});

test('the request of an agent that has left is not done', async () => {
  const { clock, handled, agents } = await crowd(200);
  agents[199]?.near.destroy();
  await settle();
  while (!clock.isIdle) await clock.turn();
  expect(handled.at(-1)).toBe('agent 198');
});

test('a blocking query that is given up while it waits for its turn is not begun', async () => {
  const { clock, blocked, connect, send } = await crowd(200);
  const [leaving, staying] = [connect(), connect()];
  for (const agent of [leaving, staying]) send(agent, 'watch', 1, 7);
  leaving.near.write(encodeHeader(FRAME.windowUpdate, FLAG.fin, 1, 0));
  await settle();
  while (!clock.isIdle) await clock.turn();
  expect(blocked.map(({ aborted }) => aborted)).toEqual([false]);
});

test('a full queue refuses at once', () => {
  const intake = new Intake(new TurnClock(), { eachTurn: 1, waitingMax: 1, waitMsMax: 1 });
  const answers = [intake.enter(), intake.enter(), intake.enter()];
  expect(answers).toEqual([true, expect.any(Promise), false]);
});

test('in a crowd, connections are accepted before handshakes begin, and servers do not wait', async () => {
  const clock = new TurnClock();
  const queue = new HandshakeQueue(clock, (address) => address === '10.0.0.1');
  let begun = 0;
  for (let agent = 0; agent < 64 + 170; agent++) {
    queue.arrived();
    void Promise.resolve(queue.enter('10.0.1.1')).then((may) => {
      begun += Number(may);
    });
    await clock.turn();
  }
  expect(begun).toBe(64 + 20);
  expect(queue.enter('10.0.0.1')).toBe(true);
  while (!clock.isIdle) await clock.turn();
  expect(begun).toBe(64 + 170);
  await clock.advance(1_000);
  queue.arrived();
  expect([queue.enter('10.0.1.1'), clock.isIdle]).toEqual([true, true]);
});
