import { expect, it } from 'vitest';
import { type StuckStoreContext, stuckStoreMachine } from '../../../machines/server/stuck-store.ts';
import { HubDevices } from '../../../src/model/withdrawals/hub-devices.ts';
import { did } from '../../support/invariants.ts';
import { modelTest, possibleIn } from '../../support/model-test.ts';

it('keeps what it has heard until the store has caught up, however the questions fail', () => {
  const outcomes = [
    { type: 'xstate.done.actor.ask', output: { groups: [], told: HubDevices.of({ Index: 7 }) } },
    { type: 'xstate.error.actor.ask', error: new Error('the hub is offline') },
  ];
  const reads = [true, false].flatMap((isSite) =>
    [true, false].flatMap((isStuck) =>
      [true, false].map((isAmended) => {
        const marks = new Map(isStuck ? [['shop', '42ebf87e9920589f']] : []);
        return { type: 'store.read', isSite, isStuck, isAmended, marks };
      }),
    ),
  );
  modelTest(stuckStoreMachine, {
    key: ({ isSite, marks, answer, failures }: StuckStoreContext) => [
      isSite,
      marks.size,
      answer?.told.Index,
      Math.min(failures, 2),
    ],
    events: (snapshot) => [...reads, ...possibleIn(snapshot, outcomes)],
    invariant: (step) => {
      const sizeOf = ({ marks, answer }: StuckStoreContext) => marks.size + Number(!!answer);
      const [before, after] = [sizeOf(step.before.context), sizeOf(step.snapshot.context)];
      if (before !== after) expect(did(step, 'amend')).toBe(true);
      if (after < before) expect(step.event).toMatchObject({ isStuck: false, isAmended: false });
      if (step.snapshot.matches('storing')) expect(after).toBe(0);
    },
  });
});
