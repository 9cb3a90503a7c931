/** One run of a federation; the seed decides its settings, traffic and faults. */

import { CALL_LIMIT_MS } from './call.ts';
import { Counter } from './counter.ts';
import type { Fault } from './faults.ts';
import type { Pace } from './plan.ts';
import { runQuiet } from './quiet.ts';
import { injectFaults } from './random-faults.ts';
import { Run, type RunResult } from './run.ts';
import { Writer } from './writer.ts';

/** From the end of the last fault to a working federation. */
const HEAL_LIMIT_MS = 180_000;
const COUNTERS = 2;
/** A busy run proves too little unless more writes than this are acknowledged. */
export const BUSY_WRITES_MIN = 100;

/** Half of all runs use the default settings, and half of those have hardly any traffic. */
export function runScenario(seed: number, faults: readonly Fault[]): Promise<RunResult> {
  if (isQuiet(seed)) return runQuiet(seed);
  return runBusy(seed, seed % 2 === 0 ? 'default' : 'quick', faults);
}

export function isQuiet(seed: number): boolean {
  return seed % 4 === 0;
}

/** Faults during writes, then healing, then checks. */
async function runBusy(seed: number, pace: Pace, faults: readonly Fault[]): Promise<RunResult> {
  const run = new Run(seed, pace);
  const { federation, simulation, note } = run;
  await run.start();

  const { clock } = simulation.host({ name: 'writers', addresses: [] }).world;
  const writer = new Writer('w', federation, simulation.random.fork('writer'), clock);
  const counters = Array.from({ length: COUNTERS }, (_, n) => {
    return new Counter(`c${n}`, federation, simulation.random.fork(`counter ${n}`), clock);
  });
  const clients = [writer, ...counters];
  for (const client of clients) client.start();
  await injectFaults(federation, faults, simulation.random.fork('faults'), note);
  // The seed decides how long the faults last, and for how much of that time the servers are off.
  if (writer.acknowledged.length <= BUSY_WRITES_MIN) {
    note(`only ${writer.acknowledged.length} writes so far: all faults once more`);
    await injectFaults(federation, faults, simulation.random.fork('more faults'), note);
  }

  federation.wanLoss(0);
  simulation.network.heal();
  federation.startAll();
  note('healed');
  const remaining = await run.heal(HEAL_LIMIT_MS);
  for (const client of clients) client.stop();
  await simulation.runUntil(() => clients.every(({ open }) => open === 0), 2 * CALL_LIMIT_MS);
  for (const [text, count] of writer.failures) note(`${count} × ${text}`);
  note(`counted to ${counters.map(({ counted }) => counted).join(' and ')}`);
  const twice = counters.flatMap((counter) => counter.doneTwice);
  return run.finish(writer.acknowledged, [...remaining, ...writer.hung, ...twice]);
}
