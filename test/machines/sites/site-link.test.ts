/** The decisions and times of the charts `site-link` and `sites`, with their effects noted. */

import { describe, expect, test } from 'vitest';
import { createActor, fromCallback, fromPromise } from 'xstate';
import {
  type DialOutcome,
  type SessionRequest,
  type SiteLinkContext,
  type SiteLinkRow,
  siteLinkMachine,
} from '../../../machines/sites/site-link.ts';
import { sitesMachine } from '../../../machines/sites/sites.ts';
import { refusalFault } from '../../../src/federation/sites/faults.ts';
import type { SiteLinkReport } from '../../../src/federation/sites/view.ts';
import { SiteReport } from '../../../src/model/federation/site.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const SHOP: SiteLinkRow = { name: 'shop', dials: false, key: 'one' };
const HUB: SiteLinkRow = { name: 'hub', dials: true, key: '' };
const offerOf = (handle: number) => ({ offer: { handle }, address: `10.0.0.${handle}` });
const LATER = refusalFault('shop', 'hub', 'later');
const told = SiteReport.of({ Servers: 3 });

function linkOf(row: SiteLinkRow, ...outcomes: readonly DialOutcome[]) {
  const clock = new ManualClock();
  const [effects, reports]: [string[], SiteLinkReport[]] = [[], []];
  const requests: string[] = [];
  let dials = 0;
  const machine = siteLinkMachine.provide({
    actors: {
      dial: fromPromise<DialOutcome, number>(async ({ input }) => {
        effects.push(`dial at ${clock.monotonic()} after ${input}`);
        return outcomes[dials++] ?? LATER;
      }),
      session: fromCallback<SessionRequest, SiteLinkContext>(({ input: { current }, receive }) => {
        receive(({ type }) => requests.push(type));
        effects.push(`open ${current?.offer.handle}`);
        return () => effects.push(`close ${current?.offer.handle}`);
      }),
    },
    actions: {
      publish: (_, { report }) => reports.push(report),
      refuse: (_, { offer, why }) => effects.push(`${why} ${offer.handle}`),
    },
  });
  const actor = createActor(machine, { input: row, clock }).start();
  const offer = (handle: number) => actor.send({ type: 'link.offered', ...offerOf(handle) });
  const shown = () => {
    const { isOnline, fault } = reports.at(-1) ?? {};
    return `${isOnline ? 'online' : 'offline'} ${fault?.id ?? ''}`.trim();
  };
  return { clock, actor, effects, reports, requests, offer, shown };
}

async function linkedHub() {
  const link = linkOf(SHOP);
  await link.clock.advance(200);
  link.offer(1);
  return link;
}

