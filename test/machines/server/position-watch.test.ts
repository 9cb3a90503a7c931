import { expect, it } from 'vitest';
import {
  type PositionWatchContext,
  positionWatchMachine,
} from '../../../machines/server/position-watch.ts';
import { membersView } from '../../support/federation/federation-fixture.ts';
import { did } from '../../support/invariants.ts';
import { modelTest, possibleIn } from '../../support/model-test.ts';

const REFUSED = { lagging: { rights: 'refused' } };

it('stops granting only after a minute of lagging, and resumes with any outcome', () => {
  const outcomes = ['attempt', 'review'].flatMap((id) => [
    ...['stored', 'amended', 'alone'].map((output) => ({
      type: `xstate.done.actor.${id}`,
      output,
    })),
    { type: `xstate.error.actor.${id}`, error: new Error('timeout') },
  ]);
  modelTest(positionWatchMachine, {
    key: ({ claims, tried, applied }: PositionWatchContext) => [claims, tried, applied],
    events: (snapshot) => [
      { type: 'lan-members.changed', view: membersView('lan', []) },
      { type: 'wan-members.changed', view: membersView('wan', []) },
      ...['', '7', '9'].map((claims) => ({ type: 'claims.read', claims })),
      ...possibleIn(snapshot, outcomes),
    ],
    invariant: (step) => {
      const [was, is] = [step.before.matches(REFUSED), step.snapshot.matches(REFUSED)];
      expect(did(step, 'stopGranting')).toBe(is && !was);
      expect(did(step, 'resumeGranting')).toBe(was && !is);
      if (is && !was) expect(step.event.type).toContain('after.tolerated');
      // A claim that vanishes gives nothing back before a look has shown that none counts.
      if (was && !is) expect(step.event.type).toBe('xstate.done.actor.attempt');
      const { claims, applied } = step.snapshot.context;
      if (step.snapshot.matches('current')) expect(['', applied]).toContain(claims);
    },
  });
});
