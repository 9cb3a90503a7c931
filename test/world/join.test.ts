/** Goal: the last bytes of a broken pair wait for a slow reader, but not for ever, and never after a cut. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../src/base/time.ts';
import { cutError } from '../../src/world/cuts.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import type { Bench } from '../compliance/bench.ts';
import { joinedEnds } from '../compliance/join.ts';

/** More than the reader's socket takes, and less than the two sockets on the way do. */
const BYTES = 500_000;

/** The client has written and reset, and the server has read nothing yet. */
async function brokenPair() {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'host', addresses: ['10.0.0.1'] });
  const bench: Bench = { world, settle: simulation.settle, folder: '', close: async () => {} };
  const { client, server, joined, ending } = await joinedEnds(bench);
  const seen = { bytes: 0, isOver: false };
  void ending.then(() => Object.assign(seen, { isOver: true }));
  server.listen({ data: ({ length }) => (seen.bytes += length), broken: () => {} });
  server.pause();
  client.write(new Uint8Array(BYTES));
  client.resetAfterWrites?.();
  return { simulation, server, joined, seen };
}

test('a reader that pauses for most of a minute gets all bytes', async () => {
  const { simulation, server, seen } = await brokenPair();
  await simulation.run(55 * SECOND_MS);
  server.resume();
  await simulation.run(SECOND_MS);
  expect(seen).toEqual({ bytes: BYTES, isOver: true });
});

test('a reader that never reads is reset after a minute', async () => {
  const { simulation, seen } = await brokenPair();
  await simulation.run(65 * SECOND_MS);
  expect(seen.isOver).toBe(true);
});

test('a cut drops the bytes that wait', async () => {
  const { simulation, server, joined, seen } = await brokenPair();
  await simulation.run(SECOND_MS);
  joined.destroy(cutError('its right was withdrawn'));
  await simulation.run(10);
  expect(seen.isOver).toBe(true);
  server.resume();
  await simulation.run(SECOND_MS);
  expect(seen.bytes).toBeLessThan(BYTES);
});
