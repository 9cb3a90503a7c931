/** Goal: in random trees of histories, the verdict is that of a model which knows every write. */

import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/base/time.ts';
import { judgeHistory } from '../../../src/federation/lineage/judge.ts';
import { findLastCommonMs, followStamp, noteGap } from '../../../src/federation/lineage/seen.ts';
import { SeenHistory, type Stamp } from '../../../src/wire/lineage-stamp.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';

const FIRST: Stamp = {
  epoch: 'first',
  changeIndex: 1,
  appliedIndex: 1,
  atMs: 10 * DAY_MS,
  earlier: [],
  chosenAtMs: 0,
  servers: ['one'],
};

function write(stamp: Stamp): Stamp {
  const index = stamp.appliedIndex + 1;
  return { ...stamp, changeIndex: index, appliedIndex: index, atMs: stamp.atMs + HOUR_MS };
}

function restart(stamp: Stamp, epoch: string): Stamp {
  const earlier = [...stamp.earlier, [stamp.epoch, stamp.appliedIndex] as const];
  return { ...stamp, epoch, earlier, appliedIndex: stamp.appliedIndex + 1 };
}

test.each([1, 2, 3, 4, 5])('only a descendant continues a history, seed %i', (seed) => {
  const random = createSeededRandom(`${seed}`);
  let latest = { stamp: FIRST, path: '/' };
  const states = [latest];
  for (let step = 0; step < 40; step += 1) {
    const image = random.chance(0.2) ? states[random.uint32() % states.length] : undefined;
    const from = image ?? latest;
    const stamp = image || random.chance(0.3) ? restart(from.stamp, `${step}`) : write(from.stamp);
    latest = { stamp, path: `${from.path}${step}/` };
    states.push(latest);
  }
  const wrong = states.flatMap((known) =>
    states.filter(({ stamp, path }) => {
      const continues = path.startsWith(known.path);
      const ofOutdated = judgeHistory(known.stamp, stamp, 'outdated');
      return (
        judgeHistory(known.stamp, stamp, 'current') !== (continues ? 'continues' : 'went-back') ||
        (ofOutdated === 'continues') !== continues ||
        (known.path.startsWith(path) && ofOutdated === 'went-back')
      );
    }),
  );
  expect(wrong).toEqual([]);
});

test.each<[string, Partial<Stamp>, string]>([
  ['a restore by a clock that is behind', { chosenAtMs: FIRST.atMs - HOUR_MS }, 'continues'],
  ['a trial restore of last week', { chosenAtMs: 3 * DAY_MS }, 'went-back'],
  ['an image from before the lineage', { earlier: [] }, 'went-back'],
  ['new servers without data', { earlier: [], servers: ['two'] }, 'another'],
])('%s', (_, parts, verdict) => {
  expect(judgeHistory(write(FIRST), { ...restart(FIRST, 'b'), ...parts }, 'current')).toBe(verdict);
});

test('a consent does not cover the next revert', () => {
  const chosen = { ...FIRST, chosenAtMs: FIRST.atMs };
  expect(judgeHistory(write(chosen), restart(chosen, 'b'), 'current')).toBe('went-back');
});

test('a host that was resumed with its memory cannot close its gap by writing', () => {
  const found = { verdict: 'went-back', noticedAtMs: 1 } as const;
  const { stamp } = noteGap(followStamp(undefined, write(FIRST)), FIRST, found);
  expect(judgeHistory(stamp, write(write(FIRST)), 'current')).toBe('went-back');
});

test('a few points tell roughly since when changes are missing, and never too late', () => {
  const stamps = [FIRST];
  let seen = followStamp(undefined, FIRST);
  while (stamps.length < 1_000) {
    seen = followStamp(seen, write(seen.stamp));
    stamps.push(seen.stamp);
  }
  expect(SeenHistory.safeParse(seen).success).toBe(true);
  const ratios = stamps
    .slice(0, -1)
    .map(
      (image) => (seen.stamp.atMs - findLastCommonMs(seen, image)) / (seen.stamp.atMs - image.atMs),
    );
  expect(Math.min(...ratios)).toBe(1);
  expect(Math.max(...ratios)).toBeLessThan(4);
});
