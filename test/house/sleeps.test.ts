/**
 * Goal: no test waits a fixed real time for something to happen, since that fails on a busy machine.
 * It waits for the condition, with `until` or `expect.poll`. Where time itself is the subject (an
 * outage, a time in which nothing may happen, the pace of a load), the sleep must say so:
 *
 * - by a comment on its line or on the line above, or
 * - by a constant of the same file that has a comment, or
 * - by a name that contains POLL, RETRY, PACE or LIMIT.
 *
 * Sleeps on a simulated clock are exact, and need no reason.
 */

import { expect, it } from 'vitest';
import { type Source, sourcesIn } from './sources.ts';

/** `.ci/run` does not run the first three, and the rules of this folder quote code. */
const EXEMPT = /^test\/(bench|interop\/drills|simulation\/everything\/real|house)\//;

/** Each finds the text that begins with the duration. */
const SLEEPS: readonly RegExp[] = [
  /(?<![.#\w])(?:pause|sleep)\((?![\w.#]*[cC]lock,)(.*)/,
  /(?<![.#\w])pause\(bench\.world\.clock, (.*)/,
  /(?<![.\w]|= |override )setTimeout\((?:.*, )?(.*)\)(?!.*\{$)/,
  /\.waitForTimeout\((.*)/,
];
/** The labs of the interop suite run in real time, and those of the simulations do not. */
const LAB_SLEEP = /\.pause\((.*)/;
const IS_DURATION = /^[^)]*(\d|_MS|Ms\b|_ms\b)|\(\) \* \d/;

function unexplainedSleeps({ path, text }: Source): readonly string[] {
  const patterns = path.startsWith('test/interop/') ? [...SLEEPS, LAB_SLEEP] : SLEEPS;
  const isExplained = (name: string): boolean =>
    /POLL|RETRY|PACE|LIMIT/.test(name) || text.includes(`*/\nconst ${name} =`);
  const isComment = (line = ''): boolean => /^\s*(\/\/|\/?\*)/.test(line);
  const lines = text.split('\n');
  return lines.flatMap((line, at) => {
    if (!/pause\(|sleep\(|Timeout\(/.test(line)) return [];
    const durations = patterns.map((pattern) => pattern.exec(line)?.[1] ?? '');
    const duration = durations.find((one) => IS_DURATION.test(one));
    const hasComment = line.includes('; // ') || isComment(line) || isComment(lines[at - 1]);
    if (duration === undefined || hasComment) return [];
    const [name = ''] = /\b[A-Z][A-Z_]*_MS\w*/.exec(duration) ?? [];
    return isExplained(name) ? [] : [`${path}:${at + 1}: ${line.trim()}`];
  });
}

it('every sleep in real time says why it waits for no condition', () => {
  const sources = sourcesIn('test').filter(({ path }) => !EXEMPT.test(path));
  expect(sources.flatMap(unexplainedSleeps)).toEqual([]);
});

const found = (text: string) => unexplainedSleeps({ path: 'test/interop/new.test.ts', text });

it.each([
  'await pause(500);',
  'await sleep(2 * stepMs);',
  'await pause(random() * 3_000);',
  'const WAIT_MS = 500;\nawait pause(WAIT_MS);',
  'await new Promise((resolve) => setTimeout(resolve, 50));',
  'await setTimeout(50);',
  'socket.write(bytes, () => setTimeout(() => socket.destroy(), 100));',
  'await page.waitForTimeout(100);',
  'await lab.pause(1_000);',
  'await bench.settle(pause(bench.world.clock, 20));',
])('finds %j', (text) => {
  expect(found(text)).toHaveLength(1);
});

it.each([
  '// No debugger may open in this time.\nawait pause(500);',
  '/** The length of the outage. */\nconst DOWN_MS = 500;\nawait pause(DOWN_MS);',
  'await pause(700); // The reclaim time must pass.',
  'while (!isDone()) await pause(POLL_MS);',
  'await pause(world.clock, 1_000);',
  'clock.setTimeout(wake, 10);',
  'const limit = setTimeout(() => child.kill(), 5_000);',
  'stream.pause();',
])('accepts %j', (text) => {
  expect(found(text)).toEqual([]);
});
