/** Goal: each server is asked once for a hole, and the search ends only when all have answered. */

import { expect, it } from 'vitest';
import { historyCopierMachine } from '../../../machines/server/history-copier.ts';
import { did, inputsOf } from '../../support/invariants.ts';
import { modelTest, possibleIn } from '../../support/model-test.ts';

const COPIED = 'xstate.done.actor.0.history-copier.copying';

function examined(servers: readonly string[], lacksEvents = true) {
  return { type: 'history.examined', lack: { log: 0, through: 5, lacksEvents, servers }, nowMs: 0 };
}

it('asks no server twice for one hole, and none during its pause', () => {
  modelTest(historyCopierMachine, {
    events: (snapshot) =>
      possibleIn(snapshot, [
        { type: 'history.examined', lack: null, nowMs: 0 },
        ...[examined([]), examined(['a']), examined(['a'], false), examined(['a', 'b'])],
        { type: COPIED, output: { nowMs: 0 } },
        { type: COPIED, output: { error: 'down', nowMs: 0 } },
      ]),
    key: ({ lack, source, attempts }) => [
      lack,
      source,
      [...attempts]
        .sort()
        .map(([name, one]) => [name, 'failures' in one && Math.min(one.failures, 3)]),
    ],
    invariant: (step) => {
      const { lack, attempts, nowMs } = step.snapshot.context;
      for (const { source } of inputsOf<{ source: string }>(step, 'copy')) {
        const last = attempts.get(source) ?? { nextMs: 0 };
        expect(lack?.servers).toContain(source);
        expect('nextMs' in last && last.nextMs <= nowMs).toBe(true);
      }
      if (!did(step, 'endSearchForEvents')) return;
      expect(lack?.servers).not.toEqual([]);
      for (const server of lack?.servers ?? [])
        expect(attempts.get(server)).toEqual({ log: 0, through: 5 });
    },
  });
});
