import { describe, expect, it } from 'vitest';
import { withFastPath } from '../../machines/fast-path.ts';
import { fsmFastPath, fsmMachine, WAITING_BATCHES_MAX } from '../../machines/fsm.ts';
import { modelTest } from '../support/model-test.ts';
import { UNHEARD } from '../support/replies.ts';
import { createStepper } from '../support/step.ts';

const freeze = { type: 'state.freeze', reply: UNHEARD };
const failed = { type: 'restore.failed', error: new Error('bad snapshot') };
const reply = UNHEARD;
const committed = { type: 'entries.committed', entries: [], throughIndex: 1 };
const restore = { type: 'state.restore', index: 1, chunks: { handle: 1 }, reply };
const adopt = { type: 'state.adopt', replacement: { handle: 2 }, reply };
const done = { type: 'restore.done' };
const paused = { type: 'slice.ended', rest: [{ entries: [], throughIndex: 1 }] };
const complete = { type: 'slice.ended', rest: [] };
const resumed = { type: 'pause.ended' };

describe('the fsm machine', () => {
  it('reaches every state by every transition', () => {
    modelTest(fsmMachine, {
      events: [committed, restore, done, freeze, failed, adopt, paused, complete, resumed],
      key: (context) => `${context.waiting.length > 0} ${context.freezes.length > 0}`,
      situationsMax: 50,
      invariant: ({ before, event, snapshot, effects }) => {
        const did = (action: string): boolean => effects.some(({ type }) => type === action);
        // While the state is being replaced, nothing writes it and no snapshot is made of it.
        if (snapshot.value === 'restoring' && before.value !== 'pausing')
          expect(did('applyBatches') || did('freeze') || did('adopt')).toBe(false);
        if (before.value === 'restoring') expect(did('restore')).toBe(false);
        // No snapshot is made of half a batch, and none is forgotten.
        if (snapshot.value === 'pausing') expect(did('freeze')).toBe(false);
        else if (before.value === 'pausing') {
          const first = event === complete ? ['freeze'] : ['finishBatches', 'freeze'];
          expect(effects.slice(0, first.length).map(({ type }) => type)).toEqual(first);
          expect(effects[first.length - 1]?.params).toEqual({ replies: before.context.freezes });
        }
        // The end of a slice itself says what is left.
        if (event === paused || event === complete) return;
        // Each committed batch is applied once, or still waits.
        const applied = effects.flatMap(({ type, params }) =>
          type === 'applyBatches' || type === 'finishBatches'
            ? (params as { batches: unknown[] }).batches
            : [],
        );
        expect(applied.length + snapshot.context.waiting.length).toBe(
          before.context.waiting.length + Number(event === committed),
        );
      },
    });
  });

  it('applies entries that are committed during a restore after it has finished', () => {
    const stepper = createStepper(fsmMachine);
    let step = stepper.next(stepper.start().snapshot, restore);
    expect(step.effects.map((effect) => effect.type)).toEqual(['restore']);
    step = stepper.next(step.snapshot, committed);
    expect(step.effects).toEqual([]);
    step = stepper.next(step.snapshot, done);
    expect(step.effects.map((effect) => effect.type)).toEqual(['answerRestore', 'applyBatches']);
    expect(step.effects[1]?.params).toEqual({ batches: [{ entries: [], throughIndex: 1 }] });
    expect(step.snapshot.context).toEqual({ waiting: [], freezes: [], restoring: null });
  });

  it('reaches the same state by the fast path as by the chart', () => {
    const chart = createStepper(fsmMachine);
    const quick = createStepper(withFastPath(fsmMachine, fsmFastPath));
    let { snapshot } = chart.start();
    const events = [
      committed,
      freeze,
      restore,
      committed,
      restore,
      done,
      committed,
      restore,
      failed,
    ];
    const short: string[] = [];
    for (const event of [...events, committed]) {
      const expected = chart.next(snapshot, event);
      const actual = quick.next(snapshot, event);
      expect(actual.snapshot.value).toEqual(expected.snapshot.value);
      expect(actual.snapshot.context).toEqual(expected.snapshot.context);
      expect(actual.effects).toEqual(expected.effects);
      expect(Object.keys(actual.snapshot)).toEqual(Object.keys(expected.snapshot));
      if (expected.taken.length > 0 && actual.taken.length === 0) short.push(event.type);
      snapshot = expected.snapshot;
    }
    expect(short).toEqual(Array(3).fill('entries.committed'));
  });

  it('fails when too much is committed during a restore', () => {
    const stepper = createStepper(fsmMachine);
    let step = stepper.next(stepper.start().snapshot, restore);
    expect(() => {
      for (let at = 0; at <= WAITING_BATCHES_MAX; at++)
        step = stepper.next(step.snapshot, committed);
    }).toThrow('batches committed during a restore');
  });
});
