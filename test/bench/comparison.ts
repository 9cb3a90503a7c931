/**
 * What a comparison of the servers' data costs one server: the CPU time of hashing its tables, and the
 * longest time for which that keeps the event loop busy. MOBIUS_BENCH_PAIRS changes the number of keys.
 */

import { choosePauseMs } from '../../machines/server/data-comparison.ts';
import { DirEntry } from '../../src/model/kv/kv.ts';
import { hashTables } from '../../src/state/compare/hashes.ts';
import { Store } from '../../src/state/store/store.ts';
import { kvSet } from '../../src/state/store/write/kv.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { inTurns } from '../../src/world/turns.ts';

const PAIRS = Number(process.env['MOBIUS_BENCH_PAIRS'] ?? 1_000_000);

const { clock } = createNodeWorld();
const store = new Store();
let index = 0;

function writeKeys(step: number): void {
  const Value = Buffer.alloc(100, `${step}`);
  for (let number = 0; number < PAIRS; number += step) {
    const entry = DirEntry.of({ Key: `service/config/${String(number).padStart(10, '0')}`, Value });
    store.apply(++index, (tx) => kvSet(tx, entry));
    if (index % 1000 === 0) store.publish();
  }
  store.publish();
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** A pause is also given in CPU time, which does not count the work of other processes. */
async function measure(name: string): Promise<void> {
  const beganMs = cpuMs();
  const longest = { wall: 0, cpu: 0 };
  let last = { wall: performance.now(), cpu: beganMs };
  const look = (): void => {
    const now = { wall: performance.now(), cpu: cpuMs() };
    longest.wall = Math.max(longest.wall, now.wall - last.wall);
    longest.cpu = Math.max(longest.cpu, now.cpu - last.cpu);
    last = now;
  };
  const timer = setInterval(look, 1);
  await inTurns(hashTables(store.view()), clock);
  clearInterval(timer);
  look();
  const tookMs = last.cpu - beganMs;
  const pauseMs = choosePauseMs({ isSettled: true, hashingMs: tookMs });
  const times = [tookMs, longest.wall, longest.cpu].map((ms) => `${ms.toFixed(1)} ms`).join(' | ');
  process.stdout.write(`| ${name} | ${times} | ${((100 * tookMs) / pauseMs).toFixed(3)} % |\n`);
}

process.stdout.write(
  `| ${PAIRS} keys | CPU time | Longest pause | The same in CPU time | Share of a core until the next one |\n| --- | --- | --- | --- | --- |\n`,
);
writeKeys(1);
await measure('all are new');
writeKeys(1000);
await measure('one in a thousand has changed');
await measure('none has changed');
