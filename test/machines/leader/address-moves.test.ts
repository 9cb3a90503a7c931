import { expect, it } from 'vitest';
import { addressMovesMachine } from '../../../machines/leader/address-moves.ts';
import { started } from '../../support/invariants.ts';
import { resultsOf } from '../../support/invoked-events.ts';
import { modelTest } from '../../support/model-test.ts';

it('asks only during a move, never rests during one, and begins each without old pauses', () => {
  modelTest(addressMovesMachine, {
    key: ({ isMoving, pauses }) => [isMoving, ...pauses.values()],
    events: (snapshot) => [
      ...[true, false].map((isMoving) => ({ type: 'moves.changed', isMoving })),
      ...resultsOf(snapshot, {
        round: [new Map(), new Map([['shop', 'unaware']]), new Error('no leader')],
      }),
    ],
    invariant: (step) => {
      const { isMoving, pauses } = step.snapshot.context;
      if (started(step, 'round')) expect(isMoving).toBe(true);
      if (step.snapshot.matches('settled')) expect([isMoving, pauses.size]).toEqual([false, 0]);
    },
  });
});
