/** Goal: what a site says about a withdrawal counts only as far as it can be true. */

import { expect, test } from 'vitest';
import { LINK_LIMITS } from '../../../src/federation/sites/limits.ts';
import { Awaited, PlaceEffect } from '../../../src/model/withdrawals/effect.ts';
import {
  awaitWithdrawal,
  type EffectDeps,
  EndedCallsCount,
} from '../../../src/server/withdrawals/effect.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { Leader, notingLink } from '../sites/leader.ts';

test.each([
  [3, 3],
  [Number.MAX_SAFE_INTEGER, LINK_LIMITS.streams],
])('a site that claims %i ended calls adds %i', async (EndedCalls, counted) => {
  const { link } = notingLink({
    call: async () => encode(PlaceEffect, PlaceEffect.of({ EndedCalls })),
  });
  const hub = new Leader().sites({ kiosk: {} }).end('kiosk', { link });
  const own = { copies: () => [], siteLinks: hub.links, ended: new EndedCallsCount() };
  const deps = { ...hub, ...own } as unknown as EffectDeps;
  const effect = awaitWithdrawal(deps, Awaited.of({ Marks: ['mark'], Counts: true }));
  for (let second = 0; second < 5; second++) await hub.clock.advance(1_000);
  expect((await effect).EndedCalls).toBe(counted);
});
