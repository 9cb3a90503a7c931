/**
 * Goal: a transfer on a fast line keeps its share while others fill a queue on its way, and its own queue
 * is short again once they have ended. Seeds draw the share, and the delays that the others cause.
 */

import { describe, expect, test } from 'vitest';
import { Pace, type PacedLayer } from '../../../src/wire/tunnel/pace.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];
const EMPTY_MS = 4;
const FAST = { bytesPerMs: 40_000, foreignMs: () => 0 };

interface Path {
  readonly bytesPerMs: number;
  foreignMs(): number;
}

/** A sender that always has bytes. The returned function lets it send on a path for some time. */
function startTransfer(layer: PacedLayer) {
  const pace = new Pace(layer);
  const open: { sentAtMs: number; dueMs: number; bytes: number }[] = [];
  let [nowMs, freeAtMs] = [0, 0];
  const send = ({ bytesPerMs, foreignMs }: Path): void => {
    const bytes = pace.slice;
    pace.sent(bytes);
    pace.marked(nowMs);
    freeAtMs = Math.max(freeAtMs, nowMs) + bytes / bytesPerMs;
    const dueMs = Math.max(freeAtMs + EMPTY_MS + foreignMs(), open.at(-1)?.dueMs ?? 0);
    open.push({ sentAtMs: nowMs, dueMs, bytes });
  };
  return (path: Path, forMs: number) => {
    const [untilMs, sum] = [nowMs + forMs, { bytes: 0, answers: 0, ms: 0 }];
    while (nowMs < untilMs) {
      while (pace.room > 0) send(path);
      const { sentAtMs = 0, dueMs = untilMs, bytes = 0 } = open.shift() ?? {};
      nowMs = dueMs;
      pace.answered(nowMs);
      sum.bytes += bytes;
      sum.answers += 1;
      sum.ms += dueMs - sentAtMs;
    }
    return { bytesPerMs: sum.bytes / forMs, meanMs: sum.ms / sum.answers };
  };
}

/** As between overloaded sidecars: the delay wanders between a tenth of its peak and all of it. */
function drawBusyPath(seed: number) {
  const random = createSeededRandom(seed);
  const peakMs = random.between(100, 500);
  let ms = 0;
  const foreignMs = (): number => {
    if (random.float() < 1 / 6) ms = random.between(peakMs / 10, peakMs);
    return ms;
  };
  return { bytesPerMs: random.between(2_000, 8_000), foreignMs, peakMs };
}

describe.each(['sidecars', 'tunnel'] as const)('the pace of the %s', (layer) => {
  test.each(SEEDS)('keeps its share beside a queue of others (seed %i)', (seed) => {
    const [sendOn, busy] = [startTransfer(layer), drawBusyPath(seed)];
    sendOn(FAST, 2_000);
    const { bytesPerMs, meanMs } = sendOn(busy, 180_000);
    expect(bytesPerMs).toBeGreaterThan(busy.bytesPerMs / 3);
    expect(meanMs).toBeLessThan(1.5 * busy.peakMs);
    sendOn(FAST, 35_000);
    expect(sendOn(FAST, 5_000).meanMs).toBeLessThan(meanMs / 2);
  });

  test('does not take a line that has become slow for a busy one', () => {
    const [sendOn, slow] = [startTransfer(layer), { ...FAST, bytesPerMs: 250 }];
    sendOn(FAST, 2_000);
    sendOn(slow, 20_000);
    expect(sendOn(slow, 180_000).meanMs).toBeLessThan(250);
  });

  test.each(SEEDS)('soon has a short queue on a line that has become poor (seed %i)', (seed) => {
    const poor = { ...drawBusyPath(seed), bytesPerMs: 100 };
    const [onceFast, alwaysPoor] = [startTransfer(layer), startTransfer(layer)];
    onceFast(FAST, 2_000);
    for (const sendOn of [onceFast, alwaysPoor]) sendOn(poor, 100_000);
    expect(onceFast(poor, 60_000).meanMs).toBeLessThan(1.25 * alwaysPoor(poor, 60_000).meanMs);
  });
});
