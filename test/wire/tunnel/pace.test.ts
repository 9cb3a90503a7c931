/**
 * Goal: on any line, a download gets nearly all that TCP would carry, and a small request beside it stays
 * quick. Seeds draw the lines, and both layers of pace run on a model of TCP and TLS.
 */

import { expect, test } from 'vitest';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { PacedCalls } from '../../support/federation/paced-calls.ts';
import type { LineShape } from '../../support/world/lossy-line.ts';

const SEEDS = [101, 102, 103, 104];
/** The part of a line's rate that IP and TCP leave. */
const PAYLOAD_SHARE = 1_448 / 1_500;

async function startDownload(shape: LineShape, seed: number) {
  const calls = new PacedCalls(shape, seed);
  const sidecar = await calls.connect();
  const download = calls.download(sidecar);
  return { calls, ask: (forMs: number) => calls.askBeside(sidecar, download, forMs) };
}

function drawThinLine(seed: number): LineShape {
  const random = createSeededRandom(seed);
  return {
    bytesPerMs: random.between(25, 75),
    roundTripMs: random.between(50, 400),
    queueMs: random.between(200, 1_000),
    ...{ loss: 0, congestion: 'cubic' },
  };
}

test.each(SEEDS)('a thin line is filled, and no request waits long (seed %i)', async (seed) => {
  const shape = drawThinLine(seed);
  const { ask } = await startDownload(shape, seed);
  expect((await ask(8_000)).worstMs).toBeLessThan(3_000);
  const { bytesPerMs, medianMs } = await ask(30_000);
  expect(bytesPerMs).toBeGreaterThan(0.9 * PAYLOAD_SHARE * shape.bytesPerMs);
  expect(medianMs).toBeLessThan(shape.roundTripMs + 500);
});

test('answers that a stall has bunched do not keep a thin line half empty', async () => {
  const shape = { ...drawThinLine(1), bytesPerMs: 32, roundTripMs: 300, queueMs: 500 };
  const { calls, ask } = await startDownload(shape, 1);
  await ask(10_000);
  calls.line.shape = { ...shape, loss: 1 };
  await ask(1_000);
  calls.line.shape = shape;
  await ask(8_000);
  expect((await ask(15_000)).bytesPerMs).toBeGreaterThan(0.9 * PAYLOAD_SHARE * shape.bytesPerMs);
});

test.each(SEEDS)('with bbr, loss is not taken for a queue (seed %i)', async (seed) => {
  const random = createSeededRandom(seed);
  const shape: LineShape = {
    bytesPerMs: random.between(500, 1_000),
    roundTripMs: random.between(50, 250),
    loss: random.between(0.01, 0.02),
    ...{ queueMs: 100, congestion: 'bbr' },
  };
  const { ask } = await startDownload(shape, seed);
  await ask(8_000);
  const { bytesPerMs, medianMs } = await ask(15_000);
  expect(bytesPerMs).toBeGreaterThan(0.7 * PAYLOAD_SHARE * shape.bytesPerMs);
  expect(medianMs).toBeLessThan(4 * shape.roundTripMs);
});

test.each([0, 0.01])(
  'at a loss of %d, a line that slows down soon has a short queue',
  async (loss) => {
    const shape = {
      bytesPerMs: 1_000,
      roundTripMs: 80,
      queueMs: 0,
      loss,
      congestion: 'bbr',
    } as const;
    const { calls, ask } = await startDownload(shape, 1);
    await ask(5_000);
    calls.line.shape = { ...shape, bytesPerMs: 50 };
    await ask(10_000);
    expect((await ask(10_000)).medianMs).toBeLessThan(600);
  },
);

test.each([{ loss: 0.2 }, { bytesPerMs: 50 }])(
  'after some seconds with %o, requests are quick again at once',
  async (fault) => {
    const shape = { ...drawThinLine(1), bytesPerMs: 1_500, roundTripMs: 20, queueMs: 1_000 };
    const { calls, ask } = await startDownload(shape, 1);
    await ask(2_000);
    calls.line.shape = { ...shape, ...fault };
    await ask(4_000);
    calls.line.shape = shape;
    expect((await ask(8_000)).medianMs).toBeLessThan(100);
  },
);

test('a first answer of 200 kB takes at most a round trip more than TCP needs to start', async () => {
  const shape = { bytesPerMs: 12_500, roundTripMs: 200, queueMs: 200, loss: 0 };
  const calls = new PacedCalls({ ...shape, congestion: 'cubic' }, 1);
  const download = calls.download(await calls.connect());
  // TCP sends 14, 29, 58 and 116 kB in its first round trips.
  await calls.clock.advance(5.5 * shape.roundTripMs);
  expect(download.bytes).toBeGreaterThan(200_000);
});
