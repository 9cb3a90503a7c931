/**
 * Runs before each file of short or long tests, and fails a test during which a warning is printed:
 * one of Node, or one of a library such as XState. The warning is still printed.
 */

import { format } from 'node:util';
import { afterAll, afterEach, expect } from 'vitest';

const printed: string[] = [];
const note = (...parts: readonly unknown[]): void => void printed.push(format(...parts));

const { warn, error } = console;
const noting =
  (print: typeof warn): typeof warn =>
  (...parts) => {
    note(...parts);
    print(...parts);
  };
Object.assign(console, { warn: noting(warn), error: noting(error) });
process.on('warning', note);

const expectNone = (): void => expect(printed.splice(0), 'printed warnings').toEqual([]);

afterEach(expectNone);
// Many files run in one process, and each of them runs this module again.
afterAll(() => {
  Object.assign(console, { warn, error });
  process.off('warning', note);
  expectNone();
});
