/** Goal: the counts of refused calls cover the time that they name, and releases are told apart. */

import { describe, expect, it } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import {
  countConnection,
  countLimit,
  TrafficCounts,
} from '../../../src/federation/gateway/traffic.ts';
import { callProblems } from '../../../src/federation/overview/calls.ts';
import { RecentRefusals } from '../../../src/federation/overview/refusals.ts';
import { releaseProblems, releasesOf } from '../../../src/federation/overview/releases.ts';
import { Calls } from '../../../src/model/catalog/traffic.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import { atOnce } from '../../../src/world/turns.ts';
import type { Clock } from '../../../src/world/world.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

describe('refused calls', () => {
  const report = (Refused: number, Connections = 0) => [
    Calls.of({ SeenBy: 'service', Source: 'till', Destination: 'stock', Refused, Connections }),
  ];
  const leader = (forMs: number) => {
    const time = { nowMs: forMs };
    return { time, refusals: new RecentRefusals({ now: () => time.nowMs } as Clock, () => 0) };
  };

  it('are forgotten after five minutes, although the sidecar repeats its total', () => {
    const { time, refusals } = leader(10 * MINUTE_MS);
    refusals.note(undefined, report(32));
    expect(refusals.total()).toEqual({ Refused: 32, Seconds: 300 });
    time.nowMs += 6 * MINUTE_MS;
    refusals.note(report(32), report(32));
    expect([refusals.total().Refused, refusals.pairs()]).toEqual([0, []]);
  });

  it('do not include what a sidecar has counted before the election', () => {
    const { refusals } = leader(20_000);
    refusals.note(undefined, report(32));
    refusals.note(report(32), report(34));
    expect(refusals.total()).toEqual({ Refused: 2, Seconds: 20 });
  });

  it('are no problem once a call passes, and are counted on after a restart of the sidecar', () => {
    const { refusals } = leader(10 * MINUTE_MS);
    refusals.note(report(30), report(2));
    expect(refusals.pairs()).toHaveLength(1);
    refusals.note(report(2), report(2, 1));
    expect([refusals.total().Refused, refusals.pairs()]).toEqual([2, []]);
  });

  it.each(['service', 'gateway'] as const)(
    'name the limit of a %s, while others pass',
    (seenBy) => {
      const { time, refusals } = leader(10 * MINUTE_MS);
      const counts = new TrafficCounts();
      countLimit(counts.of(seenBy, '', ''), '20000 open calls');
      countConnection(counts.of(seenBy, '', ''));
      refusals.note([], counts.all);
      const sources = {
        datacenter: 'hub',
        datacenters: new Set(['hub']),
        byDefault: 'deny',
      } as const;
      const reader = new StoreHarness().view;
      const [found] = callProblems({ ...sources, reader, ...time }, [], refusals.pairs());
      expect(found?.Problem.Kind).toBe('calls.limited');
      expect(found?.Problem.Cause).toContain(
        'in hub has refused calls at its limit: 20000 open calls',
      );
    },
  );
});

describe('releases', () => {
  const causes = (...all: readonly Member['tags'][]): readonly string[] => {
    const members = all.map((tags, at) => ({ name: `n${at}`, status: 'alive', tags }) as Member);
    const problems = releaseProblems(new Map([['east', atOnce(releasesOf(members))]]));
    return problems.map(({ Cause }) => Cause.replace(/ (The rest|That is too old).*/, ''));
  };

  it.each([
    [[{ mobius: '0.10.0:' }, { mobius: '0.9.0:' }, { mobius: '0.9.0:' }], 'n1 and n2 run 0.9.0'],
    [[{ mobius: '1.0.0-rc1:' }, { mobius: '1.0.0:' }], 'n0 runs 1.0.0-rc1'],
    [
      [{ mobius: '1.0.0:aa' }, { mobius: '1.0.0:bb' }, { mobius: '1.0.0:bb' }],
      'n0 runs 1.0.0 (aa)',
    ],
    [[{ mobius: '0.1.0:' }, { build: '2.0.0:' }], 'n1 runs unnamed mobius'],
  ])('names the nodes that are behind among %j', (tags, who) => {
    expect(causes(...tags)).toEqual([`In east, ${who}.`]);
  });

  it.each([
    ['1.1.0:aa', 'release.behind', 'warning'],
    ['1.1.0-rc1:', 'release.too-old', 'critical'],
    ['1.0.0:aa', 'release.too-old', 'critical'],
  ])('judges %s beside a later release as %s', (mobius, Kind, Health) => {
    const members = [mobius, '1.2.0:bb'].map((tag, at) => ({
      name: `n${at}`,
      status: 'alive',
      tags: { mobius: tag },
    }));
    const releases = atOnce(releasesOf(members as unknown as Member[]));
    expect(releaseProblems(new Map([['east', releases]]))).toMatchObject([{ Kind, Health }]);
  });

  it('does not call an agent of Consul behind', () => {
    expect(causes({ mobius: '0.1.0:' }, { build: '1.16.4:0a1b2c3d' })).toEqual([]);
  });
});
