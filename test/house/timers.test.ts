/**
 * Goal: a decision about time is a delay of a chart, where the inspector shows it and a model test visits
 * it. This test counts the timers and pauses in all other code, and compares them with `timers.ts`.
 */

import { expect, it } from 'vitest';
import { codeOf, type Source, sourcesIn } from './sources.ts';
import { TIMERS } from './timers.ts';

/** Commands end by themselves, a world makes the timers, and the pages run in a browser. */
const EXEMPT = /^src\/(main\.ts|cli\/|world\/|api\/(inspector\/)?page\/)/;
/** `stream.pause()` has no argument, and is no wait. */
const WAIT = /\b(?:setTimeout|setInterval|pause|pauseUnless)\((?!\))/g;

function countWaits(source: Source): number {
  return codeOf(source).match(WAIT)?.length ?? 0;
}

const LISTED = new Map(
  Object.values(TIMERS)
    .flatMap((files) => [...files.matchAll(/(\S+):(\d+)/g)])
    .map(([, path, count]) => [`${path}.ts`, Number(count)]),
);

it('each timer or pause outside a chart is listed under its reason', () => {
  const sources = sourcesIn('src', 'actors').filter(({ path }) => !EXEMPT.test(path));
  const found = new Map(sources.map((source) => [source.path, countWaits(source)]));
  const faults = [...new Set([...found.keys(), ...LISTED.keys()])].flatMap((path) => {
    const [count, listed] = [found.get(path) ?? 0, LISTED.get(path) ?? 0];
    if (count === listed) return [];
    const step =
      count > listed ? 'Make the new one a delay of a chart, or list it' : 'Lower its count';
    return `${path} has ${count} timers or pauses, not ${listed}. ${step} in test/house/timers.ts.`;
  });
  expect(faults).toEqual([]);
});

it('finds a timer and a pause, but no paused stream and no comment', () => {
  const text =
    'clock.setTimeout(end, 5); await pauseUnless(signal, clock, 5); stream.pause(); // pause(5)';
  expect(countWaits({ path: 'src/new.ts', text })).toBe(2);
});
