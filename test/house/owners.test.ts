/**
 * Each mutable value has one owner, and each decision lies in a chart. These tests read the source
 * with TypeScript's checker (`owners/`), so they find a new offender under any name. Each rule is
 * also tried on a small sample. `MOBIUS_SOURCE=DIRECTORY` applies the rules to another checkout.
 */

import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, it } from 'vitest';
import { guardsInBindings, stateInClosures } from './owners/bindings.ts';
import { Code } from './owners/code.ts';
import { CLOSURE_STATE, LOCKS, SHARED_VALUES } from './owners/exceptions.ts';
import { SAMPLE } from './owners/sample.ts';
import { Sharing } from './owners/sharing.ts';
import { Writes } from './owners/writes.ts';

const ROOT = process.env['MOBIUS_SOURCE'] ?? fileURLToPath(new URL('../..', import.meta.url));

function findingsIn(root: string) {
  return Code.read(realpathSync(root), (code) => {
    const writes = new Writes(code);
    const sharing = new Sharing(code, writes);
    return {
      values: sharing.values(),
      locks: sharing.locks(),
      guards: guardsInBindings(code),
      closures: stateInClosures(code, writes),
    };
  });
}

describe('the source', () => {
  let found: ReturnType<typeof findingsIn>;
  beforeAll(() => {
    found = findingsIn(ROOT);
  }, 600_000);

  it('has no second writer of a shared value', () => {
    expect(
      found.values.filter(({ name }) => !Object.hasOwn(SHARED_VALUES, name)),
      'Let one actor own this value. The others send it a message (machines/routes), and read a view that it publishes (actors/assembly/views.ts)',
    ).toEqual([]);
  });

  it('has no lock between actors', () => {
    expect(
      found.locks.filter(({ name }) => !Object.hasOwn(LOCKS, name)),
      'Let one actor do the work that this lock keeps in order, and send it messages. A WorkQueue is for use within one actor',
    ).toEqual([]);
  });

  it('has no guard in a binding', () => {
    expect(
      found.guards,
      'Write the guard in the chart, on its context and event. Put what it needs from outside, such as the time, into the event or into the result of an invoked actor',
    ).toEqual([]);
  });

  it('has no periodic duty that keeps state in a closure', () => {
    expect(
      found.closures.filter((one) => !Object.hasOwn(CLOSURE_STATE, one)),
      'Return this state from each run as the memory of periodicDuty (actors/leader/periodic-duty.ts), or give the duty a chart of its own',
    ).toEqual([]);
  });

  it('needs each of its exceptions', () => {
    const listUnused = (exceptions: object, names: readonly string[]) =>
      Object.keys(exceptions).filter((name) => !names.includes(name));
    const valueNames = found.values.map(({ name }) => name);
    const lockNames = found.locks.map(({ name }) => name);
    const unused = [
      ...listUnused(SHARED_VALUES, valueNames),
      ...listUnused(LOCKS, lockNames),
      ...listUnused(CLOSURE_STATE, found.closures),
    ];
    expect(unused, 'Delete these entries of owners/exceptions.ts').toEqual([]);
  });
});

describe('in a sample', () => {
  let found: ReturnType<typeof findingsIn>;
  beforeAll(() => {
    const root = mkdtempSync(join(tmpdir(), 'mobius-sample-'));
    for (const [path, text] of Object.entries(SAMPLE)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
    found = findingsIn(root);
    return () => rmSync(root, { recursive: true });
  });
  const names = (shared: typeof found.values) => shared.map(({ name }) => name).sort();

  it('a second writer is found, also behind a function, and a reader or an own object is not', () => {
    expect(names(found.values)).toEqual(expect.arrayContaining(['.seen', 'Board', 'mode']));
    expect(names(found.values)).not.toContain('Draft');
    expect(names(found.values)).not.toContain('Gauge');
  });

  it('a lock is found in an object and in a function, and the queue of one actor is not', () => {
    expect(names(found.locks)).toEqual(['Gate', 'exclusively']);
  });

  it('a guard is found, also if it is written elsewhere', () => {
    expect(found.guards).toEqual(['actors/guarded.ts']);
  });

  it('the state of a duty is found in variables, objects and helpers, and that of one run is not', () => {
    const state = ['count', 'last', 'new Draft', 'runs'].map((name) => `actors/duty.ts: ${name}`);
    expect(found.closures).toEqual(expect.arrayContaining(state));
    expect(found.closures).not.toContain('actors/duty.ts: sum');
  });
});
