/**
 * Has anything become slower? Compares the CPU time of eight kinds of work with that of an earlier
 * commit, and names each that takes over a tenth more.
 *
 *     npm run bench -- slower --beside dff5078a
 *
 * The exit code is 1 if a row is slower, and 2 if a row could not be measured. `MOBIUS_BENCH_ROWS` (a
 * regular expression) selects rows, and `MOBIUS_BENCH_OTHER=…/dist/main.js` replaces `--beside`.
 */

import { loadavg } from 'node:os';
import { setup as build } from '../interop/build.ts';
import { BUNDLE } from '../interop/program.ts';
import { compare, SLOWER_ABOVE } from './slower/comparison.ts';
import { EVERYDAY, type Scene, TUNNEL, WRITES } from './slower/scenes.ts';

const EARLIER = process.env['MOBIUS_BENCH_OTHER'] ?? '';
const WANTED = new RegExp(process.env['MOBIUS_BENCH_ROWS'] ?? '', 'i');

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const shown = (us: number): string => us.toLocaleString('en-US', { maximumSignificantDigits: 3 });

const ratios = new Map<string, number>();
const unmeasured: string[] = [];

async function play<Running>(scene: Scene<Running>): Promise<void> {
  const works = scene.works.filter(({ title }) => WANTED.test(title));
  if (scene.missing !== undefined) {
    unmeasured.push(...works.map(({ title }) => `${title} (${scene.missing})`));
  }
  if (works.length === 0 || scene.missing !== undefined) return;
  const ends: (() => Promise<void>)[] = [];
  try {
    // Both start at once: V8 shrinks the heap of a process that waits, which slows it for a minute.
    const starts = [
      scene.start({ bundle: BUNDLE, number: 0 }, (end) => ends.push(end)),
      scene.start({ bundle: EARLIER, number: 1 }, (end) => ends.push(end)),
    ] as const;
    await Promise.allSettled(starts);
    const [now, earlier] = await Promise.all(starts);
    for (const { title, warmUps, sample } of works) {
      const cpuOf = (running: Running) => async () => (await sample(running)).cpuUs ?? Number.NaN;
      const { nowUs, earlierUs, ratio, pairs } = await compare(cpuOf(now), cpuOf(earlier), warmUps);
      print(`| ${[title, shown(nowUs), shown(earlierUs), ratio.toFixed(2), pairs].join(' | ')} |`);
      if (Number.isFinite(ratio)) ratios.set(title, ratio);
      else unmeasured.push(`${title} (no operation has ended)`);
    }
  } finally {
    await Promise.all(ends.map((end) => end()));
  }
}

if (EARLIER === '') {
  process.stderr.write('Name the earlier commit: npm run bench -- slower --beside COMMIT\n');
  process.exit(2);
}
build();
print(`CPU time in all processes; Node ${process.version}; load ${loadavg()[0]?.toFixed(1)}\n`);
print('| Work | Now, µs | Earlier, µs | Ratio | Pairs |\n| --- | ---: | ---: | ---: | ---: |');
await play(WRITES);
await play(EVERYDAY);
await play(TUNNEL);

const slower = [...ratios].filter(([, ratio]) => ratio > SLOWER_ABOVE);
print('');
for (const [title, ratio] of slower)
  print(`Slower by ${Math.round(100 * ratio - 100)} %: ${title}`);
for (const title of unmeasured) print(`Not measured: ${title}`);
if (slower.length === 0) print(`None of the ${ratios.size} measured rows is over a tenth slower.`);
process.exit(slower.length > 0 ? 1 : unmeasured.length > 0 || ratios.size === 0 ? 2 : 0);
