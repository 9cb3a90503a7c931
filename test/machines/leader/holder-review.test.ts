import { expect, test } from 'vitest';
import type { AnyMachineSnapshot } from 'xstate';
import { holderReviewMachine } from '../../../machines/leader/holder-review.ts';
import { did, started } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

const REVIEW = 'actor.0.holder-review.holders.reviewing';
const PRUNING = 'actor.0.holder-review.ledger.pruning';
const clean = { type: `xstate.done.${REVIEW}`, output: { version: 1, suspects: [] } };
const doubtful = { type: `xstate.done.${REVIEW}`, output: { version: 2, suspects: ['web'] } };
const error = new Error('no leader');

test('a suspect is reviewed again without a further change, and a failure is announced', () => {
  modelTest(holderReviewMachine, {
    inputs: [undefined],
    events: (snapshot: AnyMachineSnapshot) => [
      ...(snapshot.matches({ holders: 'reviewing' })
        ? [clean, doubtful, { type: `xstate.error.${REVIEW}`, error }]
        : [{ type: 'rights.changed' }]),
      ...(snapshot.matches({ ledger: 'pruning' })
        ? [{ type: `xstate.done.${PRUNING}` }, { type: `xstate.error.${PRUNING}`, error }]
        : []),
    ],
    invariant: (step) => {
      const { event, snapshot } = step;
      expect(started(step, 'watch')).toBe(event === clean);
      if (snapshot.matches({ holders: 'watching' })) expect(snapshot.context.suspects).toEqual([]);
      expect(did(step, 'announceFailure')).toBe(event.type.startsWith('xstate.error'));
    },
  });
});
