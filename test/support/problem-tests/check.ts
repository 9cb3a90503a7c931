/**
 * Runs before each file of tests, and holds it to what `table.ts` says of it: the product must make each
 * problem that is listed for the file, and the file must cure each that is listed as cured. A problem
 * that a test makes itself with `found` does not count. Nothing is checked if only some tests have run.
 */

import { relative } from 'node:path';
import { afterAll, expect, type RunnerTask, TestRunner } from 'vitest';
import { cured } from './seen.ts';
import { CURED_IN, kindsOf, PRODUCED_IN } from './table.ts';

/** These make a problem for their caller. */
const MAKERS = /federation\/(problems\/found|status\/warnings)\.ts/;

function isCalledByProduct(): boolean {
  const frames = (new Error().stack ?? '').split('\n').slice(1);
  const maker = frames.findIndex((frame) => MAKERS.test(frame));
  const caller = frames.slice(maker).find((frame) => !MAKERS.test(frame));
  return caller !== undefined && !caller.includes(`${process.cwd()}/test/`);
}

function hasPassed(task: RunnerTask): boolean {
  return task.type === 'suite' ? task.tasks.every(hasPassed) : task.result?.state === 'pass';
}

const { file } = TestRunner.getCurrentSuite();
const path = relative('test', file.filepath);
const [toProduce, toCure] = [kindsOf(PRODUCED_IN[path]), kindsOf(CURED_IN[path])];

if (toProduce.length + toCure.length > 0) {
  // Only now, because other files replace modules before anything has loaded them.
  const { PROBLEMS } = await import('../../../src/federation/problems/table.ts');
  const missing = new Set<string>(toProduce);
  const watched = [...PROBLEMS].filter(([kind]) => missing.has(kind));
  // Every problem is worded when it is made.
  const undoings = watched.map(([kind, declared]) => {
    const { cause } = declared;
    declared.cause = (fields) => {
      if (missing.has(kind) && isCalledByProduct()) missing.delete(kind);
      return cause(fields);
    };
    return () => Object.assign(declared, { cause });
  });
  cured.clear();
  afterAll(() => {
    for (const undo of undoings) undo();
    if (!hasPassed(file)) return;
    expect([...missing], 'problems that the product has not made').toEqual([]);
    const uncured = toCure.filter((kind) => !cured.has(kind));
    expect(uncured, 'problems that no printed remedy has ended').toEqual([]);
  });
}
