/** Goal: a retired connection never takes calls again, no call in doubt is left alone, and it closes once. */

import { expect, test } from 'vitest';
import { sharedConnectionMachine } from '../../../machines/mesh/shared-connection.ts';
import type { LifeEvent } from '../../../src/mesh/proxy/shared/life.ts';
import { modelTest } from '../../support/model-test.ts';

const EVENTS: readonly LifeEvent[] = [
  { type: 'connection.proven' },
  { type: 'connection.silent', slackMs: 0 },
  { type: 'connection.silent', slackMs: 16_000 },
  { type: 'connection.heard' },
  { type: 'connection.closed', unanswered: 0 },
  { type: 'connection.closed', unanswered: 2 },
  { type: 'use.counted', calls: 1, open: 0 },
  { type: 'use.counted', calls: 1, open: 1 },
  { type: 'use.counted', calls: 100, open: 0 },
  { type: 'recall.ended', isUnreachable: false, hasOtherWay: true },
  { type: 'recall.ended', isUnreachable: true, hasOtherWay: true },
  { type: 'recall.ended', isUnreachable: true, hasOtherWay: false },
  { type: 'retire', reason: 'a root was withdrawn' },
  { type: 'close', reason: 'the sidecar stops' },
];

test('a shared connection is retired for good, and recalls its calls in doubt', () => {
  modelTest(sharedConnectionMachine, {
    inputs: [{ patienceMs: 4_000 }],
    events: EVENTS,
    key: ({ calls, idleReviews }) => [calls, idleReviews],
    invariant: ({ snapshot, before, event, effects }) => {
      const done = effects.map(({ type }) => type);
      const takesCalls = (one: typeof snapshot): boolean =>
        ['unproven', 'taking'].some((intake) => one.matches({ connected: { intake } }));
      const isOver = snapshot.status === 'done';
      expect(done.filter((type) => type === 'close')).toHaveLength(isOver ? 1 : 0);
      if (!takesCalls(before) || event.type === 'retire') expect(takesCalls(snapshot)).toBe(false);
      if (takesCalls(before) && !takesCalls(snapshot) && snapshot.matches('connected')) {
        expect(done).toContain('drain');
      }
      const seen = event as LifeEvent;
      if (seen.type === 'connection.closed' && seen.unanswered > 0 && before.matches('connected')) {
        expect(done).toEqual(expect.arrayContaining(['recall']));
      }
      if (seen.type === 'recall.ended' && !seen.hasOtherWay) expect(done).not.toContain('abandon');
      // Only its own end, or that of the sidecar, may end the calls that are open.
      if (seen.type === 'retire' || (seen.type === 'use.counted' && seen.open > 0)) {
        expect(isOver).toBe(false);
      }
    },
  });
});
