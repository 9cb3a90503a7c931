/** Goal: spare memory lets a peer have many calls, and never at the cost of another peer's share. */

import { expect, test } from 'vitest';
import { PeerShares } from '../../../../src/mesh/proxy/shared/peer-shares.ts';
import { createWindowBudget } from '../../../../src/wire/tunnel/window-budget.ts';
import { ManualClock } from '../../../support/world/manual-clock.ts';

test('a large host has further places, which return when their calls end', () => {
  const shares = new PeerShares(new ManualClock(), createWindowBudget(4 * 2 ** 30).limitBytes);
  const fill = (peer: string) =>
    Array.from({ length: 20_000 }, () => shares.admit(peer) ?? []).flat();
  const [first, second] = [fill('shop'), fill('depot')];
  expect([first.length, second.length]).toEqual([10_240, 1_024]);
  for (const call of first) call.end();
  expect(fill('depot')).toHaveLength(10_240 - 1_024);
});
