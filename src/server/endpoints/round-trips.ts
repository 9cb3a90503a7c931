/** Reads the past round trips of a site's line. It asks every server of the hub, since any may have led. */

import {
  findKeyIn,
  joinPeriods,
  listPeriods,
  PERIOD_MS,
} from '../../federation/sites/round-trips.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import { ROUND_TRIPS, ROUND_TRIPS_OF_SERVER } from '../../rpc/methods/lines.ts';
import { type Asking, askServers } from './asking.ts';

export function roundTripEndpoints(asking: Asking): readonly ServedMethod[] {
  const { store, clock, overview } = asking;
  return [
    serve(ROUND_TRIPS_OF_SERVER, ({ Name }) => {
      const [notes, key] = [overview?.roundTrips() ?? new Map(), findKeyIn(store.view())(Name)];
      return { PeriodMs: PERIOD_MS, Periods: listPeriods(notes, Name, key, clock.now()), Gaps: [] };
    }),
    serve(ROUND_TRIPS, async (request) => {
      const answers = await askServers(asking, ROUND_TRIPS_OF_SERVER, request);
      return {
        PeriodMs: PERIOD_MS,
        Periods: joinPeriods(
          answers.flatMap(([, one]) => ('reply' in one ? one.reply.Periods : [])),
        ),
        Gaps: answers.flatMap(([node, one]) =>
          'error' in one ? `The notes of ${node} are missing: ${one.error}.` : [],
        ),
      };
    }),
  ];
}
