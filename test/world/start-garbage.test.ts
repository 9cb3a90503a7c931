import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { returnStartGarbage } from '../../src/world/node/start-garbage.ts';

/** The time for which a process has worked, by the time since its start. */
type Work = (nowMs: number) => number;

const workUntil =
  (endMs: number): Work =>
  (nowMs) =>
    Math.min(nowMs, endMs);

/** The seconds at which a process begins its collections. */
async function collections(
  work: Work,
  heapMib: (seconds: number) => number,
): Promise<readonly number[]> {
  let nowMs = 0;
  const seconds: number[] = [];
  await returnStartGarbage({
    pause: async (ms) => {
      nowMs += ms;
    },
    busyMs: () => work(nowMs),
    heapBytes: () => heapMib(nowMs / 1000) * 2 ** 20,
    beginShrinking: () => void seconds.push(nowMs / 1000),
  });
  return seconds;
}

it('a quiet process collects after its start, and again only while its heap grows', async () => {
  const start = workUntil(1_000);
  expect(await collections(start, () => 40)).toEqual([6]);
  expect(await collections(start, (seconds) => (seconds < 30 ? 40 : 50))).toEqual([6, 40]);
  expect(await collections(start, (seconds) => 40 + seconds)).toEqual([6, 20, 40, 80]);
});

it('a process whose start takes long collects after its first quiet wait', async () => {
  expect(await collections(workUntil(15_000), () => 40)).toEqual([40]);
});

it('a process that works for one second in ten collects only in its first seconds', async () => {
  const bursts: Work = (nowMs) => 1_000 * Math.floor((nowMs + 5_000) / 10_000);
  expect(await collections(bursts, (seconds) => 40 + seconds)).toEqual([6]);
});

it('a process with much data leaves its heap alone', async () => {
  expect(await collections(workUntil(1_000), () => 500)).toEqual([]);
});

it('V8 shrinks the heap by marking in steps, and has its usual flags meanwhile', () => {
  const folder = new URL('../../src/world/node/', import.meta.url);
  const script = `
    import v8 from 'node:v8';
    import vm from 'node:vm';
    import { beginShrinking } from '${folder}engine.ts';
    import { collector } from '${folder}memory.ts';
    const POLL_MS = 20;
    const flags = v8.cachedDataVersionTag();
    // Under the flags for shrinking, a collection of young objects may become a full one in one piece.
    const collectedWith = new Set();
    const { runInNewContext } = vm;
    vm.runInNewContext = (code) => {
      const collect = runInNewContext(code);
      return (...options) => {
        collectedWith.add(v8.cachedDataVersionTag());
        collect(...options);
      };
    };
    const heapBytes = () => v8.getHeapStatistics().total_heap_size;
    globalThis.garbage = Array.from({ length: 16 }, () => new Array(500_000).fill(0.5));
    for (const _ of [1, 2]) collector()();
    globalThis.garbage = undefined;
    const smallBytes = heapBytes() - 50_000_000;
    const profiler = new v8.GCProfiler();
    profiler.start();
    beginShrinking();
    const found = { sameFlags: v8.cachedDataVersionTag() === flags };
    found.collectsWithUsualFlags = [...collectedWith].join() === String(flags);
    while (heapBytes() >= smallBytes) await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    // Other threads may finish the marking before the call returns, so only the order is certain.
    const kinds = profiler.stop().statistics.map(({ gcType }) => gcType);
    found.fullCollection = kinds.filter((kind) => /Incremental|Compact/.test(kind)).slice(0, 2);
    console.log(JSON.stringify(found));`;
  // With its memory reducer, V8 would free the garbage by itself sooner or later.
  const flags = ['--no-memory-reducer', '--import=tsx', '--input-type=module'];
  const options = { encoding: 'utf8', timeout: 100_000 } as const;
  const output = execFileSync(process.execPath, [...flags, '--eval', script], options);
  expect(JSON.parse(output)).toEqual({
    sameFlags: true,
    fullCollection: ['IncrementalMarking', 'MarkSweepCompact'],
    collectsWithUsualFlags: true,
  });
});
