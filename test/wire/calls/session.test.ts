/** Goal: a session of calls loses no byte at its end, is silent while idle, and survives no invalid frame. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { HOUR_MS, SECOND_MS } from '../../../src/base/time.ts';
import { CallSession } from '../../../src/wire/calls/session.ts';
import type { TunnelStream } from '../../../src/wire/tunnel/stream.ts';
import { createWindowBudget } from '../../../src/wire/tunnel/window-budget.ts';
import { encodeHeader, FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { streamPair } from '../../support/world/stream-pair.ts';

function sessions() {
  const clock = new ManualClock();
  const windows = createWindowBudget();
  const ends = streamPair();
  const opened: TunnelStream[] = [];
  const errors: string[] = [];
  const listener = { message: () => {}, closed: ({ message }: Error) => errors.push(message) };
  const dialer = new CallSession({ connection: ends[0], clock, windows, listener });
  const acceptor = new CallSession({
    ...{ connection: ends[1], clock, windows },
    listener: { ...listener, opened: (stream) => opened.push(stream) },
  });
  return { clock, windows, ends, dialer, acceptor, opened, errors };
}

test('a slow reader gets all bytes of a finished call after its connection has ended', async () => {
  const { clock, windows, dialer, acceptor, opened, errors } = sessions();
  const call = dialer.open() as TunnelStream;
  call.end();
  await clock.advance(1);
  for (const stream of opened) {
    stream.listen({ data: () => {} });
    stream.write(new Uint8Array(100_000));
    stream.end();
  }
  acceptor.drain();
  await clock.advance(SECOND_MS);
  expect(errors).toHaveLength(2);

  const seen: unknown[] = [];
  let bytes = 0;
  call.listen({
    data: (chunk) => (bytes += chunk.length),
    end: () => seen.push('end'),
    closed: (error) => seen.push(error),
  });
  await clock.advance(1);
  expect([bytes, seen, windows.heldBytes]).toEqual([100_000, ['end', undefined], 0]);
});

test('a call whose window has grown takes a megabyte ahead of the pace', () => {
  const call = sessions().dialer.open() as TunnelStream;
  const chunk = new Uint8Array(100_000);
  const flood = (): void => {
    while (call.write(chunk));
  };
  call.listen({ data: () => {}, drain: flood });
  flood();
  expect(call.bufferedBytes).toBeLessThanOrEqual(chunk.length);
  call.granted(4_000_000);
  expect(call.bufferedBytes).toBeGreaterThan(800_000);
  expect(call.bufferedBytes).toBeLessThan(1_200_000);
});

test('an open but silent call costs no byte, also after a transfer', async () => {
  const { clock, ends, dialer, opened } = sessions();
  const call = dialer.open() as TunnelStream;
  call.listen({ data: () => {} });
  call.write(new Uint8Array(8_000_000));
  await clock.advance(1);
  opened[0]?.listen({ data: () => {} });
  // The end that has sent the last frame makes sure with one ping that it has arrived.
  await clock.advance(40 * SECOND_MS);
  const before = ends.map(({ written }) => written);
  expect(before[0]).toBeGreaterThan(8_000_000);
  await clock.advance(HOUR_MS);
  expect(ends.map(({ written }) => written)).toEqual(before);
});

test.each(['dialer', 'acceptor'] as const)(
  'the %s ends an idle call a minute after another has sent into a dead line',
  async (side) => {
    const { clock, ends, dialer, opened, errors } = sessions();
    const calls = [dialer.open(), dialer.open()] as TunnelStream[];
    await clock.advance(HOUR_MS);
    const [idle, busy] = side === 'dialer' ? calls : opened;
    const closings: unknown[] = [];
    idle?.listen({ data: () => {}, closed: (error) => closings.push(error?.message) });
    ends[side === 'dialer' ? 1 : 0].pause();
    busy?.write(new Uint8Array(1));
    await clock.advance(59 * SECOND_MS);
    expect(errors).toEqual([]);
    await clock.advance(2 * SECOND_MS);
    expect(closings).toEqual(['the other sidecar has not answered for a minute']);
  },
);

test('a call is offered no more than its window, and what it holds counts in the budget', async () => {
  const { clock, windows, dialer } = sessions();
  const [call, before] = [dialer.open() as TunnelStream, windows.writeBytes];
  expect(call.room).toBe(256 * 1024);
  call.write(new Uint8Array(1024 * 1024));
  await clock.advance(SECOND_MS);
  expect(call.room).toBeLessThanOrEqual(0);
  expect(windows.writeBytes).toBeLessThan(before);
  call.reset();
  expect(windows.writeBytes).toBe(before);
});

test.each([
  ['an opening by the acceptor', 1, encodeHeader(FRAME.windowUpdate, FLAG.syn, 2, 0)],
  ['an opening out of order', 0, encodeHeader(FRAME.windowUpdate, FLAG.syn, 3, 0)],
  ['more than a window', 0, encodeHeader(FRAME.data, FLAG.none, 1, 300_000)],
  ['a long message', 0, encodeHeader(FRAME.data, FLAG.none, 0, 2_000)],
  ['an answer to no ping', 1, encodeHeader(FRAME.ping, FLAG.ack, 0, 0)],
] as const)('%s ends the session', async (_, from, frame) => {
  const { clock, ends, dialer, errors } = sessions();
  dialer.open();
  await clock.advance(1);
  ends[from].write(frame);
  await clock.advance(1);
  expect(errors[0]).toMatch(/^the other sidecar has sent /);
});

test('any frames end at most the session, and leave nothing in the budget', async () => {
  const small = fc.nat(4);
  const frame = fc.tuple(fc.nat(1), fc.nat(3), fc.nat(15), small, fc.uint8Array({ maxLength: 20 }));
  await fc.assert(
    fc.property(fc.array(frame, { maxLength: 30 }), async (frames) => {
      const { clock, windows, ends, dialer, acceptor } = sessions();
      for (let count = 0; count < 3; count += 1) dialer.open();
      await clock.advance(1);
      for (const [from, type, flags, id, payload] of frames) {
        ends[from]?.write(encodeHeader(type, flags, id, payload.length));
        if (type === FRAME.data && payload.length > 0) ends[from]?.write(payload);
      }
      await clock.advance(1);
      for (const session of [dialer, acceptor]) session.close(new Error('the test ends'));
      expect(windows.heldBytes).toBe(0);
    }),
  );
});
