import { expect, test } from 'vitest';
import { LogTails } from '../../../src/server/sites/log-tails.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

const NEVER = new AbortController().signal;

function openTail() {
  const simulation = createSimulation({ seed: 1 });
  const tails = new LogTails(simulation.host({ name: 'shop', addresses: ['10.0.0.1'] }).world);
  const log = { send: (_: string) => {}, finish: () => {}, isStopped: false };
  const id = tails.open((send, finish) => {
    Object.assign(log, { send, finish });
    return () => Object.assign(log, { isStopped: true });
  });
  return { simulation, tails, log, read: () => simulation.settle(tails.read(id, NEVER)) };
}

test('a flood costs one batch a second, and the lines beyond it are counted', async () => {
  const { simulation, log, read } = openTail();
  for (let count = 0; count < 100; count += 1) log.send('x'.repeat(1_024));
  expect(await read()).toEqual({ text: 'x'.repeat(32 * 1_024), dropped: 68, isOver: false });
  expect(simulation.nowMs).toBe(1_000);
});

test('a quiet log is answered after 40 s, and one that ends with its last lines', async () => {
  const { simulation, log, read } = openTail();
  expect([await read(), simulation.nowMs]).toEqual([
    { text: '', dropped: 0, isOver: false },
    40_000,
  ]);
  log.send('last');
  log.finish();
  expect([await read(), log.isStopped]).toEqual([{ text: 'last', dropped: 0, isOver: true }, true]);
});

test('a tail that nobody reads ends, and only a few are open at a time', async () => {
  const { simulation, tails, log, read } = openTail();
  const open = () => tails.open(() => () => {});
  expect(() => Array.from({ length: 8 }, open)).toThrow('8 commands follow this log');
  await simulation.run(21_000);
  expect(log.isStopped).toBe(true);
  await expect(read()).rejects.toThrow('no longer followed');
  expect(Array.from({ length: 8 }, open)).toHaveLength(8);
});
