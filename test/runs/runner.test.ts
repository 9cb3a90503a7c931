/** Goal: a run hides no failure, goes on after one where it can, and leaves its times behind. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { endLines } from './report.ts';
import { runStages } from './runner.ts';
import { alone, type Stage, type Step, shardOf, wordsOfStep } from './steps.ts';
import { divide } from './times.ts';

const script = (name: string, text: string): Step => ({ name, command: ['sh', '-c', text] });

async function run(...stages: readonly Stage[]) {
  const results = mkdtempSync(join(tmpdir(), 'mobius-run-'));
  onTestFinished(() => rmSync(results, { recursive: true }));
  const said: string[] = [];
  const outcomes = await runStages(stages, { results, say: (line) => said.push(line) });
  const passed = outcomes.map(({ name, hasPassed }) => [name, hasPassed]);
  return { results, said, passed, end: endLines(outcomes, 61).join('\n') };
}

it('goes on after a failure, and repeats it before the summaries', async () => {
  const { passed, end } = await run(
    alone(script('one', 'echo noise; echo FAILED: a test; echo 0 passed, 1 failed; exit 1')),
    alone(script('two', 'echo 2 passed, 0 failed')),
  );
  expect(Object.fromEntries(passed)).toEqual({ one: false, two: true });
  expect(end).not.toContain('noise');
  expect(end).toMatch(/1:01 {2}in all.*FAILED: a test.*0 passed, 1 failed.*2 passed, 0 failed/s);
  expect(end).toContain(`These steps have FAILED: one (Node ${process.version}).`);
});

it('ends after a failure of a step that the others need', async () => {
  const build = { ...script('build', 'exit 1'), isNeeded: true } as const;
  const { passed } = await run(alone(build), alone(script('tests', 'true')));
  expect(passed).toEqual([['build', false]]);
});

it('counts a step as failed that is killed, or cannot be started', async () => {
  const missing = { name: 'missing', command: ['./no-such-program'] };
  const { passed, end } = await run([[script('killed', 'kill -9 $$'), missing]]);
  expect(Object.fromEntries(passed)).toEqual({ killed: false, missing: false });
  expect(end).toContain('./no-such-program cannot be started');
});

it('marks the lines of steps that run side by side, and collects the times of their files', async () => {
  const time = { seconds: 2, cpuSeconds: 1, starts: 3 };
  const measured = (name: string): Step =>
    script(name, `echo hello; echo '${JSON.stringify([`${name}.ts`, time])}' >"$MOBIUS_TIMES"`);
  const { said, results, end } = await run([[measured('a')], [measured('b')]]);
  expect(said).toEqual(expect.arrayContaining(['[a] hello', '[b] hello']));
  const times = JSON.parse(readFileSync(join(results, 'times.json'), 'utf8'));
  expect(times).toEqual({ 'a.ts': time, 'b.ts': time });
  expect(end).toContain('a.ts: 2.0 s, 1.0 s of CPU, 3 processes started');
});

it('gives a shard its files by name, and no step without a file, which would run them all', () => {
  const step = { name: 'tests', command: ['test'], items: ['a', 'b'], isWhole: true };
  const commandsOf = (number: number, count: number) =>
    shardOf([alone(step)], { number, count }, {})
      .flat(2)
      .map(wordsOfStep);
  expect(commandsOf(1, 1)).toEqual([['test']]);
  expect(commandsOf(2, 3)).toEqual([['test', 'b']]);
  expect(commandsOf(3, 3)).toEqual([]);
});

it('divides files by their recorded times', () => {
  const lasting = (seconds: number) => ({ seconds, cpuSeconds: 0, starts: 0 });
  const times = { a: lasting(1), b: lasting(9), c: lasting(2) };
  expect(divide(['a', 'b', 'c', 'new'], 2, times)).toEqual([['b'], ['a', 'c', 'new']]);
});