describe('the link at a hub', () => {
  test('takes a new link at most every 200 ms, and forgets the report of the last', async () => {
    const { clock, actor, effects, reports, offer } = await linkedHub();
    actor.send({ type: 'site.reported', told });
    actor.send({ type: 'link.ended' });
    await clock.advance(199);
    offer(2);
    await clock.advance(1);
    offer(3);
    expect(effects).toEqual(['open 1', 'close 1', 'later 2', 'open 3']);
    expect(reports).toEqual([
      { isOnline: false, address: '', fault: null, told: null },
      { isOnline: true, address: '10.0.0.1', fault: null, told: null },
      { isOnline: true, address: '10.0.0.1', fault: null, told },
      { isOnline: false, address: '10.0.0.1', fault: null, told: null },
      { isOnline: true, address: '10.0.0.3', fault: null, told: null },
    ]);
  });

  test('reports a site as offline after 30 s, until it dials', async () => {
    const { clock, actor, offer, shown } = linkOf(SHOP);
    await clock.advance(30_199);
    expect(shown()).toBe('offline');
    await clock.advance(1);
    expect(shown()).toBe('offline site.offline');
    offer(1);
    expect(shown()).toBe('online');
    actor.send({ type: 'link.ended' });
    expect(shown()).toBe('offline');
  });

  test('reports a site as offline 10 s after its link has ended in silence', async () => {
    const { clock, actor, shown } = await linkedHub();
    actor.send({ type: 'link.silent' });
    actor.send({ type: 'link.ended' });
    await clock.advance(10_199);
    expect(shown()).toBe('offline');
    await clock.advance(1);
    expect(shown()).toBe('offline site.offline');
  });

  test('probes the link when a second one is offered', async () => {
    const { requests, offer } = await linkedHub();
    offer(2);
    expect(requests).toEqual(['probe']);
  });

  test.each([
    ['changes', ['news.possible', 'news.possible']],
    ['a silence', ['link.silent', 'news.possible', 'link.heard']],
  ] as const)('looks for news once after %s, and otherwise never', async (_, events) => {
    const { clock, actor, requests } = await linkedHub();
    await clock.advance(600_000);
    expect(requests.splice(0)).toEqual(['review']);
    for (const type of events) actor.send({ type });
    await clock.advance(30_000);
    expect(requests.splice(0)).toEqual(['review']);
    await clock.advance(600_000);
    expect(requests).toEqual([]);
  });

  test('is offline while it is silent, does not dial, and may then be replaced', async () => {
    const { clock, actor, effects, reports, offer, shown } = await linkedHub();
    actor.send({ type: 'site.reported', told });
    actor.send({ type: 'link.silent' });
    await clock.advance(10_000);
    expect(shown()).toBe('offline');
    offer(2);
    expect(effects).toEqual(['open 1', 'close 1', 'open 2']);
    expect(reports.at(-1)).toMatchObject({ isOnline: true, told: null });
  });

  test('refuses a rival, and reports the seventh until none has dialed for two minutes', async () => {
    const { clock, effects, offer, shown } = await linkedHub();
    for (let rivals = 0; rivals < 6; rivals++) offer(2);
    await clock.advance(100_000);
    expect(shown()).toBe('online');
    offer(2);
    await clock.advance(119_999);
    expect([shown(), ...new Set(effects)]).toEqual(['online site.copy', 'open 1', 'busy 2']);
    await clock.advance(1);
    expect(shown()).toBe('online');
  });

  test('is shown as contested only until no rival has dialed for two minutes', async () => {
    const { clock, actor, offer } = await linkedHub();
    offer(2);
    expect(actor.getSnapshot().value).toMatchObject({
      linked: { heard: { rivalry: 'contested' } },
    });
    await clock.advance(120_000);
    expect(actor.getSnapshot().value).toMatchObject({ linked: { heard: { rivalry: 'alone' } } });
  });

  test('does not report a rival for ever because the link was silent meanwhile', async () => {
    const { clock, actor, offer, shown } = await linkedHub();
    for (let rivals = 0; rivals < 7; rivals++) offer(2);
    actor.send({ type: 'link.silent' });
    actor.send({ type: 'link.heard' });
    await clock.advance(120_000);
    expect(shown()).toBe('online');
  });
});

