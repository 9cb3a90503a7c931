import { describe, expect, it } from 'vitest';
import type { EventObject } from 'xstate';
import { primaryJoinMachine } from '../../../machines/leader/primary-join.ts';
import {
  type FetchedRows,
  type ReplicatorContext,
  replicatorMachine,
} from '../../../machines/leader/replicator.ts';
import { configReplicationSteps } from '../../../src/federation/replication/config-entries.ts';
import {
  type ConfigEntryRow,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { did, inputsOf, outputIn, started, succeeded } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';
import { RETRY_EVENTS } from './retry-events.ts';

function entry(Name: string, ModifyIndex: number, Protocol = 'http'): ConfigEntryRow {
  const fields = { Kind: 'service-defaults', Name, Protocol, CreateIndex: 1, ModifyIndex };
  return configEntryRow(encode(any, fields));
}

/** The results of the actor that is invoked in each state. */
function outcomes(machine: string) {
  const id = (state: string): string => `0.${machine}.${state}`;
  return {
    done: (state: string, output?: unknown) => ({
      type: `xstate.done.actor.${id(state)}`,
      output,
    }),
    failed: (state: string) => ({
      type: `xstate.error.actor.${id(state)}`,
      error: new Error('No path to datacenter'),
    }),
  };
}

describe('a replicator', () => {
  const R = 'replicator';
  const { done, failed } = outcomes(R);
  const input = { pauseFirstMs: 1000, pauseMostMs: 8000 };
  const permitted = done('waiting');
  const got = (index: number, ...rows: readonly ConfigEntryRow[]) =>
    done('fetching', { index, rows, nowMs: 0 } satisfies FetchedRows);
  const diskWorks = done('checkingDisk', false);
  const applied = done('applying');
  const pace = { type: `xstate.after.pace.${R}.pacing` };
  const backoff = { type: `xstate.after.backoff.${R}.backingOff` };

  /** The names of the machine's own effects after its start, and where it ends. */
  function run(...events: readonly EventObject[]) {
    const stepper = createStepper(replicatorMachine);
    let { snapshot } = stepper.start(input);
    const did: string[] = [];
    for (const event of [permitted, ...events]) {
      const step = stepper.next(snapshot, event);
      did.push(
        ...step.effects.map(({ type }) => type).filter((type) => !type.startsWith('xstate')),
      );
      snapshot = step.snapshot;
    }
    return { did, value: snapshot.value, context: snapshot.context as ReplicatorContext };
  }

  it('reaches every state and transition', () => {
    modelTest(replicatorMachine, {
      inputs: [input],
      key: ({ lastIndex, failures, retryDue }) => [lastIndex, retryDue, Math.min(failures, 2)],
      situationsMax: 2000,
      events: ({ value }) => {
        if (value === 'waiting')
          return [
            done(value),
            failed(value),
            ...RETRY_EVENTS,
            { type: 'federation-states.supported' },
          ];
        if (value === 'applying') return [done(value), failed(value)];
        if (value === 'backingOff') return [done(value), ...RETRY_EVENTS];
        if (value === 'checkingDisk') return [done(value, true), done(value, false)];
        if (value !== 'fetching') return [];
        return [got(7, entry('a', 7)), got(3), failed('fetching')];
      },
      invariant: (step) => {
        const { before, snapshot } = step;
        // Nothing is fetched without permission, and nothing is written but what was just fetched.
        if (started(step, 'fetch')) expect(succeeded(step, 'waiting')).toBe(true);
        for (const { rows, lastIndex } of inputsOf<{ rows: unknown; lastIndex: number }>(
          step,
          'apply',
        )) {
          expect(rows).toBe(outputIn<FetchedRows>(step)?.rows);
          expect(lastIndex).toBeLessThanOrEqual(outputIn<FetchedRows>(step)?.index ?? -1);
        }
        // An index counts as copied only when its rows are stored, and not after a failure.
        if (snapshot.context.lastIndex > before.context.lastIndex || did(step, 'reportSuccess')) {
          expect(succeeded(step, 'applying')).toBe(true);
        }
        if (step.event.type.startsWith('xstate.error')) expect(snapshot.context.lastIndex).toBe(0);
      },
    });
  });

  it.each(RETRY_EVENTS)('$type ends one pause, also if it came during the attempt', (retry) => {
    expect(run(failed('fetching'), retry, diskWorks).value).toBe('waiting');
    expect(run(retry, failed('fetching'), diskWorks).value).toBe('waiting');
    expect(run(retry, failed('fetching'), diskWorks, permitted, failed('fetching')).value).toBe(
      'backingOff',
    );
  });

  it('remembers the index of a round once all is written', () => {
    expect(run(got(9, entry('a', 9))).context.lastIndex).toBe(0);
    expect(run(got(9, entry('a', 9)), applied)).toMatchObject({
      value: 'pacing',
      context: { lastIndex: 9 },
    });
  });

  it('reports whether the primary answered, independently of the writes', () => {
    expect(run(got(9), applied, pace).did).toEqual(['reportReached', 'reportSuccess']);
    expect(run(failed('fetching')).did).toEqual(['reportUnreachable', 'announceRetry']);
    expect(run(got(9), failed('applying')).did).toEqual(['reportReached', 'announceRetry']);
  });

  it('compares everything again after an error, and the next poll returns at once', () => {
    const { value, context } = run(
      ...[got(9), applied, pace, permitted],
      ...[failed('fetching'), backoff, diskWorks, permitted],
    );
    expect(value).toBe('fetching');
    expect(context.lastIndex).toBe(0);
  });

  it('compares everything again if the index of the primary has moved backwards', () => {
    const { did, value, context } = run(got(9), applied, pace, permitted, got(3, entry('a', 3)));
    expect(did).toContain('announceFullSync');
    expect(value).toBe('applying');
    expect(context.lastIndex).toBe(0);
  });
});

it('joining the primary reaches every state and transition', () => {
  const { done, failed } = outcomes('primary-join');
  modelTest(primaryJoinMachine, {
    key: ({ failures }) => Math.min(failures, 2),
    events: ({ value }) => {
      const own = [{ kind: 'policy', name: 'ops' }];
      if (value === 'comparing') {
        return [
          ...['joined', 'refused', [], own].map((found) => done(value, found)),
          failed(value),
          ...RETRY_EVENTS,
        ];
      }
      return value === 'backingOff' ? RETRY_EVENTS : [done(String(value)), failed(String(value))];
    },
    invariant: (step) => {
      // A datacenter that would lose data joins only when the store has an operator's consent.
      if (started(step, 'record')) expect(outputIn(step)).toEqual([]);
      if (did(step, 'announceJoined') && !succeeded(step, 'recording'))
        expect(outputIn(step)).toBe('joined');
    },
  });
});

describe('the writes of a secondary', () => {
  const steps = (remote: readonly ConfigEntryRow[], local: readonly ConfigEntryRow[], last = 0) =>
    configReplicationSteps(remote, local, last).map(({ op, entry: row }) => `${op} ${row.Name}`);

  it('are what is missing, what differs and what was deleted, with deletions first', () => {
    const remote = [entry('a', 5), entry('b', 6), entry('c', 7, 'grpc')];
    const local = [entry('B', 2), entry('c', 3), entry('d', 4)];
    expect(steps(remote, local)).toEqual(['delete d', 'upsert a', 'upsert b', 'upsert c']);
  });

  it('are none when only the indexes differ', () => {
    expect(steps([entry('a', 9)], [entry('a', 2)])).toEqual([]);
  });

  it('skip records that the primary has not changed since the last round', () => {
    expect(steps([entry('a', 5, 'grpc')], [entry('a', 2)], 5)).toEqual([]);
  });
});
