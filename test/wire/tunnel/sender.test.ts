/** Goal: a transfer keeps the queue of a poor line short, is not slowed by mere jitter, and never stands still. */

import { expect, test } from 'vitest';
import { FrameSender } from '../../../src/wire/tunnel/sender.ts';
import type { TunnelStream } from '../../../src/wire/tunnel/stream.ts';
import { FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { drawOf, nextState } from '../../../src/world/mulberry32.ts';
import type { ByteStream, Clock } from '../../../src/world/world.ts';

const BLOCK = new Uint8Array(64 * 1024);
const STREAM = { id: 1 } as TunnelStream;

interface Line {
  readonly bytesPerMs: number;
  roundTripMs(nowMs: number): number;
}

/** Sends for a minute. Returns the rate, and the time of each ping after the first ten seconds. */
function transfer(line: Line) {
  let [nowMs, freeAtMs, bytes] = [0, 0, 0];
  const pings: { readonly sentAtMs: number; readonly dueAtMs: number }[] = [];
  const timesMs: number[] = [];
  const connection = { write: () => true, copyWrites: () => {} } as unknown as ByteStream;
  const clock = { monotonic: () => nowMs, afterMicrotasks: () => {} } as unknown as Clock;
  const sender = new (class extends FrameSender {
    override send(type: number, _flags: number, _id: number, content: Uint8Array | number): void {
      const size = typeof content === 'number' ? 0 : content.length;
      freeAtMs = Math.max(freeAtMs, nowMs) + size / line.bytesPerMs;
      bytes += size;
      if (type === FRAME.ping)
        pings.push({ sentAtMs: nowMs, dueAtMs: freeAtMs + line.roundTripMs(nowMs) });
    }
  })(connection, clock, { layer: 'sidecars', sending: () => {}, stalled: () => {} });
  sender.ping();
  while (nowMs < 60_000) {
    while (sender.offer(STREAM, BLOCK) > 0);
    const ping = pings.shift();
    if (ping === undefined) throw new Error(`the transfer stands still after ${nowMs} ms`);
    nowMs = Math.max(nowMs, ping.dueAtMs);
    if (nowMs > 10_000) timesMs.push(nowMs - ping.sentAtMs);
    sender.pinged(FLAG.ack, 0);
  }
  return { bytesPerMs: bytes / nowMs, timesMs };
}

test('a poor line is filled, and has a short queue', () => {
  const { bytesPerMs, timesMs } = transfer({ bytesPerMs: 50, roundTripMs: () => 200 });
  expect(bytesPerMs).toBeGreaterThan(48);
  expect(Math.max(...timesMs)).toBeLessThan(450);
});

test('delays that vary by themselves do not make a line count as poor', () => {
  let state = 1;
  const random = (): number => {
    state = nextState(state);
    return drawOf(state) / 2 ** 32;
  };
  const { bytesPerMs } = transfer({ bytesPerMs: 10_000, roundTripMs: () => 40 + 120 * random() });
  expect(bytesPerMs).toBeGreaterThan((32 * 1024) / 160);
});

test.each([1_000, 3_000, 10_000])('a transfer goes on after a stall of %i ms', (stallMs) => {
  const roundTripMs = (nowMs: number): number => (nowMs > 5_000 && nowMs < 5_050 ? stallMs : 50);
  expect(transfer({ bytesPerMs: 50_000, roundTripMs }).bytesPerMs).toBeGreaterThan(35_000);
});
