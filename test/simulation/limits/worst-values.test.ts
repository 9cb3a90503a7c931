/**
 * Goal: no value that a record can hold ends a server with a heap of 256 MB, or keeps it busy for a
 * second. Each field of each stored record is filled in turn with its worst values: at its limit, and
 * far beyond it by a way that has no limits. The record then changes its state, every GET operation is
 * read, and the record is removed. Fields and operations come from their descriptions.
 *
 * It plays a sample, and before a release all cases. `MOBIUS_WORST_VALUES` selects cases by a regular
 * expression: `.` plays all, and `^policy, Rules` those of one field.
 */

import { execFile } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { STORED_RECORDS } from '../../../src/model/limits/stored-records.ts';
import { bundleProgram } from '../../support/bundle.ts';
import type { Played } from './main.ts';
import { SUBJECTS } from './subjects.ts';

/** These values have frozen or ended servers, or have blinded their status. */
const ALWAYS =
  '^registration in the catalog, (Check.(Name|CheckID):|Service.Proxy.Config: the deepest)';
/** The sample has one of so many of the other cases. */
const EVERY = 61;

it('each stored record has samples', () => {
  expect(new Set(SUBJECTS.map(({ record }) => record))).toEqual(new Set(STORED_RECORDS.keys()));
});

it('the worst values of a field stop no server', { timeout: 3_600_000 }, async () => {
  const isWhole = process.env['MOBIUS_FIXED_SEEDS'] === 'all';
  const chosen = process.env['MOBIUS_WORST_VALUES'] ?? (isWhole ? '.' : undefined);
  const bundle = bundleProgram('test/simulation/limits/main.ts');
  onTestFinished(bundle.remove);
  // With one thread for collection, the CPU time of a step is that of the server's main thread.
  const collection = ['--single-threaded-gc', '--heap-growing-percent=200'];
  const node = ['--max-old-space-size=256', ...collection, bundle.path];
  const args = [...node, ...(chosen === undefined ? [ALWAYS, String(EVERY)] : [chosen])];
  const { error, output } = await new Promise<{ error: Error | null; output: string }>(
    (resolve) => {
      const options = { maxBuffer: Infinity };
      const child = execFile(process.execPath, args, options, (error, output) =>
        resolve({ error, output }),
      );
      onTestFinished(() => void child.kill());
    },
  );
  const lines = output.split('\n').flatMap((line): Played[] => (line ? [JSON.parse(line)] : []));
  const faults = lines.flatMap(({ name, faults = [] }) => faults.map((one) => `${name}: ${one}`));
  if (error !== null) faults.push(`${lines.at(-1)?.name}: the server has ended: ${error.message}`);
  // As one text, so that no line of it is cut.
  if (faults.length > 0) expect.fail(faults.join('\n'));
  expect(lines.filter(({ stored }) => stored?.length === 2).length).toBeGreaterThan(0);
});