describe('the link at a site', () => {
  test('doubles its pauses up to 4 s, and reports the third failure', async () => {
    const { clock, effects, reports } = linkOf(HUB);
    await clock.advance(12_000);
    expect(effects).toEqual(
      [200, 450, 950, 1950, 3950, 7950, 11_950].map((ms, at) => `dial at ${ms} after ${at}`),
    );
    expect(reports.slice(0, 4).map(({ fault }) => fault)).toEqual([null, null, null, LATER]);
    expect(reports.some(({ isOnline }) => isOnline)).toBe(false);
  });

  test.each(['removed', 'unknown'] as const)(
    'reports "%s" at once, and waits a minute',
    async (why) => {
      const { clock, effects, shown } = linkOf(HUB, refusalFault('shop', 'hub', why));
      await clock.advance(60_199);
      expect(shown()).toBe(`offline site.${why}`);
      await clock.advance(1);
      expect(effects).toEqual(['dial at 200 after 0', 'dial at 60200 after 1']);
    },
  );

  test('counts its failures again after a link', async () => {
    const { clock, actor, effects, shown } = linkOf(HUB, LATER, offerOf(1));
    await clock.advance(1000);
    expect(shown()).toBe('online');
    actor.send({ type: 'link.ended' });
    await clock.advance(200);
    expect(effects.slice(2)).toEqual(['open 1', 'close 1', 'dial at 1200 after 0']);
  });

  test('dials every two seconds while it is silent, and keeps the old link until a new one opens', async () => {
    const { clock, actor, effects, shown } = linkOf(
      HUB,
      offerOf(1),
      LATER,
      LATER,
      LATER,
      offerOf(2),
    );
    await clock.advance(1000);
    actor.send({ type: 'link.silent' });
    await clock.advance(6000);
    expect(shown()).toBe('offline site.not-taken');
    await clock.advance(2000);
    expect([shown(), ...effects.slice(2)]).toEqual([
      'online',
      ...[3000, 5000, 7000, 9000].map((ms, at) => `dial at ${ms} after ${at}`),
      ...['close 1', 'open 2'],
    ]);
  });

  test('forgets its failed dials when the old link returns', async () => {
    const { clock, actor, effects, shown } = linkOf(HUB, offerOf(1));
    await clock.advance(1000);
    actor.send({ type: 'link.silent' });
    await clock.advance(6000);
    actor.send({ type: 'link.heard' });
    expect(shown()).toBe('online');
    actor.send({ type: 'link.silent' });
    await clock.advance(1000);
    expect(shown()).toBe('online');
    await clock.advance(4000);
    expect([shown(), effects.includes('close 1')]).toEqual(['offline', false]);
  });
});

describe('the duty', () => {
  function dutyOf(settle: () => Promise<void> = async () => {}) {
    const clock = new ManualClock();
    const effects: unknown[] = [];
    const link = siteLinkMachine.provide({
      actions: {
        refuse: ({ context }, { offer }) => effects.push(`${context.row.name} got ${offer.handle}`),
      },
    });
    const machine = sitesMachine.provide({
      actors: {
        link,
        settle: fromPromise(() => {
          effects.push(`settle at ${clock.monotonic()}`);
          return settle();
        }),
      },
      actions: {
        forget: (_, { name }) => effects.push(`forget ${name}`),
        refuse: (_, { offer }) => effects.push(`refuse ${offer.handle}`),
        announceFailure: (_, { error }) => effects.push(error),
      },
    });
    const actor = createActor(machine, { clock }).start();
    const rows = (all: readonly SiteLinkRow[], differs = false) =>
      actor.send({ type: 'rows.changed', rows: all, differs });
    return { clock, actor, effects, rows };
  }

  test('replaces the link of a site that has a new key, and leaves the others', () => {
    const { actor, effects, rows } = dutyOf();
    const plant = { ...SHOP, name: 'plant' };
    rows([SHOP, plant]);
    const before = actor.getSnapshot().children;
    rows([{ ...SHOP, key: 'two' }, plant]);
    const isKept = (id: string) => actor.getSnapshot().children[id] === before[id];
    expect([isKept('site-link.shop'), isKept('site-link.plant')]).toEqual([false, true]);
    expect(effects).toEqual(['forget shop']);
  });

  test.each([
    ['shop', 'one', 'shop got 1'],
    ['shop', 'two', 'refuse 1'],
    ['plant', 'one', 'refuse 1'],
    ['hub', '', 'refuse 1'],
  ])('hands over the connection of %s with the key %j: %s', (name, key, effect) => {
    const { actor, effects, rows } = dutyOf();
    rows([HUB, SHOP]);
    actor.send({ type: 'site.proven', name, key, ...offerOf(1) });
    expect(effects).toEqual([effect]);
  });

  test('settles the peerings once for each difference, and five seconds after a failure', async () => {
    const failure = new Error('no leader');
    const results = [() => Promise.reject(failure)];
    const { clock, effects, rows } = dutyOf(async () => results.shift()?.());
    rows([], true);
    await clock.advance(20_000);
    rows([], true);
    expect(effects).toEqual(['settle at 0', failure, 'settle at 5000', 'settle at 20000']);
  });
});
