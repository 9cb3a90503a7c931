/** Goal: the width stays within its limits, grows only with loss, falls with each queue, and ends at 0. */

import { expect, test } from 'vitest';
import { subflowsMachine } from '../../../machines/gateway/subflows.ts';
import { SUBFLOWS_MAX } from '../../../src/wire/tunnel/limits.ts';
import { modelTest } from '../../support/model-test.ts';

const VERDICTS = ['line.lossy', 'line.queued', 'line.overrun', 'line.clear'];

test('subflows are used only while loss, and no queue, holds a transfer back', () => {
  modelTest(subflowsMachine, {
    events: [
      ...VERDICTS.flatMap((type) => [0, 2, SUBFLOWS_MAX].map((open) => ({ type, open }))),
      { type: 'transfer.ended' },
      { type: 'tunnel.closed' },
    ],
    key: ({ width }) => width,
    invariant: ({ snapshot, before, event, effects }) => {
      const [was, is] = [before, snapshot].map((one) =>
        one.matches('spreading') ? one.context.width : 0,
      );
      expect(is).toBeLessThanOrEqual(SUBFLOWS_MAX);
      if (is > was) expect(event.type).toBe('line.lossy');
      if (event.type === 'line.queued' && was > 0) expect(is).toBeLessThan(was);
      if (['line.overrun', 'transfer.ended', 'tunnel.closed'].includes(event.type))
        expect(is).toBe(0);
      if (is !== was)
        expect(effects.findLast(({ type }) => type === 'use')?.params).toEqual({ width: is });
      if (effects.some(({ type }) => type === 'ask')) expect(is).toBeGreaterThan(0);
    },
  });
});
