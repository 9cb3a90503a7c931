/** How a server talks to a host that has no certificate, on streams in memory. */

import { expect, test } from 'vitest';
import { JoinAnswer, JoinQuestion, sendMessage } from '../../../src/federation/joining/channel.ts';
import { KeeperReply, StoredBackup, TicketRequest } from '../../../src/model/federation/backup.ts';
import { Grant, RedeemRequest } from '../../../src/model/federation/invitation.ts';
import { joinServer } from '../../../src/server/joining/conversation.ts';
import { decode } from '../../../src/wire/msgpack/schema.ts';
import { collect, settle, streamPair } from '../../support/world/stream-pair.ts';
import { authority, NOW_MS } from '../members/builders.ts';
import { failureOf, Leader } from '../members/leader.ts';

const REDEEM = { Redeem: RedeemRequest.of({ ID: 'a' }) };
const BACKUPS = { Backups: TicketRequest.of({ Ticket: 'a' }) };
const GRANTED = { Grant: Grant.of({ Primary: 'east' }), Refusal: '' };
const REFUSED = { Grant: null, Refusal: 'no' };
const PLACES = 1_024;

function server(answer: Leader['answer'] = () => {}) {
  const east = Object.assign(new Leader().founded(), { answer });
  const serve = joinServer(east.joining());
  const connect = () => {
    const [client, stream] = streamPair();
    return { client, stream, ended: failureOf(serve(stream)) };
  };
  const ask = async (question: Partial<JoinQuestion>) => {
    const connection = connect();
    const heard = collect(connection.client);
    sendMessage(connection.client, JoinQuestion, JoinQuestion.of(question));
    await settle();
    const answered = () =>
      heard.ended() ? decode(JoinAnswer, heard.bytes().subarray(4)) : undefined;
    return { ...connection, answered };
  };
  const crowd = (count: number) => Array.from({ length: count }, connect);
  return { east, connect, ask, crowd };
}

test('an empty question gets the CA and the time', async () => {
  const { answered } = await server().ask({});
  expect(answered()).toEqual(
    JoinAnswer.of({ Authority: authority('east').certPem, NowMs: NOW_MS }),
  );
});

test.each([
  ['a grant', REDEEM, () => GRANTED, GRANTED],
  ['a failure', REDEEM, () => Promise.reject(new Error('no leader')), { Failure: 'no leader' }],
  ['a list of backups', BACKUPS, () => KeeperReply.zero(), { KeeperDirectory: KeeperReply.zero() }],
])('%s is passed on at once', async (_, question, answer, expected) => {
  const { east, ask } = server(answer);
  expect((await ask(question)).answered()).toEqual(JoinAnswer.of(expected));
  expect(east.asked.map(([, request]) => request)).toEqual(Object.values(question));
});

test('a refusal comes only after a second, so that secrets cannot be guessed quickly', async () => {
  const { east, ask } = server(() => REFUSED);
  const { answered } = await ask(REDEEM);
  await east.clock.advance(999);
  expect(answered()).toBeUndefined();
  await east.clock.advance(1);
  expect(answered()).toEqual(JoinAnswer.of(REFUSED));
});

test('after the answer, the connection ends with the caller, or after five seconds', async () => {
  const { east, ask } = server();
  const [polite, idle] = [await ask({}), await ask({})];
  polite.client.end();
  await east.clock.advance(4_999);
  expect([polite.stream.destroyed, idle.stream.destroyed, east.clock.armed]).toEqual([
    true,
    false,
    1,
  ]);
  await east.clock.advance(1);
  expect(idle.stream.destroyed).toBe(true);
});

test('a question may take five seconds, and have 8 kB', async () => {
  const { east, connect } = server();
  const [silent, large] = [connect(), connect()];
  large.client.write(Buffer.of(0, 0, 0x20, 1));
  await east.clock.advance(5_000);
  expect(await Promise.all([silent.ended, large.ended])).toEqual([
    'no message within 5000 ms',
    'a message of 8193 bytes exceeds 8192',
  ]);
  expect([silent.stream.destroyed, large.stream.destroyed]).toEqual([true, true]);
});

test('the oldest silent connection gives way to the 1,025th, and closed ones do not count', async () => {
  const { connect, ask, crowd } = server();
  const oldest = connect();
  (await ask({})).client.end();
  await settle();
  crowd(PLACES - 1);
  expect(oldest.stream.destroyed).toBe(false);
  connect();
  expect(oldest.stream.destroyed).toBe(true);
  expect(await oldest.ended).toBe('1024 newer connections without a certificate are open');
});

test('a crowd pushes out only callers that have shown no invitation or ticket', async () => {
  const cases = [
    ['is being decided', REDEEM, new Promise(() => {})],
    ['has a grant', REDEEM, GRANTED],
    ['is refused', REDEEM, REFUSED],
    ['has a list', BACKUPS, KeeperReply.of({ Backups: [StoredBackup.zero()] })],
    ['has data', BACKUPS, KeeperReply.of({ Data: Buffer.of(1) })],
    ['has a wrong ticket', BACKUPS, KeeperReply.zero()],
    ['asked for the CA', {}, undefined],
  ] as const;
  const { east, ask, crowd } = server();
  const callers = [];
  for (const [name, question, answer] of cases) {
    east.answer = () => answer;
    callers.push({ name, ...(await ask(question)) });
  }
  crowd(PLACES);
  const pushedOut = callers.filter(({ stream }) => stream.destroyed).map(({ name }) => name);
  expect(pushedOut).toEqual(['is refused', 'has a wrong ticket', 'asked for the CA']);
});
