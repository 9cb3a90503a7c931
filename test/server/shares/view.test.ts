/** How a replica shows its state, in `kv shares` and in `federation status`. */

import { describe, expect, test } from 'vitest';
import type { Outcome } from '../../../src/server/shares/replica.ts';
import {
  type Following,
  receivedShares,
  type SharingSources,
  sharedKeyCopies,
  silenceCause,
} from '../../../src/server/shares/view.ts';
import { Datacenter, NOON_MS, settled } from './datacenter.ts';

const NOW_MS = 100_000;
const outcome = (prefix: string, hold: Outcome['hold'] = ''): Outcome => ({
  ...{ prefix, hold, problem: hold && 'why' },
});
const behind = (ms: number) => ({ behindSinceMs: NOW_MS - ms });

async function shopWith(following: Partial<Following> | null, downMs?: number) {
  const shop = new Datacenter('shop').follows('hub', settled('p/'));
  await shop.clock.advance(NOW_MS);
  const usual = { outcomes: [outcome('p/')], lastRoundMs: NOON_MS, behindSinceMs: null, error: '' };
  const sources: SharingSources = {
    ...shop,
    sharing: () => ({
      sources: new Map(following === null ? [] : [['hub', { ...usual, ...following }]]),
      unreached: new Map(Object.entries({ hub: 'no path', west: 'too old' })),
    }),
    downSinceMs: (name) =>
      name === 'hub' && downMs !== undefined ? shop.clock.now() - downMs : undefined,
  };
  return [sources, shop.view] as const;
}

test('a silence is explained by a link that is down, or else by the failed announcement', async () => {
  const [sources] = await shopWith({}, 1);
  expect(['hub', 'west', 'north'].map((name) => silenceCause(sources, name))).toEqual([
    'the link to hub is down',
    'too old',
    '',
  ]);
});

describe('a received prefix', () => {
  test.each([
    [{}, undefined, 'current', 0, ''],
    [behind(300), undefined, 'behind', 300, ''],
    [null, undefined, 'unknown', null, ''],
    [{ outcomes: [] }, undefined, 'unknown', null, ''],
    [{ ...behind(300), error: 'no path' }, undefined, 'failing', 300, 'no path'],
    [{}, 700, 'failing', 700, 'the link to hub is down'],
    [{ ...behind(900), error: 'no path' }, 700, 'failing', 900, 'the link to hub is down'],
    [{ ...behind(300), outcomes: [outcome('p/', 'refused')] }, undefined, 'refused', 300, 'why'],
  ])(
    'with %j and a link down for %s ms is %s',
    async (following, downMs, State, LagMs, Problem) => {
      expect(receivedShares(...(await shopWith(following, downMs)))).toEqual([
        { Prefix: 'p/', Source: 'hub', Replica: 'shop', State, LagMs, Problem },
      ]);
    },
  );

  test('that is only offered is listed too, and its hold does not make the others behind', async () => {
    const outcomes = [outcome('p/'), outcome('a/', 'own-keys')];
    expect(receivedShares(...(await shopWith({ ...behind(300), outcomes })))).toMatchObject([
      { Prefix: 'a/', State: 'own-keys', LagMs: 300 },
      { Prefix: 'p/', State: 'current', LagMs: 0 },
    ]);
  });
});

describe('the status of a source', () => {
  const held = (hold: Outcome['hold']) => ({ outcomes: [outcome('a/'), outcome('p/', hold)] });
  const UNENDED = 'their transfer has not ended';

  test.each([
    [{}, 'current'],
    [behind(9999), 'current'],
    [{ lastRoundMs: null }, 'starting'],
    [{ ...behind(9999), error: 'no path' }, 'failing'],
    [held('failing'), 'failing'],
  ])('with %j is %s, and passes', async (following, State) => {
    expect(sharedKeyCopies(...(await shopWith(following)))).toMatchObject([
      { State, Health: 'passing', Fault: null },
    ]);
  });

  test.each([
    [behind(10_000), 'starting', 'warning', 'copy.keys.behind', UNENDED],
    [behind(59_999), 'starting', 'warning', 'copy.keys.behind', UNENDED],
    [behind(60_000), 'starting', 'critical', 'copy.keys.behind', UNENDED],
    [
      { ...behind(60_000), ...held('failing') },
      'failing',
      'critical',
      'copy.keys.behind',
      '"p/": why',
    ],
    [held('empty-source'), 'stopped', 'warning', 'copy.keys.empty-source', '"p/": why'],
    [held('own-keys'), 'stopped', 'warning', 'copy.keys.own-keys', '"p/": why'],
    [
      { ...behind(60_000), ...held('refused') },
      'stopped',
      'warning',
      'copy.keys.refused',
      '"p/": why',
    ],
    [
      { ...behind(10_000), ...held('refused'), error: 'cut' },
      'failing',
      'warning',
      'copy.keys.behind',
      'cut',
    ],
  ])('with %j is %s and %s', async (following, State, Health, id, problem) => {
    const Cause = `shop does not get the shared keys of hub: ${problem}.`;
    expect(sharedKeyCopies(...(await shopWith(following)))).toMatchObject([
      { State, Health, Fault: { ID: id, Cause } },
    ]);
  });

  test('names the source, the last round and the command that says more', async () => {
    expect(sharedKeyCopies(...(await shopWith({}, 20_000)))).toMatchObject([
      {
        ...{ Kind: 'keys of hub', LagMs: 20_000, LastSuccess: '2030-01-01T12:00:00Z' },
        Fault: {
          ...{ Hop: 'copy', Datacenter: 'shop' },
          Remedy: '"mobius kv shares" in shop shows the state of each prefix.',
          RemedyParts: [{ Datacenter: 'shop' }, {}],
        },
      },
    ]);
  });

  test('is left out for a hub that shares nothing', async () => {
    const [sources] = await shopWith({ error: 'offline' });
    expect(sharedKeyCopies(sources, new Datacenter().view)).toEqual([]);
  });
});
