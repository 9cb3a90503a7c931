/** Goal: the other end of a resumable connection cannot make this one work much for a few bytes. */

import { expect, test } from 'vitest';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import {
  encodeFrame,
  encodePreface,
  ID_BYTES,
  RESUMABLE,
} from '../../../src/wire/tunnel/resumable-frames.ts';
import type { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream, StreamListener } from '../../../src/world/world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const id = '00'.repeat(ID_BYTES);

/** One connection that the other end has opened. `carrier` plays that end in a new stream. */
function accepted() {
  const clock = new ManualClock();
  const streams = new ResumableStreams({ clock, random: createSeededRandom(1) });
  const session = { isOver: false } as TunnelSession;
  const sent = { frames: 0, bytes: 0 };
  const users: ByteStream[] = [];
  const carrier = (attempt: number) => {
    let reader: StreamListener | undefined;
    const stream: Partial<ByteStream> = {
      listen: (listener) => {
        reader = listener;
      },
      write: (chunk) => {
        sent.frames += 1;
        sent.bytes += chunk.length;
        return true;
      },
      destroy: () => {},
    };
    streams.accept('shop', session, stream as ByteStream, (user) => users.push(user));
    reader?.data(encodePreface({ attempt, position: 0, id }));
    return (bytes: Uint8Array) => reader?.data(bytes);
  };
  const say = carrier(0);
  return { clock, sent, carrier, say, user: users[0] as ByteStream };
}

test('an end that resumes again and again gets the same bytes only a few times', () => {
  const { sent, carrier, user } = accepted();
  user.write(Buffer.alloc(100_000));
  for (let attempt = 1; attempt <= 500; attempt++) carrier(attempt);
  expect(sent.bytes).toBeLessThan(20 * 100_000);
});

test('a line that breaks every second does not end a connection', async () => {
  const { clock, sent, carrier, user } = accepted();
  user.write(Buffer.alloc(1_000));
  for (let attempt = 1; attempt <= 100; attempt++) {
    await clock.advance(1_000);
    carrier(attempt);
  }
  expect(sent.bytes).toBeGreaterThan(101 * 1_000);
});

test('an end that grants single bytes, and acknowledges none, leaves few frames here', () => {
  const { sent, say, user } = accepted();
  user.write(Buffer.alloc(300_000));
  for (let round = 0; round < 20_000; round++) say(encodeFrame(RESUMABLE.grant, 1));
  expect(sent.frames).toBeLessThan(8_000);
  const before = sent.bytes;
  say(encodeFrame(RESUMABLE.ack, 256 * 1024 + 2_000));
  expect(sent.bytes - before).toBeGreaterThan(15_000);
});
