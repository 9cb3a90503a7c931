/** Goal: a session that may rest costs an idle line one ping per heartbeat, and watches a busy one closely. */

import { expect, test } from 'vitest';
import { HOUR_MS, SECOND_MS } from '../../../src/base/time.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { streamPair } from '../../support/world/stream-pair.ts';

const HEARTBEAT_MS = 25 * SECOND_MS;

/** Two sessions with one open stream, after they have come to rest. */
async function restingPair() {
  const clock = new ManualClock();
  const line = { writes: 0, isCut: false, queueMs: 0 };
  const accepted: ByteStream[] = [];
  const [dialer, acceptor] = streamPair().map((connection, at) => {
    const write = connection.write.bind(connection);
    connection.write = (chunk) => {
      line.writes += 1;
      if (line.isCut || at === 1 || line.queueMs === 0) return line.isCut || write(chunk);
      const copy = chunk.slice();
      clock.setTimeout(() => write(copy), line.queueMs);
      return true;
    };
    const ignore = () => {};
    const opened = (stream: ByteStream): void => {
      stream.listen({ data: ignore });
      accepted.push(stream);
    };
    const session = new TunnelSession({
      ...{ connection, clock, side: at === 0 ? 'dialer' : 'acceptor' },
      listener: { opened, message: ignore, silenceChanged: ignore, closed: ignore },
    });
    session.allowRest(HEARTBEAT_MS);
    return session;
  }) as [TunnelSession, TunnelSession];
  const stream = dialer.open(['shop/1']) as ByteStream;
  stream.listen({ data: () => {} });
  await clock.advance(5 * SECOND_MS);
  return { clock, line, dialer, acceptor, stream, accepted };
}

test('an open but silent stream costs one ping and its answer for each heartbeat', async () => {
  const { clock, line, dialer, acceptor } = await restingPair();
  line.writes = 0;
  await clock.advance(HOUR_MS);
  expect(line.writes).toBeLessThanOrEqual((2 * HOUR_MS) / HEARTBEAT_MS);
  expect([dialer.isSilent, acceptor.isSilent, dialer.streamCount]).toEqual([false, false, 1]);
});

test('both ends find a dead line after a heartbeat, and presume that it has worked until then', async () => {
  const { clock, line, dialer, acceptor } = await restingPair();
  line.isCut = true;
  await clock.advance(HEARTBEAT_MS + 5 * SECOND_MS);
  expect([dialer.isSilent, acceptor.isSilent]).toEqual([true, true]);
  expect(dialer.workedAtMs - dialer.heardAtMs).toBeGreaterThanOrEqual(HEARTBEAT_MS);
});

test.each(['a write', 'a probe'])('%s finds a dead line within three seconds', async (cause) => {
  const { clock, line, dialer, stream } = await restingPair();
  line.isCut = true;
  if (cause === 'a write') stream.write(Buffer.from('query'));
  else dialer.probe();
  await clock.advance(3 * SECOND_MS);
  expect(dialer.isSilent).toBe(true);
});

test('behind a full queue a session is not silent, and is watched as closely afterwards', async () => {
  const { clock, line, dialer, acceptor, stream } = await restingPair();
  line.queueMs = 4 * SECOND_MS;
  await clock.advance(3 * HEARTBEAT_MS);
  for (let second = 0; second < 90; second += 1) {
    if (second % 10 === 0) stream.write(Buffer.from('query'));
    await clock.advance(SECOND_MS);
    expect([second, dialer.isSilent, acceptor.isSilent]).toEqual([second, false, false]);
  }
  await clock.advance(10 * SECOND_MS);
  line.queueMs = 0;
  await clock.advance(5 * HEARTBEAT_MS);
  line.isCut = true;
  dialer.probe();
  await clock.advance(3 * SECOND_MS);
  expect(dialer.isSilent).toBe(true);
});

test('an end that only receives notices as quickly that a transfer is cut off', async () => {
  const { clock, line, dialer, accepted } = await restingPair();
  accepted[0]?.write(Buffer.from('the first part'));
  await clock.advance(100);
  line.isCut = true;
  await clock.advance(3 * SECOND_MS);
  expect(dialer.isSilent).toBe(true);
});
