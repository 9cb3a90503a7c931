/** On the leader: notes the round trips of the lines to sites, and stores since when sites have been offline. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { Publish } from '../../src/base/views.ts';
import type { WriteCommand } from '../../src/federation/replication/identity.ts';
import { storeOutages } from '../../src/federation/sites/outages.ts';
import {
  findKeyIn,
  noteRoundTrips,
  type RoundTripsView,
} from '../../src/federation/sites/round-trips.ts';
import type { SiteLinksView } from '../../src/federation/sites/view.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { Log } from '../../src/world/log/log.ts';
import { untilNextBeat } from '../../src/world/pause.ts';
import type { Clock } from '../../src/world/world.ts';
import { periodicDuty } from '../leader/periodic-duty.ts';

const LOOK_EVERY_MS = 10 * SECOND_MS;

export interface SiteLinesDeps {
  readonly store: StoreSource;
  readonly raftApply: WriteCommand;
  readonly clock: Clock;
  readonly log: Log;
  readonly links: () => SiteLinksView;
  readonly roundTrips: () => RoundTripsView;
  readonly publish: Publish<RoundTripsView>;
}

export function siteLinesDuty(deps: SiteLinesDeps): ChildSpec {
  const { store, raftApply, clock, log, links, roundTrips, publish } = deps;
  return periodicDuty<{ readonly lookedMs: number | null }>('site-lines', {
    intervalMs: LOOK_EVERY_MS,
    pauseMs: () => untilNextBeat(clock, LOOK_EVERY_MS),
    memory: { lookedMs: null },
    async run({ lookedMs }) {
      const [reader, nowMs] = [store.view(), clock.now()];
      // At first, the links have not taken up the stored times yet.
      if (lookedMs === null) return { lookedMs: nowMs };
      publish(noteRoundTrips(roundTrips(), links(), findKeyIn(reader), { lookedMs, nowMs }));
      await storeOutages(raftApply, reader, links(), nowMs);
      return { lookedMs: nowMs };
    },
    failed: (error) => log.error('failed to store the outages of sites, will retry', { error }),
  });
}
