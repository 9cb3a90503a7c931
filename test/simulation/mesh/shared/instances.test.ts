/**
 * Goal: although calls share connections, they spread over the healthy instances behind a gateway, and
 * follow their health within seconds. A site cannot read the catalog of those instances at all.
 */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { seeds } from '../../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../../support/world/repeatable.ts';
import { CallScene, type Outcome, sharesOf } from './calls.ts';

useRepeatableSignatures();
useSynchronousZlib();

const TRIP_MS = 100;

function expectFair(outcomes: readonly Outcome[], hosts: readonly string[], when: string): void {
  const shares = sharesOf(outcomes);
  expect(Object.keys(shares).sort(), when).toEqual(hosts);
  for (const share of Object.values(shares)) {
    expect(share * hosts.length, when).toBeGreaterThan(0.7 * outcomes.length);
  }
}

const CASES = seeds([1], [2, 3]).flatMap((seed) =>
  (['site', 'datacenter'] as const).map((kind) => [kind, seed] as const),
);

test.each(CASES)(
  'each instance gets its share of the calls of a %s, seed %i',
  async (kind, seed) => {
    const calls = await CallScene.of(seed);
    const { simulation } = calls;
    const far = await calls.place('far', kind);
    const allowed = kind === 'site' ? 'till@far' : 'till';
    const [a, b] = [await calls.client('hub-a'), await calls.client('hub-b')];
    const [c, d] = [await calls.client('hub-c'), await calls.client('hub-d')];
    for (const host of [a, b, c]) await calls.expose(host, allowed);
    calls.slowLine(far, TRIP_MS);
    const port = await calls.reach(far, 'hub');
    const three = ['hub-a', 'hub-b', 'hub-c'];

    // After a restart of the caller, no connection is left, and a burst opens only a few.
    const connections = () => simulation.network.connections('hub-1', three);
    await calls.series(port, 12, SECOND_MS);
    const withShared = connections();
    await far.stop();
    await far.start();
    await simulation.run(30 * SECOND_MS);
    const idle = connections();
    expect(idle).toBeLessThan(withShared);
    let most = 0;
    const burst = Promise.all(Array.from({ length: 300 }, () => calls.begin(port)));
    for (let step = 0; step < 200; step += 1) {
      await simulation.run(10);
      most = Math.max(most, connections() - idle);
    }
    expectFair(await simulation.settle(burst), three, 'a burst of first calls');
    expect(most).toBeLessThan(20);

    const steady = await calls.series(port, 90, 100);
    expectFair(steady, three, 'steady calls');
    expect(Math.max(...steady.map(({ tookMs }) => tookMs))).toBeLessThan(1.2 * TRIP_MS);

    for (const [when, before] of [['busy', 20] as const, ['idle', 0] as const]) {
      await calls.put(b, 'agent/maintenance?enable=true');
      if (before === 0) await simulation.run(2 * SECOND_MS);
      expect(sharesOf(await calls.series(port, before, 100))['']).toBeUndefined();
      expectFair(await calls.series(port, 60, 100), ['hub-a', 'hub-c'], `maintenance, ${when}`);
      await calls.put(b, 'agent/maintenance?enable=false');
      await calls.series(port, 30, SECOND_MS);
      expectFair(await calls.series(port, 60, 100), three, `after maintenance, ${when}`);
      await simulation.run(MINUTE_MS);
    }

    await calls.expose(d, allowed);
    await calls.series(port, 45, SECOND_MS);
    expectFair(await calls.series(port, 80, 100), [...three, 'hub-d'], 'a new instance');
    calls.expectNoneTwice();
  },
);
