/** Goal: a lane carries nothing without an admitted tunnel, and is closed exactly once. */

import { expect, test } from 'vitest';
import { laneMachine } from '../../../machines/gateway/lane.ts';
import { modelTest } from '../../support/model-test.ts';

const PLAIN = ['wanted', 'heard', 'lost', 'idle'].map((change) => `lane.${change}`);
const SUSPENDED = { running: { connection: 'suspended' } };

test('a lane is up only beside a tunnel, and only its dialer dials', () => {
  modelTest(laneMachine, {
    inputs: [{ side: 'dialer' }, { side: 'acceptor' }],
    events: [
      ...[...PLAIN, 'tunnel.admitted', 'tunnel.closed'].map((type) => ({ type })),
      { type: 'close', reason: 'it was removed' } as { type: string },
    ],
    key: ({ side }) => side,
    invariant: ({ snapshot, before, event, effects }) => {
      const done = effects.map(({ type }) => type);
      const isOver = snapshot.status === 'done';
      expect(done.filter((type) => type === 'close')).toHaveLength(isOver ? 1 : 0);
      if (isOver) return;
      if (done.includes('dial')) expect(snapshot.context.side).toBe('dialer');
      const wasSuspended = before.matches(SUSPENDED);
      const hasNoTunnel = wasSuspended
        ? event.type !== 'tunnel.admitted'
        : event.type === 'tunnel.closed';
      expect(snapshot.matches(SUSPENDED)).toBe(hasNoTunnel);
      if (hasNoTunnel && (!wasSuspended || event.type === 'lane.heard')) {
        expect(done).toContain('detach');
      }
    },
  });
});
